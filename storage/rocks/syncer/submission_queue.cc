#include "storage/rocks/syncer/submission_queue.h"

#include <algorithm>
#include <iterator>
#include <unordered_map>
#include <utility>

namespace jangada::storage {
namespace {

/// A write of this size takes up no further ones of its chain.
constexpr size_t kMaxJoinedBytes = 2 << 20;

}  // namespace

bool SubmissionQueue::Push(PendingItem item) {
  const std::lock_guard lock(mutex_);
  items_.push_back(std::move(item));
  if (std::exchange(round_posted_, true)) return false;
  NoteProgress();  // the executor itself may hang
  return true;
}

size_t SubmissionQueue::size() const {
  const std::lock_guard lock(mutex_);
  return items_.size() + left_over_;
}

int64_t SubmissionQueue::busy_us() const {
  const int64_t since_us = busy_since_us_;
  return since_us == 0 ? 0 : std::max<int64_t>(0, writer_.NowUs() - since_us);
}

void SubmissionQueue::MoveTo(std::deque<PendingItem>* pending) {
  const std::lock_guard lock(mutex_);
  std::unordered_map<const AppendChain*, PendingWrite*> last_of_chain;  // since the last task
  for (PendingItem& item : items_) {
    auto* const write = std::get_if<PendingWrite>(&item);
    if (write == nullptr) last_of_chain.clear();
    if (write == nullptr || !write->write.chain || items_.size() == 1) {
      pending->push_back(std::move(item));
      continue;
    }
    PendingWrite*& last = last_of_chain[write->write.chain.get()];
    if (last == nullptr || last->bytes >= kMaxJoinedBytes || last->reply_to != write->reply_to) {
      last = &std::get<PendingWrite>(pending->emplace_back(std::move(item)));
      continue;
    }
    std::ranges::move(write->write.entries, std::back_inserter(last->write.entries));
    last->bytes += write->bytes;
    last->done = [first = std::move(last->done),
                  second = std::move(write->done)](const Status& status) mutable {
      first(status);
      second(status);
    };
  }
  items_.clear();
}

bool SubmissionQueue::EndRound(size_t left_over) {
  const std::lock_guard lock(mutex_);
  left_over_ = left_over;
  round_posted_ = left_over > 0 || !items_.empty();
  busy_since_us_ = round_posted_ ? writer_.NowUs() : 0;
  return round_posted_;
}

}  // namespace jangada::storage
