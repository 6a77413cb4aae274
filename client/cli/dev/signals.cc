#include "client/cli/dev/signals.h"

#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <ctime>
#include <fstream>
#include <sstream>
#include <string>

namespace jangada::client::dev {
namespace {

constexpr std::array kCaughtSignals = {SIGINT, SIGTERM, SIGQUIT, SIGHUP};

std::atomic<uint32_t> pending_signals = 0;  // a bit for each number
std::atomic<bool> was_interrupted = false;

void OnSignal(int signal) {
  pending_signals |= 1U << signal;
  if (signal == SIGINT) was_interrupted = true;
}

/// As under nohup, which the command must inherit.
bool IsIgnoredHangup(int signal) {
  struct sigaction action{};
  return signal == SIGHUP && sigaction(signal, nullptr, &action) == 0 &&
         action.sa_handler == SIG_IGN;
}

void HandleSignalsBy(void (*handler)(int)) {
  struct sigaction action{};
  action.sa_handler = handler;
  action.sa_flags = SA_RESTART;
  for (const int signal : kCaughtSignals) {
    if (!IsIgnoredHangup(signal)) sigaction(signal, &action, nullptr);
  }
}

/// `pkill jangada` must not reach the witness, or the command would never get that signal.
void RenameWitness(std::span<char> command_line) {
  constexpr char kName[] = "signal-witness";
  prctl(PR_SET_NAME, kName);
  if (command_line.size() < sizeof kName) return;
  std::memset(command_line.data(), 0, command_line.size());
  std::memcpy(command_line.data(), kName, sizeof kName);
}

}  // namespace

void CatchSignals() {
  HandleSignalsBy(OnSignal);
  (void)std::signal(SIGPIPE, [](int) {});  // the command would inherit SIG_IGN
  (void)std::signal(SIGCHLD, SIG_DFL);     // if it is ignored, the kernel discards exit codes
}

std::vector<int> TakeSignals() {
  const uint32_t pending = pending_signals.exchange(0);
  std::vector<int> signals;
  for (const int signal : kCaughtSignals) {
    if ((pending & (1U << signal)) != 0) signals.push_back(signal);
  }
  return signals;
}

void MaskSignals(int how) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : kCaughtSignals) sigaddset(&signals, signal);
  pthread_sigmask(how, &signals, nullptr);
}

void RestoreSignals() {
  HandleSignalsBy(SIG_DFL);
  MaskSignals(SIG_UNBLOCK);
}

void DieIfInterrupted() {
  if (!was_interrupted) return;
  (void)std::signal(SIGINT, SIG_DFL);
  (void)raise(SIGINT);
}

std::span<char> OwnCommandLine() {
  constexpr int kArgStartField = 48;  // proc_pid_stat(5); the name is the second field
  std::string stat;
  std::getline(std::ifstream("/proc/self/stat"), stat, '\0');
  std::istringstream fields(stat.substr(stat.rfind(')') + 1));
  std::string skipped;
  for (int field = 3; field < kArgStartField; ++field) fields >> skipped;
  uintptr_t start = 0;
  uintptr_t end = 0;
  if (!(fields >> start >> end) || start == 0 || end < start) return {};
  return {reinterpret_cast<char*>(start), end - start};
}

void RunWitness(int socket, std::span<char> command_line) {
  RenameWitness(command_line);
  for (char signal = 0; TEMP_FAILURE_RETRY(read(socket, &signal, 1)) == 1;) {
    sigset_t asked;
    sigemptyset(&asked);
    sigaddset(&asked, signal);
    const timespec at_once{};
    const char has_it = sigtimedwait(&asked, nullptr, &at_once) > 0 ? 1 : 0;
    send(socket, &has_it, 1, MSG_NOSIGNAL);
  }
  _exit(0);
}

// Linux signals the newest member of a group first, so the witness has the signal before we do.
bool AskWitness(int socket, int signal) {
  char byte = static_cast<char>(signal);
  return send(socket, &byte, 1, MSG_NOSIGNAL) == 1 &&
         TEMP_FAILURE_RETRY(read(socket, &byte, 1)) == 1 && byte == 1;
}

}  // namespace jangada::client::dev
