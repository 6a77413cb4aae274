// ParkingPlaces: bounds the throttled produce streams of one address that the node does not read.
// gRPC lets each of them park megabytes in the receive buffers that the address shares. A stream
// without a place is ended, and a holder then gives way, so that all of them take turns. Any
// thread.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <string>

namespace jangada::server::grpc_api {

class ParkingPlaces {
 public:
  /// gRPC's largest window for a stream, with what the node has read ahead.
  static constexpr size_t kBytesOfPlace = size_t{6} << 20;

  explicit ParkingPlaces(size_t of_address) : of_address_(of_address) {}

  size_t of_address() const { return of_address_; }

  bool TryTake(const std::string& address) {
    const std::lock_guard lock(mutex_);
    Places& places = by_address_[address];
    if (places.taken >= of_address_) {
      if (places.wanted < of_address_) ++places.wanted;
      return false;
    }
    ++places.taken;
    return true;
  }

  /// Whether a holder must give way. REQUIRES: it holds a place.
  bool IsWanted(const std::string& address) {
    const std::lock_guard lock(mutex_);
    Places& places = by_address_.at(address);
    if (places.wanted == 0) return false;
    --places.wanted;
    return true;
  }

  void Return(const std::string& address) {
    const std::lock_guard lock(mutex_);
    if (--by_address_.at(address).taken == 0) by_address_.erase(address);
  }

 private:
  struct Places {
    size_t taken = 0;
    size_t wanted = 0;  // by streams that were refused
  };

  const size_t of_address_;
  std::mutex mutex_;
  std::map<std::string, Places> by_address_;
};

}  // namespace jangada::server::grpc_api
