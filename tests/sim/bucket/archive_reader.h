// ArchiveReader: a client that looks into the past of the tiered topics, where the other readers
// seldom are. It fetches from any offset in each way that the APIs have, searches by time, and asks
// where old epochs end. The model of the partition judges each answer. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "tests/sim/bucket/backup_model.h"
#include "tests/sim/routes.h"

namespace jangada::sim {

class ArchiveReader {
 public:
  ArchiveReader(ClientContext& context, BackupModel& model, Random random);

  void Start() { Think(); }
  void Finish() { is_finished_ = true; }
  /// Asks for one record in the bucket again and again, each time for at most `wait_us`.
  void ReadImpatiently(int64_t wait_us);
  bool is_waiting() const { return is_waiting_; }

 private:
  const PartitionModel& ModelOf(const server::TopicPartition& where);
  int64_t AnyOffset(const PartitionModel& partition);
  void Think();
  void FetchAny(const server::TopicPartition& where);
  /// `done`: whether it has brought records, or they are deleted.
  void Fetch(const server::FetchRequest& request, const std::function<void(bool)>& done);
  void JudgeFetch(const server::FetchRequest& request, const server::FetchResult& fetched);
  void Insist(const server::FetchRequest& request);
  void Search(const server::TopicPartition& where, int64_t timestamp_ms);
  void AskForEpoch(const server::TopicPartition& where);

  ClientContext& context_;
  BackupModel& model_;
  const std::vector<server::TopicPartition> partitions_;
  Random random_;
  Routes routes_;
  bool is_finished_ = false;
  bool is_waiting_ = false;
};

}  // namespace jangada::sim
