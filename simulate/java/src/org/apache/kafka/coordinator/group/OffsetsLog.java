package org.apache.kafka.coordinator.group;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.NotLeaderOrFollowerException;
import org.apache.kafka.common.internals.Topic;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.coordinator.common.runtime.CoordinatorLoader;
import org.apache.kafka.coordinator.common.runtime.CoordinatorPlayback;
import org.apache.kafka.coordinator.common.runtime.CoordinatorRecord;
import org.apache.kafka.coordinator.common.runtime.PartitionWriter;
import org.apache.kafka.coordinator.group.generated.ConsumerGroupMemberMetadataValue;
import org.apache.kafka.coordinator.group.generated.CoordinatorRecordType;
import org.apache.kafka.storage.internals.log.LogConfig;
import org.apache.kafka.storage.internals.log.VerificationGuard;

/** The only partition of __consumer_offsets, which outlives its coordinators. */
final class OffsetsLog {
    static final TopicPartition PARTITION = new TopicPartition(Topic.GROUP_METADATA_TOPIC_NAME, 0);

    private static final int SEGMENT = 200; // records

    private record Written(long offset, ByteBuffer key, ByteBuffer value) { }

    private final VirtualClock clock;
    private final VirtualTimer timers;
    private final Map<ByteBuffer, Written> cleaned = new LinkedHashMap<>(); // the newest record of each key
    private final List<Written> active = new ArrayList<>(); // the active segment, which is not compacted
    private final LogConfig config = new LogConfig(Map.of());
    private final Map<Integer, Replica> replicas = new HashMap<>(); // by broker
    private long end;
    private long replicated;
    private int leader;
    private int loadingMs;
    int conversions; // of classic groups with members to KIP-848
    int replicationDelay; // ms from a write until it is replicated

    OffsetsLog(VirtualClock clock, VirtualTimer timers) {
        this.clock = clock;
        this.timers = timers;
    }

    /** Starts a new segment, and compacts the last one as Kafka's log cleaner does. */
    private void clean() {
        for (var record : active) {
            cleaned.remove(record.key);
            if (record.value != null) cleaned.put(record.key, record);
        }
        active.clear();
    }

    /** Reports whether one write deletes a classic group and adds its members to a KIP-848 group. */
    private static boolean isConversion(List<Written> records) {
        boolean deleted = false;
        for (var record : records) {
            short type = record.key.getShort(record.key.position());
            if (record.value == null) {
                deleted |= type == CoordinatorRecordType.GROUP_METADATA.id();
            } else if (deleted && type == CoordinatorRecordType.CONSUMER_GROUP_MEMBER_METADATA.id()) {
                var value = new GroupCoordinatorRecordSerde().deserialize(record.key.duplicate(), record.value.duplicate()).value();
                if (((ConsumerGroupMemberMetadataValue) value.message()).classicMemberMetadata() != null) return true;
            }
        }
        return false;
    }

    /** Returns how many records were ever written. */
    long end() {
        return end;
    }

    /** Makes a broker the leader, and sets how long it takes to load the log. */
    void lead(int broker, int loadingMs) {
        this.leader = broker;
        this.loadingMs = loadingMs;
    }

    /** Completes the requests that wait for replication, unless replication is delayed. */
    void replicate() {
        while (replicationDelay == 0 && replicated < end) replicateTo(end);
    }

    private void replicateTo(long offset) {
        if (offset <= replicated) return;
        replicated = offset;
        replicas.get(leader).tellListeners(offset);
    }

    Replica replicaOf(int broker) {
        return replicas.computeIfAbsent(broker, Replica::new);
    }

    /** One broker's replica of the log. */
    final class Replica implements PartitionWriter, CoordinatorLoader<CoordinatorRecord> {
        private final int broker;
        private final Set<Listener> listeners = new LinkedHashSet<>();
        private int loads;

        private Replica(int broker) {
            this.broker = broker;
        }

        private void tellListeners(long offset) {
            for (var listener : List.copyOf(listeners)) listener.onHighWatermarkUpdated(PARTITION, offset);
        }

        @Override
        public void registerListener(TopicPartition partition, Listener listener) {
            listeners.add(listener);
        }

        @Override
        public void deregisterListener(TopicPartition partition, Listener listener) {
            listeners.remove(listener);
        }

        @Override
        public LogConfig config(TopicPartition partition) {
            return config;
        }

        @Override
        public long append(TopicPartition partition, VerificationGuard guard, MemoryRecords records, short version) {
            if (broker != leader) throw new NotLeaderOrFollowerException();
            // The coordinator reuses the buffer.
            var copy = ByteBuffer.allocate(records.sizeInBytes()).put(records.buffer().duplicate()).flip();
            int first = active.size();
            for (var record : MemoryRecords.readableRecords(copy).records())
                active.add(new Written(end++, record.key(), record.value()));
            if (isConversion(active.subList(first, active.size()))) conversions++;
            if (active.size() >= SEGMENT) clean();
            long written = end;
            if (replicationDelay > 0) timers.after(replicationDelay, () -> replicateTo(written));
            return end;
        }

        /** Loads the log after a delay. If the broker loses the leadership meanwhile, loading never completes. */
        @Override
        public CompletableFuture<LoadSummary> load(TopicPartition partition, CoordinatorPlayback<CoordinatorRecord> to) {
            var loaded = new CompletableFuture<LoadSummary>();
            long from = clock.milliseconds();
            int load = ++loads;
            timers.after(loadingMs, () -> {
                if (broker != leader || load != loads) return;
                var serde = new GroupCoordinatorRecordSerde();
                for (var records : List.of(cleaned.values(), active))
                    for (var record : records) {
                        var value = record.value == null ? null : record.value.duplicate();
                        to.replay(record.offset, -1, (short) -1, serde.deserialize(record.key.duplicate(), value));
                    }
                if (end > 0) { // a coordinator rejects an update to offset 0
                    to.updateLastWrittenOffset(end);
                    to.updateLastCommittedOffset(end);
                    replicated = end;
                }
                loaded.complete(new LoadSummary(from, clock.milliseconds(), 0, cleaned.size() + active.size(), 0));
            });
            return loaded;
        }

        @Override
        public CompletableFuture<VerificationGuard> maybeStartTransactionVerification(
            TopicPartition partition, String id, long producer, short epoch, int version) {
            return CompletableFuture.completedFuture(VerificationGuard.SENTINEL);
        }

        @Override
        public CompletableFuture<Void> deleteRecords(TopicPartition partition, long beforeOffset) {
            return CompletableFuture.completedFuture(null); // no records are deleted
        }

        @Override
        public void close() { }
    }
}
