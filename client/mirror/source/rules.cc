#include "client/mirror/source/rules.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cmath>
#include <string_view>

#include "server/kafka/protocol/messages/29_describe_acls.h"
#include "server/kafka/protocol/messages/48_describe_client_quotas.h"
#include "server/kafka/protocol/messages/50_describe_user_scram_credentials.h"

namespace jangada::client::mirror {
namespace {

// The numbers of Kafka's protocol.
constexpr int8_t kAnyInFilter = 1;
constexpr int8_t kClusterResource = 4;
constexpr int8_t kPrefixedPattern = 4;
constexpr int8_t kAllowPermission = 3;
constexpr auto kResourceOptions = std::to_array<std::string_view>(
    {"", "", "--topic", "--group", "--cluster", "--transactional-id"});
constexpr auto kOperationNames = std::to_array<std::string_view>(
    {"", "", "all", "read", "write", "create", "delete", "alter", "describe", "cluster-action",
     "describe-configs", "alter-configs", "idempotent-write"});

std::string NameIn(const auto& names, int8_t number) {
  return number < 0 || number >= std::ssize(names)
             ? ""
             : std::string(names[static_cast<uint8_t>(number)]);
}

std::string ForShell(const std::string& word) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 ||
           std::string_view("._-:/@,=").find(static_cast<char>(c)) != std::string_view::npos;
  };
  if (!word.empty() && std::ranges::all_of(word, is_plain)) return word;
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? "'\\''" : std::string(1, c);
  return quoted + "'";
}

std::string WithValue(const std::string& option, const std::string& value) {
  return " " + option + (value.starts_with('-') ? "=" : " ") + ForShell(value);
}

Result<kafka::DescribeAclsResponse> DescribeAllAcls(Source& source) {
  kafka::DescribeAclsRequest request;
  kafka::WireAclFilter& filter = request.filter;
  filter.resource_type = filter.pattern_type = filter.operation = filter.permission = kAnyInFilter;
  return source.NewestBroker().Call(request, {1, 3});
}

/// Whether there is something to read. A source that is too old has no such things.
bool IsReadable(const auto& response, const std::string& what, SourceRules& rules) {
  if (response.ok() && response->error_code == kafka::Code::kNone) return true;
  if (response.ok() && response->error_code == kafka::Code::kSecurityDisabled) return false;
  const Error error = response.ok() ? SourceError(response->error_code) : response.error();
  rules.warnings.push_back(
      "the source's " + what + " cannot be read: " +
      (error.code == ErrorCode::kUnsupportedVersion ? "it is too old" : error.message));
  return false;
}

void AddUserCommands(Source& source, SourceRules& rules) {
  kafka::DescribeUserScramCredentialsRequest request;
  request.users.emplace();  // all; Kafka 4.4 sends no refusal if the list is null
  const auto response = source.NewestBroker().Call(request, {0, 0});
  if (!IsReadable(response, "users", rules) || response->results.empty()) return;
  for (const auto& one : response->results) {
    rules.commands.push_back(std::string("jangada user create ") +
                             (one.user.starts_with('-') ? "-- " : "") + ForShell(one.user));
  }
  rules.warnings.emplace_back(
      "passwords cannot be read from the source: each `user create` asks for one");
}

void AddAclCommands(Source& source, SourceRules& rules) {
  const auto response = DescribeAllAcls(source);
  if (!IsReadable(response, "ACLs", rules)) return;
  for (const auto& resource : response->resources) {
    const std::string option = NameIn(kResourceOptions, resource.type);
    for (const auto& acl : resource.acls) {
      const std::string operation = NameIn(kOperationNames, acl.operation);
      if (option.empty() || operation.empty()) {
        rules.warnings.push_back(
            "an ACL of " + acl.principal + " on '" + resource.name +
            "' concerns delegation tokens or two-phase commits, which do not exist here");
        continue;
      }
      std::string command = std::string("jangada acl ") +
                            (acl.permission == kAllowPermission ? "allow " : "deny ") +
                            ForShell(acl.principal);
      command +=
          resource.type == kClusterResource ? " " + option : WithValue(option, resource.name);
      if (resource.pattern_type == kPrefixedPattern) command += " --prefixed";
      if (acl.host != "*") command += WithValue("--host", acl.host);
      command.append(" --operation ").append(operation);
      if (acl.permission != kAllowPermission && acl.principal == "User:*" && acl.host == "*" &&
          operation == "write") {
        rules.warnings.push_back(
            "this ACL looks like the cut-over's, and would stop the mirror and all producers "
            "here: " +
            command);
      } else {
        rules.commands.push_back(command);
      }
    }
  }
}

void AddQuotaCommands(Source& source, SourceRules& rules) {
  constexpr double kGreatestRate = 1e18;
  const auto response = source.NewestBroker().Call(kafka::DescribeClientQuotasRequest(), {0, 1});
  if (!IsReadable(response, "quotas", rules)) return;
  const auto& entries = response->entries;
  if (!entries) return;
  for (const auto& entry : *entries) {
    std::string whom;
    std::string rates;
    for (const auto& entity : entry.entity) {
      const std::string kind = entity.type == "client-id" ? "client" : entity.type;
      whom += entity.name ? WithValue("--for-" + kind, *entity.name) : " --default-" + kind;
    }
    for (const auto& [key, value] : entry.values) {
      if (key == "producer_byte_rate" || key == "consumer_byte_rate") {
        rates += key.starts_with('p') ? " --produce " : " --fetch ";
        rates += std::to_string(std::llround(std::clamp(value, 1.0, kGreatestRate)));
      } else {
        rules.warnings.push_back(
            std::string("the quota ").append(key).append(" does not exist here:").append(whom));
      }
    }
    if (!rates.empty())
      rules.commands.push_back(std::string("jangada quota set").append(whom).append(rates));
  }
}

}  // namespace

SourceRules ReadRules(Source& source) {
  SourceRules rules;
  for (const auto add : {AddUserCommands, AddAclCommands, AddQuotaCommands}) {
    const auto before = std::ssize(rules.commands);
    add(source, rules);
    std::sort(rules.commands.begin() + before, rules.commands.end());
  }
  return rules;
}

Result<bool> SeesAllGroups(Source& source) {
  TRY_ASSIGN(const auto response, DescribeAllAcls(source));  // which needs the same right
  return response.error_code != kafka::Code::kClusterAuthorizationFailed;
}

}  // namespace jangada::client::mirror
