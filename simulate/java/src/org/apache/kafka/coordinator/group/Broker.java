package org.apache.kafka.coordinator.group;

import com.yammer.metrics.core.MetricsRegistry;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.message.ConsumerGroupDescribeResponseData;
import org.apache.kafka.common.message.DeleteGroupsResponseData;
import org.apache.kafka.common.message.DescribeGroupsResponseData;
import org.apache.kafka.common.message.OffsetFetchResponseData.OffsetFetchResponseGroup;
import org.apache.kafka.common.metadata.PartitionRecord;
import org.apache.kafka.common.metadata.RemoveTopicRecord;
import org.apache.kafka.common.metadata.TopicRecord;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.ClientInformation;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.coordinator.common.runtime.CoordinatorRecord;
import org.apache.kafka.coordinator.common.runtime.CoordinatorRuntime;
import org.apache.kafka.coordinator.common.runtime.CoordinatorRuntimeMetrics;
import org.apache.kafka.coordinator.common.runtime.KRaftCoordinatorMetadataDelta;
import org.apache.kafka.coordinator.common.runtime.KRaftCoordinatorMetadataImage;
import org.apache.kafka.coordinator.group.metrics.GroupCoordinatorMetrics;
import org.apache.kafka.coordinator.group.modern.share.ShareGroupConfig;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.server.share.persister.NoOpStatePersister;

/** The part of a broker that coordinates groups: Kafka's GroupCoordinatorService, and its dependencies. */
final class Broker {
    final int id;
    final GroupCoordinatorService service;
    private final CoordinatorRuntime<GroupCoordinatorShard, CoordinatorRecord> runtime;
    private final boolean supportsKIP848;
    private final Map<Uuid, String> topics = new HashMap<>();
    private MetadataImage metadata = MetadataImage.EMPTY;

    Broker(int id, VirtualClock clock, VirtualTimer timers, OffsetsLog log, Map<String, String> properties) {
        this.id = id;
        supportsKIP848 = List.of(properties.getOrDefault("group.coordinator.rebalance.protocols", "consumer").split(","))
            .contains("consumer");
        var config = GroupCoordinatorConfig.fromProps(properties);
        var shares = ShareGroupConfig.fromProps(properties);
        var groups = new GroupConfigManager(config, shares);
        var metrics = new GroupCoordinatorMetrics(new MetricsRegistry(), new Metrics(clock));
        var noMetrics = (CoordinatorRuntimeMetrics) Proxy.newProxyInstance(Broker.class.getClassLoader(),
            new Class<?>[] {CoordinatorRuntimeMetrics.class}, (proxy, method, arguments) -> null);
        var logContext = new LogContext("[broker " + id + "] ");
        var replica = log.replicaOf(id);
        runtime = new CoordinatorRuntime.Builder<GroupCoordinatorShard, CoordinatorRecord>()
            .withTime(clock)
            .withTimer(timers)
            .withLogPrefix("")
            .withLogContext(logContext)
            .withEventProcessor(new SameThread.Events())
            .withExecutorService(new SameThread.Executor())
            .withPartitionWriter(replica)
            .withLoader(replica)
            .withCoordinatorShardBuilderSupplier(() ->
                new GroupCoordinatorShard.Builder(config, groups).withAuthorizerPlugin(Optional.empty()))
            .withWriteTimeout(Duration.ofMillis(config.offsetCommitTimeoutMs()))
            .withCoordinatorRuntimeMetrics(noMetrics)
            .withCoordinatorMetrics(metrics)
            .withSerializer(new GroupCoordinatorRecordSerde())
            .withCompression(Compression.NONE)
            .withAppendLingerMs(config.appendLingerMs())
            .withCachedBufferMaxBytesSupplier(config::cachedBufferMaxBytes)
            .build();
        service = new GroupCoordinatorService(
            logContext, config, runtime, metrics, groups, new NoOpStatePersister(), timers, null,
            Optional.empty(), clock);
        service.startup(() -> 1); // __consumer_offsets has one partition
    }

    /** Takes over all groups: reads the log and then coordinates them. */
    void coordinate(int epoch) {
        service.onElection(0, epoch);
    }

    void resign(int epoch) {
        service.onResignation(0, OptionalInt.of(epoch));
    }

    /** Notifies the coordinator of a new or recreated topic, or of added partitions. */
    void setTopic(String name, Uuid topic, int partitions) {
        var previous = metadata.topics().getTopic(name);
        if (previous != null && !previous.id().equals(topic)) {
            var deletion = new MetadataDelta.Builder().setImage(metadata).build();
            deletion.replay(new RemoveTopicRecord().setTopicId(previous.id()));
            metadata = deletion.apply(MetadataProvenance.EMPTY);
            // As service.onMetadataUpdate, which would wait for this thread to replicate the write.
            runtime.onMetadataUpdate(new KRaftCoordinatorMetadataDelta(deletion), new KRaftCoordinatorMetadataImage(metadata));
            runtime.scheduleWriteAllOperation("on-topics-deleted",
                shard -> shard.onTopicsDeleted(List.of(new GroupCoordinatorShard.DeletedTopic(previous.id(), name))));
        }
        var delta = new MetadataDelta.Builder().setImage(metadata).build();
        var known = metadata.topics().getTopic(topic);
        if (known == null) delta.replay(new TopicRecord().setTopicId(topic).setName(name));
        for (int i = known == null ? 0 : known.partitions().size(); i < partitions; i++)
            delta.replay(new PartitionRecord().setTopicId(topic).setPartitionId(i));
        metadata = delta.apply(MetadataProvenance.EMPTY);
        topics.put(topic, name);
        service.onMetadataUpdate(delta, metadata);
    }

