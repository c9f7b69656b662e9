import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Assignment;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.GroupSubscription;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.internals.ConsumerProtocol;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartition;

/**
 * The CooperativeStickyAssignor of one Java consumer that subscribes to "t". It reads requests from
 * stdin and responds on stdout, both size-prefixed; java_test.go is the rest of the consumer.
 */
public final class JavaAssignor {
    private static final byte SUBSCRIBE = 0; // int32 partitions that are owned... -> subscription
    private static final byte ASSIGN = 1; // int32 partitions, [text member, bytes subscription]... -> [text member, bytes assignment]...
    private static final byte ADOPT = 2; // int32 generation, bytes assignment -> int32 partition...

    public static void main(String[] arguments) throws Exception {
        var in = new DataInputStream(System.in);
        var out = new DataOutputStream(new FileOutputStream(FileDescriptor.out));
        var assignor = new CooperativeStickyAssignor();
        while (true) {
            ByteBuffer request;
            try {
                request = ByteBuffer.wrap(in.readNBytes(in.readInt()));
            } catch (EOFException e) {
                return;
            }
            var bytes = new ByteArrayOutputStream();
            var response = new DataOutputStream(bytes);
            switch (request.get()) {
                case SUBSCRIBE -> {
                    List<TopicPartition> owned = new ArrayList<>();
                    while (request.hasRemaining()) owned.add(new TopicPartition("t", request.getInt()));
                    var subscription = new Subscription(List.of("t"), assignor.subscriptionUserData(Set.of("t")), owned);
                    write(response, ConsumerProtocol.serializeSubscription(subscription));
                }
                case ASSIGN -> {
                    var cluster = cluster(request.getInt());
                    var subscriptions = new TreeMap<String, Subscription>();
                    while (request.hasRemaining()) {
                        var member = new String(read(request), StandardCharsets.UTF_8);
                        subscriptions.put(member, ConsumerProtocol.deserializeSubscription(ByteBuffer.wrap(read(request))));
                    }
                    var plan = new TreeMap<>(assignor.assign(cluster, new GroupSubscription(subscriptions)).groupAssignment());
                    for (var entry : plan.entrySet()) {
                        write(response, ByteBuffer.wrap(entry.getKey().getBytes(StandardCharsets.UTF_8)));
                        write(response, ConsumerProtocol.serializeAssignment(entry.getValue()));
                    }
                }
                case ADOPT -> {
                    int generation = request.getInt();
                    Assignment assignment = ConsumerProtocol.deserializeAssignment(ByteBuffer.wrap(read(request)));
                    assignor.onAssignment(assignment, new ConsumerGroupMetadata("g", generation, "", Optional.empty()));
                    for (var partition : assignment.partitions()) response.writeInt(partition.partition());
                }
                default -> throw new IllegalArgumentException();
            }
            out.writeInt(bytes.size());
            bytes.writeTo(out);
            out.flush();
        }
    }

    private static Cluster cluster(int partitions) {
        var node = new Node(0, "localhost", 9092);
        var nodes = new Node[] {node};
        List<PartitionInfo> topic = new ArrayList<>();
        for (int i = 0; i < partitions; i++) topic.add(new PartitionInfo("t", i, node, nodes, nodes));
        return new Cluster("simulated", List.of(node), topic, Set.of(), Set.of());
    }

    private static byte[] read(ByteBuffer request) {
        var bytes = new byte[request.getInt()];
        request.get(bytes);
        return bytes;
    }

    private static void write(DataOutputStream response, ByteBuffer bytes) throws Exception {
        response.writeInt(bytes.remaining());
        response.write(bytes.array(), bytes.arrayOffset() + bytes.position(), bytes.remaining());
    }
}
