#include "server/net/connection_table.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <vector>

#include "base/troubles.h"
#include "server/net/steady_time.h"

namespace jangada::server {
namespace {

constexpr size_t kMostForAdministrators = 32;
/// Some twenty times what the look at one socket takes.
constexpr int64_t kSweepPauseUs = 20;

constexpr troubles::Trouble kFull = {
    .kind = "connections_refused",
    .severity = troubles::Severity::kWarning,
    .what = "turned connections away",
    .impact = "clients hold all that its limits of open files and of memory leave for them",
    .next = "find the client that leaks them, or raise the limit (ulimit -n, LimitNOFILE)"};

}  // namespace

bool ConnectionTable::Admit(int fd, Port port, const FarEnd& far_end) {
  size_t capacity = capacity_();
  if (port != Port::kGrpc) capacity -= std::min(capacity / 4, kMostForAdministrators);
  const std::lock_guard lock(mutex_);
  const int64_t now_us = SteadyNowUs();
  Forget(fd);
  if (const auto earlier = unproved_.find({port, far_end}); earlier != unproved_.end()) {
    if (SocketOf(earlier->second) != connections_.at(earlier->second).socket) {
      Forget(earlier->second);
    }
  }
  if (!MakeRoom(capacity, far_end.first, now_us)) return false;
  Descriptors& unproved = addresses_[far_end.first].unproved;
  connections_[fd] = {.socket = SocketOf(fd),
                      .port = port,
                      .far_end = far_end,
                      .since_us = now_us,
                      .place = unproved.insert(unproved.end(), fd)};
  unproved_[{port, far_end}] = fd;
  unproved_count_ = unproved_.size();
  return true;
}

void ConnectionTable::Prove(Port port, const FarEnd& far_end) {
  const std::lock_guard lock(mutex_);
  const auto known = unproved_.extract({port, far_end});
  if (known.empty()) return;
  unproved_count_ = unproved_.size();
  Connection& connection = connections_.at(known.mapped());
  Address& address = addresses_.at(far_end.first);
  address.proved.splice(address.proved.end(), address.unproved, connection.place);
  connection.is_proved = true;
}

bool ConnectionTable::MakeRoom(size_t capacity, const std::string& newcomer, int64_t now_us) {
  if (connections_.size() >= capacity) ForgetClosed(now_us);
  if (connections_.size() < capacity) return true;
  const auto most = std::ranges::max_element(
      addresses_, {}, [](const auto& address) { return address.second.size(); });
  if (most == addresses_.end()) return false;
  troubles::Note(kFull, std::to_string(most->second.size()) + " of " +
                            std::to_string(connections_.size()) + " come from " + most->first);
  const int victim = ChooseVictim(newcomer, now_us);
  return victim >= 0 && Cut(victim);
}

void ConnectionTable::ForgetClosed(int64_t now_us) {
  if (now_us < next_sweep_us_) return;
  next_sweep_us_ = now_us + kSweepPauseUs * std::ssize(connections_);
  std::vector<int> closed;
  for (const auto& [fd, connection] : connections_) {
    if (SocketOf(fd) != connection.socket) closed.push_back(fd);
  }
  for (const int fd : closed) Forget(fd);
}

int ConnectionTable::ChooseVictim(const std::string& newcomer, int64_t now_us) const {
  const Address* idlest = nullptr;
  const Address* largest = nullptr;
  for (const auto& [name, address] : addresses_) {
    if (largest == nullptr || address.size() > largest->size()) largest = &address;
    if (address.unproved.empty()) continue;
    const bool is_due = address.unproved.size() >= kManyUnproved ||
                        now_us - connections_.at(address.unproved.front()).since_us >= kGraceUs;
    if (is_due && (idlest == nullptr || address.unproved.size() > idlest->unproved.size())) {
      idlest = &address;
    }
  }
  if (idlest != nullptr) return idlest->unproved.front();
  const auto own = addresses_.find(newcomer);
  const size_t held = own == addresses_.end() ? 0 : own->second.size();
  if (largest == nullptr || largest->size() <= held + 1) return -1;
  // The newest, so that a client that has worked for long is the last to suffer.
  return largest->unproved.empty() ? largest->proved.back() : largest->unproved.back();
}

/// Its owner reads the end of the connection, and closes it.
bool ConnectionTable::Cut(int fd) {
  // The owner may close `fd` at any moment, but not this copy.
  if (const int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0); copy >= 0) {
    if (SocketOf(copy) == connections_.at(fd).socket) shutdown(copy, SHUT_RDWR);
    close(copy);
  } else if (errno != EBADF) {
    return false;
  }
  Forget(fd);
  return true;
}

void ConnectionTable::Forget(int fd) {
  const auto known = connections_.extract(fd);
  if (known.empty()) return;
  const Connection& connection = known.mapped();
  const auto address = addresses_.find(connection.far_end.first);
  (connection.is_proved ? address->second.proved : address->second.unproved)
      .erase(connection.place);
  if (address->second.size() == 0) addresses_.erase(address);
  const auto unproved = unproved_.find({connection.port, connection.far_end});
  if (unproved != unproved_.end() && unproved->second == fd) unproved_.erase(unproved);
  unproved_count_ = unproved_.size();
}

}  // namespace jangada::server
