#include "client/cli/dev/supervisor.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fstream>
#include <iterator>
#include <utility>

#include "client/cli/dev/signals.h"
#include "client/cli/machine/system.h"
#include "client/cli/output/exit_code.h"
#include "client/cli/output/output.h"

namespace jangada::client::dev {
namespace {

constexpr int kPollMs = 10;
// A shell's exit codes for a program that it cannot run.
constexpr int kCannotExecute = 126;
constexpr int kCannotFind = 127;

std::set<pid_t> ListChildren() {
  std::ifstream list("/proc/thread-self/children");
  return {std::istream_iterator<pid_t>(list), std::istream_iterator<pid_t>()};
}

bool KillAndReap(pid_t child) {
  return waitpid(child, nullptr, WNOHANG) == 0 && kill(child, SIGKILL) == 0 &&
         waitpid(child, nullptr, 0) == child;
}

std::vector<char*> NullTerminated(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  for (std::string& one : strings) pointers.push_back(one.data());
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace

Supervisor::Supervisor() : inherited_children_(ListChildren()) {
  for (int fd = 0; fd < kMaxInheritedDescriptors; ++fd) inherited_[fd] = fcntl(fd, F_GETFD) == 0;
  getrlimit(RLIMIT_NOFILE, &inherited_file_limit_);
  const rlimit raised{inherited_file_limit_.rlim_max, inherited_file_limit_.rlim_max};
  setrlimit(RLIMIT_NOFILE, &raised);  // the relay needs two descriptors for each connection
  prctl(PR_SET_CHILD_SUBREAPER, 1);   // orphaned descendants become our children
  CatchSignals();
}

Supervisor::~Supervisor() {
  if (witness_socket_ >= 0) close(witness_socket_);
  for (const auto& [child, exit_code] : children_) {
    if (!exit_code) KillAndReap(child);
  }
  // Each child that ends leaves its own children to us.
  for (std::set<pid_t> before, left; (left = ListChildren()) != before; before = left) {
    for (const pid_t child : left) {
      if (!inherited_children_.contains(child)) KillAndReap(child);
    }
  }
}

Result<pid_t> Supervisor::StartNode(Program program, const std::string& log) {
  return Spawn(std::move(program), log);
}

Status Supervisor::StartCommand(Program program) {
  TRY(Sleep(0));
  TRY_ASSIGN(command_, Spawn(std::move(program), ""));
  return StartWitness();  // second, so that it gets no signal that the command has missed
}

Status Supervisor::StartWitness() {
  std::array<int, 2> ends{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return FileError("start", "a process");
  }
  witness_socket_ = ends[0];
  const std::span<char> command_line = OwnCommandLine();
  const pid_t child = Fork();
  if (child == 0) {
    // It must hold open neither a relayed connection nor a pipe whose reader waits for the end.
    dup2(ends[1], STDIN_FILENO);
    closefrom(STDOUT_FILENO);
    RunWitness(STDIN_FILENO, command_line);
  }
  Status started = child > 0 ? Status() : Status(FileError("start", "a process"));
  close(ends[1]);
  return started;
}

pid_t Supervisor::Fork() {
  const pid_t parent = getpid();
  MaskSignals(SIG_BLOCK);
  // posix_spawn cannot set the parent-death signal, and fork would run gRPC's handlers.
  const pid_t child = _Fork();
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(kExitOther);
    return 0;
  }
  MaskSignals(SIG_UNBLOCK);
  if (child > 0) children_[child] = std::nullopt;
  return child;
}

Result<pid_t> Supervisor::Spawn(Program program, const std::string& log) {
  const std::vector<char*> words = NullTerminated(program.words);
  const std::vector<char*> environment = NullTerminated(program.environment);
  const pid_t child = Fork();
  if (child < 0) return FileError("start", program.words.front());
  if (child > 0) return child;
  // Neither Asio nor gRPC marks its sockets close-on-exec.
  for (int fd = STDERR_FILENO + 1; fd < kMaxInheritedDescriptors; ++fd) {
    if (!inherited_[fd]) close(fd);
  }
  closefrom(kMaxInheritedDescriptors);
  setrlimit(RLIMIT_NOFILE, &inherited_file_limit_);
  if (!log.empty()) {
    setpgid(0, 0);
    MaskSignals(SIG_UNBLOCK);  // our handlers discard what the old group was sent meanwhile
    const int file = open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    dup2(file, STDOUT_FILENO);
    dup2(file, STDERR_FILENO);
  }
  RestoreSignals();
  const char* const name = words.front();
  execvpe(name, words.data(), environment.data());
  const int error = errno;
  for (const char* part : {"jangada: cannot run '", name, "': ", strerrordesc_np(error), "\n"}) {
    (void)!write(STDERR_FILENO, part, std::strlen(part));
  }
  _exit(error == ENOENT ? kCannotFind : kCannotExecute);
}

Status Supervisor::Sleep(int64_t ms) {
  const int64_t until_us = NowUs() + ms * 1000;
  for (Poll(); !outcome_; Poll()) {
    if (NowUs() >= until_us) return {};
    poll(nullptr, 0, kPollMs);
  }
  return Error{ErrorCode::kShuttingDown, "the run is over"};
}

void Supervisor::Signal(pid_t child, int signal) const {
  if (!ExitCode(child)) kill(child, signal);
}

void Supervisor::Poll() {
  int status = 0;
  for (pid_t ended = 0; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
    if (!children_.contains(ended)) continue;
    children_[ended] = WIFEXITED(status) ? WEXITSTATUS(status) : kExitSignal + WTERMSIG(status);
  }
  for (const int signal : TakeSignals()) {
    if (command_ == 0) {
      outcome_ = kExitSignal + signal;
    } else if (!AskWitness(witness_socket_, signal) || getpgid(command_) != getpgrp()) {
      // Not what it has got already: for pytest a second Ctrl-C means "do not clean up".
      Signal(command_, signal);
    }
  }
  if (command_ != 0) outcome_ = ExitCode(command_);
}

}  // namespace jangada::client::dev
