#include "server/security/acl_set.h"

#include <algorithm>
#include <map>

namespace jangada::server::security {
namespace {

constexpr auto kAcl = [](const auto& entry) -> const Acl& { return entry->acl; };
constexpr auto kResourceName = [](const auto& entry) -> std::string_view {
  return entry->acl.resource_name;
};
constexpr auto kPrincipal = [](const auto& entry) -> std::string_view {
  return entry->acl.principal;
};

/// Only an ACL that allows implies other operations: who is denied reading may still describe.
bool Covers(const Acl& acl, Operation asked) {
  const Operation given = acl.operation;
  if (given == asked || given == Operation::kAll) return true;
  if (acl.permission != Permission::kAllow) return false;
  if (asked == Operation::kDescribeConfigs) return given == Operation::kAlterConfigs;
  return asked == Operation::kDescribe &&
         (given == Operation::kRead || given == Operation::kWrite || given == Operation::kDelete ||
          given == Operation::kAlter);
}

std::optional<AddressRange> RangeOf(const Acl& acl) {
  if (acl.permission == Permission::kAllow && !acl.set_as_range) return std::nullopt;
  return AddressRange::Parse(acl.host);
}

}  // namespace

size_t AclSet::ListOf(ResourceType type, Kind kind) {
  return static_cast<size_t>(type) * kKinds + kind;
}

size_t AclSet::ListOf(const Acl& acl) {
  if (acl.pattern_type == PatternType::kPrefixed) return ListOf(acl.resource_type, kPrefixes);
  return ListOf(acl.resource_type, acl.resource_name == kWildcard ? kWildcards : kLiterals);
}

AclSet AclSet::With(std::span<const Acl> add, std::span<const Acl> remove) const {
  std::array<std::map<Acl, bool>, kLists> changes;  // whether the ACL is there afterwards
  for (const Acl& acl : remove) changes.at(ListOf(acl))[acl] = false;
  for (const Acl& acl : add) {
    changes.at(ListOf(acl)).erase(acl);  // an equal key may lack `set_as_range`
    changes.at(ListOf(acl))[acl] = true;
  }
  AclSet next;
  next.text_bytes_ = text_bytes_;
  for (size_t i = 0; i < kLists; ++i) {
    const std::vector<EntryPtr>& from = lists_[i];
    std::vector<EntryPtr>& to = next.lists_[i];
    to.reserve(from.size() + changes[i].size());
    auto rest = from.begin();
    for (const auto& [acl, present] : changes[i]) {
      const auto place = std::ranges::lower_bound(rest, from.end(), acl, {}, kAcl);
      to.insert(to.end(), rest, place);
      rest = place;
      if (rest != from.end() && (*rest)->acl == acl) {
        ++rest;
        next.text_bytes_ -= TextBytes(acl);
      }
      if (!present) continue;
      to.push_back(
          std::make_shared<const Entry>(Entry{acl, CanonicalHost(acl.host), RangeOf(acl)}));
      next.text_bytes_ += TextBytes(acl);
    }
    to.insert(to.end(), rest, from.end());
    next.size_ += to.size();
  }
  return next;
}

AclSet::Entries AclSet::Named(Entries entries, std::string_view name) {
  const auto first = std::ranges::lower_bound(entries, name, {}, kResourceName);
  // Most names have few ACLs, so the end is sought near the beginning.
  const Entries rest(first, entries.end());
  size_t reach = 0;
  while (reach < rest.size() && kResourceName(rest[reach]) == name) reach = 2 * reach + 1;
  const Entries near = rest.first(std::min(reach, rest.size()));
  return {near.begin(), std::ranges::upper_bound(near, name, {}, kResourceName)};
}

AclSet::Verdict AclSet::JudgeEntry(const Entry& entry, const Caller& caller, Operation operation) {
  if (!Covers(entry.acl, operation)) return Verdict::kUnmatched;
  const bool from_there = entry.range ? entry.range->Contains(caller.host)
                                      : entry.host == kWildcard || entry.host == caller.host;
  if (!from_there) return Verdict::kUnmatched;
  return entry.acl.permission == Permission::kDeny ? Verdict::kDenied : Verdict::kAllowed;
}

AclSet::Verdict AclSet::JudgeAs(std::string_view principal, Entries pattern, const Caller& caller,
                                Operation operation) {
  Verdict verdict = Verdict::kUnmatched;
  auto it = std::ranges::lower_bound(pattern, principal, {}, kPrincipal);
  for (; it != pattern.end() && kPrincipal(*it) == principal; ++it) {
    verdict = std::max(verdict, JudgeEntry(**it, caller, operation));
  }
  return verdict;
}

/// Walks the shorter of the two lists: a token may have thousands of groups, and a topic as many
/// ACLs.
AclSet::Verdict AclSet::JudgeGroups(Entries pattern, const Caller& caller, Operation operation) {
  const std::vector<std::string>& groups = *caller.groups;
  Verdict verdict = Verdict::kUnmatched;
  if (groups.size() < pattern.size()) {
    for (const std::string& group : groups) {
      verdict = std::max(verdict, JudgeAs(group, pattern, caller, operation));
    }
    return verdict;
  }
  for (const EntryPtr& entry : pattern) {
    if (!caller.IsIn(entry->acl.principal)) continue;
    verdict = std::max(verdict, JudgeEntry(*entry, caller, operation));
  }
  return verdict;
}

AclSet::Verdict AclSet::Judge(Entries pattern, const Caller& caller, Operation operation) {
  if (pattern.empty()) return Verdict::kNoAcl;
  Verdict verdict = caller.groups ? JudgeGroups(pattern, caller, operation) : Verdict::kUnmatched;
  for (const std::string_view principal : {std::string_view(caller.principal),
                                           std::string_view(caller.former_principal), kEveryUser}) {
    if (principal.empty()) continue;
    verdict = std::max(verdict, JudgeAs(principal, pattern, caller, operation));
  }
  return verdict;
}

/// Every prefix of a name sorts at or before it. If the last entry there is no prefix, then none is
/// longer than what that entry has in common with the name, so each round shortens the name.
AclSet::Verdict AclSet::DecideByWildcardAndPrefixes(const Caller& caller, Operation operation,
                                                    Resource resource) const {
  Verdict verdict = Judge(lists_.at(ListOf(resource.type, kWildcards)), caller, operation);
  Entries rest = lists_.at(ListOf(resource.type, kPrefixes));
  std::string_view name = resource.name;
  while (!name.empty()) {
    rest = Entries(rest.begin(), std::ranges::upper_bound(rest, name, {}, kResourceName));
    if (rest.empty()) break;
    const std::string_view last = kResourceName(rest.back());
    if (name.starts_with(last)) {
      verdict = std::max(verdict, Judge(Named(rest, last), caller, operation));
      name = name.substr(0, last.size() - 1);
    } else {
      name = std::string_view(name.begin(), std::ranges::mismatch(name, last).in1);
    }
  }
  return verdict;
}

AclSet::Verdict AclSet::Decide(const Caller& caller, Operation operation, Resource resource) const {
  const Entries literal = Named(lists_.at(ListOf(resource.type, kLiterals)), resource.name);
  return std::max(Judge(literal, caller, operation),
                  DecideByWildcardAndPrefixes(caller, operation, resource));
}

bool AclSet::AllowsAny(const Caller& caller, Operation operation, ResourceType type) const {
  const Verdict all = Judge(lists_.at(ListOf(type, kWildcards)), caller, operation);
  if (all >= Verdict::kAllowed) return all == Verdict::kAllowed;
  for (const Kind kind : {kPrefixes, kLiterals}) {
    for (const EntryPtr& entry : lists_.at(ListOf(type, kind))) {
      const std::string& whose = entry->acl.principal;
      if (whose != caller.principal && whose != caller.former_principal && whose != kEveryUser &&
          !caller.IsIn(whose)) {
        continue;
      }
      // A denied name does not cover the prefix that is spelled the same.
      const Resource pattern{type, entry->acl.resource_name};
      const Verdict verdict = kind == kLiterals
                                  ? Decide(caller, operation, pattern)
                                  : DecideByWildcardAndPrefixes(caller, operation, pattern);
      if (verdict == Verdict::kAllowed) return true;
    }
  }
  return false;
}

std::vector<Acl> AclSet::Find(const AclFilter& filter) const {
  const bool by_name = filter.resource_name && filter.pattern_type != PatternType::kMatch;
  std::vector<Acl> found;
  for (const Entries list : lists_) {
    for (const EntryPtr& entry : by_name ? Named(list, *filter.resource_name) : list) {
      if (filter.Matches(entry->acl)) found.push_back(entry->acl);
    }
  }
  return found;
}

}  // namespace jangada::server::security
