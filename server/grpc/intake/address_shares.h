// AddressShares: a bound on something that all clients hold together, of which the clients of one
// address get a part. Whoever is below both bounds may take any amount, so that the largest request
// is served too. Any thread.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace jangada::server::grpc_api {

class AddressShares {
  struct State;

 public:
  /// One address may hold one part in so many.
  static constexpr size_t kParts = 2;
  /// An address that holds less than this part is served up to twice the limit, so that a few busy
  /// ones cannot keep out a modest one.
  static constexpr size_t kModestParts = 64;

  /// It is given back when this goes, which may be after the AddressShares.
  class Share {
   public:
    Share() = default;
    Share(Share&&) noexcept = default;
    Share& operator=(Share&& other) noexcept {
      std::swap(state_, other.state_);
      std::swap(address_, other.address_);
      std::swap(amount_, other.amount_);
      return *this;
    }
    ~Share() {
      if (state_ == nullptr) return;
      const std::lock_guard lock(state_->mutex);
      state_->used -= amount_;
      address_->second -= amount_;
      if (address_->second == 0) state_->by_address.erase(address_);
    }

   private:
    friend class AddressShares;
    std::shared_ptr<State> state_;
    std::map<std::string, size_t>::iterator address_;
    size_t amount_ = 0;
  };

  explicit AddressShares(size_t limit) : limit_(limit) {}

  /// nullopt: there is no room.
  std::optional<Share> TryTake(const std::string& address, size_t amount) {
    Share share;
    if (amount == 0) return share;
    const std::lock_guard lock(state_->mutex);
    const auto known = state_->by_address.find(address);
    const size_t held = known == state_->by_address.end() ? 0 : known->second;
    const bool is_modest = held + amount <= limit_ / kModestParts;
    if (held >= limit_ / kParts || state_->used >= (is_modest ? 2 * limit_ : limit_)) {
      return std::nullopt;
    }
    share.state_ = state_;
    share.address_ = state_->by_address.try_emplace(known, address, 0);
    share.amount_ = amount;
    share.address_->second += amount;
    state_->used += amount;
    return share;
  }

 private:
  struct State {
    std::mutex mutex;
    size_t used = 0;
    std::map<std::string, size_t> by_address;
  };

  const size_t limit_;
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace jangada::server::grpc_api
