// The folder of `jangada cert`: the authority (ca.crt, ca.key), and a subfolder for each node and
// client (ca.crt, tls.crt, tls.key, keystore.pem). No key is ever overwritten, and a subfolder
// appears whole or not at all. Every call blocks. One thread.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/cli/cert/authority.h"

namespace jangada::client::cert {

class Folder {
 public:
  explicit Folder(const std::string& path) : path_(path) {}

  /// Whether there is such a file or subfolder.
  bool Has(const std::string& name) const;
  /// Also if one of its two files is missing.
  bool HasAuthority() const { return Has("ca.crt") || Has("ca.key"); }
  /// The subfolders with a certificate, sorted.
  Result<std::vector<std::string>> Holders() const;

  /// `file`: below the folder.
  Result<x509::Certificates> ReadCertificates(const std::string& file) const;
  /// kFailedPrecondition: it cannot sign.
  Result<Identity> ReadAuthority() const;
  Result<Identity> Read(const std::string& holder) const;

  Status AddAuthority(const Identity& authority) const;
  Status Add(const std::string& holder, const Identity& identity) const;
  /// The files keep their owner and permissions.
  Status ReplaceCertificate(const std::string& holder, const Identity& identity) const;

 private:
  Result<Identity> ReadPair(const std::string& stem) const;

  const std::filesystem::path path_;
};

}  // namespace jangada::client::cert
