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

-- These columns tell whether next_offset belongs to the log being consumed. Tables from before them get them too.
-- The check comes first because ALTER TABLE locks the table even if it changes nothing.
DO $$ BEGIN
    IF NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = 'partitions'::regclass AND attname = 'cluster_id') THEN
        ALTER TABLE partitions
            ADD cluster_id     text,
            ADD last_offset    bigint, -- of the last counted record; ignored unless next_offset follows it
            ADD last_timestamp bigint; -- of that record, in Unix milliseconds
    END IF;
END $$;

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
