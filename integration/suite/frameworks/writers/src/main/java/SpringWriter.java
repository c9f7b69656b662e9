import java.util.Map;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.Serializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.support.serializer.DelegatingByTypeSerializer;
import org.springframework.kafka.support.serializer.ErrorHandlingDeserializer;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import org.springframework.util.backoff.FixedBackOff;

/** Has a listener for each of Spring Kafka's two families of dead-letter headers. */
@Configuration(proxyBeanMethods = false)
@EnableKafka
public class SpringWriter {
  private static final Map<String, Object> CLIENT = Map.of("bootstrap.servers", Writers.BROKERS, "auto.offset.reset", "earliest");

  public static class Listeners {
    @RetryableTopic(attempts = "3", kafkaTemplate = "producer", autoCreateTopics = "false", autoStartDltHandler = "false")
    @KafkaListener(groupId = "${prefix}billing", topics = {"${prefix}orders", "${prefix}billing.replay"})
    public void bill(String order) {
      Writers.fail(order);
    }

    @KafkaListener(groupId = "${prefix}shipping", topics = {"${prefix}parcels", "${prefix}shipping.replay"})
    public void ship(String parcel) {
      Writers.fail(parcel);
    }
  }

  @Bean
  Listeners listeners() {
    return new Listeners();
  }

  @Bean
  TaskScheduler scheduler() {
    return new ThreadPoolTaskScheduler();
  }

  @Bean
  KafkaTemplate<Object, Object> producer() {
    Map<Class<?>, Serializer<?>> byType = Map.of(String.class, new StringSerializer(), byte[].class, new ByteArraySerializer());
    return new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(CLIENT, new DelegatingByTypeSerializer(byType), new DelegatingByTypeSerializer(byType)));
  }

  @Bean
  ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory(KafkaTemplate<Object, Object> producer) {
    var containers = new ConcurrentKafkaListenerContainerFactory<String, String>();
    containers.setConsumerFactory(new DefaultKafkaConsumerFactory<String, String>(CLIENT,
        () -> new ErrorHandlingDeserializer<String>(Writers::decode).keyDeserializer(true), () -> new ErrorHandlingDeserializer<String>(Writers::decode), false));
    containers.setCommonErrorHandler(new DefaultErrorHandler(new DeadLetterPublishingRecoverer(producer), new FixedBackOff(0, 0)));
    containers.getContainerProperties().setPollTimeout(500);
    return containers;
  }
}
