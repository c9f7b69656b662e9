package org.apache.kafka.coordinator.group; // the constructor of GroupCoordinatorService is package-private

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.Security;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.Uuid;

/**
 * Kafka's own group coordinators, one per broker, on a virtual clock that another process advances.
 *
 * <p>It reads messages from stdin and replies to each on stdout. Everything runs on one thread, so the
 * same messages produce the same replies.
 *
 * <pre>
 * message: int32 size, byte type, int64 now (ms), int32 token, body
 * reply:   int32 size, int64 when the next timer fires (ms, -1: none), byte whether the message
 *          wrote to the log, byte whether it converted a classic group to KIP-848,
 *          [int32 token, int32 size, response]...
 * </pre>
 *
 * A reply holds the responses to all requests that have completed since the last, with their tokens.
 * The other side of this protocol is jvm.go.
 */
public final class Simulation {
    // The message types, and their bodies.
    private static final byte TICK = 0; // no body; fires the timers that are due
    private static final byte START = 1; // int64 seed, int32 brokers, [string name, string value]... of the config
    private static final byte REQUEST = 2; // int32 broker, the request as it is on the wire, without its size
    private static final byte TOPIC = 3; // string name, int64 int64 id, int32 partitions
    private static final byte MOVE = 4; // int32 new broker, int32 ms until it has loaded
    private static final byte REPLICATION = 5; // int32 ms from a write until it is replicated
    private static final byte GROUP_CONFIG = 6; // string group, [string name, string value]...

    public static void main(String[] arguments) throws Exception {
        var in = new DataInputStream(new BufferedInputStream(new FileInputStream(FileDescriptor.in)));
        var out = new DataOutputStream(new BufferedOutputStream(new FileOutputStream(FileDescriptor.out)));
        System.setOut(System.err); // library output must not mix with the replies
        Security.insertProviderAt(new SeededRandom(), 1);
        SeededRandom.fixOrderOfImmutableCollections();
        Simulation simulation = null;
        while (true) {
            ByteBuffer message;
            try {
                message = ByteBuffer.wrap(in.readNBytes(in.readInt()));
            } catch (EOFException e) {
                return; // the other process is done
            }
            byte type = message.get();
            long now = message.getLong();
            int token = message.getInt();
            if (type == START) {
                if (simulation != null) simulation.shutDown();
                simulation = new Simulation(now, message);
            }
            simulation.advance(now);
            long end = simulation.log.end();
            int conversions = simulation.log.conversions;
            simulation.handle(type, token, message);
            boolean wrote = simulation.log.end() > end;
            simulation.log.replicate();

            out.writeInt(10 + simulation.responses.size());
            out.writeLong(simulation.timers.next());
            out.writeBoolean(wrote);
            out.writeBoolean(simulation.log.conversions > conversions);
            simulation.responses.writeTo(out);
            simulation.responses.reset();
            out.flush();
        }
    }

    private final VirtualClock clock;
    private final VirtualTimer timers;
    private final OffsetsLog log;
    private final List<Broker> brokers = new ArrayList<>();
    private final ByteArrayOutputStream responses = new ByteArrayOutputStream();
    private int coordinator; // the broker that leads the log's partition
    private int epoch; // of that leadership

    private Simulation(long now, ByteBuffer message) {
        SeededRandom.random.setSeed(message.getLong());
        int count = message.getInt();
        var config = properties(message);
        clock = new VirtualClock(now);
        timers = new VirtualTimer(clock);
        log = new OffsetsLog(clock, timers);
        for (int id = 0; id < count; id++) brokers.add(new Broker(id, clock, timers, log, config));
        brokers.get(coordinator).coordinate(epoch);
    }

    private void shutDown() {
        for (var broker : brokers) broker.service.shutdown();
    }

    /** Advances the clock, and fires each timer at its deadline. */
    private void advance(long now) {
        for (long next; (next = timers.next()) >= 0 && next <= now; ) {
            clock.moveTo(next);
            timers.fireNext();
            log.replicate();
        }
        clock.moveTo(now);
    }

    private void handle(byte type, int token, ByteBuffer body) {
        switch (type) {
            case TICK, START -> { }
            case REQUEST -> brokers.get(body.getInt()).handle(body, response -> respond(token, response));
            case TOPIC -> {
                String name = string(body);
                var id = new Uuid(body.getLong(), body.getLong());
                int partitions = body.getInt();
                for (var broker : brokers) broker.setTopic(name, id, partitions);
            }
            case MOVE -> move(body.getInt(), body.getInt());
            case REPLICATION -> log.replicationDelay = body.getInt();
            case GROUP_CONFIG -> {
                String group = string(body);
                var config = new Properties();
                config.putAll(properties(body));
                for (var broker : brokers) broker.service.updateGroupConfig(group, config);
            }
            default -> throw new IllegalArgumentException("unknown message type " + type);
        }
    }

    /** Makes a broker the coordinator of all groups. The current coordinator reloads them. */
    private void move(int to, int loadingMs) {
        brokers.get(coordinator).resign(++epoch);
        coordinator = to;
        log.lead(to, loadingMs);
        brokers.get(to).coordinate(++epoch);
    }

    private void respond(int token, ByteBuffer response) {
        responses.writeBytes(ByteBuffer.allocate(8).putInt(token).putInt(response.remaining()).array());
        responses.write(response.array(), response.arrayOffset() + response.position(), response.remaining());
    }

    private static Map<String, String> properties(ByteBuffer body) {
        var properties = new HashMap<String, String>();
        while (body.hasRemaining()) properties.put(string(body), string(body));
        return properties;
    }

    private static String string(ByteBuffer body) {
        var bytes = new byte[body.getShort()];
        body.get(bytes);
        return new String(bytes, StandardCharsets.UTF_8);
    }
}
