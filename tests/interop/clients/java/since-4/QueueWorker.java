// A worker that writes down what it gets and accepts: see tests/interop/queues.py for how this is run.

import static org.apache.kafka.clients.consumer.AcknowledgeType.*;

import java.io.FileOutputStream;
import java.io.IOException;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.StringDeserializer;

public class QueueWorker implements Client.Feature {
  final FileOutputStream journal = new FileOutputStream(System.getenv("JOURNAL"), true);

  public QueueWorker() throws IOException {}

  static AcknowledgeType outcome(ConsumerRecord<String, String> record) {
    return switch (record.value()) {
      case "reject" -> REJECT;
      case "fail" -> RELEASE;
      case "retry" -> record.deliveryCount().orElseThrow() == 1 ? RELEASE : ACCEPT;
      default -> ACCEPT;
    };
  }

  public void play() throws Exception {
    var settings = Client.settings("group.id", Client.TOPIC, "share.acknowledgement.mode", "explicit");
    try (var worker = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      worker.subscribe(List.of(Client.TOPIC));
      while (System.in.available() == 0) {
        ConsumerRecords<String, String> records = worker.poll(Queue.POLL);
        if (!records.isEmpty()) work(worker, records);
      }
    }
  }

  void work(ShareConsumer<String, String> worker, ConsumerRecords<String, String> records) throws Exception {
    for (var record : records) note("got", record);
    Thread.sleep(Long.parseLong(System.getenv("WORK_MS")));
    for (var record : records) {
      if (outcome(record) == ACCEPT) note("accepting", record);
      worker.acknowledge(record, outcome(record));
    }
    for (var answer : worker.commitSync().entrySet()) {
      if (answer.getValue().isPresent()) {
        System.err.println("not acknowledged: " + answer);
        continue;
      }
      for (var record : records.records(answer.getKey().topicPartition())) {
        if (outcome(record) == ACCEPT) note("accepted", record);
      }
    }
  }

  void note(String event, ConsumerRecord<String, String> record) throws IOException {
    journal.write((System.getenv("NAME") + " " + event + " " + record.partition() + " " + record.offset() + "\n").getBytes());
  }
}
