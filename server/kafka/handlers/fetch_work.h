// FetchWork: one Fetch request under way. First it reads what is there, in the order asked for and
// as far as the bytes allow. If that is too little it waits at all partitions at once; the first
// that has more ends the wait at the others. Each round is one hand-over to each shard.
//
// The broker's answers come on any thread; a lock orders them.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "server/kafka/call.h"
#include "server/kafka/handlers/nearest_replica.h"
#include "server/kafka/protocol/messages/01_fetch.h"
#include "server/quotas/fetch_downloads.h"

namespace jangada::server::kafka {

class FetchWork : public std::enable_shared_from_this<FetchWork> {
 public:
  FetchWork(Call<FetchRequest> call, std::shared_ptr<quotas::FetchDownloads> downloads)
      : call_(std::move(call)), downloads_(std::move(downloads)) {}

  void Start();

 private:
  struct Part {
    size_t topic = 0;  // its place in the response
    size_t place = 0;
    TopicPartition where;
    int64_t offset = 0;
    size_t max_bytes = 0;
    std::vector<FetchedBatch> batches;
    std::vector<AbortedRecords> aborted;
    size_t bytes = 0;             // of its batches
    size_t awaited = 0;           // bytes that the wait under way asked it for
    bool is_downloading = false;  // it has records, but only the bucket holds them yet
    NearestReplica::Route route = {};
  };

  void Prepare();
  /// Keeps the part if the broker must be asked about it, and else answers it.
  void Admit(Part part, const FetchRequest::Partition& asked, const ClusterView& view);
  FetchResponse::Partition& AnswerOf(const Part& part) {
    return response_.topics[part.topic].partitions[part.place];
  }
  void Fail(const Part& part, Code code);
  void Take(Part* part, Result<FetchResult> result);

  void ReadMore();
  std::vector<PartitionFetch> PlanRound();
  void OnRead(size_t index, Result<FetchResult> result);
  void AfterReading();

  void Wait(int64_t left_us);
  void WaitForNothing(const TopicPartition& internal, int64_t left_us);
  void OnWaited(uint64_t wait, size_t index, Result<FetchResult> result);

  void Finish();

  void NameLeaders();

  Call<FetchRequest> call_;
  const std::shared_ptr<quotas::FetchDownloads> downloads_;
  int64_t deadline_us_ = 0;
  size_t max_bytes_ = 0;
  size_t min_bytes_ = 0;
  bool read_committed_ = false;
  std::optional<NearestReplica> nearest_;   // if the reader names its rack
  std::optional<TopicPartition> internal_;  // one of the cluster's own partitions, if any is read

  std::mutex mutex_;  // guards the rest
  FetchResponse response_;
  std::vector<Part> parts_;
  AnswerBudget::Share share_;
  bool urgent_ = false;    // a partition has failed, or is to be read elsewhere
  size_t bytes_ = 0;       // of all batches taken
  size_t next_ = 0;        // the first part that was not given any bytes yet
  size_t unanswered_ = 0;  // reads of this round, and one while ReadMore hands them over
  bool first_round_ = true;
  std::atomic<uint64_t> wait_ = 0;  // the number of the wait under way
  std::shared_ptr<CancellationToken> waiters_;
};

}  // namespace jangada::server::kafka
