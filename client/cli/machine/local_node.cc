#include "client/cli/machine/local_node.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <iomanip>
#include <sstream>

#include "client/cli/machine/system.h"
#include "client/tokens/token_options.h"

namespace jangada::client {
namespace {

using std::filesystem::path;

constexpr int64_t kUsualStartTimeoutMs = 60'000;
constexpr char kProfileOpening[] =
    "# Written by `jangada node listen` and `node join`; without this line they leave it alone.\n";

/// What a data folder holds beside its lock: docs/internals/storage-format.md. A node refuses to
/// start on a folder with only one of the two, so a crash between their moves loses nothing.
constexpr const char* kDataEntries[] = {"log", "meta"};
constexpr char kNewClusterFile[] = "new-cluster";  // as in storage/data_folder.h

/// The lock that a running node holds on its folder.
class FolderLock {
 public:
  explicit FolderLock(const path& folder)
      : fd_(open((folder / "lock").c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC)),
        is_free_(fd_ < 0 ? errno == ENOENT : flock(fd_, LOCK_EX | LOCK_NB) == 0) {}
  ~FolderLock() {
    if (fd_ >= 0) close(fd_);
  }
  FolderLock(const FolderLock&) = delete;
  FolderLock& operator=(const FolderLock&) = delete;

  /// No node runs on the folder.
  bool is_free() const { return is_free_; }

