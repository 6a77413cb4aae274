#include "server/net/open_handshakes.h"

#include <algorithm>
#include <functional>
#include <set>

namespace jangada::server {

void OpenHandshakes::Begin(const FarEnd& end, Clock::duration patience, Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  std::erase_if(spans_, [now](const auto& one) { return one.second.until <= now; });
  spans_[end] = {now, now + patience + kLinger};
}

void OpenHandshakes::OnClosed(const FarEnd& end, Clock::time_point now) {
  const std::lock_guard lock(mutex_);
  const auto span = spans_.find(end);
  if (span != spans_.end()) span->second.until = std::min(span->second.until, now + kLinger);
}

void OpenHandshakes::OnAdmitted(const FarEnd& end) {
  const std::lock_guard lock(mutex_);
  spans_.erase(end);
}

std::vector<std::string> OpenHandshakes::Addresses(Clock::time_point now) const {
  const std::lock_guard lock(mutex_);
  std::multimap<Clock::time_point, std::string, std::greater<>> newest_first;
  for (const auto& [end, span] : spans_) {
    if (now < span.until) newest_first.emplace(span.began, end.first);
  }
  std::set<std::string> seen;
  std::vector<std::string> addresses;
  for (const auto& [began, address] : newest_first) {
    if (seen.insert(address).second) addresses.push_back(address);
  }
  return addresses;
}

}  // namespace jangada::server
