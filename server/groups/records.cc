#include "server/groups/records.h"

#include <algorithm>
#include <cctype>

#include "server/cluster/commands.h"

namespace jangada::server::groups {
namespace {

static_assert(std::variant_size_v<Command> == 14,
              "a new kind of command needs a feature level (server/cluster/feature_level.h)");

constexpr size_t kMaxIdInLog = 128;

}  // namespace

size_t BytesOf(const MemberRecord& member) {
  size_t bytes = sizeof member + member.member_id.size() + member.instance_id.value_or("").size() +
                 member.client_id.size() + member.client_host.size() + member.assignment.size();
  for (const GroupProtocol& protocol : member.protocols) {
    bytes += sizeof protocol + protocol.name.size() + protocol.metadata.size();
  }
  return bytes;
}

size_t BytesOf(const std::vector<std::string>& topics) {
  size_t bytes = 0;
  for (const std::string& name : topics) bytes += sizeof(size_t) + name.size();
  return bytes;
}

size_t BytesOf(const MemberProfile& profile) {
  size_t bytes = sizeof(ConsumerRecord) + profile.instance_id.value_or("").size() +
                 profile.rack.value_or("").size() + profile.client_id.size() +
                 profile.client_host.size() + profile.pattern.size() + BytesOf(profile.topics);
  for (const GroupProtocol& protocol : profile.protocols) {
    bytes += sizeof protocol + protocol.name.size() + protocol.metadata.size();
  }
  return bytes;
}

size_t BytesOf(const ConsumerRecord& member) {
  return BytesOf(member.says) +
         kPartitionBytes * (member.assigned.size() + member.revoking.size() + member.target.size());
}

std::string ForLog(const std::string& group) {
  std::string shown = group.substr(0, kMaxIdInLog);
  std::replace_if(
      shown.begin(), shown.end(), [](unsigned char c) { return std::iscntrl(c) != 0 || c == '"'; },
      '?');
  return shown;
}

Bytes EncodeCommand(const Command& command) { return fields::EncodeCommand(command); }

Result<Command> DecodeCommand(std::string_view bytes) {
  return fields::DecodeCommand<Command>(bytes, "the log of a consumer offsets partition");
}

}  // namespace jangada::server::groups
