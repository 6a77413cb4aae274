// Bootstrap: how an empty node decides between creating a cluster, joining one and refusing to
// start. An empty node bootstraps only after every seed node has answered that it is empty too and
// has the same list, so that two wiped nodes of three can't bootstrap a second, empty cluster.
// Bootstrap is the pure decision, fed with answers; BootstrapDriver asks the questions on an
// executor. docs: ARCHITECTURE.md, "Bootstrap".
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/executor.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "server/cluster/cluster_metadata.h"
#include "server/cluster/peer_levels.h"
#include "server/replication/transport.h"

namespace jangada::server {

/// What a node's data folder says of it. Empty: `seed_disks` is empty and `cluster_id` is zero.
struct NodeIdentity {
  NodeId node;
  Uuid disk_id;
  std::vector<SeedDisk>
      seed_disks;  // it bootstraps or bootstrapped with these; group 0's first voters
  Uuid cluster_id;
  /// Every member's program knows this level, whatever this node's metadata says so far.
  uint32_t feature_level = kFloorFeatureLevel;
  bool IsEmpty() const { return seed_disks.empty() && cluster_id.IsZero(); }
};

/// `seed_disks` as the data folder keeps it: versioned, empty for none.
std::string EncodeBootstrap(const std::vector<SeedDisk>& seed_nodes);
Result<std::vector<SeedDisk>> DecodeBootstrap(std::string_view bytes);

/// Where identity is kept. Synced before it returns.
class IdentityStore {
 public:
  virtual ~IdentityStore() = default;
  virtual Status SaveBootstrap(const std::vector<SeedDisk>& seed_nodes, uint32_t feature_level) = 0;
  virtual Status SaveCluster(const Uuid& cluster_id) = 0;
};

/// How the asker stands in the answerer's cluster.
enum class Standing : uint8_t {
  kUnknown = 0,    // no such node id
  kAdmitted = 1,   // added by the operator, no disk yet
  kSameDisk = 2,   // a member with this very disk
  kOtherDisk = 3,  // a member with another disk
  kRemoving = 4,   // being removed
};

struct ProbeQuestion {
  NodeId node;
  Uuid disk_id;
  std::vector<SeedNode> seed_nodes;
  static void Fields(auto& m, auto& v) { v(m.node), v(m.disk_id), v(m.seed_nodes); }
};

struct ProbeAnswer {
  NodeId node;
  Uuid disk_id;
  std::vector<SeedNode> seed_nodes;  // the answerer's list; where it knows the cluster, its members
  std::vector<SeedDisk>
      seed_disks;   // not empty: it bootstraps, or its cluster was bootstrapped, with these
  Uuid cluster_id;  // not zero: the cluster that it belongs to
  uint64_t metadata_version = 0;  // 0: it can't tell yet how the asker stands
  Standing standing = Standing::kUnknown;
  /// Holds NodeIdentity::feature_level where that is above the floor. Programs of the floor cannot
  /// decode the field, but then they cannot connect either.
  std::vector<uint32_t> feature_level = {};
  /// The newest level that the answerer's program knows. Not sent: its connection tells.
  uint32_t program_level = kFloorFeatureLevel;
  static void Fields(auto& m, auto& v) {
    v(m.node), v(m.disk_id), v(m.seed_nodes), v(m.seed_disks), v(m.cluster_id),
        v(m.metadata_version);
    v(m.standing), v.Trailing(m.feature_level);
  }
};

Bytes EncodeProbeQuestion(const ProbeQuestion& question);
Result<ProbeQuestion> DecodeProbeQuestion(std::string_view bytes);
Bytes EncodeProbeAnswer(const ProbeAnswer& answer);
Result<ProbeAnswer> DecodeProbeAnswer(std::string_view bytes);

/// What a node answers to "founding.probe". `metadata`: nullptr until group 0's log said something.
ProbeAnswer AnswerProbe(const NodeIdentity& self, const std::vector<SeedNode>& seed_nodes,
                        const ClusterMetadata* metadata, const ProbeQuestion& question);

inline constexpr const char* kBootstrapProbe = "founding.probe";

/// An empty node asks the controller's leader to let it in (admission.h); the payload is its disk's
/// id.
inline constexpr const char* kAdmissionRequest = "admission.request";
inline constexpr int64_t kAdmissionTimeoutUs = 5'000'000;

/// What happens without an operator: cluster.admit_new_nodes, cluster.replace_lost_disks and
/// cluster.founded.
struct AdmissionPolicy {
  bool admits_new_nodes = false;
  bool replaces_lost_disks = false;
  bool founds_cluster = true;
};

/// Bootstrap nothing yet; the sentence says for whom or what the node waits.
struct BootstrapWait {
  std::string why;
};
/// Bootstrap group 0 with these as voters. `cluster_id` is zero unless the others have already
/// fixed it.
struct BootstrapStart {
  std::vector<SeedDisk> seed_nodes;
  Uuid cluster_id;
  uint32_t feature_level = kFloorFeatureLevel;  // the newest that every seed node knows
};
/// Register this disk with the cluster, then start group 0 without members and wait to be made a
/// learner.
struct BootstrapJoin {
  Uuid cluster_id;
};
/// Ask the cluster to let this disk in, and wait for the answers to show that it did.
struct BootstrapAsk {};
/// The process must end with this sentence.
struct BootstrapRefuse {
  Error error;
};
using BootstrapDecision =
    std::variant<BootstrapWait, BootstrapStart, BootstrapJoin, BootstrapAsk, BootstrapRefuse>;

class Bootstrap {
 public:
  /// A refusal must be repeated in this many rounds: an answerer may lag behind `node add`.
  static constexpr int kRefusalRounds = 7;

