// Notices: what a mirroring process tells its operator. It says a thing about a subject once, and
// not again until it has changed. Any thread.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "client/mirror/omission.h"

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

  /// Says those that the last call lacked. The offsets in a sentence may change with every call, so
  /// its digits do not count.
  void SayOnce(const Omissions& omissions) {
    const std::lock_guard lock(mutex_);
    std::set<std::string> now;
    for (const auto* list : {&omissions.topics, &omissions.groups}) {
      for (const Omission& one : *list) {
        std::string key = one.text;
        std::erase_if(key, [](char c) { return c >= '0' && c <= '9'; });
        key += one.name;
        const auto said = said_.find("topic " + one.name);
        const bool is_said = said != said_.end() && said->second == one.text;
        if (!is_said && !omissions_.contains(key)) write_(one.text);
        now.insert(std::move(key));
      }
    }
    omissions_ = std::move(now);
  }

 private:
  static constexpr size_t kMostSubjects = 200'000;

  const std::function<void(const std::string&)> write_;
  std::mutex mutex_;
  std::map<std::string, std::string> said_;
  std::set<std::string> omissions_;
};

}  // namespace jangada::client::mirror
