// A consume-transform-produce loop with Kafka's Java client: see tests/interop/exactly_once.py for how this is run.

import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;

class Transform {
  static void run() {
    KafkaProducer<String, String> producer = Client.producer("transactional.id", Client.TOPIC + "-id");
    producer.initTransactions();
    KafkaConsumer<String, String> consumer = Client.consumer("group.id", Client.TOPIC + "-group",
        "isolation.level", "read_committed", "session.timeout.ms", 6000, "heartbeat.interval.ms", 500);
    consumer.subscribe(List.of(Client.TOPIC));
    while (true) {
      ConsumerRecords<String, String> payments = consumer.poll(Duration.ofSeconds(1));
      if (payments.isEmpty()) continue;
      try {
        transact(producer, consumer.groupMetadata(), payments);
      } catch (KafkaException error) {
        System.err.println("aborting: " + error);
        producer.abortTransaction();  // It throws if the error is fatal.
        payments.partitions().forEach(one -> consumer.seek(one, payments.records(one).get(0).offset()));
      }
    }
  }

  static void transact(KafkaProducer<String, String> producer, ConsumerGroupMetadata member,
      ConsumerRecords<String, String> payments) {
    producer.beginTransaction();
    Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
    for (ConsumerRecord<String, String> payment : payments) {
      producer.send(new ProducerRecord<>(Client.TOPIC + "-out", payment.key(), payment.value().toUpperCase(Locale.ROOT)));
      offsets.put(new TopicPartition(payment.topic(), payment.partition()), new OffsetAndMetadata(payment.offset() + 1));
    }
    producer.sendOffsetsToTransaction(offsets, member);
    producer.commitTransaction();
  }
}
