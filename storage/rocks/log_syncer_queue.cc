// The queue of the LogSyncer: how writes and tasks get from any thread to the writer.
#include <unordered_map>

#include "base/crc32c.h"
#include "storage/markers.h"
#include "storage/rocks/log_syncer.h"

namespace jangada::storage {
namespace {

/// A smaller write may stay in its rows, which have no use for the CRC.
constexpr size_t kChecksumEarlyBytes = 4 << 10;
/// A write of this size takes up no further ones of its chain.
constexpr size_t kMaxJoinedBytes = 2 << 20;

size_t RecordBytes(const GroupWrite& write) {
  size_t bytes = 0;
  for (const std::vector<raft::Entry>* entries : {&write.entries, &write.replacements}) {
    for (const raft::Entry& entry : *entries) {
      if (HoldsProducedRecords(entry)) bytes += entry.size();
    }
  }
  return bytes;
}

}  // namespace

void LogSyncer::Submit(GroupWrite write, Executor& reply_to, Callback<Status> done) {
  const size_t bytes = RecordBytes(write);
  // On the caller's thread: there are many of those, and one writer.
  for (raft::Entry& entry : write.entries) {
    const bool is_missing = entry.payload_crc == 0 && bytes >= kChecksumEarlyBytes;
    if (is_missing) entry.payload_crc = Crc32c(entry.payload.view());
  }
  Enqueue(Write{std::move(write), &reply_to, std::move(done), bytes});
}

void LogSyncer::Move(GroupWrite write, uint64_t revision, Executor& reply_to,
                     Callback<Status> done) {
  const size_t bytes = RecordBytes(write);
  Enqueue(Write{.write = std::move(write),
                .reply_to = &reply_to,
                .done = std::move(done),
                .bytes = bytes,
                .moved_at_revision = revision});
}

void LogSyncer::Run(Callback<> task) { Enqueue(std::move(task)); }

void LogSyncer::Enqueue(Item item) {
  bool post = false;
  {
    const std::lock_guard lock(mutex_);
    queue_.push_back(std::move(item));
    post = !std::exchange(drain_posted_, true);
    if (post) NoteWriting(true);  // the executor itself may hang
  }
  if (post) context_.executor.Post([this] { Drain(); });
}

void LogSyncer::TakeFromQueue() {
  const std::lock_guard lock(mutex_);
  std::unordered_map<const AppendChain*, Write*> last_of_chain;  // since the last task
  for (Item& item : queue_) {
    auto* const write = std::get_if<Write>(&item);
    if (write == nullptr) last_of_chain.clear();
    if (write == nullptr || !write->write.chain || queue_.size() == 1) {
      pending_.push_back(std::move(item));
      continue;
    }
    Write*& last = last_of_chain[write->write.chain.get()];
    if (last == nullptr || last->bytes >= kMaxJoinedBytes || last->reply_to != write->reply_to) {
      last = &std::get<Write>(pending_.emplace_back(std::move(item)));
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
  queue_.clear();
}

}  // namespace jangada::storage
