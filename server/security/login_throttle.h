// LoginThrottle: slows down the guessing of passwords. Failures run up a debt of time:
//
// - For one user at one address, each failure adds 0.1 s, doubling up to 1 s, however many
//   connections there are.
// - For the address, each failure adds 20 ms, which limits trying many users. This debt does not
//   concern users who have logged in from there, for many may share a NAT.
//
// Beyond five seconds of either debt there is no verdict at all. With SCRAM an old password cannot
// be told from a guess, so a failure is answered late: 0.1 s, doubling up to 20 s. Clients wait for
// their answer, so fewer than twenty of them with an old password run up no debt, and the right one
// gets in beside them at once. Nothing is counted for a user alone, so nobody can lock one out from
// another address. Time is an argument; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace jangada::server::security {

class LoginThrottle {
 public:
  static constexpr int64_t kFirstDelayUs = 100'000;
  static constexpr int64_t kMaxDelayUs = 20'000'000;
  static constexpr int64_t kMaxPenaltyUs = 1'000'000;
  static constexpr int64_t kAddressPenaltyUs = 20'000;
  static constexpr int64_t kMaxDebtUs = 5'000'000;
  /// After so long without a failure the delay is the first again.
  static constexpr int64_t kForgiveUs = 60'000'000;
  /// Beyond it, the half that was used least recently is forgotten.
  static constexpr size_t kMaxAccounts = 20'000;

  /// False: there would be no verdict, so the password need not be hashed.
  bool Admits(std::string_view host, std::string_view user, int64_t now_us);

  /// When the client may learn the verdict on an attempt that it made at `now_us`; nullopt: never.
  std::optional<int64_t> Settle(std::string_view host, std::string_view user, bool succeeded,
                                int64_t now_us);

  size_t size() const;

 private:
  struct Account {
    int64_t paid_at_us = 0;
    int64_t delay_us = 0;  // the last one
    bool has_logged_in = false;
  };

  static bool Admits(const Account& address, const Account& login, int64_t now_us);
  Account Get(const std::string& key) const;
  void Put(const std::string& key, const Account& account);

  mutable std::mutex mutex_;
  std::map<std::string, Account> recent_;
  std::map<std::string, Account> older_;
};

}  // namespace jangada::server::security
