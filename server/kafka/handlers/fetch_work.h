// FetchWork: one Fetch request under way. First it finds the idle partitions, which are not read.
// It reads the others in the order asked for, as far as the bytes allow. If that is too little, it
// waits at those and watches the idle ones, each of which joins the wait when it changes. The first
// partition that has enough ends the wait. Each round is one hand-over to each shard.
//
// The broker's answers come on any thread; a lock orders them.
#pragma once

#include <atomic>
#include <compare>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "server/kafka/access/gate.h"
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
  /// Where a partition stands in the request and in the response.
  struct Place {
    uint32_t topic = 0;
    uint32_t partition = 0;
    friend auto operator<=>(const Place&, const Place&) = default;
  };
  /// A partition that is not read, unless it turns out to have something.
  struct Idle {
    Place place;
    ReadPosition position;
    bool has_part = false;  // it is no longer idle
  };
  /// A partition that is read.
  struct Part {
    Place place;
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

  /// Returns the bytes that the partitions ask for together.
  size_t Prepare();
  /// Answers the partition, or adds it to `idle_` or `parts_`. `topic` is null if it is unknown.
  void Admit(Place place, const TopicInfo* topic);
  void OnIdleFound(const IdleEnds& ends);
  /// Adds a part, unless the reader knows another leader epoch.
  void AdmitPart(Place place, NearestReplica::Route route);
  void AddPart(Place place, NearestReplica::Route route);
  std::vector<ReadPosition> IdlePositions() const;

  const FetchRequest::Partition& AskedAt(Place place) const {
    return call_.request.topics[place.topic].partitions[place.partition];
  }
  FetchResponse::Partition& AnswerAt(Place place) {
    return response_.topics[place.topic].partitions[place.partition];
  }
  TopicPartition PartitionAt(Place place) const {
    return {response_.topics[place.topic].name, AskedAt(place).index};
  }
  void Fail(Place place, Code code);
  void Take(Part* part, Result<FetchResult> result);

  void ReadMore();
  size_t ExpectedBatchBytes(size_t room) const;
  std::vector<PartitionFetch> PlanRound();
  void OnRead(size_t index, Result<FetchResult> result);
  void AfterReading();

  void Wait(int64_t left_us);
  void WaitForNothing(const TopicPartition& internal, int64_t left_us);
  PartitionFetch WaitOfPart(size_t index, int64_t left_us);
  void OnIdleChanged(uint64_t wait, size_t index);
  void OnWatchEnded(uint64_t wait);
  void OnWaited(uint64_t wait, size_t index, Result<FetchResult> result);

  void Finish();

  void NameLeaders();

  Call<FetchRequest> call_;
  Gate gate_{call_};  // Finish uses it, under the mutex
  const std::shared_ptr<quotas::FetchDownloads> downloads_;
  int64_t deadline_us_ = 0;
  size_t max_bytes_ = 0;
  size_t min_bytes_ = 0;
  bool is_short_of_room_ = false;  // the budget has lowered max_bytes_
  size_t max_batch_bytes_ = 0;     // the most that any of the topics allows
  bool read_committed_ = false;
  std::optional<NearestReplica> nearest_;   // if the reader names its rack
  std::optional<TopicPartition> internal_;  // one of the cluster's own partitions, if any is read

  std::mutex mutex_;  // guards the rest
  FetchResponse response_;
  std::vector<Idle> idle_;
  std::vector<Part> parts_;
  AnswerBudget::Share share_;
  bool urgent_ = false;             // a partition has failed, or is to be read elsewhere
  size_t bytes_ = 0;                // of all batches taken
  size_t largest_batch_bytes_ = 0;  // that was read
  size_t next_ = 0;                 // the first part that was not given any bytes yet
  size_t unanswered_ = 0;           // reads of this round, and one while ReadMore hands them over
  bool first_round_ = true;
  std::atomic<uint64_t> wait_ = 0;  // the number of the wait under way
  size_t awaited_of_each_ = 0;      // bytes that it asks of each partition, beyond what that has
  std::shared_ptr<CancellationToken> waiters_;
};

}  // namespace jangada::server::kafka
