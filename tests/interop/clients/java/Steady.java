// A producer and a member that outlive their tokens: see tests/interop/oidc.py for how this is run.

import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.TopicPartition;

class Steady implements ConsumerRebalanceListener {
  final KafkaProducer<String, String> producer = Client.producer();
  final KafkaConsumer<String, String> consumer = Client.consumer("group.id", Client.TOPIC, "enable.auto.commit", true);
  final Deque<Future<RecordMetadata>> unanswered = new ArrayDeque<>();
  int sent, acked, got;

  static void run() throws Exception {
    new Steady().workUntilAsked();
  }

  void workUntilAsked() throws Exception {
    consumer.subscribe(List.of(Client.TOPIC), this);
    while (System.in.available() == 0) {
      String number = String.valueOf(sent++);
      unanswered.add(producer.send(Client.one(number, number)));
      report();
    }
    while (Math.min(acked, got) < sent) report();
    System.out.println("reauthenticated " + total("successful-reauthentication-total"));
    System.out.println("broke " + total("connection-close-total"));
    consumer.close();
  }

  void report() throws Exception {
    Thread.sleep(50);
    while (!unanswered.isEmpty() && unanswered.peek().isDone()) {
      unanswered.remove().get();
      System.out.println("acked " + acked++);
    }
    for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(1))) {
      System.out.println("got " + record.value());
      got++;
    }
  }

  long total(String name) {
    List<Metric> metrics = new ArrayList<>(producer.metrics().values());
    metrics.addAll(consumer.metrics().values());
    return metrics.stream().filter(one -> one.metricName().name().equals(name))
        .mapToLong(one -> ((Double) one.metricValue()).longValue()).sum();
  }

  public void onPartitionsAssigned(Collection<TopicPartition> added) {
    System.out.println("assigned");
  }

  public void onPartitionsRevoked(Collection<TopicPartition> gone) {}
}
