-- Processes may start at the same time, and IF NOT EXISTS does not prevent that race.
SELECT pg_advisory_xact_lock(hashtext('groupkit outbox example'));

CREATE TABLE IF NOT EXISTS fences (
    job   text PRIMARY KEY,
    token bigint NOT NULL -- the latest claim
);

CREATE TABLE IF NOT EXISTS outbox (
    id    bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    key   bytea,
    value bytea
);