    /** Handles a request as it came over the network, without its size. */
    void handle(ByteBuffer bytes, Consumer<ByteBuffer> respond) {
        var context = new RequestContext(RequestHeader.parse(bytes), "", InetAddress.getLoopbackAddress(),
            KafkaPrincipal.ANONYMOUS, new ListenerName("simulated"), SecurityProtocol.PLAINTEXT, ClientInformation.EMPTY, false);
        var request = context.parseRequest(bytes).request;
        dispatch(context, request)
            .exceptionally(request::getErrorResponse)
            .thenAccept(response -> respond.accept(context.buildResponseEnvelopePayload(response)));
    }

    /** Does what KafkaApis does between the network and the coordinator, without authorization. */
    private CompletableFuture<AbstractResponse> dispatch(RequestContext context, AbstractRequest request) {
        short version = context.apiVersion();
        var buffers = BufferSupplier.NO_CACHING;
        if (request instanceof JoinGroupRequest r)
            return service.joinGroup(context, r.data(), buffers).thenApply(data -> new JoinGroupResponse(data, version));
        if (request instanceof SyncGroupRequest r)
            return service.syncGroup(context, r.data(), buffers).thenApply(SyncGroupResponse::new);
        if (request instanceof HeartbeatRequest r)
            return service.heartbeat(context, r.data()).thenApply(HeartbeatResponse::new);
        if (request instanceof LeaveGroupRequest r)
            return service.leaveGroup(context, r.normalizedData()).thenApply(data -> new LeaveGroupResponse(data, version));
        if (!supportsKIP848 && (request instanceof ConsumerGroupHeartbeatRequest || request instanceof ConsumerGroupDescribeRequest))
            return CompletableFuture.failedFuture(Errors.UNSUPPORTED_VERSION.exception());
        if (request instanceof ConsumerGroupHeartbeatRequest r)
            return service.consumerGroupHeartbeat(context, r.data()).thenApply(ConsumerGroupHeartbeatResponse::new);
        if (request instanceof OffsetCommitRequest r) {
            for (var topic : r.data().topics()) if (topic.name().isEmpty()) topic.setName(nameOf(topic.topicId()));
            return service.commitOffsets(context, r.data(), buffers).thenApply(OffsetCommitResponse::new);
        }
        if (request instanceof OffsetFetchRequest r)
            return fetchOffsets(context, r);
        if (request instanceof OffsetDeleteRequest r)
            return service.deleteOffsets(context, r.data(), buffers).thenApply(OffsetDeleteResponse::new);
        if (request instanceof ListGroupsRequest r)
            return service.listGroups(context, r.data()).thenApply(ListGroupsResponse::new);
        if (request instanceof DescribeGroupsRequest r)
            return service.describeGroups(context, r.data().groups())
                .thenApply(groups -> new DescribeGroupsResponse(new DescribeGroupsResponseData().setGroups(groups)));
        if (request instanceof ConsumerGroupDescribeRequest r)
            return service.consumerGroupDescribe(context, r.data().groupIds()).thenApply(groups ->
                new ConsumerGroupDescribeResponse(new ConsumerGroupDescribeResponseData().setGroups(groups)));
        if (request instanceof DeleteGroupsRequest r)
            return service.deleteGroups(context, r.data().groupsNames(), buffers)
                .thenApply(results -> new DeleteGroupsResponse(new DeleteGroupsResponseData().setResults(results)));
        return CompletableFuture.failedFuture(Errors.UNSUPPORTED_VERSION.exception());
    }

    private CompletableFuture<AbstractResponse> fetchOffsets(RequestContext context, OffsetFetchRequest request) {
        var groups = request.groups().stream().map(group -> {
            if (group.topics() != null)
                for (var topic : group.topics()) if (topic.name().isEmpty()) topic.setName(nameOf(topic.topicId()));
            return service.fetchOffsets(context, group, request.requireStable()).thenApply(this::withTopicIds);
        }).toList();
        return CompletableFuture.allOf(groups.toArray(CompletableFuture[]::new)).thenApply(done ->
            new OffsetFetchResponse.Builder(groups.stream().map(CompletableFuture::join).toList()).build(context.apiVersion()));
    }

    /** The offsets of all topics come with names only. KafkaApis adds the ids, which newer responses need. */
    private OffsetFetchResponseGroup withTopicIds(OffsetFetchResponseGroup group) {
        for (var topic : group.topics()) {
            var known = metadata.topics().getTopic(topic.name());
            if (known != null && topic.topicId().equals(Uuid.ZERO_UUID)) topic.setTopicId(known.id());
        }
        return group;
    }

    /** Newer requests name topics by their ids, which KafkaApis turns into names. */
    private String nameOf(Uuid topic) {
        return topics.getOrDefault(topic, "");
    }
}
