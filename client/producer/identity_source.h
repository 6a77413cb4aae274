// IdentitySource: asks the cluster for the identity under which a producer numbers its batches: one
// node after the other, and again after a pause. Lives on the client's loop.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/callback.h"
#include "client/core.h"
#include "client/wire/wire.h"

namespace jangada::client {

class IdentitySource : public std::enable_shared_from_this<IdentitySource> {
 public:
  /// `on_news`: there is a new identity, or whoever needs one should ask again.
  IdentitySource(Core& core, int64_t pause_ms, Callback<> on_news)
      : core_(core), pause_ms_(pause_ms), on_news_(std::move(on_news)) {}

  /// Begins to ask, unless that is under way.
  void Ask();

  /// In place of asking: the identity of a transaction comes from its coordinator.
  void Give(const ProducerIdentity& identity) {
    identity_ = identity;
    ++generation_;
  }

  /// nullopt: none was given yet.
  const std::optional<ProducerIdentity>& identity() const { return identity_; }
  /// Of the identity: they count from 1.
  uint64_t generation() const { return generation_; }
  /// The last answer, if it was a refusal of the client's credentials or rights.
  const std::optional<Error>& refusal() const { return refusal_; }

 private:
  void OnAnswer(const std::string& node, const Reply<ProducerIdentity>& reply);

  Core& core_;
  const int64_t pause_ms_;
  Callback<> on_news_;
  std::optional<ProducerIdentity> identity_;
  std::optional<Error> refusal_;
  uint64_t generation_ = 0;
  bool asking_ = false;  // or it pauses
};

}  // namespace jangada::client
