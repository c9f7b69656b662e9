-- Members may start at the same time, and IF NOT EXISTS does not prevent that race.
SELECT pg_advisory_xact_lock(hashtext('groupkit stateful example'));

CREATE TABLE IF NOT EXISTS partitions (
    topic       text,
    partition   integer,
    fence       bigint NOT NULL, -- the fencing token of the latest owner
    next_offset bigint,          -- NULL until the first record is counted
    PRIMARY KEY (topic, partition)
);

CREATE TABLE IF NOT EXISTS counts (
    topic     text,
    partition integer,
    key       bytea,
    count     bigint NOT NULL,
    version   bigint NOT NULL, -- the partition's next_offset when the count last changed
    PRIMARY KEY (topic, partition, key)
);

CREATE INDEX IF NOT EXISTS counts_by_version ON counts (topic, partition, version);
