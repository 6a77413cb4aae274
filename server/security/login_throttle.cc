#include "server/security/login_throttle.h"

#include <algorithm>
#include <utility>

#include "server/security/user.h"

namespace jangada::server::security {
namespace {

std::string LoginKey(std::string_view host, std::string_view user) {
  return std::string(host) + " " + std::string(user.substr(0, kMaxUserNameBytes + 1));
}

}  // namespace

bool LoginThrottle::Admits(const Account& address, const Account& login, int64_t now_us) {
  return login.paid_at_us < now_us + kMaxDebtUs &&
         (login.has_logged_in || address.paid_at_us < now_us + kMaxDebtUs);
}

bool LoginThrottle::Admits(std::string_view host, std::string_view user, int64_t now_us) {
  const std::lock_guard lock(mutex_);
  return Admits(Get(std::string(host)), Get(LoginKey(host, user)), now_us);
}

std::optional<int64_t> LoginThrottle::Settle(std::string_view host, std::string_view user,
                                             bool succeeded, int64_t now_us) {
  const std::string address_key(host);
  const std::string login_key = LoginKey(host, user);
  const std::lock_guard lock(mutex_);
  Account address = Get(address_key);
  Account login = Get(login_key);
  if (!Admits(address, login, now_us)) return std::nullopt;
  if (succeeded) {
    login.has_logged_in = true;
  } else {
    if (now_us >= login.paid_at_us + kForgiveUs) login.delay_us = 0;
    login.delay_us = std::clamp(2 * login.delay_us, kFirstDelayUs, kMaxDelayUs);
    login.paid_at_us = std::max(login.paid_at_us, now_us) + std::min(login.delay_us, kMaxPenaltyUs);
    address.paid_at_us =
        std::clamp(address.paid_at_us, now_us, now_us + kMaxDebtUs) + kAddressPenaltyUs;
    Put(address_key, address);
  }
  Put(login_key, login);
  return succeeded ? now_us : now_us + login.delay_us;
}

size_t LoginThrottle::size() const {
  const std::lock_guard lock(mutex_);
  return recent_.size() + older_.size();
}

LoginThrottle::Account LoginThrottle::Get(const std::string& key) const {
  for (const auto* accounts : {&recent_, &older_}) {
    if (const auto it = accounts->find(key); it != accounts->end()) return it->second;
  }
  return {};
}

void LoginThrottle::Put(const std::string& key, const Account& account) {
  if (recent_.size() >= kMaxAccounts / 2) older_ = std::exchange(recent_, {});
  recent_[key] = account;
}

}  // namespace jangada::server::security
