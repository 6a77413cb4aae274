// The watched clients of Kafka's Java library. libraries.py says how they are run.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

class WatchedClients {
  static final Duration SEND_INTERVAL = Duration.ofMillis(500);

  static KafkaProducer<String, String> producer(String addresses, String name) {
    return new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", addresses, "client.id", name),
        new StringSerializer(), new StringSerializer());
  }

  static KafkaConsumer<String, String> consumer(String addresses, String name) {
    return new KafkaConsumer<>(Map.<String, Object>of("bootstrap.servers", addresses, "group.id", name),
        new StringDeserializer(), new StringDeserializer());
  }

  static void produce(String addresses, String topic, String name) {
    var producer = producer(addresses, name);
    while (true) {
      producer.send(new ProducerRecord<>(topic, "x"), (written, error) -> {
        if (error == null) System.out.println(name);
        else System.err.println(name + ": " + error);
      });
      LockSupport.parkNanos(SEND_INTERVAL.toNanos());
    }
  }

  static void beMember(String addresses, String topic, String name) {
    var consumer = consumer(addresses, name);
    consumer.subscribe(List.of(topic));
    while (true) {
      for (var record : consumer.poll(Duration.ofSeconds(1))) System.out.println(name + " " + record.value());
    }
  }

  public static void main(String[] arguments) {
    // The first clients load the library's classes, which takes seconds and is no pause.
    producer(arguments[0], "first").close(Duration.ZERO);
    consumer(arguments[0], "first").close();
    System.out.println("begin");
    for (String client : List.of(arguments).subList(3, arguments.length)) {
      String role = client.split(":")[0], name = client.split(":")[1];
      Runnable work = switch (role) {
        case "producer" -> () -> produce(arguments[0], arguments[1], name);
        case "member" -> () -> beMember(arguments[0], arguments[2], name);
        default -> throw new IllegalArgumentException(role);
      };
      new Thread(work, name).start();
    }
  }
}
