// Throttle: what the clients of one node have used of their quotas, by both APIs. The clients that
// share a quota have one account, a token bucket that may go into debt. It only keeps the accounts:
// the API makes a client pause until the debt is paid.
//
// Time is an argument, in microseconds of one monotonic clock. Any thread. In a direction without
// quotas a call reads one atomic; otherwise it takes a lock.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>

#include "server/quotas/quota.h"
#include "server/quotas/quota_stats.h"

namespace jangada::server::quotas {

/// An account that rests saves up its quota of so long.
inline constexpr int64_t kBurstUs = 1'000'000;
/// What goes beyond it is forgiven, so no pause is longer.
inline constexpr int64_t kMaxDebtUs = 300'000'000;
/// With more debt an account gets only small answers, however many connections it opens.
inline constexpr int64_t kMaxFetchDebtUs = 2'000'000;
/// A fetch may take the quota of so long, even if the account has not saved it up.
inline constexpr int64_t kFetchShareUs = 250'000;
/// An answer is small up to the quota of so long. Small answers may take one part in so many of the
/// quota whatever the debt, so that the readers of large batches do not starve other readers.
inline constexpr int64_t kSmallFetchUs = 50'000;
inline constexpr int kSmallFetchParts = 4;
/// A reader pauses so long at most, so that it does not take the node for dead.
inline constexpr int64_t kMaxFetchPauseUs = 5'000'000;
static_assert(kMaxFetchPauseUs > kMaxFetchDebtUs + kFetchShareUs, "most pauses pay the debt");
/// An account remembers so many downloaded bytes that it has paid for, and has not been sent yet.
inline constexpr size_t kMaxPrepaidBytes = 64 << 20;
/// Of each direction. Beyond it the further clients of each user share one account, and beyond
/// twice as many those of each default quota do.
inline constexpr size_t kMaxAccounts = 10'000;
/// Stats names an account for so long after its last debt, and at most so many.
inline constexpr int64_t kRememberedUs = 60'000'000;
inline constexpr size_t kMaxNamedAccounts = 100;

struct Client {
  std::string_view principal;  // "User:alice"
  std::string_view client_id;  // empty: it gave none, which only a default matches
};

struct Balance {
  int64_t debt_us = 0;
  /// What one fetch may ask for now.
  size_t fetch_bytes = 0;
};

struct Receipt {
  bool charged = true;          // false: the debt was too high already
  int64_t earlier_debt_us = 0;  // before these bytes
  int64_t debt_us = 0;          // with them
};

/// For throttle_time_ms: rounded up. REQUIRES: 0 <= micros <= kMaxDebtUs.
inline int32_t ToMillis(int64_t micros) { return static_cast<int32_t>((micros + 999) / 1000); }

class Throttle {
 public:
  /// The cluster's present quotas; nullptr: it has none. Debts stay, and are paid at the new rates.
  void Load(std::shared_ptr<const QuotaSet> quotas);
  /// Grows when the quotas change, which ends the pauses that began before.
  uint64_t revision() const { return revision_.load(std::memory_order_relaxed); }
  bool HasQuotas(Direction direction) const {
    return LedgerOf(direction).has_quotas.load(std::memory_order_relaxed);
  }

  /// nullopt: no quota applies to the client.
  std::optional<Balance> BalanceOf(Direction direction, const Client& client, int64_t now_us);
  /// Charges nothing to an account that owes more than `max_debt_us`. A small answer to a fetch
  /// passes a high debt, and its receipt names none.
  Receipt Charge(Direction direction, const Client& client, size_t bytes, int64_t now_us,
                 int64_t max_debt_us = kMaxDebtUs);

  /// Charges a download from the bucket to the client's quota of fetches, unless the account owes
  /// more than `max_debt_us`. As many bytes of later answers are then paid for, so a reader is
  /// charged the greater of the bytes delivered and downloaded.
  bool ChargeDownload(const Client& client, size_t bytes, int64_t now_us, int64_t max_debt_us);

  QuotaStats Stats(int64_t now_us) const;

 private:
  struct Account {
    /// The credit at that time; negative: a debt.
    double CreditAt(int64_t now_us) const;
    double BytesOf(int64_t micros) const;
    int64_t DebtUs() const;
    /// Whether the bytes pass as a small answer, which uses up some of that credit.
    bool TakeSmall(size_t answer_bytes, int64_t now_us);

    int64_t bytes_per_second = 0;
    double credit_bytes = 0;  // at updated_us
    int64_t updated_us = 0;
    int64_t small_paid_until_us = 0;  // when the small answers so far will have had their part
    size_t prepaid_bytes = 0;         // see ChargeDownload
    uint64_t bytes = 0;

    int64_t throttled_us = 0;  // 0: it was never in debt, and the next two mean nothing
    int64_t debt_began_us = 0;
    int64_t debt_ends_us = 0;
  };
  /// Of one direction.
  struct Ledger {
    std::atomic<bool> has_quotas = false;
    // Under mutex_.
    std::map<Entity, Account, EntityOrder> accounts;
    std::optional<int64_t> purged_us;
    QuotaStats::Totals totals;
  };

  Ledger& LedgerOf(Direction direction) { return ledgers_.at(static_cast<size_t>(direction)); }
  const Ledger& LedgerOf(Direction direction) const {
    return ledgers_.at(static_cast<size_t>(direction));
  }
  /// Brought up to `now_us`; nullptr: no quota applies. REQUIRES: mutex_ is held.
  Account* AccountOf(Direction direction, const Client& client, int64_t now_us);
  /// Gives each account its new rate, and ends those that no client is charged to any more.
  /// REQUIRES: mutex_ is held.
  void ApplyQuotas(Direction direction);
  /// Adds a charge to the figures of Stats.
  void NoteDebt(Direction direction, const Receipt& receipt, Account& account, int64_t now_us);
  /// Whether one more account fits, if need be after those that are at rest have gone.
  static bool MakeRoom(Ledger& ledger, int64_t now_us);

  std::atomic<uint64_t> revision_ = 0;
  mutable std::mutex mutex_;
  std::shared_ptr<const QuotaSet> quotas_;  // under mutex_
  std::array<Ledger, kDirections.size()> ledgers_;
};

}  // namespace jangada::server::quotas
