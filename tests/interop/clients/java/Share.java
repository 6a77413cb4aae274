// A member that writes down what it owns and reads: see tests/interop/consumer_protocol.py for how this is run.

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;

class Share implements ConsumerRebalanceListener {
  final FileOutputStream journal = new FileOutputStream(System.getenv("JOURNAL"), true);
  final KafkaConsumer<String, String> consumer =
      Client.consumer("group.id", Client.TOPIC + "-group", "group.protocol", System.getenv("PROTOCOL"));
  final Map<TopicPartition, OffsetAndMetadata> read = new HashMap<>();

  Share() throws IOException {}

  static void run() throws IOException {
    new Share().readUntilAsked();
  }

  void readUntilAsked() throws IOException {
    consumer.subscribe(List.of(Client.TOPIC), this);
    while (System.in.available() == 0) {
      ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
      for (ConsumerRecord<String, String> record : records) {
        note("got " + record.partition() + " " + record.offset());
        read.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
      }
      if (!records.isEmpty()) commit();
    }
    consumer.close();
  }

  void commit() {
    try {
      consumer.commitSync(read);
      read.clear();
    } catch (RebalanceInProgressException error) {
      System.err.println("not committed: " + error);
    }
  }

  void note(String event) {
    try {
      journal.write((System.getenv("NAME") + " " + event + "\n").getBytes());
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  public void onPartitionsAssigned(Collection<TopicPartition> added) {
    added.forEach(one -> note("assigned " + one.partition()));
  }

  public void onPartitionsRevoked(Collection<TopicPartition> gone) {
    if (!read.isEmpty()) commit();
    read.keySet().removeAll(gone);
    gone.forEach(one -> note("revoked " + one.partition()));
  }

  public void onPartitionsLost(Collection<TopicPartition> gone) {
    gone.forEach(one -> note("lost " + one.partition()));
  }
}