  /// REQUIRES: `self` is empty.
  Bootstrap(NodeIdentity self, std::vector<SeedNode> seed_nodes, AdmissionPolicy policy = {});

  /// The nodes to ask in each round: the seed nodes but oneself.
  std::vector<SeedNode> Peers() const;
  /// False for a node that is its own only seed node: it waits where others are refused. Only this
  /// process knows that there is a cluster, and the next one might bootstrap a second.
  bool MayEnd() const { return !Peers().empty(); }
  ProbeQuestion Question() const;
  /// One round: whoever answered. Decides from this round's answers alone.
  BootstrapDecision DecideRound(const std::map<NodeId, ProbeAnswer>& answers);

 private:
  BootstrapDecision Decide(const std::map<NodeId, ProbeAnswer>& answers) const;
  const ProbeAnswer* BootstrappedWithThisDisk(const std::map<NodeId, ProbeAnswer>& answers) const;
  BootstrapDecision DecideToBootstrap(const std::map<NodeId, ProbeAnswer>& answers) const;
  BootstrapDecision DecideToJoin(const std::map<NodeId, ProbeAnswer>& answers) const;

  NodeIdentity self_;
  std::vector<SeedNode> seed_nodes_;
  AdmissionPolicy policy_;
  int refusals_ = 0;
};

/// Asks round after round until there is a decision, stores it, and reports it. Runs on one
/// executor.
class BootstrapDriver {
 public:
  /// The first round; each lasts twice as long as the one before, up to kRoundUs. Seed nodes rarely
  /// begin in the same moment, and mostly soon after one another.
  static constexpr int64_t kFirstRoundUs = 20'000;
  static constexpr int64_t kRoundUs = 250'000;
  /// Rounds grow on to this while answers are outstanding at their end.
  static constexpr int64_t kLongestRoundUs = 2'000'000;
  /// Between the answer to a request for admission and the next request.
  static constexpr int64_t kAskEveryUs = 1'000'000;
  /// A node that would bootstrap a cluster by itself listens for so long first: the nodes of a
  /// cluster that it was a member of, and lost with its disk, dial it every half a second while its
  /// machine refuses them.
  static constexpr int64_t kListenUs = 520'000;
  /// The same at an address that was chosen for peers: packets get lost, and TLS takes time.
  static constexpr int64_t kListenOnNetworkUs = 3'000'000;

  /// `on_member`: a member of the cluster was named, and the transport must know where it is.
  BootstrapDriver(Executor& executor, Transport& transport, IdentityStore& store, NodeIdentity self,
                  std::vector<SeedNode> seed_nodes,
                  std::function<void(const SeedNode&)> on_member = nullptr,
                  AdmissionPolicy policy = {});
  ~BootstrapDriver();

  /// Before Start. `levels` outlives the driver. Without them a cluster begins at the floor.
  void SetPeerLevels(const PeerLevels& levels);

  /// `done` once, perhaps inside the call, with the identity as it is stored now. `seed_disks` not
  /// empty: group 0 starts with those voters. Empty: this disk is registered with the cluster, and
  /// group 0 starts without members. An error (kPermissionDenied, or the store's) must end the
  /// process.
  void Start(int64_t listen_us, Callback<Result<NodeIdentity>> done);
  /// A node of some cluster has connected to this one, so it takes this one for a member: it is
  /// asked, too, whoever the seed nodes are.
  void OnCaller(NodeId node);

  struct Impl;

 private:
  std::shared_ptr<Impl> impl_;
};

/// Whether a peer may connect; PeerSink::CheckPeer asks it. A peer without a cluster may: it only
/// asks. `metadata`: nullptr unless group 0's replica here follows a leader (or leads) at this
/// moment. Stale metadata must not shut out a node that was added since, which may be the very
/// leader to catch up from.
Status AdmitPeer(const NodeIdentity& self, const ClusterMetadata* metadata,
                 const PeerIdentity& peer);

}  // namespace jangada::server
