// The feature `queues`: what KafkaShareConsumer offers, case by case. The cases run side by side, each in a queue of its own.

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.apache.kafka.clients.consumer.AcknowledgeType.*;

import java.util.*;
import java.util.concurrent.*;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.*;

public class Queues implements Client.Feature {
  interface Case {
    void play(Queue queue) throws Exception;
  }

  static void expect(Object wanted, Object found) {
    Client.check(wanted.equals(found), "expected " + wanted + ", found " + found);
  }

  static void implicit(Queue queue) throws Exception {
    queue.create();
    queue.fill(0, 3000);
    List<Integer> values = new ArrayList<>();
    try (var worker = queue.worker("implicit")) {
      while (values.size() < 3000) Queue.next(worker).forEach(record -> values.add(Integer.parseInt(record.value())));
      Queue.commit(worker);
    }
    Client.check(values.equals(IntStream.range(0, 3000).boxed().toList()), "the records did not come once each, in order");
    queue.awaitNoLag();
    queue.fill(3000, 3001);
    try (var worker = queue.worker("explicit")) {
      expect(List.of("3000#1"), Queue.accept(worker, 1));
    }
  }

  static void outcomes(Queue queue) throws Exception {
    queue.create("share.delivery.count.limit", "3");
    queue.fill(0, 4);
    try (var worker = queue.worker("explicit")) {
      expect(List.of("0#1", "1#1", "2#1", "2#2", "3#1", "3#2", "3#3"), Queue.settle(worker, 7, record -> switch (record.value()) {
        case "0" -> ACCEPT;
        case "1" -> REJECT;
        case "2" -> record.deliveryCount().orElseThrow() == 1 ? RELEASE : ACCEPT;
        default -> RELEASE;
      }));
      queue.awaitNoLag();
      queue.fill(4, 5);
      expect(List.of("4#1"), Queue.accept(worker, 1));
    }
  }

  /** The acknowledgements travel in the next fetch, or by commitAsync, and the callback reports each. */
  static void callback(Queue queue) throws Exception {
    queue.create();
    queue.fill(0, 200);
    Set<Long> answered = new HashSet<>();
    List<Exception> errors = new ArrayList<>();
    try (var worker = queue.worker("explicit", "share.acquire.mode", "record_limit", "max.poll.records", 10)) {
      worker.setAcknowledgementCommitCallback((offsets, error) -> {
        if (error != null) errors.add(error);
        offsets.values().forEach(answered::addAll);
      });
      long deadline = System.currentTimeMillis() + Queue.PATIENCE_MS;
      while (answered.size() < 200) {
        Client.check(System.currentTimeMillis() < deadline, "only " + answered.size() + " acknowledgements were answered");
        worker.poll(Queue.POLL).forEach(worker::acknowledge);
        if (answered.size() > 100) worker.commitAsync();
      }
    }
    expect(List.of(), errors);
    queue.awaitNoLag();
  }

  static void recordLimit(Queue queue) throws Exception {
    queue.create();
    var compressing = new Queue(queue.admin(), Client.producer("compression.type", "zstd", "linger.ms", 200), queue.name());
    compressing.fill(0, 40);
    compressing.producer().close();
    Object[] limit = {"share.acquire.mode", "record_limit", "max.poll.records", 3};
    try (var holder = queue.worker("explicit", limit); var other = queue.worker("explicit", limit)) {
      List<ConsumerRecord<String, String>> held = Queue.next(holder);
      expect(List.of("0", "1", "2"), held.stream().map(ConsumerRecord::value).toList());
      expect(IntStream.range(3, 40).mapToObj(value -> value + "#1").sorted().toList(), Queue.accept(other, 37));
      held.forEach(holder::acknowledge);
      Queue.commit(holder);
    }
    queue.awaitNoLag();
  }

  static void renewal(Queue queue) throws Exception {
    queue.create("share.record.lock.duration.ms", "4000");
    queue.fill(0, 1);
    try (var holder = queue.worker("explicit"); var other = queue.worker("explicit")) {
      ConsumerRecord<String, String> held = Queue.next(holder).get(0);
      expect(Optional.of(4000), holder.acquisitionLockTimeoutMs());
      for (long end = System.currentTimeMillis() + 7000; System.currentTimeMillis() < end; ) {
        holder.acknowledge(held, RENEW);
        Queue.commit(holder);
        held = Queue.next(holder).get(0);  // A poll hands a renewed record out again.
        Client.check(other.poll(Queue.POLL).isEmpty(), "another worker got a renewed record");
      }
      expect(Optional.of((short) 1), held.deliveryCount());
      holder.acknowledge(held, ACCEPT);
      Queue.commit(holder);
    }
    queue.awaitNoLag();
  }

  static void expiry(Queue queue) throws Exception {
    queue.create("share.record.lock.duration.ms", "4000");
    queue.fill(0, 1);
    try (var slow = queue.worker("explicit", "share.acquire.mode", "record_limit"); var other = queue.worker("explicit")) {
      ConsumerRecord<String, String> held = Queue.next(slow).get(0);
      // A fetch of the slow worker that was under way may take the second delivery.
      String again = Queue.accept(other, 1).get(0);
      Client.check(List.of("0#2", "0#3").contains(again), "after its lock ran out, the record came as " + again);
      slow.acknowledge(held, ACCEPT);
      Exception refusal = slow.commitSync().values().iterator().next().orElse(null);
      Client.check(refusal instanceof InvalidRecordStateException, "a late acknowledgement was answered with " + refusal);
    }
  }

