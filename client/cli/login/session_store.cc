#include "client/cli/login/session_store.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <nlohmann/json.hpp>

#include "base/invalid.h"
#include "base/oauth.h"
#include "base/text_file.h"
#include "client/cli/login/pkce.h"
#include "client/cli/machine/system.h"
#include "client/waits.h"

namespace jangada::client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ClusterBinding, addresses, trust)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LoginSession::Provider, client_id, ca_file, token_url,
                                   revocation_url)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LoginSession, cluster, node_issuer, certificate, provider, token,
                                   refresh_token, obtained_ms, lifetime_ms)

namespace {

constexpr size_t kMaxSessionBytes = 256 << 10;
constexpr mode_t kOwnFileMode = 0600;
constexpr mode_t kOwnFolderMode = 0700;

std::optional<LoginSession> ReadSession(const std::filesystem::path& path) {
  const Result<std::string> text = ReadTextFile(path.string(), kMaxSessionBytes);
  if (!text.ok()) return std::nullopt;
  try {
    auto session = nlohmann::json::parse(*text).get<LoginSession>();
    if (!oauth::IsBearerToken(session.token) || session.obtained_ms < 0) return std::nullopt;
    session.lifetime_ms = BoundedMs(session.lifetime_ms);
    return session;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

Status WriteOwnFile(const std::filesystem::path& path, const std::string& text) {
  unlink(path.c_str());  // of a command that was killed
  const int fd = open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, kOwnFileMode);
  if (fd < 0) return FileError("create", path);
  errno = ENOSPC;  // what a short write means
  const bool written = write(fd, text.data(), text.size()) == std::ssize(text) && fsync(fd) == 0;
  Status outcome = written ? Status() : Status(FileError("write", path));
  close(fd);
  if (!written) unlink(path.c_str());
  return outcome;
}

}  // namespace

SessionStore::SessionStore(const Environment& environment) {
  const std::string state = environment("XDG_STATE_HOME").value_or("");
  const std::string home = environment("HOME").value_or("");
  if (state.empty() && home.empty()) return;
  folder_ = (state.empty() ? home + "/.local/state" : state) + "/jangada/sessions";
}

/// Under sudo, $HOME may be another user's, who could not read the file after root's refresh.
bool SessionStore::exists() const {
  struct stat status{};
  return stat(folder_.c_str(), &status) == 0 && status.st_uid == geteuid();
}

Result<std::optional<LoginSession>> SessionStore::Find(const ClusterBinding& cluster) const {
  for (auto& [path, session] : ReadAll()) {
    if (session.cluster.Covers(cluster)) return std::optional(std::move(session));
  }
  const std::filesystem::path path = PathOf(cluster);
  if (!exists() || access(path.c_str(), F_OK) != 0) return std::optional<LoginSession>();
  // A login may have written it a moment ago.
  if (auto session = ReadSession(path); session && session->cluster.Covers(cluster)) return session;
  return Invalid("the session in " + path.string() +
                 " is damaged; run `jangada login` or `jangada logout`");
}

Status SessionStore::Locked(const std::function<Status()>& change) const {
  if (folder_.empty()) return Invalid("there is no directory for the session; set $HOME");
  std::error_code ignored;
  std::filesystem::create_directories(folder_.parent_path(), ignored);
  if (mkdir(folder_.c_str(), kOwnFolderMode) != 0 && errno != EEXIST) {
    return FileError("create", folder_);
  }
  if (!exists()) return Invalid(folder_.string() + " belongs to another user; set $XDG_STATE_HOME");
  const std::filesystem::path path = folder_ / "lock";
  const int fd = open(path.c_str(), O_CREAT | O_RDWR | O_CLOEXEC, kOwnFileMode);
  if (fd < 0) return FileError("create", path);
  int locked = flock(fd, LOCK_EX);
  while (locked != 0 && errno == EINTR) locked = flock(fd, LOCK_EX);
  Status outcome = locked == 0 ? change() : FileError("lock", path);
  close(fd);
  return outcome;
}

Status SessionStore::Save(const LoginSession& session) const {
  const std::filesystem::path draft = folder_ / "draft";
  const auto lenient = nlohmann::json::error_handler_t::replace;
  TRY(WriteOwnFile(draft, nlohmann::json(session).dump(2, ' ', false, lenient) + "\n"));
  return RenameDurably(draft, PathOf(session.cluster));
}

Result<std::vector<LoginSession>> SessionStore::Remove(const ClusterBinding& cluster) const {
  std::vector<LoginSession> removed;
  std::vector<std::filesystem::path> paths = {PathOf(cluster), folder_ / "draft"};
  for (auto& [path, session] : ReadAll()) {
    if (!session.cluster.Overlaps(cluster)) continue;
    paths.push_back(path);
    removed.push_back(std::move(session));
  }
  for (const std::filesystem::path& path : paths) {
    if (unlink(path.c_str()) != 0 && errno != ENOENT) return FileError("delete", path);
  }
  return removed;
}

std::filesystem::path SessionStore::PathOf(const ClusterBinding& cluster) const {
  std::string key = cluster.trust;
  for (const std::string& address : cluster.addresses) key += "\n" + address;
  return folder_ / ("session-" + UrlSafeDigest(key) + ".json");
}

std::vector<std::pair<std::filesystem::path, LoginSession>> SessionStore::ReadAll() const {
  std::vector<std::pair<std::filesystem::path, LoginSession>> sessions;
  if (!exists()) return sessions;
  std::error_code error;
  for (std::filesystem::directory_iterator file(folder_, error), end; !error && file != end;
       file.increment(error)) {
    if (file->path().extension() != ".json") continue;
    if (auto session = ReadSession(file->path())) sessions.emplace_back(file->path(), *session);
  }
  return sessions;
}

}  // namespace jangada::client
