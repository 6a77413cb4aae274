#include "server/quotas/quota.h"

#include <set>

#include "base/utf8.h"

namespace jangada::server::quotas {
namespace {

/// How an entity stands to one of a client's two names.
enum class Part : uint8_t { kNamed, kDefault, kAbsent };

struct Level {
  Part user;
  Part client_id;
};

/// Kafka's order, the most specific first (KIP-55).
constexpr auto kPrecedence = std::to_array<Level>({
    {Part::kNamed, Part::kNamed},
    {Part::kNamed, Part::kDefault},
    {Part::kNamed, Part::kAbsent},
    {Part::kDefault, Part::kNamed},
    {Part::kDefault, Part::kDefault},
    {Part::kDefault, Part::kAbsent},
    {Part::kAbsent, Part::kNamed},
    {Part::kAbsent, Part::kDefault},
});

std::optional<std::string_view> InQuota(Part part, std::string_view name) {
  if (part == Part::kAbsent) return std::nullopt;
  return part == Part::kNamed ? name : std::string_view();
}

/// A name that is too long for a quota is cut, so that accounts stay small. It stays too long.
std::optional<std::string_view> InAccount(Part part, std::string_view name) {
  if (part == Part::kAbsent) return std::nullopt;
  return name.substr(0, kMaxNameBytes + 1);
}

Error Invalid(std::string sentence) { return {ErrorCode::kInvalidArgument, std::move(sentence)}; }

Status CheckName(const std::optional<std::string>& name, const std::string& what) {
  if (!name || (name->size() <= kMaxNameBytes && IsUtf8(*name))) return {};
  return Invalid("the " + what + " of a quota must be UTF-8 of at most " +
                 std::to_string(kMaxNameBytes) + " bytes");
}

}  // namespace

std::string_view NameOf(Direction direction) {
  return direction == Direction::kProduce ? "produce" : "fetch";
}

Entity Entity::Of(const EntityView& view) {
  Entity entity;
  if (view.user) entity.user.emplace(*view.user);
  if (view.client_id) entity.client_id.emplace(*view.client_id);
  return entity;
}

std::string Describe(const Entity& entity) {
  const auto shown = [](const std::string& name) { return name.empty() ? "<default>" : name; };
  std::string text;
  if (entity.user) text = "user=" + shown(*entity.user);
  if (entity.user && entity.client_id) text += ' ';
  if (entity.client_id) text += "client-id=" + shown(*entity.client_id);
  return text;
}

Status CheckChange(const Change& change) {
  if (!change.entity.user && !change.entity.client_id) {
    return Invalid("a quota is for a user, a client id or both; name one, or its default");
  }
  TRY(CheckName(change.entity.user, "user"));
  TRY(CheckName(change.entity.client_id, "client id"));
  if (change.produce.value_or(0) < 0 || change.fetch.value_or(0) < 0) {
    return Invalid("a quota is a number of bytes a second, and cannot be negative");
  }
  return {};
}

Status CheckChanges(std::span<const Change> changes) {
  if (changes.size() > kMaxQuotas) {
    return Invalid("one request changes at most " + std::to_string(kMaxQuotas) + " quotas");
  }
  std::set<EntityView> seen;
  for (const Change& change : changes) {
    TRY(CheckChange(change));
    if (seen.insert(change.entity).second) continue;
    return Invalid("the request changes the quota of " + Describe(change.entity) +
                   " twice; name it once");
  }
  return {};
}

std::optional<Match> QuotaSet::Find(Direction direction, std::string_view user,
                                    std::string_view client_id) const {
  for (const Level level : kPrecedence) {
    const EntityView quota{InQuota(level.user, user), InQuota(level.client_id, client_id)};
    const auto found = rates.find(quota);
    if (found == rates.end() || found->second.Of(direction) == 0) continue;
    return Match{.bytes_per_second = found->second.Of(direction),
                 .quota = quota,
                 .account = {InAccount(level.user, user), InAccount(level.client_id, client_id)}};
  }
  return std::nullopt;
}

Result<QuotaSet> QuotaSet::With(std::span<const Change> changes) const {
  TRY(CheckChanges(changes));
  QuotaSet next = *this;
  for (const Change& change : changes) {
    Rates& changed = next.rates[change.entity];
    changed = {change.produce.value_or(changed.produce), change.fetch.value_or(changed.fetch)};
    if (changed == Rates()) next.rates.erase(change.entity);
  }
  if (next.rates.size() <= kMaxQuotas) return next;
  return Error{ErrorCode::kFailedPrecondition, "a cluster holds at most " +
                                                   std::to_string(kMaxQuotas) +
                                                   " quotas; delete some, or use a default"};
}

const QuotaSet& OrEmpty(const std::shared_ptr<const QuotaSet>& quotas) {
  static const QuotaSet empty;
  return quotas ? *quotas : empty;
}

}  // namespace jangada::server::quotas
