#include "server/partition/queues/settle_journal.h"

#include <memory>
#include <utility>

namespace jangada::server::queues {
namespace {

/// While so many commands wait for their majority, decisions gather for the next one.
constexpr int kMostCommandsUnderWay = 2;
constexpr int64_t kRefusalPauseUs = 10'000;
constexpr int kRefusalsUntilTimeout = 500;

}  // namespace

SettleJournal::~SettleJournal() {
  for (Callback<Status>& done : std::exchange(waiting_, {})) done(QueueMoved());
}

void SettleJournal::Await(Callback<Status> done) {
  if (!has_unwritten_changes()) return done({});
  waiting_.push_back(std::move(done));
  core_.on_change();
}

/// A command that commits confirms the leader too.
void SettleJournal::AwaitDeliverable(Callback<Status> done) {
  if (passed_fences_ == fences_) return core_.partition.replica().ReadBarrier(std::move(done));
  Amend();
  Await([pass = core_.lifetime().Guard([this, fences = fences_] { passed_fences_ = fences; }),
         done = std::move(done)](const Status& committed) mutable {
    if (committed.ok()) pass();
    done(committed);
  });
}

void SettleJournal::Write() {
  if (!has_unwritten_changes() || retry_timer_.is_pending()) return;
  if (under_way_ < kMostCommandsUnderWay) Propose();
}

void SettleJournal::HandOver(std::vector<HandedLock> locks) {
  next_.locks = std::move(locks);
  if (has_unwritten_changes() || !next_.locks.empty()) Propose();
  next_.locks.clear();  // if they were refused, they are outdated by the next try
  // The next command finds out when a transfer has failed, and it voids the locks in the log.
  is_handing_over_ = is_amended_ = true;
  core_.on_change();
}

void SettleJournal::Propose() {
  next_.id = core_.id;
  next_.next = core_.table.next();
  for (Change& change : core_.table.TakeChanges()) next_.changes.push_back(std::move(change));
  is_amended_ = true;
  const auto waiting = std::make_shared<std::vector<Callback<Status>>>();
  auto on_ended = core_.lifetime().Guard([this] {
    --under_way_;
    if (has_unwritten_changes()) core_.on_change();
  });
  const Status proposed = core_.partition.replica().TryAppend(
      raft::EntryType::kCommand, EncodeCommand(next_), 0,
      [waiting, on_ended](const Result<Proposed>& committed) mutable {
        on_ended();
        const Status outcome = committed.ok() ? Status() : Status(committed.error());
        for (Callback<Status>& done : *waiting) done(outcome);
      });
  if (!proposed.ok()) return OnRefused();
  waiting->swap(waiting_);
  next_ = {};
  is_amended_ = is_handing_over_ = false;
  refusals_ = 0;
  ++under_way_;
}

void SettleJournal::OnRefused() {
  retry_timer_.Start(kRefusalPauseUs, [this] { core_.on_change(); });
  if (++refusals_ % kRefusalsUntilTimeout != 0) return;
  for (Callback<Status>& done : std::exchange(waiting_, {})) {
    done(Error{ErrorCode::kTimeout, "the partition takes no acknowledgements at present"});
  }
}

}  // namespace jangada::server::queues
