#include "client/cli/cert/folder.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

#include "client/cli/machine/system.h"

namespace jangada::client::cert {
namespace {

namespace fs = std::filesystem;

constexpr mode_t kSecret = 0600;
constexpr mode_t kPublic = 0644;

/// Fails if the file exists.
Status WriteNewFile(const fs::path& path, const std::string& text, mode_t mode) {
  const int fd = open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, mode);
  if (fd < 0) return FileError("create", path);
  errno = ENOSPC;  // what a short write means
  const bool written = write(fd, text.data(), text.size()) == std::ssize(text) && fsync(fd) == 0;
  Status result = written ? Status() : Status(FileError("write", path));
  close(fd);
  if (!written) unlink(path.c_str());
  return result;
}

Status ReplaceFile(const fs::path& path, const std::string& text) {
  const std::string draft = path.string() + ".new";
  TRY(WriteFileLike(path, draft, text));
  return RenameDurably(draft, path);
}

std::string CertificatePem(const Identity& identity) {
  return x509::ToPem(x509::Certificates{identity.certificate});
}

/// Java wants key and certificate in one file.
std::string KeystorePem(const Identity& identity) {
  return x509::ToPem(identity.key) + CertificatePem(identity);
}

Status Fill(const fs::path& folder, const Identity& identity, const x509::Certificates& trusted) {
  TRY(WriteNewFile(folder / "ca.crt", x509::ToPem(trusted), kPublic));
  TRY(WriteNewFile(folder / "tls.crt", CertificatePem(identity), kPublic));
  TRY(WriteNewFile(folder / "tls.key", x509::ToPem(identity.key), kSecret));
  return WriteNewFile(folder / "keystore.pem", KeystorePem(identity), kSecret);
}

}  // namespace

bool Folder::Has(const std::string& name) const {
  std::error_code ignored;
  return fs::exists(fs::symlink_status(path_ / name, ignored));
}

Result<std::vector<std::string>> Folder::Holders() const {
  std::vector<std::string> holders;
  std::error_code error;
  for (fs::directory_iterator entry(path_, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (!name.starts_with('.') && Has(name + "/tls.crt")) holders.push_back(name);
  }
  if (error)
    return Error{ErrorCode::kNotFound, "cannot read " + path_.string() + ": " + error.message()};
  std::ranges::sort(holders);
  return holders;
}

Result<x509::Certificates> Folder::ReadCertificates(const std::string& file) const {
  TRY_ASSIGN(const std::string bytes, x509::ReadFile(path_ / file));
  return x509::ParseCertificates(bytes, path_ / file);
}

Result<Identity> Folder::ReadPair(const std::string& stem) const {
  const std::string key_file = path_ / (stem + ".key");
  TRY_ASSIGN(const x509::Certificates certificates, ReadCertificates(stem + ".crt"));
  TRY_ASSIGN(const std::string bytes, x509::ReadFile(key_file));
  TRY_ASSIGN(const x509::PrivateKey key, x509::ParsePrivateKey(bytes, key_file));
  for (const x509::Certificate& certificate : certificates) {
    if (x509::IsKeyOf(certificate.get(), key)) return Identity{certificate, key};
  }
  return Error{ErrorCode::kFailedPrecondition, key_file + " does not belong to " + stem + ".crt"};
}

Result<Identity> Folder::ReadAuthority() const {
  Result<Identity> authority = ReadPair("ca");
  if (!authority.ok()) {
    return Error{ErrorCode::kFailedPrecondition,
                 authority.error().message +
                     "; name the directory in which `jangada cert create` made the authority"};
  }
  if (x509::CheckDates(authority->certificate.get()).ok()) return authority;
  return Error{
      ErrorCode::kFailedPrecondition,
      "the authority in " + path_.string() +
          " is not valid today; check the clock, or create a new one in another directory"};
}

Result<Identity> Folder::Read(const std::string& holder) const { return ReadPair(holder + "/tls"); }

Status Folder::AddAuthority(const Identity& authority) const {
  std::error_code error;
  fs::create_directories(path_, error);
  if (error)
    return Error{ErrorCode::kIoError, "cannot create " + path_.string() + ": " + error.message()};
  TRY(WriteNewFile(path_ / "ca.key", x509::ToPem(authority.key), kSecret));
  Status written = WriteNewFile(path_ / "ca.crt", CertificatePem(authority), kPublic);
  if (!written.ok()) fs::remove(path_ / "ca.key", error);  // it has signed nothing yet
  return written;
}

Status Folder::Add(const std::string& holder, const Identity& identity) const {
  TRY_ASSIGN(const x509::Certificates trusted, ReadCertificates("ca.crt"));
  const fs::path draft = UnusedPath(path_ / ("." + holder + ".new-"));
  if (mkdir(draft.c_str(), 0755) != 0) return FileError("create", draft);
  Status added = Fill(draft, identity, trusted);
  if (added.ok()) added = RenameDurably(draft, path_ / holder);  // fails if that holds anything
  std::error_code ignored;
  if (!added.ok()) fs::remove_all(draft, ignored);
  return added;
}

Status Folder::ReplaceCertificate(const std::string& holder, const Identity& identity) const {
  TRY(ReplaceFile(path_ / holder / "tls.crt", CertificatePem(identity)));
  if (!Has(holder + "/keystore.pem")) return {};
  return ReplaceFile(path_ / holder / "keystore.pem", KeystorePem(identity));
}

}  // namespace jangada::client::cert
