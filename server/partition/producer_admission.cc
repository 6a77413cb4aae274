#include "server/partition/producer_admission.h"

#include <algorithm>
#include <variant>

#include "base/troubles.h"

namespace jangada::server {
namespace {

constexpr troubles::Trouble kProducersRefused{
    .kind = "producers_refused",
    .what = "refused new idempotent producers",
    .impact =
        "a replica of their partition has no memory for more, so they wait until others have been "
        "idle for 15 minutes",
    .next =
        "let applications keep their producers instead of making one for each request, purge such "
        "a topic from the trash, or give the nodes more memory"};

}  // namespace

void ProducerAdmission::OnLeaderReady() {
  // The first leader's first entry is the first of all.
  unknown_.Begin(core_.executor().NowUs(), /*first=*/core_.replica().applied() <= 1);
}

void ProducerAdmission::OnMembersChanged() {
  removed_members_matter_until_us_ = core_.executor().NowUs() + UnknownProducers::kElsewhereUs;
}

Status ProducerAdmission::CheckRoom(const ProducerBatch& batch, const BatchVerdict& verdict) {
  const bool may_be_new =
      batch.sequence == 0 || std::holds_alternative<BatchOfUnknownProducer>(verdict);
  const Producers& known = core_.state().producers();
  if (!may_be_new || budget_ == nullptr ||
      known.size() + unknown_.size() < ProducerBudget::kReservedProducers ||
      known.Find(batch.producer_id) != nullptr ||
      budget_->PressureOfGroup(core_.replica()) < ProducerBudget::kFull) {
    return {};
  }
  // Otherwise its later batches might complete their tries, and overtake this one.
  unknown_.Forget(batch);
  troubles::Note(kProducersRefused);
  return Error{ErrorCode::kThrottled,
               "the partition's nodes have no memory for another idempotent producer: nothing was "
               "written; try again later, and reuse producers"};
}

Status ProducerAdmission::AdmitUnknown(const ProducerBatch& batch) {
  const int64_t now_us = core_.executor().NowUs();
  const bool may_be_forgotten =
      has_expired_producers_ || core_.state().producers().MayHaveForgotten();
  // Where no producer was forgotten, this one is most likely new, and its first batch is lost on
  // its way to the former leader. Then the whole wait is needed.
  if (may_be_forgotten && unknown_.AwaitsFormerLeaders(now_us) && FormerLeadersHoldNothing()) {
    unknown_.Begin(now_us, /*first=*/true);  // earlier tries do not count
  }
  const bool explained =
      may_be_forgotten || core_.options().recreated || core_.options().is_restored;
  Status admitted = unknown_.Admit(batch, now_us, explained);
  DropLapsedLater();
  return admitted;
}

/// A member that has answered in this term no longer leads, and has refused all that waited there.
/// Its predecessor alone would not do: that one may just have replaced a leader that hangs. And
/// without a handover, clients may have been cut off from the former leader together with its
/// peers. A replica that is alone had no predecessor but its own process, whose connections are
/// gone.
bool ProducerAdmission::FormerLeadersHoldNothing() const {
  const raft::RaftStatus status = core_.replica().status();
  // A former leader may be no member: it was removed, or belongs to the cluster of the backup.
  if (core_.executor().NowUs() < removed_members_matter_until_us_ || !status.membership_committed ||
      core_.options().awaits_restore) {
    return false;
  }
  const auto has_answered = [](const raft::PeerStatus& peer) { return peer.match > 0; };
  return status.peers.empty() ||
         (core_.replica().LeadsByHandover() && std::ranges::all_of(status.peers, has_answered));
}

void ProducerAdmission::DropLapsedLater() {
  charge_.Set(unknown_.bytes());
  if (unknown_.size() == 0 || lapse_timer_.is_pending()) return;
  lapse_timer_.Start(UnknownProducers::kLapsesUs, [this] {
    unknown_.DropLapsed(core_.executor().NowUs());
    DropLapsedLater();
  });
}

}  // namespace jangada::server
