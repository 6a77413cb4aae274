// A share group and its topic, which have one name, with the steps that the cases of Queues.java are made of.

import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;

record Queue(Admin admin, KafkaProducer<String, String> producer, String name) {
  static final Duration POLL = Duration.ofMillis(200);
  static final long PATIENCE_MS = 40_000;

  /** Creates the topic, and sets the group's settings. The queue starts at the beginning unless they say otherwise. */
  void create(String... settings) throws Exception {
    admin.createTopics(List.of(new NewTopic(name, 1, (short) 3))).all().get();
    Map<String, String> all = new HashMap<>(Map.of("share.auto.offset.reset", "earliest", "share.heartbeat.interval.ms", "500"));
    for (int i = 0; i < settings.length; i += 2) all.put(settings[i], settings[i + 1]);
    List<AlterConfigOp> changes = new ArrayList<>();
    all.forEach((key, value) -> changes.add(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)));
    admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), changes)).all().get();
  }

  /** Each record's value is its number, from `first` to before `end`. */
  void fill(int first, int end) throws Exception {
    List<Future<RecordMetadata>> sent = new ArrayList<>();
    for (int i = first; i < end; i++) sent.add(producer.send(new ProducerRecord<>(name, 0, "key", "" + i)));
    for (Future<RecordMetadata> one : sent) one.get();
  }

  KafkaShareConsumer<String, String> worker(String mode, Object... pairs) {
    Map<String, Object> all = Client.settings("group.id", name, "share.acknowledgement.mode", mode);
    all.putAll(Client.settings(pairs));
    var worker = new KafkaShareConsumer<>(all, new StringDeserializer(), new StringDeserializer());
    worker.subscribe(List.of(name));
    return worker;
  }

  /** The records of the first poll that has some. */
  static List<ConsumerRecord<String, String>> next(ShareConsumer<String, String> worker) {
    List<ConsumerRecord<String, String>> records = new ArrayList<>();
    long deadline = System.currentTimeMillis() + PATIENCE_MS;
    while (records.isEmpty()) {
      Client.check(System.currentTimeMillis() < deadline, "no record came");
      worker.poll(POLL).forEach(records::add);
    }
    return records;
  }

  /** Commits, and fails unless each partition has taken the acknowledgements. */
  static void commit(ShareConsumer<String, String> worker) {
    worker.commitSync().values().forEach(error -> Client.check(error.isEmpty(), "not acknowledged: " + error));
  }

  /** Settles at least `count` deliveries as `outcome` says, and returns them as VALUE#DELIVERY_COUNT, sorted. */
  static List<String> settle(ShareConsumer<String, String> worker, int count,
      Function<ConsumerRecord<String, String>, AcknowledgeType> outcome) {
    List<String> deliveries = new ArrayList<>();
    while (deliveries.size() < count) {
      for (ConsumerRecord<String, String> record : next(worker)) {
        deliveries.add(record.value() + "#" + record.deliveryCount().orElseThrow());
        worker.acknowledge(record, outcome.apply(record));
      }
      commit(worker);
    }
    Collections.sort(deliveries);
    return deliveries;
  }

  static List<String> accept(ShareConsumer<String, String> worker, int count) {
    return settle(worker, count, record -> AcknowledgeType.ACCEPT);
  }

  /** Null until the queue reads the partition. */
  SharePartitionOffsetInfo offsets() throws Exception {
    return admin.listShareGroupOffsets(Map.of(name, new ListShareGroupOffsetsSpec()))
        .partitionsToOffsetInfo(name).get().get(new TopicPartition(name, 0));
  }

  void awaitNoLag() throws Exception {
    Client.eventually(() -> {
      SharePartitionOffsetInfo offsets = offsets();
      return offsets != null && offsets.lag().equals(Optional.of(0L));
    }, "the lag did not reach zero");
  }

  ShareGroupDescription describe() throws Exception {
    return admin.describeShareGroups(List.of(name)).all().get().get(name);
  }
}
