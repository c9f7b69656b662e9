import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.kafka.annotation.BackOff;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaAdmin;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/**
 * Consumes the topic of the system property "topic" with retries after 1 s and 2 s, until stdin is closed.
 * Values that start with "bad" always fail, and all others succeed at the third attempt. The properties
 * "brokers" and "group" are required too. With "retries=paused", the second retry topic is not consumed.
 */
@Configuration(proxyBeanMethods = false)
@EnableKafka
public class Billing {
  private static final Map<String, Object> CLIENT =
      Map.of("bootstrap.servers", System.getProperty("brokers"), "auto.offset.reset", "earliest");

  public static class Orders {
    private final Map<String, Integer> attempts = new ConcurrentHashMap<>();

    @RetryableTopic(attempts = "3", backOff = @BackOff(delay = 1000, multiplier = 2), kafkaTemplate = "producer")
    @KafkaListener(topics = "${topic}", groupId = "${group}")
    public void bill(String order) {
      if (attempts.merge(order, 1, Integer::sum) < 3 || order.startsWith("bad")) {
        throw new IllegalStateException("cannot bill");
      }
    }
  }

  @Bean
  Orders orders() {
    return new Orders();
  }

  @Bean
  TaskScheduler scheduler() {
    return new ThreadPoolTaskScheduler();
  }

  @Bean
  KafkaAdmin admin() {
    return new KafkaAdmin(CLIENT);
  }

  @Bean
  KafkaTemplate<String, String> producer() {
    return new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(CLIENT, new StringSerializer(), new StringSerializer()));
  }

  @Bean
  ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
    var containers = new ConcurrentKafkaListenerContainerFactory<String, String>();
    containers.setConsumerFactory(new DefaultKafkaConsumerFactory<>(CLIENT, new StringDeserializer(), new StringDeserializer()));
    containers.getContainerProperties().setPollTimeout(500);
    if ("paused".equals(System.getProperty("retries"))) {
      containers.setContainerCustomizer(container -> {
        if (container.getGroupId().endsWith("-retry-2000")) {
          container.pause();
        }
      });
    }
    return containers;
  }

  public static void main(String[] args) throws Exception {
    try (var context = new AnnotationConfigApplicationContext(Billing.class)) {
      System.in.readAllBytes();
    }
    System.exit(0);
  }
}
