// Preview.CreatePartitions: finds out whether a topic's records have keys, which more partitions
// would move. It reads a few samples, one after the other, and stops at the first key.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/broker/limits.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/preview/preview_service.h"

namespace jangada::server::grpc_api {
namespace {

constexpr size_t kMaxKeySamples = 48;  // three of a partition
/// The sample of a partition's recent records begins so many offsets before their end.
constexpr int64_t kRecentOffsets = 100;

enum class Keys : uint8_t { kNone, kFound, kUnknown };

Keys KeysIn(const FetchResult& fetched, int64_t from) {
  RecordLimits limits{.max_bytes = kPlainResponseBytes, .max_record_bytes = SIZE_MAX};
  bool found = false;
  for (const FetchedBatch& batch : fetched.batches) {
    limits.is_first = true;
    const auto visited =
        VisitRecords(batch, from, INT64_MAX, limits,
                     [&found](const PlainRecord& record) { found = found || record.has_key(); });
    if (found) return Keys::kFound;
    if (!visited.ok()) return Keys::kUnknown;
    if (visited->bytes >= limits.max_bytes) break;
    limits.max_bytes -= visited->bytes;
  }
  return Keys::kNone;
}

class KeySearch : public std::enable_shared_from_this<KeySearch> {
 public:
  KeySearch(UnaryCall* call, std::shared_ptr<const TopicInfo> topic, v1::PreviewResponse* response)
      : call_(call), topic_(std::move(topic)), response_(response) {}

  void Begin(const Result<std::vector<PartitionEnds>>& all) {
    if (!all.ok()) return Finish(Keys::kUnknown);
    for (size_t i = 0; i < all->size() && samples_.size() < kMaxKeySamples; ++i) {
      const PartitionEnds& ends = (*all)[i];
      if (OffsetCount(ends) == 0) continue;
      const int64_t oldest = ends.earliest.offset;
      // The last record is a sample of its own, since a read may end with a large batch before it.
      for (const int64_t back : {int64_t{1}, kRecentOffsets}) {
        const int64_t offset = ends.latest.records_end_offset - back;
        if (offset > oldest) samples_.push_back({static_cast<int32_t>(i), offset});
      }
      samples_.push_back({static_cast<int32_t>(i), oldest});
    }
    if (topic_->compacts && !samples_.empty()) return Finish(Keys::kFound);
    Read(0);
  }

 private:
  struct Sample {
    int32_t partition = 0;
    int64_t offset = 0;
  };

  void Read(size_t index) {
    if (index == samples_.size()) return Finish(has_failed_ ? Keys::kUnknown : Keys::kNone);
    const Sample& sample = samples_[index];
    call_->forwarding().Fetch({.where = {topic_->name, sample.partition},
                               .offset = sample.offset,
                               .max_bytes = kMinFetchBytes},
                              v1::ISOLATION_READ_UNCOMMITTED, ScopeOfNode(*call_),
                              [self = shared_from_this(), index](Result<FetchResult> fetched) {
                                self->OnRead(index, std::move(fetched));
                              });
  }

  /// A batch may expand to megabytes, so the workers look at it. Until then it counts as an answer
  /// that the caller's address holds.
  void OnRead(size_t index, Result<FetchResult> fetched) {
    AnswerBudget::Share share = call_->shared().consume_bytes.ShareOf(call_->client());
    if (fetched.ok() && !share.TryResize(StoredBytes(*fetched))) return Finish(Keys::kUnknown);
    auto look = [self = shared_from_this(), index, fetched = std::move(fetched),
                 share = std::move(share)] {
      const Keys keys =
          fetched.ok() ? KeysIn(*fetched, self->samples_[index].offset) : Keys::kUnknown;
      if (keys == Keys::kFound) return self->Finish(keys);
      if (keys == Keys::kUnknown) self->has_failed_ = true;
      self->Read(index + 1);
    };
    call_->shared().RunByCost(/*is_costly=*/true, call_->scope().turn, std::move(look));
  }

  void Finish(Keys keys) {
    if (keys != Keys::kNone) {
      AddWarning(
          response_, v1::ChangeWarning::KEYS_MOVE,
          "The records of " + topic_->name +
              (keys == Keys::kFound ? " have keys." : " cannot be read, and may have keys.") +
              " With more partitions, a key's new records may go to another partition than "
              "its old ones, so consumers may get them out of order, now and in every "
              "replay. This cannot be undone.");
    }
    call_->Answer();
  }

  UnaryCall* const call_;
  const std::shared_ptr<const TopicInfo> topic_;
  v1::PreviewResponse* const response_;
  std::vector<Sample> samples_;
  bool has_failed_ = false;
};

}  // namespace

void ServePreviewCreatePartitions(UnaryCall* call,
                                  const v1::PreviewCreatePartitionsRequest* request,
                                  v1::PreviewResponse* response) {
  const auto begin = [call, request, response](const std::shared_ptr<const TopicInfo>& topic) {
    if (request->change().total() <= std::ssize(topic->partitions)) return call->Answer();
    ListTopicEnds(call, *topic,
                  [search = std::make_shared<KeySearch>(call, topic, response)](
                      const Result<std::vector<PartitionEnds>>& ends) { search->Begin(ends); });
  };
  WithTopic(call, request->change().topic(), begin);
}

}  // namespace jangada::server::grpc_api
