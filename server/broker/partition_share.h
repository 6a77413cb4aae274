// A user's share of the cluster's partitions. Topics have no owner, so a user holds those that its
// ACLs let it create or grow. The last eighth of the cluster's limit is for users that hold less
// than half of it, and for those that may create any topic. It is checked against this node's
// metadata, so requests that run side by side can exceed it. Pure; any thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/result.h"
#include "base/troubles.h"
#include "server/controller/apply_record.h"
#include "server/security/security.h"

namespace jangada::server {

/// For one request.
class PartitionShare {
 public:
  /// `security` may be null. It outlives this.
  PartitionShare(const security::Security* security, security::Caller caller,
                 ClusterMetadataPtr metadata, size_t limit = kMaxPartitionsOfCluster)
      : security_(security),
        caller_(std::move(caller)),
        metadata_(std::move(metadata)),
        limit_(limit) {}

  /// For a topic that is to have so many partitions, whether it is new or grows.
  Status Take(const std::string& topic, int32_t partitions) {
    static constexpr troubles::Trouble kRefused = {
        .kind = "partitions_refused",
        .severity = troubles::Severity::kNotice,
        .what = "refused new partitions to a user",
        .impact = "the cluster is near its limit of partitions, and that user holds half of them",
        .next = "delete the topics that it does not need"};
    const auto known = metadata_->FindTopic(topic);
    const int64_t more = partitions - (known == nullptr ? 0 : std::ssize(known->partitions));
    if (more <= 0) return {};
    const size_t added = added_ + static_cast<size_t>(more);
    if (metadata_->partitions.live + added > limit_ - limit_ / 8 && IsRestricted() &&
        Held() + added > limit_ / 2) {
      // One huge request is no trouble of the cluster.
      if (Held() > limit_ / 4) troubles::Note(kRefused, caller_.principal);
      return Error{ErrorCode::kInvalidArgument,
                   "the cluster is near its limit of " + std::to_string(limit_) +
                       " partitions, and the topics of " + caller_.principal +
                       " would have more than half of them; delete some first"};
    }
    added_ = added;
    return {};
  }

 private:
  bool May(security::Operation operation, const std::string& topic) const {
    return security_->Allows(caller_, operation, security::Resource::Topic(topic));
  }
  /// No topic is named "*", so only an ACL for all topics allows that one.
  bool IsRestricted() const {
    using security::Operation;
    return security_ != nullptr && !May(Operation::kCreate, "*") &&
           !security_->Allows(caller_, Operation::kCreate, security::Resource::Cluster());
  }
  size_t Held() {
    if (held_) return *held_;
    size_t held = 0;
    for (const auto& [name, topic] : metadata_->topics) {
      if (May(security::Operation::kCreate, name) || May(security::Operation::kAlter, name)) {
        held += topic->partitions.size();
      }
    }
    return held_.emplace(held);
  }

  const security::Security* const security_;
  const security::Caller caller_;
  const ClusterMetadataPtr metadata_;
  const size_t limit_;
  size_t added_ = 0;
  std::optional<size_t> held_;
};

}  // namespace jangada::server
