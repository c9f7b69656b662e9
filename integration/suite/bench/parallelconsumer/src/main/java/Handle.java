import io.confluent.parallelconsumer.ParallelConsumerOptions;
import io.confluent.parallelconsumer.ParallelStreamProcessor;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * The Java side of by_key_cost_test.go, with Confluent's Parallel Consumer. Arguments: brokers, topic,
 * group, concurrency, milliseconds per record, warm-up records (limited to 20 s), and measured records
 * (limited to 10 s). It prints the nanoseconds per record, and exits when its standard input closes.
 */
public class Handle {
  public static void main(String[] args) throws Exception {
    String brokers = args[0], topic = args[1], group = args[2];
    int concurrency = Integer.parseInt(args[3]);
    long pause = Long.parseLong(args[4]), before = Long.parseLong(args[5]), measured = Long.parseLong(args[6]);

    var consumer = new KafkaConsumer<byte[], byte[]>(
        Map.of("bootstrap.servers", brokers, "group.id", group, "enable.auto.commit", false, "auto.offset.reset", "earliest"),
        new ByteArrayDeserializer(), new ByteArrayDeserializer());
    var processor = ParallelStreamProcessor.createEosStreamProcessor(
        ParallelConsumerOptions.<byte[], byte[]>builder()
            .consumer(consumer)
            .ordering(ParallelConsumerOptions.ProcessingOrder.KEY)
            .maxConcurrency(concurrency)
            .messageBufferSize(10_000) // the default starts at twice the concurrency, and grows slowly
            .build());
    processor.subscribe(List.of(topic));

    var handled = new AtomicLong();
    processor.poll(context -> {
      if (pause > 0) {
        try {
          Thread.sleep(pause);
        } catch (InterruptedException e) {
          throw new IllegalStateException(e);
        }
      }
      handled.incrementAndGet();
    });
    await(handled, 1, Long.MAX_VALUE);
    await(handled, before, 20_000);
    long began = System.nanoTime(), first = handled.get();
    await(handled, first + measured, 10_000);
    System.out.println((System.nanoTime() - began) / (handled.get() - first));
    System.in.read();
    Runtime.getRuntime().halt(0);
  }

  /** Waits for the given number of handled records, with a timeout in milliseconds. */
  private static void await(AtomicLong handled, long records, long patience) throws InterruptedException {
    for (long waited = 0; handled.get() < records && waited < patience; waited += 5) {
      Thread.sleep(5);
    }
  }
}
