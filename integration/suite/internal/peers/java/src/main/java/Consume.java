import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * The Java counterpart of deploy/members.go. Arguments: the topic, the start time in Unix milliseconds, and
 * consumer properties as name=value. It shuts down on SIGTERM, and exits when its standard input closes.
 */
public class Consume {
  private static final FileOutputStream OUT = new FileOutputStream(FileDescriptor.out);

  public static void main(String[] args) throws Exception {
    String topic = args[0];
    long begin = Long.parseLong(args[1]);
    var properties = new HashMap<String, Object>(Map.of("auto.offset.reset", "earliest"));
    for (int i = 2; i < args.length; i++) {
      String[] property = args[i].split("=", 2);
      properties.put(property[0], property[1]);
    }
    var bytes = new ByteArrayDeserializer();
    var consumer = new KafkaConsumer<byte[], byte[]>(properties, bytes, bytes);
    Thread main = Thread.currentThread();
    Runtime.getRuntime().addShutdownHook(new Thread(() -> {
      consumer.wakeup();
      try {
        main.join();
      } catch (InterruptedException e) {
        throw new IllegalStateException(e);
      }
      Runtime.getRuntime().halt(0);
    }));
    var parent = new Thread(() -> {
      try {
        System.in.read();
      } catch (IOException e) {
        // treat it like the end of the input
      }
      Runtime.getRuntime().halt(1);
    });
    parent.setDaemon(true);
    parent.start();

    Thread.sleep(Math.max(0, begin - System.currentTimeMillis()));
    consumer.subscribe(List.of(topic), new CommitOnRevoke(consumer));
    try (consumer) {
      while (true) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          handle(record);
        }
      }
    } catch (WakeupException e) {
      // shutdown was requested
    }
  }

  /** Commits the records that were handled during a cooperative rebalance, which auto-commit misses. */
  private record CommitOnRevoke(KafkaConsumer<byte[], byte[]> consumer) implements ConsumerRebalanceListener {
    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
      try {
        consumer.commitSync();
      } catch (WakeupException e) {
        // The shutdown hook has interrupted the commit. Repeat it, and interrupt the poll instead.
        onPartitionsRevoked(partitions);
        consumer.wakeup();
      } catch (CommitFailedException | RebalanceInProgressException e) {
        reportUncommitted(partitions, e.toString());
      }
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
      reportUncommitted(partitions, "the member has lost them");
    }
  }

  /** Prints a line that the benchmark logs, so that redelivered records can be traced to their cause. */
  private static void reportUncommitted(Collection<TopicPartition> partitions, String reason) {
    System.out.println("commit failed for " + partitions.size() + " released partitions: " + reason);
  }

  private static void handle(ConsumerRecord<byte[], byte[]> record) throws Exception {
    Thread.sleep(1);
    Instant now = Instant.now();
    long micros = now.getEpochSecond() * 1_000_000 + now.getNano() / 1_000;
    OUT.write((record.partition() + " " + record.offset() + " " + micros + "\n").getBytes(StandardCharsets.US_ASCII));
  }
}
