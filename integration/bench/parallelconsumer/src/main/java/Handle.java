import io.confluent.parallelconsumer.ParallelConsumerOptions;
import io.confluent.parallelconsumer.ParallelStreamProcessor;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Handles records of a topic by key with Confluent's Parallel Consumer, as handleByKey of
 * by_key_cost_test.go does with groupkit. Arguments: brokers, topic, group, how many records may be
 * handled at the same time, milliseconds for each, how many records are not measured, for 5 s at most,
 * and how many are, for 10 s at most. It prints how many nanoseconds each took, and ends with its
 * standard input.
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
    await(handled, before, 5_000);
    long began = System.nanoTime(), first = handled.get();
    await(handled, first + measured, 10_000);
    System.out.println((System.nanoTime() - began) / (handled.get() - first));
    System.in.read();
    Runtime.getRuntime().halt(0);
  }

  /** Waits until so many records are handled, at most so many milliseconds. */
  private static void await(AtomicLong handled, long records, long patience) throws InterruptedException {
    for (long waited = 0; handled.get() < records && waited < patience; waited += 5) {
      Thread.sleep(5);
    }
  }
}
