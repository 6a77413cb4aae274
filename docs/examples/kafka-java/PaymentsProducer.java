import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Sends a hundred payments to the topic "keyed-payments": the account is the key, so its payments stay in order. */
void main() throws Exception {
  var settings = new Properties();
  settings.put("bootstrap.servers", "localhost:9092");
  settings.put("key.serializer", "org.apache.kafka.common.serialization.StringSerializer");
  settings.put("value.serializer", "org.apache.kafka.common.serialization.StringSerializer");

  try (var producer = new KafkaProducer<String, String>(settings)) {
    List<Future<?>> sent = new ArrayList<>();
    for (int number = 0; number < 100; number++) {
      sent.add(producer.send(new ProducerRecord<>("keyed-payments", "account-" + number % 10, "payment-" + number)));
    }
    for (Future<?> one : sent) one.get(); // throws if that payment could not be written
  }
  IO.println("100 payments sent");
}
