// Notices: what a mirroring process tells its operator. It says a thing about a subject once, and
// not again until it has changed. Any thread.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <utility>

namespace jangada::client::mirror {

class Notices {
 public:
  /// `write` gets one line at a time, which may hold a client's bytes.
  explicit Notices(std::function<void(const std::string&)> write) : write_(std::move(write)) {}

  /// An empty `sentence`: what was said about the subject holds no longer.
  void Say(const std::string& subject, const std::string& sentence) {
    const std::lock_guard lock(mutex_);
    if (sentence.empty()) {
      said_.erase(subject);
      return;
    }
    if (said_.size() >= kMostSubjects) said_.clear();
    if (std::exchange(said_[subject], sentence) != sentence) write_(sentence);
  }

 private:
  static constexpr size_t kMostSubjects = 200'000;

  const std::function<void(const std::string&)> write_;
  std::mutex mutex_;
  std::map<std::string, std::string> said_;
};

}  // namespace jangada::client::mirror
