// KafkaSenders: the sending half of the Kafka workload. One thread sends unique values at a rate
// through idempotent producers of librdkafka, many at once to each partition, and writes down the
// delivery reports. A producer that met an error which it takes for fatal is begun anew, as a
// program must do (librdkafka 2.0.2 does so after some timeouts: confluentinc/librdkafka#4438).
#pragma once

#include <librdkafka/rdkafkacpp.h>

#include <atomic>
#include <memory>
#include <thread>
#include <vector>

#include "base/random.h"
#include "tests/chaos/history_file.h"
#include "tests/chaos/kafka_settings.h"
#include "tests/chaos/progress.h"

namespace jangada::chaos {

class KafkaSenders final : RdKafka::DeliveryReportCb {
 public:
  KafkaSenders(const KafkaOptions& options, HistoryFile& history, Counts& counts);
  ~KafkaSenders() override { Finish(); }

  /// Sends nothing more and waits until every send has ended.
  void Finish();

 private:
  struct Stream {
    std::unique_ptr<RdKafka::Producer> producer;
    int64_t number = 0;  // in the history; another one after each beginning
  };

  void Run();
  void Begin(Stream& stream);
  void End(Stream& stream);
  void SendOne(Stream& stream);
  int64_t TakeProcess();
  void dr_cb(RdKafka::Message& message) override;

  const KafkaOptions& options_;
  HistoryFile& history_;
  Counts& counts_;
  std::atomic<bool> stop_{false};
  // The thread's.
  Random random_;
  std::vector<Stream> streams_;
  std::vector<int64_t> idle_;  // processes
  int64_t last_process_ = -1;
  int64_t last_producer_ = 0;
  int64_t last_value_ = 0;
  std::thread thread_;
};

}  // namespace jangada::chaos
