import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * The Java members of skew/, one thread each. Arguments: the brokers, the fetch wait in milliseconds, and
 * "group,topic,speed" for each member. Before it handles a record, it prints the member's index, the
 * partition, the offset and the Unix time in milliseconds. It exits when its standard input closes.
 */
public class Skew {
  public static void main(String[] args) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    for (int i = 2; i < args.length; i++) {
      int index = i - 2;
      String[] seat = args[i].split(",");
      Map<String, Object> properties = Map.of(
          "bootstrap.servers", args[0],
          "fetch.max.wait.ms", args[1],
          "group.id", seat[0],
          "auto.offset.reset", "earliest",
          "partition.assignment.strategy", CooperativeStickyAssignor.class.getName(),
          // A poll returns the whole backlog, so that it can be sorted, and no backlog evicts the member.
          "max.poll.records", 1_000_000,
          "max.poll.interval.ms", 3_600_000);
      new Thread(() -> consume(index, properties, seat[1], Double.parseDouble(seat[2]))).start();
    }
    System.in.read();
    Runtime.getRuntime().halt(0);
  }

  private static void consume(int index, Map<String, Object> properties, String topic, double speed) {
    var bytes = new ByteArrayDeserializer();
    var consumer = new KafkaConsumer<byte[], byte[]>(properties, bytes, bytes);
    consumer.subscribe(List.of(topic));
    while (true) {
      var records = new ArrayList<ConsumerRecord<byte[], byte[]>>();
      consumer.poll(Duration.ofSeconds(5)).forEach(records::add);
      records.sort(Comparator.comparingLong(ConsumerRecord::timestamp));
      for (var record : records) {
        long end = System.nanoTime() + (long) (ByteBuffer.wrap(record.value()).getLong() / speed);
        System.out.println(index + " " + record.partition() + " " + record.offset() + " " + System.currentTimeMillis());
        while (System.nanoTime() < end) {
          LockSupport.parkNanos(end - System.nanoTime()); // Thread.sleep rounds to milliseconds
        }
      }
    }
  }
}
