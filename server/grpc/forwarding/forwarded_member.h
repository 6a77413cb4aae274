// ForwardedMember: a group member on another node, the group's coordinator, spoken to over a stream
// to that node's API.
#pragma once

#include <memory>

#include "server/grpc/call/call_scope.h"
#include "server/grpc/forwarding/peers.h"
#include "server/grpc/groups/group_member.h"

namespace jangada::server::grpc_api {

std::shared_ptr<MemberEnd> ForwardMember(std::shared_ptr<Peer> peer, const CallScope& scope,
                                         MemberVoice voice);

}  // namespace jangada::server::grpc_api
