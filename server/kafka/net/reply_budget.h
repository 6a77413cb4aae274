// ReplyBudget: bounds the long replies without records, such as the metadata of all topics, before
// they are built. A short request may have one, so a crowd's requests fit into any budget while
// their replies do not. Such a request starts only once it has reserved room. The reservation then
// takes the reply's real size, until the reply has left. Requests wait in their order, and
// addresses take turns. Any thread.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "base/callback.h"

namespace jangada::server::kafka {

class ReplyBudget : public std::enable_shared_from_this<ReplyBudget> {
 public:
  /// For a reply whose size is not known yet: about the metadata of 25,000 partitions.
  static constexpr size_t kReservedBytes = 1 << 20;

  /// It is given back when this goes. An empty one belongs to no budget, and stays empty.
  class Share {
   public:
    Share() = default;
    Share(Share&& other) noexcept { *this = std::move(other); }
    Share& operator=(Share&& other) noexcept {
      std::swap(budget_, other.budget_);
      std::swap(address_, other.address_);
      std::swap(bytes_, other.bytes_);
      return *this;
    }
    ~Share() { Resize(0); }

    size_t bytes() const { return bytes_; }
    /// Counts what is held already, so it never fails.
    void Resize(size_t bytes) {
      if (budget_ == nullptr || bytes == bytes_) return;
      budget_->Change(address_, std::exchange(bytes_, bytes), bytes);
    }

   private:
    friend class ReplyBudget;
    std::shared_ptr<ReplyBudget> budget_;
    std::string address_;
    size_t bytes_ = 0;
  };

  /// REQUIRES: it is owned by a shared_ptr.
  ReplyBudget(size_t limit, size_t limit_of_address)
      : limit_(limit), limit_of_address_(limit_of_address) {}

  /// nullopt: `owner` waits, and `granted` gets the share later, on an unspecified thread.
  std::optional<Share> Reserve(const std::string& address, const void* owner,
                               Callback<Share> granted);
  /// `owner` waits no longer. A share may be on its way to it all the same.
  void Cancel(const std::string& address, const void* owner);

 private:
  struct Waiter {
    const void* owner = nullptr;
    Callback<Share> granted;
  };
  struct Address {
    size_t used = 0;
    std::list<Waiter> waiters;  // oldest first
  };
  using Addresses = std::map<std::string, Address>;

  void Change(const std::string& name, size_t from_bytes, size_t to_bytes);
  // REQUIRES: mutex_ is held.
  bool HasRoom(const Address& address) const {
    return used_ < limit_ && address.used < limit_of_address_;
  }
  Share Grant(Addresses::iterator address);
  void EraseIfEmpty(Addresses::iterator address);

  const size_t limit_;
  const size_t limit_of_address_;

  std::mutex mutex_;  // guards the rest
  // 1. No address that has waiters has room. 2. turns_ holds those addresses, each once.
  Addresses addresses_;
  std::list<Addresses::iterator> turns_;
  size_t used_ = 0;
};

}  // namespace jangada::server::kafka
