#include "server/kafka/handlers/share_exchange.h"

#include <algorithm>
#include <utility>

#include "base/latch.h"
#include "server/kafka/access/denied.h"

namespace jangada::server::kafka {
namespace {

/// False: the batches overlap, descend, or have types that do not fit them.
bool ReadAcknowledgements(const std::vector<ShareTopic::Batch>& batches,
                          std::vector<Acknowledgement>& out) {
  for (const ShareTopic::Batch& batch : batches) {
    const int64_t least = out.empty() ? 0 : out.back().offsets.end;
    if (batch.first_offset < least || batch.last_offset < batch.first_offset ||
        batch.last_offset == INT64_MAX) {
      return false;
    }
    const int64_t count = batch.last_offset - batch.first_offset + 1;
    if (batch.types.size() != 1 && std::ssize(batch.types) != count) return false;
    int64_t first = batch.first_offset;
    for (const int8_t type : batch.types) {
      if (type < 0 || type > static_cast<int8_t>(AcknowledgeType::kRenew)) return false;
      const auto acknowledge_type = static_cast<AcknowledgeType>(type);
      const int64_t end = first + (batch.types.size() == 1 ? count : 1);
      if (out.empty() || out.back().type != acknowledge_type || out.back().offsets.end != first) {
        out.push_back({{first, end}, acknowledge_type});
      }
      out.back().offsets.end = first = end;
    }
  }
  return true;
}

ShareError OutcomeOfAcknowledging(const Result<Acknowledged>& answer) {
  if (!answer.ok() && answer.error().code == ErrorCode::kTimeout) {
    return {Code::kRequestTimedOut, answer.error().message};
  }
  if (!answer.ok()) return ShareErrorOf(answer.error());
  if (answer->not_held.empty()) return {};
  return {
      Code::kInvalidRecordState,
      "this member no longer holds offset " + std::to_string(answer->not_held.front().first) +
          ": its lock has run out, the partition has a new leader, or the group allows no renewal"};
}

}  // namespace

ShareError ShareErrorOf(const Error& error) {
  const Code code = ReadCodeOf(error.code);
  return {code == Code::kNotEnoughReplicas ? Code::kNotLeaderOrFollower : code, error.message};
}

void CloseShareSessions(HandlerContext& shared, uint64_t connection) {
  for (const auto& [key, places] : shared.share_sessions.CloseConnection(connection)) {
    const auto index = shared.topic_ids.IndexOf(shared.broker.metadata());
    for (const SharePlace& place : *places) {
      const auto topic = index->topics.find(place.topic_id);
      if (topic == index->topics.end()) continue;
      shared.broker.queues().Acknowledge(
          {.worker = {key.group, key.member, {topic->second->name, place.partition}},
           .releases_rest = true},
          [](const Result<Acknowledged>&) {});
    }
  }
}

ShareError ShareExchange::CheckNames() {
  if (step_.key.group.empty() || step_.key.member.empty() ||
      step_.key.member.size() > kMaxQueueMemberBytes) {
    return {Code::kInvalidRequest,
            "the request needs a group id, and a member id of 1 to 256 bytes"};
  }
  if (!gate_.AllowsGroup(step_.key.group)) return {Code::kGroupAuthorizationFailed, kDeniedMessage};
  const Status valid = CheckQueueName(step_.key.group);
  if (valid.ok()) return {};
  return {Code::kInvalidRequest, valid.error().message};
}

ShareError ShareExchange::Resolve(const SharePlace& place, TopicPartition* where) {
  const auto found = topics_->topics.find(place.topic_id);
  if (found == topics_->topics.end()) return {Code::kUnknownTopicId};
  const TopicInfo& topic = *found->second;
  const auto [allowed, is_new] = allowed_.try_emplace(place.topic_id);
  if (is_new) allowed->second = gate_.AllowsTopic(topic.name);
  if (!allowed->second) return {Code::kTopicAuthorizationFailed, kDeniedMessage};
  if (place.partition < 0 || place.partition >= std::ssize(topic.partitions)) {
    return {Code::kUnknownTopicOrPartition};
  }
  *where = {topic.name, place.partition};
  return {};
}

ShareError ShareExchange::Begin(const std::vector<ShareTopic>& topics,
                                std::optional<std::vector<SharePlace>> forgotten) {
  if (ShareError refusal = CheckNames(); !refusal.ok()) return refusal;
  const bool fetches = forgotten.has_value();
  if (step_.epoch == kOpeningShareEpoch && !fetches) return {Code::kInvalidShareSessionEpoch};
  for (const ShareTopic& topic : topics) {
    for (const ShareTopic::Partition& asked : topic.partitions) {
      const SharePlace place{topic.id, asked.index};
      Part& part = parts_[place];
      if (fetches) step_.added.push_back(place);
      part.fetching = Resolve(place, &part.where);
      if (asked.acknowledgements.empty()) continue;
      if (step_.epoch == kOpeningShareEpoch) {
        return {Code::kInvalidRequest, "the request that opens a session acknowledges nothing"};
      }
      if (!part.fetching.ok()) {
        part.acknowledging = part.fetching;
      } else if (!ReadAcknowledgements(asked.acknowledgements, acknowledgements_[place])) {
        part.acknowledging = {Code::kInvalidRequest, "the acknowledgements are malformed"};
      }
    }
  }
  step_.forgotten = std::move(forgotten).value_or(std::vector<SharePlace>());
  session_ = shared_.share_sessions.Take(step_);
  // The connection may have closed while the workers had the request.
  if (gone_ != nullptr && gone_->cancelled()) CloseShareSessions(shared_, step_.connection);
  return {session_.refusal};
}

void ShareExchange::Acknowledge(Callback<> done) {
  std::vector<std::pair<SharePlace, AcknowledgeRecords>> requests;
  if (is_closing()) {
    for (const SharePlace& place : *session_.places) acknowledgements_[place];
  }
  for (auto& [place, list] : acknowledgements_) {
    const auto part = parts_.find(place);
    TopicPartition where;
    if ((part != parts_.end() && !part->second.acknowledging.ok()) ||
        !Resolve(place, &where).ok()) {
      continue;
    }
    requests.emplace_back(place,
                          AcknowledgeRecords{WorkerAt(where), std::move(list), is_closing()});
  }
  const auto left = std::make_shared<Latch>(static_cast<int>(requests.size()) + 1, std::move(done));
  for (auto& [place, request] : requests) {
    auto on_answer = [this, left, at = place](const Result<Acknowledged>& answer) {
      {
        const std::lock_guard lock(mutex_);
        if (answer.ok()) lock_ms_ = std::max(lock_ms_, static_cast<int32_t>(answer->lock_ms));
        const auto part = parts_.find(at);
        if (part != parts_.end()) part->second.acknowledging = OutcomeOfAcknowledging(answer);
      }
      left->Done();
    };
    shared_.broker.queues().Acknowledge(std::move(request), std::move(on_answer));
  }
  left->Done();
}

std::vector<ShareExchange::Source> ShareExchange::Sources() {
  const std::vector<SharePlace>& places = *session_.places;
  std::vector<Source> sources;
  for (size_t i = 0; i < places.size(); ++i) {
    Source source{places[(session_.turn + i) % places.size()], {}};
    if (ShareError refusal = Resolve(source.place, &source.where); refusal.ok()) {
      sources.push_back(std::move(source));
    } else {
      const std::lock_guard lock(mutex_);
      parts_[source.place].fetching = std::move(refusal);
    }
  }
  return sources;
}

void ShareExchange::OnFetched(const Source& source, Result<AcquiredRecords> acquired) {
  // The login or a right may have ended while the fetch waited. The next request gets the refusal.
  if (acquired.ok() &&
      (gate_.IsRevoked() || !gate_.Shows(security::Resource::Group(step_.key.group)) ||
       !gate_.Shows(security::Resource::Topic(source.where.topic)))) {
    AcknowledgeRecords unseen{WorkerAt(source.where)};
    for (const AcquiredRange& range : acquired->ranges) {
      unseen.acknowledgements.push_back({range.offsets, AcknowledgeType::kReturn});
    }
    return shared_.broker.queues().Acknowledge(std::move(unseen),
                                               [](const Result<Acknowledged>&) {});
  }
  const std::lock_guard lock(mutex_);
  Part& part = parts_[source.place];
  part.where = source.where;
  if (!acquired.ok()) {
    part.fetching = ShareErrorOf(acquired.error());
    return;
  }
  lock_ms_ = std::max(lock_ms_, static_cast<int32_t>(acquired->lock_ms));
  part.acquired = *std::move(acquired);
}

}  // namespace jangada::server::kafka
