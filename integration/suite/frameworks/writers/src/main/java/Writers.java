import java.net.SocketTimeoutException;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

/**
 * Runs a Spring Kafka application, a Streams application and a Connect sink, which dead-letter every record,
 * until stdin is closed. The system property "brokers" is the bootstrap list, "prefix" starts the names of all
 * topics and groups, and "directory" holds temporary files.
 */
public class Writers {
  static final String BROKERS = System.getProperty("brokers");
  static final String PREFIX = System.getProperty("prefix");
  static final String DIRECTORY = System.getProperty("directory");

  /** Throws the exception that a record's value selects. */
  static void fail(String value) {
    switch (value) {
      case "null" -> throw new NullPointerException();
      case "nested" -> throw new IllegalStateException("cannot bill", new RuntimeException("request failed", new SocketTimeoutException("read timed out\nafter 30 s")));
      default -> throw new IllegalStateException("status 503 for order 4711");
    }
  }

  /** Decodes a key or value, and rejects "garbage". */
  static String decode(String topic, byte[] data) {
    var text = new String(data);
    if (text.equals("garbage")) {
      throw new IllegalArgumentException("unknown magic byte");
    }
    return text;
  }

  public static void main(String[] args) throws Exception {
    try {
      new AnnotationConfigApplicationContext(SpringWriter.class);
      StreamsWriter.start();
      ConnectWriter.start();
      System.in.readAllBytes();
    } catch (Throwable e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
    Runtime.getRuntime().halt(0);
  }
}
