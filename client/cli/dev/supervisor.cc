#include "client/cli/dev/supervisor.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fstream>
#include <iterator>
#include <utility>

#include "client/cli/machine/system.h"
#include "client/cli/output/exit_code.h"
#include "client/cli/output/output.h"

namespace jangada::client::dev {
namespace {

constexpr int kPollMs = 10;
// A shell's exit codes for a program that it cannot run.
constexpr int kCannotExecute = 126;
constexpr int kCannotFind = 127;

std::atomic<int> last_signal = 0;
std::atomic<int> signal_to_forward = 0;

void OnSignal(int signal, siginfo_t* info, void*) {
  last_signal = signal;
  // A terminal sends Ctrl-C to the command too, for which a second one may mean "do not clean up".
  if (info->si_code != SI_KERNEL || signal == SIGHUP) signal_to_forward = signal;
}

/// Unlike StopSignal's, these handlers stay: no second signal may end us before we have cleaned up.
void CatchSignals() {
  struct sigaction action{};
  sigaction(SIGHUP, nullptr, &action);
  const bool is_under_nohup = action.sa_handler == SIG_IGN;
  action.sa_sigaction = OnSignal;
  action.sa_flags = SA_SIGINFO | SA_RESTART;
  for (const int signal : {SIGINT, SIGTERM, SIGQUIT}) sigaction(signal, &action, nullptr);
  if (!is_under_nohup) sigaction(SIGHUP, &action, nullptr);
  (void)std::signal(SIGPIPE, [](int) {});  // the command would inherit SIG_IGN
  (void)std::signal(SIGCHLD, SIG_DFL);     // if it is ignored, the kernel discards exit codes
}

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
  return {};
}

Result<pid_t> Supervisor::Spawn(Program program, const std::string& log) {
  const std::vector<char*> words = NullTerminated(program.words);
  const std::vector<char*> environment = NullTerminated(program.environment);
  const pid_t parent = getpid();
  // posix_spawn cannot set the parent-death signal, and fork would run gRPC's handlers.
  const pid_t child = _Fork();
  if (child < 0) return FileError("start", program.words.front());
  if (child > 0) {
    children_[child] = std::nullopt;
    return child;
  }
  // Other threads may have held locks, so only async-signal-safe calls follow.
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(kExitOther);
  // Neither Asio nor gRPC marks its sockets close-on-exec.
  for (int fd = STDERR_FILENO + 1; fd < kMaxInheritedDescriptors; ++fd) {
    if (!inherited_[fd]) close(fd);
  }
  closefrom(kMaxInheritedDescriptors);
  setrlimit(RLIMIT_NOFILE, &inherited_file_limit_);
  if (!log.empty()) {
    setpgid(0, 0);
    const int file = open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    dup2(file, STDOUT_FILENO);
    dup2(file, STDERR_FILENO);
  }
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
  if (command_ != 0) {
    if (const int signal = signal_to_forward.exchange(0)) Signal(command_, signal);
    outcome_ = ExitCode(command_);
  } else if (last_signal != 0) {
    outcome_ = kExitSignal + last_signal;
  }
}

}  // namespace jangada::client::dev
