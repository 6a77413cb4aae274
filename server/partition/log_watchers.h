// LogWatchers: those who wait for any change of one partition. A wide fetch watches thousands of
// partitions, so joining and leaving allocate nothing. On the partition's shard.
#pragma once

#include <boost/intrusive/list.hpp>
#include <cstddef>

namespace jangada::server {

class LogWatchers;

class LogWatcher : public boost::intrusive::list_base_hook<> {
 public:
  LogWatcher() = default;
  LogWatcher(const LogWatcher&) = delete;
  LogWatcher& operator=(const LogWatcher&) = delete;
  virtual ~LogWatcher();

 private:
  friend class LogWatchers;

  /// It has left the list. It must not call the partition, which may be applying an entry.
  virtual void OnWoken() = 0;
  virtual bool IsAbandoned() const = 0;

  LogWatchers* list_ = nullptr;
};

class LogWatchers {
 public:
  explicit LogWatchers(size_t max_size) : max_size_(max_size) {}
  LogWatchers(const LogWatchers&) = delete;
  LogWatchers& operator=(const LogWatchers&) = delete;
  /// Wakes nobody.
  ~LogWatchers();

  size_t size() const { return watchers_.size(); }

  /// False: the list is full. Each call examines two earlier watchers and wakes them if they are
  /// abandoned, so that these do not pile up.
  bool Add(LogWatcher* watcher);
  void WakeAll();

 private:
  friend class LogWatcher;

  LogWatcher& Remove(LogWatcher& watcher);

  const size_t max_size_;
  boost::intrusive::list<LogWatcher> watchers_;
};

}  // namespace jangada::server
