#include "client/cli/input/acl_arguments.h"

#include <strings.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/invalid.h"
#include "base/utf8.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

using Words = std::vector<std::string>;

/// Also takes Kafka's spellings: DescribeConfigs, DESCRIBE_CONFIGS.
Result<std::string> OperationOf(const std::string& given) {
  const auto letters = [](std::string word) {
    std::erase_if(word, [](char letter) { return letter == '-' || letter == '_'; });
    return LowerCase(word);
  };
  const Words known = {"all",    "alter",    "alter-configs",    "cluster-action",   "create",
                       "delete", "describe", "describe-configs", "idempotent-write", "read",
                       "write"};
  for (const std::string& operation : known) {
    if (letters(operation) == letters(given)) return operation;
  }
  return Invalid("--operation must be one of " + Joined(known, ", ") + ", not '" + given + "'");
}

/// The shorthands are those of kafka-acls. One empty word: none was given.
Result<std::set<std::string>> OperationsFor(const AclArguments& given, const std::string& type) {
  std::set<std::string> operations;
  for (const std::string& word : given.operations) {
    TRY_ASSIGN(std::string operation, OperationOf(word));
    operations.insert(std::move(operation));
  }
  const auto add = [&operations](std::initializer_list<std::string> more) {
    operations.insert(more);
  };
  if (given.producer && type == "topic") add({"write", "describe", "create"});
  if (given.producer && type == "transactional-id") add({"write", "describe"});
  if (given.consumer && type == "topic") add({"read", "describe"});
  if (given.consumer && type == "group") add({"read"});
  if (!operations.empty()) return operations;
  if (!given.producer && !given.consumer) return std::set<std::string>{""};
  return Invalid(std::string(given.producer ? "--producer" : "--consumer") +
                 " gives no right on --" + type + "; use --operation in a command of its own");
}

/// A name may hold colons too: "oidc:alice". "user:" and "group:" are types that are misspelled.
std::string PrincipalOf(const std::string& given) {
  const auto begins_with = [&given](std::string_view type) {
    return strncasecmp(given.c_str(), type.data(), type.size()) == 0;
  };
  return given.empty() || begins_with("User:") || begins_with("Group:") ? given : "User:" + given;
}

std::set<std::string> OrAny(const Words& words) {
  return words.empty() ? std::set<std::string>{""} : std::set(words.begin(), words.end());
}

std::vector<AclView> ResourcesOf(const AclArguments& given) {
  const char* pattern = given.match ? "match" : given.prefixed ? "prefixed" : "literal";
  std::vector<AclView> resources;
  const auto add = [&resources](const char* type, const char* its_pattern, const Words& names) {
    for (const std::string& name : names) {
      resources.push_back(
          {.resource_type = type, .pattern_type = its_pattern, .resource_name = name});
    }
  };
  add("topic", pattern, given.topics);
  add("group", pattern, given.groups);
  add("transactional-id", pattern, given.transactional_ids);
  if (given.cluster) add("cluster", given.match ? pattern : "literal", {"kafka-cluster"});
  if (resources.empty()) add("", given.prefixed ? pattern : "", {""});
  return resources;
}

Status CheckWords(const AclArguments& given) {
  // An unset variable of a script must not turn into a filter that matches everything.
  for (const Words* words :
       {&given.principals, &given.hosts, &given.topics, &given.groups, &given.transactional_ids}) {
    for (const std::string& word : *words) {
      if (word.empty() || !IsUtf8(word))
        return Invalid("a name is empty or not UTF-8; '*' stands for all");
    }
  }
  if (given.match && given.prefixed) return Invalid("give --match or --prefixed, not both");
  if ((given.producer || given.consumer) && given.topics.empty()) {
    return Invalid("--producer and --consumer need --topic");
  }
  return {};
}

Result<std::vector<AclView>> Combinations(const AclArguments& given) {
  TRY(CheckWords(given));
  // Taking a role away must not lift a denial.
  const bool only_allowed = given.permission.empty() && (given.producer || given.consumer);
  std::vector<AclView> filters;
  for (AclView filter : ResourcesOf(given)) {
    filter.permission = only_allowed ? "allow" : given.permission;
    TRY_ASSIGN(const auto operations, OperationsFor(given, filter.resource_type));
    for (const std::string& principal : OrAny(given.principals)) {
      filter.principal = PrincipalOf(principal);
      for (const std::string& host : OrAny(given.hosts)) {
        filter.host = host;
        for (const std::string& operation : operations)
          filters.emplace_back(filter).operation = operation;
      }
    }
  }
  return filters;
}

}  // namespace

Result<std::vector<AclView>> AclFiltersOf(const AclArguments& given) {
  TRY_ASSIGN(std::vector<AclView> filters, Combinations(given));
  // Kafka's tools can store a principal of any type, so "Team:red" is also looked for as it is.
  for (const std::string& word : OrAny(given.principals)) {
    const std::string principal = PrincipalOf(word);
    if (principal == word || word.find(':') >= word.find('=')) continue;
    for (AclView filter : std::vector(filters)) {
      if (std::exchange(filter.principal, word) == principal) filters.push_back(filter);
    }
  }
  return filters;
}

Result<std::vector<AclView>> AclsOf(const AclArguments& given) {
  TRY_ASSIGN(std::vector<AclView> acls, Combinations(given));
  if (given.consumer && given.groups.empty()) {
    return Invalid("--consumer needs --group; for a reader without a group give --operation read");
  }
  for (AclView& acl : acls) {
    if (acl.host.empty()) acl.host = "*";
    if (acl.resource_type.empty())
      return Invalid("name a resource with --topic, --group, --transactional-id or --cluster");
    if (acl.operation.empty()) return Invalid("--" + acl.resource_type + " needs an --operation");
  }
  return acls;
}

}  // namespace jangada::client
