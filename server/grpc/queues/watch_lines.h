// WatchLines: the idle workers of this node, in one line for each partition of a queue. Only the
// first of a line watches the partition, and it leaves the line when it is woken. So a partition's
// leader holds one call for this node, however many workers wait here. Any thread.
#pragma once

#include <list>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "base/callback.h"
#include "server/cluster/partition_view.h"
#include "server/grpc/call/timer.h"

namespace jangada::server::grpc_api {

class WatchLines {
  using Key = std::pair<std::string, TopicPartition>;
  using Line = std::list<Callback<>>;
  using Lines = std::map<Key, Line>;

 public:
  /// A worker's place in one line, which it leaves when this is destroyed.
  class Place {
   public:
    /// `lines` outlives the place. `on_first` runs once the place is the first of its line, on any
    /// thread. It may run after the place is gone.
    Place(WatchLines& lines, const std::string& queue, const TopicPartition& where,
          Callback<> on_first)
        : lines_(lines) {
      std::unique_lock lock(lines_.mutex_);
      line_ = lines_.lines_.try_emplace({queue, where}).first;
      Line& line = line_->second;
      entry_ = line.emplace(line.end());
      if (line.size() > 1) {
        *entry_ = std::move(on_first);
        return;
      }
      lock.unlock();
      on_first();
    }

    ~Place() {
      std::unique_lock lock(lines_.mutex_);
      Line& line = line_->second;
      const bool was_first = entry_ == line.begin();
      line.erase(entry_);
      if (line.empty()) {
        lines_.lines_.erase(line_);
      } else if (was_first) {
        Callback<> next = std::move(line.front());
        lock.unlock();
        RunAfter(0, std::move(next));  // not at once, or a long line would nest as deep
      }
    }

    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

   private:
    WatchLines& lines_;
    Lines::iterator line_;
    Line::iterator entry_;
  };

 private:
  std::mutex mutex_;
  Lines lines_;  // under mutex_; none is empty
};

}  // namespace jangada::server::grpc_api
