// Quotas as the controller's log has them: who may produce and fetch how many bytes a second at
// each node. Entities and their precedence are Kafka's. A change makes a new set. Pure and
// deterministic; any thread.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"

namespace jangada::server::quotas {

// They keep the controller's checkpoint far below the largest message between nodes. Every node
// must refuse the same records, so they change only with a feature level.
inline constexpr size_t kMaxQuotas = 10'000;
inline constexpr size_t kMaxNameBytes = 255;

enum class Direction : uint8_t { kProduce, kFetch };
inline constexpr std::array<Direction, 2> kDirections = {Direction::kProduce, Direction::kFetch};

/// "produce", "fetch"
std::string_view NameOf(Direction direction);

/// An Entity that does not own its names.
struct EntityView {
  std::optional<std::string_view> user = {};
  std::optional<std::string_view> client_id = {};
  friend auto operator<=>(const EntityView&, const EntityView&) = default;
};

/// Whom a quota is for. A part that is absent plays no role. An empty name is the default: each
/// user, or each client id, by itself.
struct Entity {
  std::optional<std::string> user = {};  // without "User:"
  std::optional<std::string> client_id = {};

  static Entity Of(const EntityView& view);
  // NOLINTNEXTLINE(google-explicit-constructor): maps compare the two
  operator EntityView() const { return {user, client_id}; }
  static void Fields(auto& m, auto& v) { v(m.user), v(m.client_id); }
  friend bool operator==(const Entity&, const Entity&) = default;
};

struct EntityOrder {
  using is_transparent = void;  // NOLINT(readability-identifier-naming): the standard's name
  bool operator()(const EntityView& left, const EntityView& right) const { return left < right; }
};

/// "user=alice client-id=<default>"
std::string Describe(const Entity& entity);

/// Bytes a second; 0: there is no quota for that direction.
struct Rates {
  int64_t produce = 0;
  int64_t fetch = 0;

  int64_t Of(Direction direction) const {
    return direction == Direction::kProduce ? produce : fetch;
  }
  friend bool operator==(const Rates&, const Rates&) = default;
};

/// A rate that is absent stays as it is; 0 removes it.
struct Change {
  Entity entity;
  std::optional<int64_t> produce = {};
  std::optional<int64_t> fetch = {};

  static void Fields(auto& m, auto& v) { v(m.entity), v(m.produce), v(m.fetch); }
  friend bool operator==(const Change&, const Change&) = default;
};

/// kInvalidArgument says what is wrong.
Status CheckChange(const Change& change);
/// The same for each; and no entity may come twice.
Status CheckChanges(std::span<const Change> changes);

/// The quota that applies to a client.
struct Match {
  int64_t bytes_per_second = 0;
  EntityView quota;    // whose it is
  EntityView account;  // the same with the client's names for the defaults: all these share it
};

struct QuotaSet {
  std::map<Entity, Rates, EntityOrder> rates;  // each has at least one

  /// The most specific quota of that direction. The views refer to the arguments.
  std::optional<Match> Find(Direction direction, std::string_view user,
                            std::string_view client_id) const;
  /// All changes or none. kFailedPrecondition: there would be more than kMaxQuotas.
  Result<QuotaSet> With(std::span<const Change> changes) const;
};

/// The empty set for nullptr.
const QuotaSet& OrEmpty(const std::shared_ptr<const QuotaSet>& quotas);

}  // namespace jangada::server::quotas
