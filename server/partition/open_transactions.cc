#include "server/partition/open_transactions.h"

#include <utility>

namespace jangada::server {

void OpenTransactions::Begin(const BeginTransaction& begun) {
  End(begun.producer.producer_id);  // one is open only if the last copy of its marker was lost
  open_.emplace(begun.producer.producer_id, OpenTransaction{.begun = begun});
}

void OpenTransactions::NoteRecords(int64_t producer_id, int64_t base_offset, int64_t end_offset) {
  const auto found = open_.find(producer_id);
  if (found == open_.end()) return;
  OpenTransaction& open = found->second;
  open.end_offset = end_offset;
  if (open.first_offset >= 0) return;
  open.first_offset = base_offset;
  by_first_offset_.emplace(base_offset, producer_id);
}

std::optional<OpenTransaction> OpenTransactions::End(int64_t producer_id) {
  auto node = open_.extract(producer_id);
  if (node.empty()) return std::nullopt;
  by_first_offset_.erase(node.mapped().first_offset);
  return std::move(node.mapped());
}

void OpenTransactions::EndBelow(int64_t offset) {
  while (StableOffset(offset) < offset) End(by_first_offset_.begin()->second);
}

const OpenTransaction* OpenTransactions::Find(int64_t producer_id) const {
  const auto found = open_.find(producer_id);
  return found == open_.end() ? nullptr : &found->second;
}

const OpenTransaction* OpenTransactions::Oldest() const {
  return by_first_offset_.empty() ? nullptr : Find(by_first_offset_.begin()->second);
}

int64_t OpenTransactions::StableOffset(int64_t end_offset) const {
  return by_first_offset_.empty() ? end_offset : by_first_offset_.begin()->first;
}

void OpenTransactions::EncodeTo(fields::Writer* out) const { (*out)(open_); }

void OpenTransactions::DecodeFrom(fields::Reader* in) {
  *this = {};
  (*in)(open_);
  for (const auto& [producer_id, open] : open_) {
    if (open.begun.producer.producer_id != producer_id) in->Fail();
    if (open.first_offset < 0) continue;
    if (!by_first_offset_.emplace(open.first_offset, producer_id).second) in->Fail();
  }
}

}  // namespace jangada::server
