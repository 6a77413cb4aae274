#include "server/kafka/net/handshake_queue.h"

#include <algorithm>

namespace jangada::server::kafka {

void HandshakeQueue::Add(Handshake* handshake, int64_t now_us) {
  addresses_[handshake->address()].waiting.push_back(handshake);
  Advance(now_us);
}

void HandshakeQueue::OnStepDone(Handshake* handshake, int64_t now_us) {
  if (in_first_step_.remove(handshake) > 0) Advance(now_us);
}

void HandshakeQueue::Remove(Handshake* handshake, int64_t now_us) {
  Forget(handshake);
  Advance(now_us);
}

void HandshakeQueue::Advance(int64_t now_us) {
  while (in_first_step_.size() < kFirstSteps) {
    Address* const address = NextAddress();
    if (address == nullptr) return;
    if (begun_.size() >= capacity_ && !EvictFor(*address, now_us)) return;
    Handshake* const next = address->waiting.back();
    address->waiting.pop_back();
    ++address->begun;
    begun_.push_back(next);
    in_first_step_.push_back(next);
    next->OnBegun();
  }
}

HandshakeQueue::Address* HandshakeQueue::NextAddress() {
  Address* next = nullptr;
  for (auto& [name, address] : addresses_) {
    if (address.waiting.empty()) continue;
    if (next == nullptr || address.size() < next->size()) next = &address;
  }
  return next;
}

bool HandshakeQueue::EvictFor(const Address& newcomer, int64_t now_us) {
  const auto victim = std::ranges::find_if(begun_, [&](const Handshake* one) {
    return addresses_.at(one->address()).begun > newcomer.begun + capacity_ / 4 ||
           one->IsStalled(now_us);
  });
  if (victim == begun_.end()) return false;
  Handshake* const evicted = *victim;
  Forget(evicted);
  evicted->OnEvicted();
  return true;
}

void HandshakeQueue::Forget(Handshake* handshake) {
  const auto address = addresses_.find(handshake->address());
  if (address == addresses_.end()) return;
  in_first_step_.remove(handshake);
  if (begun_.remove(handshake) > 0) {
    --address->second.begun;
  } else {
    address->second.waiting.remove(handshake);
  }
  if (address->second.size() == 0) addresses_.erase(address);
}

}  // namespace jangada::server::kafka