  /** The lock outlasts the test, so only the close can have freed the record. */
  static void closing(Queue queue) throws Exception {
    queue.create("share.record.lock.duration.ms", "60000");
    queue.fill(0, 2);
    try (var worker = queue.worker("explicit")) {
      worker.acknowledge(Queue.next(worker).get(0), ACCEPT);
      expect(GroupState.STABLE, queue.describe().groupState());
      expect(Set.of(new TopicPartition(queue.name(), 0)), queue.describe().members().iterator().next().assignment().topicPartitions());
    }
    Client.eventually(() -> queue.describe().groupState() == GroupState.EMPTY, "the worker did not leave");
    try (var worker = queue.worker("explicit")) {
      expect(List.of("1#2"), Queue.accept(worker, 1));
    }
  }

  static void transactions(Queue queue, String isolation, List<String> wanted) throws Exception {
    queue.create("share.isolation.level", isolation);
    try (var producer = Client.producer("transactional.id", queue.name()); var worker = queue.worker("explicit")) {
      Queue transactional = new Queue(queue.admin(), producer, queue.name());
      producer.initTransactions();
      for (int value = 0; value < 4; value++) {
        producer.beginTransaction();
        transactional.fill(value, value + 1);
        if (value % 2 == 0) producer.commitTransaction();
        else producer.abortTransaction();
      }
      queue.fill(4, 5);
      expect(wanted, Queue.accept(worker, wanted.size()));
    }
    queue.awaitNoLag();
  }

  static void openTransaction(Queue queue) throws Exception {
    queue.create("share.isolation.level", "read_committed");
    queue.fill(0, 1);
    try (var producer = Client.producer("transactional.id", queue.name()); var worker = queue.worker("explicit")) {
      producer.initTransactions();
      producer.beginTransaction();
      new Queue(queue.admin(), producer, queue.name()).fill(1, 2);
      expect(List.of("0#1"), Queue.accept(worker, 1));
      for (int i = 0; i < 5; i++) Client.check(worker.poll(Queue.POLL).isEmpty(), "a record of an open transaction came");
      producer.commitTransaction();
      expect(List.of("1#1"), Queue.accept(worker, 1));
    }
  }

  static void latest(Queue queue) throws Exception {
    queue.create("share.auto.offset.reset", "latest");
    queue.fill(0, 5);
    try (var worker = queue.worker("explicit")) {
      Client.eventually(() -> {
        Client.check(worker.poll(Queue.POLL).isEmpty(), "a record came from before the queue's start");
        SharePartitionOffsetInfo offsets = queue.offsets();
        return offsets != null && offsets.startOffset() == 5;
      }, "the queue did not start at the end");
      queue.fill(5, 6);
      expect(List.of("5#1"), Queue.accept(worker, 1));
    }
  }

  static void deadLetters(Queue queue) throws Exception {
    String target = "dlq." + queue.name();
    queue.admin().createTopics(List.of(new NewTopic(target, 1, (short) 3)
        .configs(Map.of("errors.deadletterqueue.group.enable", "true")))).all().get();
    queue.create("errors.deadletterqueue.topic.name", target, "errors.deadletterqueue.copy.record.enable", "true",
        "share.delivery.count.limit", "2");
    queue.fill(0, 3);
    try (var worker = queue.worker("explicit"); var reader = Client.consumer()) {
      Queue.settle(worker, 4, record -> List.of(ACCEPT, REJECT, RELEASE).get((int) record.offset()));
      reader.assign(List.of(new TopicPartition(target, 0)));
      List<String> letters = new ArrayList<>();
      for (ConsumerRecord<String, String> letter : Client.take(reader, 2)) {
        StringJoiner words = new StringJoiner(" ").add(letter.value());
        for (String header : List.of("topic", "offset", "delivery.count")) {
          words.add(new String(letter.headers().lastHeader("__dlq.errors." + header).value(), UTF_8));
        }
        letters.add(words.toString());
      }
      Collections.sort(letters);
      expect(List.of("1 " + queue.name() + " 1 1", "2 " + queue.name() + " 2 2"), letters);
    }
    queue.awaitNoLag();
  }

  static final Map<String, Case> CASES = Map.ofEntries(Map.entry("implicit", Queues::implicit),
      Map.entry("outcomes", Queues::outcomes), Map.entry("callback", Queues::callback),
      Map.entry("record-limit", Queues::recordLimit), Map.entry("renewal", Queues::renewal), Map.entry("expiry", Queues::expiry),
      Map.entry("closing", Queues::closing), Map.entry("latest", Queues::latest), Map.entry("dead-letters", Queues::deadLetters),
      Map.entry("committed", queue -> transactions(queue, "read_committed", List.of("0#1", "2#1", "4#1"))),
      Map.entry("uncommitted", queue -> transactions(queue, "read_uncommitted", List.of("0#1", "1#1", "2#1", "3#1", "4#1"))),
      Map.entry("open-transaction", Queues::openTransaction));

  public void play() throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(4);
    List<String> failures = new ArrayList<>();
    try (Admin admin = Client.admin(); var producer = Client.producer()) {
      Map<String, Future<?>> runs = new TreeMap<>();
      CASES.forEach((name, one) -> runs.put(name, threads.submit(() -> {
        one.play(new Queue(admin, producer, Client.TOPIC + "-" + name));
        return null;
      })));
      for (var run : runs.entrySet()) {
        try {
          run.getValue().get();
        } catch (ExecutionException failure) {
          failure.getCause().printStackTrace();
          failures.add(run.getKey() + ": " + failure.getCause());
        }
      }
    }
    Client.check(failures.isEmpty(), String.join("; ", failures));
  }
}
