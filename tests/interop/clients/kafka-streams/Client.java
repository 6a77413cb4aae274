// Kafka Streams with exactly_once_v2: see tests/interop/exactly_once.py for how this is run.
// It counts each account's payments through a repartition topic, in a store that is restored from its changelog.

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;

public class Client {
  /** `last` is the account's previous result: a payment and a count. */
  static String count(String account, String payment, String last) {
    return payment + " " + (Long.parseLong(last.split(" ")[1]) + 1);
  }

  /** There are no streams groups (KIP-1071): the program must be told so. */
  static void lacking(String topic) {
    StreamsBuilder builder = new StreamsBuilder();
    builder.stream(topic).to(topic + "-out");
    KafkaStreams streams = new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
        "bootstrap.servers", System.getenv("BOOTSTRAP"),
        "application.id", topic,
        "group.protocol", "streams")));
    streams.setUncaughtExceptionHandler(error -> {
      String said = error + ", caused by " + error.getCause();
      System.err.println(said);
      Runtime.getRuntime().halt(said.contains("does not support the STREAMS group protocol") ? 0 : 1);
      return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
    });
    streams.start();
  }

  /** See tests/interop/hindered_reads.py. */
  static void member(String topic) {
    StreamsBuilder builder = new StreamsBuilder();
    builder.stream(topic, Consumed.with(Serdes.String(), Serdes.String()))
        .foreach((key, value) -> System.out.println("got " + value));
    new KafkaStreams(builder.build(), new StreamsConfig(Map.of(
        "bootstrap.servers", System.getenv("BOOTSTRAP"),
        "application.id", topic,
        "state.dir", System.getenv("FOLDER")))).start();
  }

  public static void main(String[] arguments) throws IOException {
    String topic = System.getenv("TOPIC");
    if (arguments[0].equals("lacking")) {
      lacking(topic);
      return;
    }
    if (arguments[0].equals("member")) {
      member(topic);
      return;
    }
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream(topic)
        .groupBy((account, payment) -> account)
        .aggregate(() -> "none 0", Client::count)
        .toStream()
        .to(topic + "-out");
    Properties config = new Properties();
    String security = System.getenv("JAVA_PROPERTIES");  // see tests/interop/secured.py
    if (security != null) config.load(Files.newBufferedReader(Path.of(security)));
    config.putAll(Map.of(
        "bootstrap.servers", System.getenv("BOOTSTRAP"),
        "application.id", topic + "-group",
        "processing.guarantee", "exactly_once_v2",
        "commit.interval.ms", 1000,  // Records are sent long before their commit, where a kill can find them.
        "state.dir", System.getenv("FOLDER"),
        "statestore.cache.max.bytes", 0,  // Every payment has a result of its own.
        "default.key.serde", Serdes.StringSerde.class,
        "default.value.serde", Serdes.StringSerde.class,
        "session.timeout.ms", 6000,
        "heartbeat.interval.ms", 500));
    KafkaStreams streams = new KafkaStreams(builder.build(), config);
    streams.setUncaughtExceptionHandler(error -> {
      System.err.println(error + ", caused by " + error.getCause());
      Runtime.getRuntime().halt(1);
      return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
    });
    streams.start();
  }
}
