#include "server/console/decoder_process.h"

#include <poll.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "server/console/decoder/decoder_main.h"

namespace jangada::server::console {
namespace {

constexpr int kCancelCheckMs = 100;
/// More than the decoder writes: a full answer and one more value, with all its quotes escaped.
constexpr size_t kMaxDecoderAnswerBytes = 16 << 20;

/// /proc/self/exe stays this version of the program when an upgrade replaces its file. In the
/// tarball it is the dynamic loader, beside which lies a link to the program.
std::string OwnProgram() {
  std::error_code ignored;
  const std::filesystem::path own = std::filesystem::read_symlink("/proc/self/exe", ignored);
  if (own.filename().string().starts_with("ld-linux")) return own.parent_path() / "jangada-server";
  return "/proc/self/exe";
}

Error CannotStart(const std::string& why) {
  return {ErrorCode::kUnavailable, "the node cannot start its decoder: " + why};
}

bool WouldBlock(ssize_t result) { return result < 0 && (errno == EAGAIN || errno == EINTR); }

}  // namespace

Result<DecoderProcess::Answer> DecoderProcess::Ask(std::string_view request, Deadline deadline) {
  // An idle process sends nothing, so an event means that it was killed.
  pollfd idle{.fd = socket_, .events = POLLIN};
  if (pid_ != 0 && poll(&idle, 1, 0) > 0) Stop();
  if (pid_ == 0) TRY(Start(deadline));
  const auto size = static_cast<uint32_t>(request.size());
  return Exchange(std::string(reinterpret_cast<const char*>(&size), sizeof size).append(request),
                  deadline);
}

Status DecoderProcess::Start(Deadline deadline) {
  TRY(Spawn());
  TRY_ASSIGN(const Answer greeting, Exchange("", deadline));
  if (greeting.died) return CannotStart("it ended at once");
  return {};
}

Status DecoderProcess::Spawn() {
  std::array<int, 2> sockets{};
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets.data()) != 0) {
    return CannotStart(std::system_category().message(errno));
  }
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, sockets[1], STDIN_FILENO);
  posix_spawn_file_actions_addclose(&files, STDOUT_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigfillset(&signals);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);

  std::string name = "jangada-decoder";
  std::string argument(kDecoderArgument);
  const std::array<char*, 3> arguments = {name.data(), argument.data(), nullptr};
  // The rest of the node's environment may hold secrets.
  const char* const libraries = std::getenv("LD_LIBRARY_PATH");
  std::string variable = std::string("LD_LIBRARY_PATH=") + (libraries ? libraries : "");
  const std::array<char*, 2> environment = {libraries ? variable.data() : nullptr, nullptr};
  pid_t pid = 0;
  const int error = posix_spawn(&pid, OwnProgram().c_str(), &files, &attributes, arguments.data(),
                                environment.data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  close(sockets[1]);
  if (error != 0) {
    close(sockets[0]);
    return CannotStart(std::system_category().message(error));
  }
  pid_ = pid;
  socket_ = sockets[0];
  return {};
}

Result<DecoderProcess::Answer> DecoderProcess::Exchange(std::string_view output,
                                                        Deadline deadline) {
  std::string input;
  std::string buffer(64 << 10, '\0');
  while (input != "\n" && !input.ends_with("\n\n")) {
    if (cancelled_ || std::chrono::steady_clock::now() >= deadline) {
      Stop();
      return Error{ErrorCode::kTimeout, "the node's decoder did not answer in time"};
    }
    pollfd events{.fd = socket_, .events = POLLIN};
    if (!output.empty()) events.events |= POLLOUT;
    poll(&events, 1, kCancelCheckMs);
    if (!output.empty()) {
      // If the process has died, recv says so.
      const ssize_t sent = send(socket_, output.data(), output.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
      if (sent > 0) output.remove_prefix(sent);
    }
    const ssize_t got = recv(socket_, buffer.data(), buffer.size(), MSG_DONTWAIT);
    if (WouldBlock(got)) continue;
    if (got <= 0 || input.size() > kMaxDecoderAnswerBytes) {
      Stop();
      input.resize(input.rfind('\n') + 1);
      return Answer{.lines = std::move(input), .died = true};
    }
    input.append(buffer, 0, got);
  }
  input.pop_back();
  return Answer{.lines = std::move(input)};
}

void DecoderProcess::Stop() {
  if (pid_ == 0) return;
  kill(pid_, SIGKILL);
  while (waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
  close(socket_);
  pid_ = 0;
  socket_ = -1;
}

}  // namespace jangada::server::console
