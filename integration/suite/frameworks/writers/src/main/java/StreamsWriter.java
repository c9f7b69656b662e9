import java.time.Duration;
import java.util.Map;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.errors.LogAndContinueExceptionHandler;
import org.apache.kafka.streams.errors.LogAndContinueProcessingExceptionHandler;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.ContextualFixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;

/** Fails in a deserializer, in a processor and in a punctuator (KIP-1034). */
public class StreamsWriter {
  static class Failing extends ContextualFixedKeyProcessor<String, String, String> {
    private boolean punctuated;

    @Override
    public void process(FixedKeyRecord<String, String> record) {
      switch (record.value()) {
        case "punctuate" -> context().schedule(Duration.ofMillis(100), PunctuationType.WALL_CLOCK_TIME, now -> {
          if (!punctuated) {
            punctuated = true;
            throw new IllegalStateException("cannot expire sessions");
          }
        });
        default -> Writers.fail(record.value());
      }
    }
  }

  static void start() {
    var text = Serdes.serdeFrom(new StringSerializer(), Writers::decode);
    var builder = new StreamsBuilder();
    builder.stream(Writers.PREFIX + "clicks", Consumed.with(text, text)).processValues(Failing::new);
    new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
        "bootstrap.servers", Writers.BROKERS,
        "application.id", Writers.PREFIX + "analytics",
        "state.dir", Writers.DIRECTORY,
        "commit.interval.ms", 500,
        "errors.dead.letter.queue.topic.name", Writers.PREFIX + "clicks-dlq",
        "deserialization.exception.handler", LogAndContinueExceptionHandler.class,
        "processing.exception.handler", LogAndContinueProcessingExceptionHandler.class))).start();
  }
}
