// A producer and a member that outlive their cluster: see tests/interop/disaster.py for how this is run.

import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;

class Survive {
  static void run() throws Exception {
    KafkaProducer<String, String> producer = Client.producer();
    KafkaConsumer<String, String> consumer =
        Client.consumer("group.id", System.getenv("GROUP"), "enable.auto.commit", true);
    consumer.subscribe(List.of(Client.TOPIC));
    for (int number = 0; ; number++) {
      String value = System.getenv("NAME") + "-" + number;
      // It throws only after a fatal error; all others reach the callback.
      producer.send(Client.one(value, value), (place, error) -> System.out.println(error != null
          ? "error of the producer: " + error
          : "acked " + value + " " + place.partition() + " " + place.offset()));
      try {
        for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(1))) {
          System.out.println("got " + record.value());
        }
      } catch (KafkaException error) {
        System.out.println("error of the consumer: " + error);
      }
      Thread.sleep(50);
    }
  }
}
