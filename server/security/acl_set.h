// AclSet: the cluster's ACLs, sorted so that they are their own index. A decision takes a few
// binary searches and allocates nothing. A set is immutable, and shares its entries with the set
// that it was made from, so a change copies pointers only. Pure; any thread.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/security/acl.h"
#include "server/security/address_range.h"
#include "server/security/caller.h"

namespace jangada::server::security {

class AclSet {
 public:
  /// Of several that apply, the last in this order counts.
  enum class Verdict {
    kNoAcl,      // no ACL names the resource
    kUnmatched,  // some do, but none this caller and operation
    kAllowed,
    kDenied,
  };

  /// Without `remove`, then with `add`. REQUIRES: CheckAcl holds for each of them.
  AclSet With(std::span<const Acl> add, std::span<const Acl> remove) const;

  Verdict Decide(const Caller& caller, Operation operation, Resource resource) const;
  /// Whether an ACL allows the operation on a pattern that no denying ACL covers.
  bool AllowsAny(const Caller& caller, Operation operation, ResourceType type) const;

  /// Those of one resource pattern are adjacent.
  std::vector<Acl> Find(const AclFilter& filter) const;

  size_t size() const { return size_; }
  /// Of all names, principals and hosts.
  size_t text_bytes() const { return text_bytes_; }

 private:
  struct Entry {
    Acl acl;
    std::string host;  // CanonicalHost(acl.host); the ACL is listed as it was written
    std::optional<AddressRange> range;
  };
  using EntryPtr = std::shared_ptr<const Entry>;
  using Entries = std::span<const EntryPtr>;

  /// Each resource type has a list for each kind of pattern.
  enum Kind : size_t { kWildcards, kLiterals, kPrefixes, kKinds };
  static constexpr size_t kLists = (static_cast<size_t>(ResourceType::kUser) + 1) * kKinds;
  static size_t ListOf(ResourceType type, Kind kind);
  static size_t ListOf(const Acl& acl);

  static Entries Named(Entries entries, std::string_view name);
  static Verdict JudgeEntry(const Entry& entry, const Caller& caller, Operation operation);
  static Verdict JudgeAs(std::string_view principal, Entries pattern, const Caller& caller,
                         Operation operation);
  static Verdict JudgeGroups(Entries pattern, const Caller& caller, Operation operation);
  static Verdict Judge(Entries pattern, const Caller& caller, Operation operation);
  Verdict DecideByWildcardAndPrefixes(const Caller& caller, Operation operation,
                                      Resource resource) const;

  std::array<std::vector<EntryPtr>, kLists> lists_;  // each sorted by name, then principal
  size_t size_ = 0;
  size_t text_bytes_ = 0;
};

}  // namespace jangada::server::security
