#include "server/partition/unknown_producers.h"

#include <string>

namespace jangada::server {

Status UnknownProducers::Admit(const ProducerBatch& batch, int64_t now_us, bool explained) {
  const std::pair producer(batch.producer_id, batch.epoch);
  if (tried_.size() >= kMost && !tried_.contains(producer)) tried_.clear();
  Tried& tried = tried_[producer];
  const bool lapsed = now_us - tried.last_us > kLapsesUs;
  if (tried.times == 0 || lapsed || IsBefore(batch.sequence, tried.sequence)) {
    tried = {batch.sequence, 0, now_us, now_us};
  }
  if (tried.sequence == batch.sequence) {
    tried.last_us = now_us;
    const bool waited =
        now_us >= nothing_elsewhere_us_ && (explained || now_us - tried.first_us >= kUnexplainedUs);
    // Counted on: should there be no room for it now, it is not unknown anew.
    if (++tried.times >= kTries && waited) return {};
  }
  return Error{ErrorCode::kUnavailable, "producer " + std::to_string(batch.producer_id) +
                                            " is not known here, and a batch before sequence " +
                                            std::to_string(batch.sequence) +
                                            " may be on its way; send it again"};
}

void UnknownProducers::DropLapsed(int64_t now_us) {
  std::erase_if(tried_,
                [now_us](const auto& one) { return now_us - one.second.last_us > kLapsesUs; });
}

}  // namespace jangada::server
