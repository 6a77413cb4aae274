// ConfigFile: the configuration of this machine's node, to read and to change. jangada-server
// judges every version of it, so no default and no rule is repeated here. Options that are not
// changed stay as they are; of the comments only those that open the file do. One thread.
#pragma once

#include <filesystem>
#include <map>
#include <string>

#include "base/host_port.h"
#include "base/result.h"

namespace jangada::client {

class ConfigFile {
 public:
  /// Values by their dotted keys: "grpc.listen".
  using Options = std::map<std::string, std::string>;

  /// kNotFound, kIoError; kFailedPrecondition: a node would not start with it.
  static Result<ConfigFile> Read(const std::string& path);

  const std::filesystem::path& path() const { return path_; }
  /// What a node runs with, defaults included. REQUIRES: there is such an option.
  const std::string& Get(const std::string& key) const { return effective_.at(key); }
  HostPort Address(const std::string& key) const { return *ParseHostPort(Get(key)); }

  /// The configuration with these changes, checked and not yet saved. An empty value removes its
  /// option. Errors as for Read.
  Result<ConfigFile> With(const Options& changes) const;
  /// Replaces the file in one step. What it held stays beside it, as NAME.old-N.
  Status Save() const;

 private:
  std::string Text() const;

  std::filesystem::path path_;
  std::string opening_comment_;
  Options written_;  // as the file has them, in YAML
  Options effective_;
};

}  // namespace jangada::client
