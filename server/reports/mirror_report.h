// Mirrors as the messages of mirror.proto, for the service Mirror and for a node's report. Pure;
// any thread.
#pragma once

#include <vector>

#include "server/cluster/mirror_processes.h"
#include "server/cluster/mirror_state.h"

namespace jangada::v1 {
class MirrorPartition;
class MirrorProcess;
class MirrorSum;
class NodeReport;
}  // namespace jangada::v1

namespace jangada::server {

void WriteMirrorView(const MirrorView& view, v1::MirrorPartition* out);
MirrorView ReadMirrorView(const v1::MirrorPartition& in);
void WriteMirrorSum(const MirrorSum& sum, v1::MirrorSum* out);
void WriteMirrorProcess(const MirrorProcess& process, v1::MirrorProcess* out);

/// A bounded number of them, those with a fault first.
void AddMirrors(std::vector<MirrorSum> sums, v1::NodeReport& report);

}  // namespace jangada::server
