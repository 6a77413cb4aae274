// Supervisor: the child processes of `jangada dev`, and the signals that it gets. The kernel kills
// the children if this process dies, and the destructor kills them with all their descendants.
// One per process, on its main thread: the kernel ties a child to the thread that started it.
#pragma once

#include <sys/resource.h>
#include <sys/types.h>

#include <bitset>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"

namespace jangada::client::dev {

struct Program {
  std::vector<std::string> words;
  std::vector<std::string> environment;  // NAME=VALUE
};

class Supervisor {
 public:
  Supervisor();
  ~Supervisor();
  Supervisor(const Supervisor&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;

  /// It appends its output to `log`, and has its own process group, which Ctrl-C does not reach.
  Result<pid_t> StartNode(Program program, const std::string& log);
  /// The user's command shares our terminal and process group, and from now on gets each of our
  /// signals once.
  Status StartCommand(Program program);

  /// Waits so long. kShuttingDown: the run is over, because the command has ended, or a signal came
  /// while there was no command.
  Status Sleep(int64_t ms);

  /// Does nothing to a child that has ended.
  void Signal(pid_t child, int signal) const;
  /// As of the last Sleep, and as a shell would report it. nullopt: it runs.
  std::optional<int> ExitCode(pid_t child) const { return children_.at(child); }
  /// Set once the run is over: the command's exit code, or 128 and the number of the signal.
  std::optional<int> outcome() const { return outcome_; }

 private:
  static constexpr int kMaxInheritedDescriptors = 1024;

  /// As fork(2). The child has the caught signals blocked, and may make only async-signal-safe
  /// calls, since other threads may have held locks.
  pid_t Fork();
  Status StartWitness();
  Result<pid_t> Spawn(Program program, const std::string& log);
  void Poll();

  std::bitset<kMaxInheritedDescriptors> inherited_;  // such as those of make's job server
  rlimit inherited_file_limit_{};
  std::set<pid_t> inherited_children_;  // a shell's `> >(tee log)` is not ours to kill
  std::map<pid_t, std::optional<int>> children_;
  pid_t command_ = 0;
  int witness_socket_ = -1;  // signals.h
  std::optional<int> outcome_;
};

}  // namespace jangada::client::dev
