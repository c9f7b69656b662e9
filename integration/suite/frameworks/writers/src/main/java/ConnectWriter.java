import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.cli.ConnectStandalone;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.runtime.Herder;
import org.apache.kafka.connect.runtime.rest.entities.ConnectorInfo;
import org.apache.kafka.connect.sink.SinkConnector;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.sink.SinkTask;
import org.apache.kafka.connect.util.FutureCallback;

/** Runs a standalone worker with a sink that expects JSON objects (KIP-298). */
public class ConnectWriter {
  public static class Sink extends SinkConnector {
    @Override public String version() { return "1"; }
    @Override public ConfigDef config() { return new ConfigDef(); }
    @Override public Class<? extends Task> taskClass() { return Rejecting.class; }
    @Override public List<Map<String, String>> taskConfigs(int maxTasks) { return List.of(Map.of()); }
    @Override public void start(Map<String, String> config) {}
    @Override public void stop() {}
  }

  /** Reports every record that passes the converter and the transformation (KIP-610). */
  public static class Rejecting extends SinkTask {
    @Override public String version() { return "1"; }
    @Override public void start(Map<String, String> config) {}
    @Override public void stop() {}

    @Override
    public void put(Collection<SinkRecord> records) {
      for (var record : records) {
        try {
          Writers.fail(record.value().toString());
        } catch (RuntimeException e) {
          context.errantRecordReporter().report(record, e);
        }
      }
    }
  }

  static void start() throws Exception {
    var worker = new ConnectStandalone().startConnect(new HashMap<>(Map.of(
        "bootstrap.servers", Writers.BROKERS,
        "listeners", "http://127.0.0.1:0",
        "plugin.discovery", "service_load",
        "offset.storage.file.filename", Writers.DIRECTORY + "/offsets",
        "key.converter", "org.apache.kafka.connect.storage.StringConverter",
        "value.converter", "org.apache.kafka.connect.json.JsonConverter",
        "value.converter.schemas.enable", "false")));
    var name = Writers.PREFIX + "archive";
    var created = new FutureCallback<Herder.Created<ConnectorInfo>>();
    worker.herder().putConnectorConfig(name, Map.of(
        "name", name,
        "connector.class", Sink.class.getName(),
        "topics", Writers.PREFIX + "rows",
        "transforms", "id",
        "transforms.id.type", "org.apache.kafka.connect.transforms.ExtractField$Value",
        "transforms.id.field", "id",
        "errors.tolerance", "all",
        "errors.deadletterqueue.topic.name", Writers.PREFIX + "rows-dlq",
        "errors.deadletterqueue.context.headers.enable", "true"), false, created);
    created.get();
  }
}
