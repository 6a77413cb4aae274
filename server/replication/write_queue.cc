#include "server/replication/write_queue.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"

namespace jangada::server {
namespace {

bool OnlyAppends(const storage::GroupWrite& write) {
  return !write.entries.empty() && !write.erase && !write.joins && !write.hard_state &&
         !write.install && !write.checkpoint && write.trim_below == 0 && !write.clear_damaged &&
         !write.marks_damaged && !write.cleaned;
}

}  // namespace

WriteQueue::WriteQueue(GroupId group, Executor& executor, storage::LogStore& store,
                       WriteBacklog& backlog, Callback<const Error&> on_error)
    : group_(group),
      executor_(executor),
      store_(store),
      backlog_(backlog),
      on_error_(std::move(on_error)) {}

WriteQueue::~WriteQueue() {
  for (const Item& item : queue_) backlog_.Take(item.bytes);
}

void WriteQueue::Push(storage::GroupWrite write, Callback<> done) {
  write.group = group_;
  Item item{std::move(write), {}};
  if (done) item.done.push_back(std::move(done));
  for (const raft::Entry& entry : item.write.entries) item.bytes += entry.size();
  backlog_.Add(item.bytes);
  if (queue_.size() > in_flight_ && MayMerge(queue_.back(), item)) {
    Merge(&queue_.back(), std::move(item));
  } else {
    queue_.push_back(std::move(item));
  }
  Submit();
}

void WriteQueue::IgnoreWhatIsInFlight() {
  alive_ = std::make_shared<bool>(true);
  in_flight_ = 0;
  chain_ = nullptr;
}

void WriteQueue::Reset() {
  IgnoreWhatIsInFlight();
  failed_ = false;
  Forget(std::exchange(queue_, {}));
  RunIfIdle();
}

/// In a later turn: a callback may own the last hold on the replica, and with it this queue.
void WriteQueue::Forget(CompactQueue<Item> items) {
  for (const Item& item : items) backlog_.Take(item.bytes);
  executor_.Post([items = std::move(items)] {});
}

void WriteQueue::WhenIdle(Callback<> done) {
  when_idle_.push_back(std::move(done));
  RunIfIdle();
}

void WriteQueue::RunIfIdle() {
  if (!idle()) return;
  std::vector<Callback<>> ready = std::move(when_idle_);
  when_idle_.clear();
  for (Callback<>& done : ready) done();
}

/// The steps of one GroupWrite happen in the order of its fields, so only entries and hard states
/// that follow nothing but entries and hard states may join.
bool WriteQueue::MayMerge(const Item& first, const Item& second) {
  const storage::GroupWrite& a = first.write;
  const storage::GroupWrite& b = second.write;
  if (a.checkpoint || a.trim_below != 0 || a.clear_damaged) return false;
  if (b.erase || b.install || b.checkpoint || b.trim_below != 0 || b.clear_damaged) return false;
  if (b.cleaned) return false;
  return first.bytes < kMaxMergedBytes;
}

void WriteQueue::Merge(Item* first, Item second) {
  if (second.write.hard_state) first->write.hard_state = second.write.hard_state;
  first->write.marks_damaged |= second.write.marks_damaged;
  std::vector<raft::Entry>& entries = first->write.entries;
  if (!second.write.entries.empty()) {
    const raft::Index from = second.write.entries.front().first_index();
    while (!entries.empty() && entries.back().index >= from) entries.pop_back();
    std::move(second.write.entries.begin(), second.write.entries.end(),
              std::back_inserter(entries));
  }
  std::move(second.done.begin(), second.done.end(), std::back_inserter(first->done));
  first->bytes += second.bytes;
}

bool WriteQueue::MaySubmit(const storage::GroupWrite& next) const {
  if (in_flight_ == 0) return true;
  const storage::GroupWrite& last = queue_[in_flight_ - 1].write;
  return in_flight_ < kMaxInFlight && last.chain && OnlyAppends(next) &&
         next.entries.front().first_index() == last.entries.back().index + 1;
}

void WriteQueue::Submit() {
  while (!failed_ && in_flight_ < queue_.size() && MaySubmit(queue_[in_flight_].write)) {
    storage::GroupWrite& write = queue_[in_flight_++].write;
    if (OnlyAppends(write)) {
      if (!chain_) chain_ = std::make_shared<storage::AppendChain>();
      write.chain = chain_;
    }
    store_.Persist(write, executor_,
                   [this, alive = std::weak_ptr<bool>(alive_)](const Status& status) {
                     if (!alive.expired()) OnDone(status);
                   });
  }
}

void WriteQueue::OnDone(const Status& status) {
  if (!status.ok()) IgnoreWhatIsInFlight();  // the store refuses that, too
  if (!status.ok() && status.error().code == ErrorCode::kDiskFull) {
    // Only an erasure builds on nothing that went before.
    CompactQueue<Item> dropped;
    while (!queue_.empty() && !queue_.front().write.erase) {
      dropped.push_back(std::move(queue_.front()));
      queue_.pop_front();
    }
    Forget(std::move(dropped));
    if (!queue_.empty()) return Submit();
  }
  if (!status.ok()) {
    failed_ = true;
    on_error_(status.error());
    return;
  }
  Item item = std::move(queue_.front());
  queue_.pop_front();
  --in_flight_;
  backlog_.Take(item.bytes);
  Submit();  // first: the next write waits for nobody
  const std::weak_ptr<bool> alive = alive_;
  for (Callback<>& done : item.done) {
    done();
    if (alive.expired()) return;
  }
  RunIfIdle();
}

}  // namespace jangada::server