 private:
  const int fd_;
  const bool is_free_;
};

Result<std::vector<std::string>> DataEntriesIn(const path& folder) {
  if (folder.is_relative()) {
    return Error{ErrorCode::kFailedPrecondition,
                 "data_dir is " + folder.string() +
                     ", which depends on where the node is started; write its whole path into "
                     "the configuration"};
  }
  std::vector<std::string> found;
  for (const char* name : kDataEntries) {
    struct stat entry{};
    if (lstat((folder / name).c_str(), &entry) == 0) {
      found.emplace_back(name);
    } else if (errno != ENOENT) {
      return FileError("read", folder);
    }
  }
  return found;
}

/// Creates `folder` and what is missing above it. What root creates belongs to the owner of the
/// directory above, so that the node's user can write there.
Status CreateFolder(const path& folder) {
  struct stat above{};
  if (stat(folder.c_str(), &above) == 0) return {};
  TRY(CreateFolder(folder.parent_path()));
  if (stat(folder.parent_path().c_str(), &above) != 0 || mkdir(folder.c_str(), 0700) != 0 ||
      (geteuid() == 0 && lchown(folder.c_str(), above.st_uid, above.st_gid) != 0)) {
    return FileError("create", folder);
  }
  return {};
}

bool HasTls(const ConfigFile& config) {
  return !config.Get("tls.certificate_file").empty() && config.Get("tls.mode") != "off";
}

}  // namespace

std::vector<Option> LocalNode::Options() {
  return {{.names = "--config",
           .value = "FILE",
           .target = &config,
           .help = "The node's configuration; the old one stays as FILE.old-N",
           .completion = Completion::kFiles},
          {.names = "--service",
           .value = "UNIT",
           .target = &service,
           .help = "The systemd unit that runs the node"},
          {.names = "--no-restart",
           .target = &no_restart,
           .help = "Without systemd: you stop the node before, and start it afterwards"},
          {.names = "--allow-anonymous",
           .target = &allow_anonymous,
           .help = "Let in clients that do not authenticate; only for a network that you trust"}};
}

Result<ConfigFile> LocalNode::Reconfigure(const ConfigFile& before,
                                          ConfigFile::Options changes) const {
  const bool may_be_open = allow_anonymous || before.Get("allow_anonymous") == "true";
  changes["allow_anonymous"] = may_be_open ? "true" : "false";
  Result<ConfigFile> next = before.With(changes);
  if (next.ok() || may_be_open) return next;
  changes["allow_anonymous"] = "true";
  TRY(before.With(changes));  // something else is wrong
  return Error{next.error().code, next.error().message + " --allow-anonymous does the latter."};
}

Status LocalNode::Stop() const {
  if (no_restart) return {};
  const Result<std::string> stopped = RunProgram({"systemctl", "stop", "--", service});
  if (stopped.ok()) return {};
  return Error{ErrorCode::kFailedPrecondition,
               "cannot stop the service " + service + " (" + stopped.error().message +
                   "); name it with --service, or stop the node yourself and give --no-restart"};
}

Status LocalNode::Start() const {
  if (no_restart || RunProgram({"systemctl", "enable", "--now", "--", service}).ok()) return {};
  return Error{ErrorCode::kFailedPrecondition,
               config + " is changed, but the node does not start; " + WhereToLook()};
}

std::string LocalNode::WhereToLook() const { return "`journalctl -u " + service + "` says why"; }

int64_t StartTimeoutMs(const Context& context) {
  return context.timeout_given ? context.timeout_ms : kUsualStartTimeoutMs;
}

std::string LocalGrpcAddress(const ConfigFile& config) {
  // A certificate is valid for the name that clients use, and perhaps for no other.
  if (HasTls(config)) return config.Get("grpc.advertised");
  HostPort address = config.Address("grpc.listen");
  if (IsWildcardHost(address.host)) address.host = "localhost";
  return AddressText(address);
}

SecurityOptions SecurityOf(const Context& context, const ConfigFile& config) {
  SecurityOptions security = context.security;
  if (!HasTls(config) || !security.tls.value_or(true)) return security;
  if (security.ca_file.empty()) security.ca_file = config.Get("tls.ca_file");
  if (security.cert_file.empty() && security.user.empty() && !HasTokenSource(security)) {
    security.cert_file = config.Get("tls.certificate_file");
    security.key_file = config.Get("tls.key_file");
  }
  return security;
}

Result<std::unique_ptr<Client>> ClientOf(const Context& context, const ConfigFile& config) {
  return Client::Make(
      {.bootstrap = {LocalGrpcAddress(config)}, .security = SecurityOf(context, config)});
}

Result<ConfigFile::Options> ListenersAt(const ConfigFile& config, const std::string& host) {
  if (IsWildcardHost(host) || !IsOwnHost(host)) {
    return Error{ErrorCode::kInvalidArgument,
                 "'" + host +
                     "' is not an address of this machine; give one that `hostname -I` lists, "
                     "without a port"};
  }
  ConfigFile::Options changes;
  for (const std::string listener : {"peer", "grpc", "kafka"}) {
    const HostPort now = config.Address(listener + ".listen");
    const std::string address = AddressText({host, now.port});
    const bool is_everywhere = IsWildcardHost(now.host);
    if (!is_everywhere) changes[listener + ".listen"] = address;
    changes[listener + ".advertised"] = is_everywhere ? address : "";
  }
  return changes;
}

Status SaveMachineProfile(const ConfigFile& config, const std::vector<NodeView>& nodes) {
  const path file = config.path().parent_path() / "profile.yaml";
  const Result<std::string> before = ReadWholeFile(file);
  if (before.ok() && !before->starts_with(kProfileOpening)) return {};
  std::string text = kProfileOpening;
  text += "default: local\nprofiles:\n  local:\n    bootstrap:\n";
  text += "      - \"" + LocalGrpcAddress(config) + "\"\n";
  for (const NodeView& node : nodes) {
    if (!node.grpc_address.empty()) text += "      - \"" + node.grpc_address + "\"\n";
  }
  if (HasTls(config)) {
    std::ostringstream quoted;
    quoted << std::quoted(config.Get("tls.ca_file"));
    text += "    tls_ca: " + quoted.str() + "\n";
  }
  const std::string draft = file.string() + ".new";
  TRY(WriteFileLike(config.path(), draft, text));
  return RenameDurably(draft, file);
}

Result<DataState> StateOfData(const ConfigFile& config) {
  const path folder = config.Get("data_dir");
  TRY_ASSIGN(const std::vector<std::string> entries, DataEntriesIn(folder));
  if (entries.empty()) return DataState::kEmpty;
  return FolderLock(folder).is_free() ? DataState::kStopped : DataState::kInUse;
}

Status TellToFound(const ConfigFile& config) {
  const path file = path(config.Get("data_dir")) / kNewClusterFile;
  TRY(CreateFolder(file.parent_path()));
  return WriteFileLike(config.path(), file, "");
}

Result<std::string> SetDataAside(const ConfigFile& config) {
  const path folder = config.Get("data_dir");
  const FolderLock lock(folder);
  if (!lock.is_free()) {
    return Error{ErrorCode::kFailedPrecondition,
                 "a node still runs on " + folder.string() + "; stop it, and repeat the command"};
  }
  TRY_ASSIGN(const std::vector<std::string> entries, DataEntriesIn(folder));
  if (entries.empty()) return std::string();
  const path aside = UnusedPath(folder / "before-join-");
  TRY(CreateFolder(aside));
  for (const std::string& name : entries) TRY(RenameDurably(folder / name, aside / name));
  return aside.string();
}

Status PutDataBack(const std::string& aside) {
  if (aside.empty()) return {};
  const path from = aside;
  TRY_ASSIGN(const std::vector<std::string> entries, DataEntriesIn(from));
  for (const std::string& name : entries)
    TRY(RenameDurably(from / name, from.parent_path() / name));
  rmdir(from.c_str());
  return {};
}

}  // namespace jangada::client
