import java.io.IOException;
import org.apache.kafka.connect.mirror.MirrorMaker;

/** Runs MirrorMaker 2 like connect-mirror-maker.sh, but only until stdin is closed, so that it cannot outlive the test. */
public class Mirror {
  public static void main(String[] args) throws IOException {
    Thread.ofPlatform().start(() -> MirrorMaker.main(args));
    System.in.readAllBytes();
    Runtime.getRuntime().halt(0);
  }
}
