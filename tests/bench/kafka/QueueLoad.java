// Workers of a share group with Kafka's own Java client, for tests/bench/queue_loads.py. One process serves all rounds
// against one cluster, so that its code is compiled once.
//
//   java QueueLoad.java BOOTSTRAP RECORDS RECORD_BYTES
//
// It fills a new topic and prints "ready". Each line "bulk|single WORKERS SECONDS" on stdin then runs a round in a new
// group, from the topic's beginning. A round prints "began" when every worker has had records, "RECORDS SECONDS" when it
// ends, and "ready" when its workers have left. Only acknowledgements that were answered without an error count.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

public class QueueLoad {
  static final String TOPIC = "jobs";
  static final int PARTITIONS = 6;
  static final Duration POLL = Duration.ofMillis(100);
  static final long PATIENCE_SECONDS = 120;
  static final double USABLE_SHARE = 0.75;  // of the records; later some partitions are empty, and their workers idle

  static String bootstrap;

  static Map<String, Object> settings(Map<String, Object> more) {
    Map<String, Object> all = new HashMap<>(more);
    all.put("bootstrap.servers", bootstrap);
    return all;
  }

  static void fail(Throwable error) {
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  static void fill(Admin admin, long records, int recordBytes) throws Exception {
    // Kafka's nodes listen before all of them have registered.
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS);
    while (admin.describeCluster().nodes().get().size() < 3 && System.nanoTime() < deadline) Thread.sleep(100);
    admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, (short) 3))).all().get();
    byte[] value = new byte[recordBytes];
    new Random().nextBytes(value);
    // Workers get whole batches, so both systems must have the same: full ones of the default size, however fast they write.
    var lingering = settings(Map.of("linger.ms", 1000));
    try (var producer = new KafkaProducer<>(lingering, new ByteArraySerializer(), new ByteArraySerializer())) {
      for (long i = 0; i < records; i++) {
        if (i == PARTITIONS) producer.flush();  // A new partition may refuse its first batch, so that goes alone.
        producer.send(new ProducerRecord<>(TOPIC, (int) (i % PARTITIONS), null, value), (stored, error) -> {
          if (error != null) fail(error);
        });
      }
    }
  }

  static class Round {
    final String group = "round-" + UUID.randomUUID();
    final boolean single;
    final int workers;
    final AtomicLong acknowledged = new AtomicLong();
    final CountDownLatch joined;
    volatile boolean over;

    Round(boolean single, int workers) {
      this.single = single;
      this.workers = workers;
      joined = new CountDownLatch(workers);
    }

    /** In bulk the client is as it comes: a poll accepts the records of the one before. Otherwise each is committed by itself. */
    void work() {
      Map<String, Object> all = settings(!single ? Map.of()
          : Map.of("share.acknowledgement.mode", "explicit", "share.acquire.mode", "record_limit", "max.poll.records", 1));
      all.put("group.id", group);
      try (var worker = new KafkaShareConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
        worker.setAcknowledgementCommitCallback((offsets, error) -> {
          if (error == null) offsets.values().forEach(some -> acknowledged.addAndGet(some.size()));
          else System.err.println("not acknowledged: " + error);
        });
        worker.subscribe(List.of(TOPIC));
        for (boolean first = true; !over; ) {
          ConsumerRecords<byte[], byte[]> records = worker.poll(POLL);
          if (records.isEmpty()) continue;
          if (single) records.forEach(worker::acknowledge);
          if (single || first) worker.commitSync();
          if (first) {
            joined.countDown();
            joined.await();
            first = false;
          }
        }
      } catch (Exception error) {
        fail(error);
      }
    }

    void run(Admin admin, double seconds, long records) throws Exception {
      var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
      admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), List.of(earliest))).all().get();
      List<Thread> threads = new ArrayList<>();
      for (int i = 0; i < workers; i++) threads.add(new Thread(this::work));
      threads.forEach(Thread::start);
      if (!joined.await(PATIENCE_SECONDS, TimeUnit.SECONDS)) throw new TimeoutException(joined.getCount() + " workers got no record");
      System.out.println("began");
      long began = System.nanoTime(), before = acknowledged.get();
      while (System.nanoTime() - began < seconds * 1e9 && acknowledged.get() < USABLE_SHARE * records) Thread.sleep(10);
      System.out.println((acknowledged.get() - before) + " " + (System.nanoTime() - began) / 1e9);
      over = true;
      for (Thread thread : threads) thread.join();
    }
  }

  public static void main(String[] arguments) {
    bootstrap = arguments[0];
    long records = Long.parseLong(arguments[1]);
    try (Admin admin = Admin.create(settings(Map.of())); var input = new BufferedReader(new InputStreamReader(System.in))) {
      fill(admin, records, Integer.parseInt(arguments[2]));
      System.out.println("ready");
      for (String line; (line = input.readLine()) != null; ) {
        String[] words = line.split(" ");
        new Round(words[0].equals("single"), Integer.parseInt(words[1])).run(admin, Double.parseDouble(words[2]), records);
        System.out.println("ready");
      }
    } catch (Exception error) {
      fail(error);
    }
  }
}
