#include "server/transactions/deferred_markers.h"

#include <vector>

namespace jangada::server::transactions {
namespace {

constexpr int64_t kDeferredRoundUs = 1'000'000;

}  // namespace

void DeferredMarkers::Send(int64_t now_us) {
  if (now_us < next_round_us_) return;
  next_round_us_ = now_us + kDeferredRoundUs;
  // Only the markers that the table still has are carried over.
  std::map<Key, State> earlier = std::exchange(sent_, {});
  for (const auto& [id, decisions] : table_.deferred()) {
    for (const Decided& decided : decisions) {
      for (const GroupId participant : decided.transaction.participants) {
        if (auto known = earlier.extract({decided.transaction.number, participant})) {
          sent_.insert(std::move(known));
        } else {
          SendOne(decided, participant);
        }
      }
    }
  }
}

void DeferredMarkers::SendOne(const Decided& decided, GroupId participant) {
  const Key key(decided.transaction.number, participant);
  sent_[key] = State::kUnderWay;
  TransactionEnd end = table_.EndOf(decided);
  end.coordinator_epoch = coordinator_epoch_;
  calls_.End(group_, participant, end, lifetime_.Guard([this, key](bool ended) {
    if (ended) {
      sent_[key] = State::kCommitted;
    } else {
      sent_.erase(key);
    }
  }));
}

DeferCommand DeferredMarkers::Progress(size_t most) const {
  DeferCommand command;
  for (const auto& [id, decisions] : table_.deferred()) {
    for (const Decided& decided : decisions) {
      if (command.ids.size() == most) return command;
      const TransactionNumber number = decided.transaction.number;
      std::vector<GroupId> remaining = decided.transaction.participants;
      const size_t committed = std::erase_if(remaining, [this, number](GroupId participant) {
        const auto sent = sent_.find({number, participant});
        return sent != sent_.end() && sent->second == State::kCommitted;
      });
      if (committed > 0) command.ids.push_back({id, number, std::move(remaining)});
    }
  }
  return command;
}

}  // namespace jangada::server::transactions
