// EarlyRequests: the requests of one produce stream that have arrived and wait for their turn,
// still as bytes. The node reads on during a quota's pause, to learn whether the client holds back.
// For one that does not, this holds a place among the ParkingPlaces. One thread at a time.
#pragma once

#include <grpcpp/support/byte_buffer.h>

#include <cstddef>
#include <deque>
#include <string>
#include <utility>

#include "server/grpc/log/parking_places.h"

namespace jangada::server::grpc_api {

class EarlyRequests {
 public:
  /// The send window of our libraries, and one batch of the usual largest size.
  static constexpr size_t kMostBytes = (256 << 10) + (1 << 20);

  explicit EarlyRequests(ParkingPlaces& places) : places_(places) {}
  ~EarlyRequests() { Clear(); }
  EarlyRequests(const EarlyRequests&) = delete;
  EarlyRequests& operator=(const EarlyRequests&) = delete;

  /// Before the first request.
  void SetAddress(std::string address) { address_ = std::move(address); }

  bool empty() const { return requests_.empty(); }
  /// The stream is not read until its pauses have ended.
  bool is_parked() const { return is_parked_; }

  /// Empties `request`.
  void Push(grpc::ByteBuffer& request) {
    weight_ += WeightOf(request);
    requests_.emplace_back().Swap(&request);
  }

  void PopInto(grpc::ByteBuffer& request) {
    weight_ -= WeightOf(requests_.front());
    request.Swap(&requests_.front());
    requests_.pop_front();
    was_served_ = true;
  }

  /// During a pause. False: the stream is too far ahead, and its address has no place left.
  bool ParkIfFull() {
    if (is_parked_ || weight_ <= kMostBytes) return true;
    is_parked_ = places_.TryTake(address_);
    return is_parked_;
  }

  /// At the end of a pause, so that a stream pays for its request before the next one gets a turn.
  bool MustGiveWay() { return is_parked_ && was_served_ && places_.IsWanted(address_); }

  void Unpark() {
    if (std::exchange(is_parked_, false)) places_.Return(address_);
  }

  void Clear() {
    requests_.clear();
    weight_ = 0;
    Unpark();
  }

 private:
  static size_t WeightOf(const grpc::ByteBuffer& request) {
    constexpr size_t kOverheadBytes = 256;
    return request.Length() + kOverheadBytes;
  }

  ParkingPlaces& places_;
  std::string address_;
  std::deque<grpc::ByteBuffer> requests_;
  size_t weight_ = 0;
  bool is_parked_ = false;
  bool was_served_ = false;
};

}  // namespace jangada::server::grpc_api
