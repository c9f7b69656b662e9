-- Members may start at the same time, and IF NOT EXISTS does not prevent that race.
SELECT pg_advisory_xact_lock(hashtext('groupkit stateful example'));

-- A recreated topic has a new ID and new offsets, so it gets new rows.
CREATE TABLE IF NOT EXISTS partitions (
    topic       text,
    topic_id    uuid,
    partition   integer,
    fence       bigint NOT NULL, -- the fencing token of the latest owner
    next_offset bigint,          -- NULL until the first record is counted
    PRIMARY KEY (topic, topic_id, partition)
);

CREATE TABLE IF NOT EXISTS counts (
    topic     text,
    topic_id  uuid,
    partition integer,
    key       bytea,
    count     bigint NOT NULL,
    version   bigint NOT NULL, -- the partition's next_offset when the count last changed
    PRIMARY KEY (topic, topic_id, partition, key)
);

CREATE INDEX IF NOT EXISTS counts_by_version ON counts (topic, topic_id, partition, version);
