#include "client/tokens/denial_watch.h"

namespace jangada::client {

void DenialWatch::OnAccepted() {
  was_accepted_ = true;
  first_refused_serial_ = 0;
  nodes_refuse_since_us_.reset();
  final_until_us_ = 0;
}

void DenialWatch::OnNodeRefusal(uint64_t serial, const Error& why, int64_t now_us) {
  if (first_refused_serial_ == 0) {
    first_refused_serial_ = serial;
    has_fetched_again_ = false;
  }
  // A file that still holds the expired token is a provider that is away.
  const bool awaits_another = was_accepted_ && serial == first_refused_serial_;
  if (!has_fetched_again_ || awaits_another) return;
  if (!nodes_refuse_since_us_) nodes_refuse_since_us_ = now_us;
  if (!IsLasting(nodes_refuse_since_us_, now_us)) return;
  node_refusal_ = why;
  final_until_us_ = now_us + kRestUs;
}

void DenialWatch::OnFetched(const std::optional<Error>& error, int64_t now_us) {
  if (!error) has_fetched_again_ = true;
  const bool may_pass = !error || error->code == ErrorCode::kUnavailable ||
                        error->code == ErrorCode::kTimeout || error->code == ErrorCode::kThrottled;
  if (may_pass) {
    source_refuses_since_us_.reset();
  } else if (!source_refuses_since_us_) {
    source_refuses_since_us_ = now_us;
  }
}

std::optional<Error> DenialWatch::FinalNodeRefusal(int64_t now_us) const {
  return now_us < final_until_us_ ? std::optional(node_refusal_) : std::nullopt;
}

bool DenialWatch::IsSourceErrorFinal(int64_t now_us) const {
  return IsLasting(source_refuses_since_us_, now_us);
}

bool DenialWatch::IsLasting(std::optional<int64_t> since_us, int64_t now_us) const {
  return since_us && (!was_accepted_ || now_us - *since_us >= kPatienceUs);
}

}  // namespace jangada::client
