// The node of this machine, as `node listen` and `node join` handle it: its service, its data
// folder and its addresses. Nothing here deletes data. Every call blocks. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/cli/context.h"
#include "client/cli/machine/config_file.h"
#include "client/cli/parser/command.h"

namespace jangada::client {

/// Where the node is configured and what runs it; by default as the Debian package has it.
struct LocalNode {
  std::string config = "/etc/jangada/jangada.yaml";
  std::string service = "jangada";
  bool no_restart = false;  // the caller stops and starts the node: the calls below do nothing
  bool allow_anonymous = false;

  std::vector<Option> Options();

  /// `before` with the changes and, if it was given, with --allow-anonymous. kFailedPrecondition:
  /// the node would be open to other machines by accident.
  Result<ConfigFile> Reconfigure(const ConfigFile& before, ConfigFile::Options changes) const;

  Status Stop() const;
  /// Now, and at every boot.
  Status Start() const;
  /// "`journalctl -u jangada` says why"
  std::string WhereToLook() const;
};

/// How long a restarted node is waited for.
int64_t StartTimeoutMs(const Context& context);

/// Where a client on this machine reaches the node.
std::string LocalGrpcAddress(const ConfigFile& config);
/// The caller's identity if one was given; else the node's own certificate, which root can read.
SecurityOptions SecurityOf(const Context& context, const ConfigFile& config);
Result<std::unique_ptr<Client>> ClientOf(const Context& context, const ConfigFile& config);

/// The changes that move the peer, gRPC and Kafka listeners to `host`, with the ports that they
/// have. kInvalidArgument: that is no address of this machine.
Result<ConfigFile::Options> ListenersAt(const ConfigFile& config, const std::string& host);

/// Tells `jangada` on this machine where the nodes are, in profile.yaml beside the configuration.
/// A file that a person wrote there stays.
Status SaveMachineProfile(const ConfigFile& config, const std::vector<NodeView>& nodes);

enum class DataState { kEmpty, kStopped, kInUse };
Result<DataState> StateOfData(const ConfigFile& config);

/// Lets the node found a cluster at its next start, if it has none then, in spite of
/// cluster.founded. Creates data_dir if need be.
Status TellToFound(const ConfigFile& config);

/// Moves the node's data into a new folder inside data_dir, itself a complete data folder, and
/// returns its path; empty: there was no data. kFailedPrecondition: a node runs on it.
Result<std::string> SetDataAside(const ConfigFile& config);
/// Undoes SetDataAside, which returned `aside`.
Status PutDataBack(const std::string& aside);

}  // namespace jangada::client
