#include "client/cli/commands/job_process.h"

#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <string_view>
#include <system_error>
#include <vector>

#include "client/cli/output/exit_code.h"

namespace jangada::client {
namespace {

constexpr std::string_view kJobVariablePrefix = "JANGADA_JOB_";
/// Linux refuses to start a program that has a variable of 128 KiB.
constexpr size_t kMaxJobKeyBytes = 64 << 10;

Error CannotStartJob(int error_number) {
  return {ErrorCode::kIoError,
          "cannot start the command for a job: " + std::generic_category().message(error_number)};
}

/// A file in memory, so that a command which does not read its input blocks nobody.
Result<int> FileWith(std::string_view bytes) {
  const int file = memfd_create("job", MFD_CLOEXEC);
  if (file < 0) return CannotStartJob(errno);
  for (size_t done = 0; done < bytes.size();) {
    const std::string_view rest = bytes.substr(done);
    const ssize_t written = pwrite(file, rest.data(), rest.size(), static_cast<off_t>(done));
    if (written < 0) {
      const Error error = CannotStartJob(errno);
      close(file);
      return error;
    }
    done += static_cast<size_t>(written);
  }
  return file;
}

std::vector<std::string> EnvironmentOf(const QueueDelivery& job) {
  std::vector<std::string> variables;
  for (char** one = environ; *one != nullptr; ++one) {
    if (!std::string_view(*one).starts_with(kJobVariablePrefix)) variables.emplace_back(*one);
  }
  const auto add = [&variables](const std::string& name, const std::string& value) {
    variables.push_back(std::string(kJobVariablePrefix) + name + "=" + value);
  };
  add("TOPIC", job.where.topic);
  add("PARTITION", std::to_string(job.where.partition));
  add("OFFSET", std::to_string(job.record.offset));
  add("DELIVERY_COUNT", std::to_string(job.delivery_count));
  const std::optional<std::string>& key = job.record.key;
  if (key && key->size() <= kMaxJobKeyBytes && key->find('\0') == std::string::npos) {
    add("KEY", *key);
  }
  return variables;
}

std::vector<char*> PointersTo(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  pointers.reserve(strings.size() + 1);
  for (std::string& one : strings) pointers.push_back(one.data());
  pointers.push_back(nullptr);
  return pointers;
}

}  // namespace

Result<JobProcess> JobProcess::Start(const std::string& command, const QueueDelivery& job) {
  const std::optional<std::string>& value = job.record.value;
  TRY_ASSIGN(const int input, FileWith(value ? std::string_view(*value) : std::string_view()));
  // If our parent has left SIGCHLD ignored, the kernel discards the exit codes.
  (void)std::signal(SIGCHLD, SIG_DFL);
  std::vector<std::string> words = {"sh", "-c", command};
  std::vector<std::string> variables = EnvironmentOf(job);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
  sigset_t broken_pipe;
  sigemptyset(&broken_pipe);
  sigaddset(&broken_pipe, SIGPIPE);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigdefault(&attributes, &broken_pipe);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGDEF);
  pid_t pid = 0;
  const int error = posix_spawn(&pid, "/bin/sh", &actions, &attributes, PointersTo(words).data(),
                                PointersTo(variables).data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  close(input);
  if (error != 0) return CannotStartJob(error);
  return JobProcess(pid);
}

/// The thread leaves the process unreaped, so that its id is not given to another before Kill.
JobProcess::JobProcess(pid_t pid)
    : pid_(pid), ended_(std::async(std::launch::async, [pid] {
        siginfo_t info{};
        while (waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOWAIT) != 0) {
          if (errno != EINTR) return;
        }
      })) {}

void JobProcess::AwaitEnd(int64_t timeout_ms) const {
  (void)ended_.wait_for(std::chrono::milliseconds(timeout_ms));
}

std::optional<int> JobProcess::PollExitCode() const {
  if (ended_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) return std::nullopt;
  int status = 0;
  if (waitpid(pid_, &status, WNOHANG) != pid_) return kExitOther;
  return WIFEXITED(status) ? WEXITSTATUS(status) : kExitSignal + WTERMSIG(status);
}

void JobProcess::Kill() const { kill(-pid_, SIGKILL); }

}  // namespace jangada::client
