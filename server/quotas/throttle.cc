#include "server/quotas/throttle.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <tuple>
#include <utility>

namespace jangada::server::quotas {
namespace {

constexpr double kMicrosPerSecond = 1e6;
/// A full table is searched for accounts at rest only so often.
constexpr int64_t kPurgeEveryUs = 1'000'000;
/// More than any fetch takes.
constexpr double kMostFetchBytes = 1 << 30;

std::string_view UserOf(std::string_view principal) {
  constexpr std::string_view kType = "User:";
  return principal.substr(principal.starts_with(kType) ? kType.size() : 0);
}

}  // namespace

double Throttle::Account::BytesOf(int64_t micros) const {
  return static_cast<double>(bytes_per_second) * static_cast<double>(micros) / kMicrosPerSecond;
}

/// Threads read the clock before they take the lock, so `now_us` may be a little behind.
double Throttle::Account::CreditAt(int64_t now_us) const {
  const double earned = BytesOf(std::max<int64_t>(now_us - updated_us, 0));
  return std::min(std::max(credit_bytes, -BytesOf(kMaxDebtUs)) + earned, BytesOf(kBurstUs));
}

int64_t Throttle::Account::DebtUs() const {
  if (credit_bytes >= 0) return 0;
  const double micros = -credit_bytes * kMicrosPerSecond / static_cast<double>(bytes_per_second);
  return std::min<int64_t>(std::llround(micros), kMaxDebtUs);
}

bool Throttle::Account::TakeSmall(size_t answer_bytes, int64_t now_us) {
  const double parts = static_cast<double>(answer_bytes) / BytesOf(kSmallFetchUs);
  if (parts > 1) return false;
  const int64_t paid_until_us = std::max(small_paid_until_us, now_us) +
                                std::llround(parts * kSmallFetchUs * kSmallFetchParts);
  if (paid_until_us > now_us + kBurstUs) return false;
  small_paid_until_us = paid_until_us;
  return true;
}

void Throttle::Load(std::shared_ptr<const QuotaSet> quotas) {
  const std::lock_guard lock(mutex_);
  if (quotas == quotas_) return;
  quotas_ = std::move(quotas);
  for (const Direction direction : kDirections) {
    Ledger& ledger = LedgerOf(direction);
    ledger.has_quotas = std::ranges::any_of(
        OrEmpty(quotas_).rates, [&](const auto& one) { return one.second.Of(direction) > 0; });
    ApplyQuotas(direction);
  }
  ++revision_;
}

void Throttle::ApplyQuotas(Direction direction) {
  auto& accounts = LedgerOf(direction).accounts;
  for (auto next = accounts.begin(); next != accounts.end();) {
    auto& [name, account] = *next;
    const EntityView view = name;
    const std::optional<Match> match =
        OrEmpty(quotas_).Find(direction, view.user.value_or(""), view.client_id.value_or(""));
    if (!match || match->account != view) {
      next = accounts.erase(next);
      continue;
    }
    account.bytes_per_second = match->bytes_per_second;
    if (account.credit_bytes < 0) account.debt_ends_us = account.updated_us + account.DebtUs();
    ++next;
  }
}

bool Throttle::MakeRoom(Ledger& ledger, int64_t now_us) {
  if (ledger.accounts.size() < kMaxAccounts) return true;
  if (ledger.purged_us && now_us - *ledger.purged_us < kPurgeEveryUs) return false;
  ledger.purged_us = now_us;
  // One that has saved up all that it can is as good as new.
  std::erase_if(ledger.accounts, [now_us](const auto& one) {
    return one.second.CreditAt(now_us) >= one.second.BytesOf(kBurstUs);
  });
  return ledger.accounts.size() < kMaxAccounts;
}

Throttle::Account* Throttle::AccountOf(Direction direction, const Client& client, int64_t now_us) {
  const std::optional<Match> match =
      OrEmpty(quotas_).Find(direction, UserOf(client.principal), client.client_id);
  if (!match) return nullptr;
  Ledger& ledger = LedgerOf(direction);
  auto found = ledger.accounts.find(match->account);
  bool is_new = false;
  if (found == ledger.accounts.end()) {
    // Clients choose their ids, but only operators the quotas: those bound the rest of the table.
    EntityView name = match->account;
    if (!MakeRoom(ledger, now_us)) {
      name = match->quota;
      if (ledger.accounts.size() < 2 * kMaxAccounts) name.user = UserOf(client.principal);
    }
    std::tie(found, is_new) = ledger.accounts.try_emplace(Entity::Of(name));
  }
  Account& account = found->second;
  account.bytes_per_second = match->bytes_per_second;
  account.credit_bytes = is_new ? account.BytesOf(kBurstUs) : account.CreditAt(now_us);
  account.updated_us = is_new ? now_us : std::max(account.updated_us, now_us);
  return &account;
}

std::optional<Balance> Throttle::BalanceOf(Direction direction, const Client& client,
                                           int64_t now_us) {
  if (!HasQuotas(direction)) return std::nullopt;
  const std::lock_guard lock(mutex_);
  const Account* account = AccountOf(direction, client, now_us);
  if (account == nullptr) return std::nullopt;
  const int64_t debt_us = account->DebtUs();
  const int64_t share_us = debt_us > kMaxFetchDebtUs ? kSmallFetchUs : kFetchShareUs;
  const double bytes = std::max(account->credit_bytes, account->BytesOf(share_us));
  return Balance{debt_us, static_cast<size_t>(std::clamp(bytes, 1.0, kMostFetchBytes))};
}

Receipt Throttle::Charge(Direction direction, const Client& client, size_t bytes, int64_t now_us,
                         int64_t max_debt_us) {
  if (!HasQuotas(direction)) return {};
  const std::lock_guard lock(mutex_);
  Account* account = AccountOf(direction, client, now_us);
  if (account == nullptr) return {};
  Receipt receipt{.earlier_debt_us = account->DebtUs()};
  const size_t prepaid = std::min(bytes, account->prepaid_bytes);
  const bool is_small = direction == Direction::kFetch &&
                        receipt.earlier_debt_us > kMaxFetchDebtUs &&
                        account->TakeSmall(bytes - prepaid, now_us);
  receipt.charged = is_small || receipt.earlier_debt_us <= max_debt_us;
  if (receipt.charged) {
    account->prepaid_bytes -= prepaid;
    account->bytes += bytes - prepaid;
    account->credit_bytes -= static_cast<double>(bytes - prepaid);
  }
  receipt.debt_us = account->DebtUs();
  if (receipt.debt_us > 0) NoteDebt(direction, receipt, *account, now_us);
  return is_small ? Receipt() : receipt;
}

bool Throttle::ChargeDownload(const Client& client, size_t bytes, int64_t now_us,
                              int64_t max_debt_us) {
  if (!HasQuotas(Direction::kFetch)) return true;
  const std::lock_guard lock(mutex_);
  Account* account = AccountOf(Direction::kFetch, client, now_us);
  if (account == nullptr) return true;
  Receipt receipt{.earlier_debt_us = account->DebtUs()};
  if (receipt.earlier_debt_us > max_debt_us) return false;
  account->prepaid_bytes = std::min(account->prepaid_bytes + bytes, kMaxPrepaidBytes);
  account->bytes += bytes;
  account->credit_bytes -= static_cast<double>(bytes);
  receipt.debt_us = account->DebtUs();
  if (receipt.debt_us > 0) NoteDebt(Direction::kFetch, receipt, *account, now_us);
  return true;
}

void Throttle::NoteDebt(Direction direction, const Receipt& receipt, Account& account,
                        int64_t now_us) {
  if (account.throttled_us == 0 || now_us - account.debt_ends_us > kRememberedUs) {
    account.debt_began_us = now_us;
  }
  account.debt_ends_us = now_us + receipt.debt_us;
  const int64_t added_us = receipt.debt_us - receipt.earlier_debt_us;
  account.throttled_us += added_us;
  QuotaStats::Totals& totals = LedgerOf(direction).totals;
  totals.throttled_us += added_us;
  ++totals.throttled_requests;
}

QuotaStats Throttle::Stats(int64_t now_us) const {
  QuotaStats stats;
  std::unique_lock lock(mutex_);
  stats.quotas = OrEmpty(quotas_).rates.size();
  for (const Direction direction : kDirections) {
    const Ledger& ledger = LedgerOf(direction);
    stats.totals.at(static_cast<size_t>(direction)) = ledger.totals;
    for (const auto& [name, account] : ledger.accounts) {
      const int64_t ended_ago_us = std::max<int64_t>(now_us - account.debt_ends_us, 0);
      if (account.throttled_us == 0 || ended_ago_us > kRememberedUs) continue;
      stats.throttled.push_back(
          {.direction = direction,
           .account = name,
           .bytes_per_second = account.bytes_per_second,
           .bytes = account.bytes,
           .throttled_us = account.throttled_us,
           .began_ago_us = std::max<int64_t>(now_us - account.debt_began_us, 0),
           .ended_ago_us = ended_ago_us});
    }
  }
  lock.unlock();
  std::ranges::sort(stats.throttled, std::greater(), &ThrottledAccount::throttled_us);
  stats.throttled.resize(std::min(stats.throttled.size(), kMaxNamedAccounts));
  return stats;
}

}  // namespace jangada::server::quotas
