#include "server/partition/log_watchers.h"

namespace jangada::server {

LogWatcher::~LogWatcher() {
  if (list_ != nullptr) list_->Remove(*this);
}

LogWatchers::~LogWatchers() {
  while (!watchers_.empty()) Remove(watchers_.front());
}

LogWatcher& LogWatchers::Remove(LogWatcher& watcher) {
  watchers_.erase(watchers_.iterator_to(watcher));
  watcher.list_ = nullptr;
  return watcher;
}

bool LogWatchers::Add(LogWatcher* watcher) {
  for (int examined = 0; examined < 2 && !watchers_.empty(); ++examined) {
    if (watchers_.front().IsAbandoned()) {
      Remove(watchers_.front()).OnWoken();
    } else {
      watchers_.splice(watchers_.end(), watchers_, watchers_.begin());
    }
  }
  if (watchers_.size() >= max_size_) return false;
  watcher->list_ = this;
  watchers_.push_back(*watcher);
  return true;
}

void LogWatchers::WakeAll() {
  while (!watchers_.empty()) Remove(watchers_.front()).OnWoken();
}

}  // namespace jangada::server
