#include "server/kafka/produce_order.h"

namespace jangada::server::kafka {

ProduceOrder::Place ProduceOrder::Enter(const TopicPartition& where) {
  Place place;
  place.order_ = shared_from_this();
  place.where_ = where;
  const auto abandoned = std::make_shared<CancellationToken>(gone_);
  place.abandoned_ = abandoned;
  const std::lock_guard lock(mutex_);
  place.number_ = ++last_number_;
  Stream& stream = streams_[where];
  if (stream.refused != kNone) abandoned->Cancel();
  stream.under_way.emplace(place.number_, abandoned);
  return place;
}

/// Its answer has left. Once nothing of a stream is under way, its client knows of every refusal.
void ProduceOrder::Leave(const Place& place) {
  const std::lock_guard lock(mutex_);
  const auto stream = streams_.find(place.where_);
  stream->second.under_way.erase(place.number_);
  if (stream->second.under_way.empty()) {
    streams_.erase(stream);
  } else if (stream->second.refused != kNone && ++stream->second.told >= kMostTold) {
    stream->second.refused = kNone;
    stream->second.told = 0;
  }
}

void ProduceOrder::Refuse(const Place& place) {
  const std::lock_guard lock(mutex_);
  Stream& stream = streams_.at(place.where_);
  if (stream.refused <= place.number_) return;
  stream.refused = place.number_;
  for (auto behind = stream.under_way.upper_bound(place.number_); behind != stream.under_way.end();
       ++behind) {
    behind->second->Cancel();
  }
}

uint64_t ProduceOrder::FirstRefused(const Place& place) const {
  const std::lock_guard lock(mutex_);
  return streams_.at(place.where_).refused;
}

size_t ProduceOrder::size() const {
  const std::lock_guard lock(mutex_);
  return streams_.size();
}

ProduceOrder::Place::~Place() {
  if (order_ != nullptr) order_->Leave(*this);
}

void ProduceOrder::Place::Refuse() {
  if (order_ != nullptr) order_->Refuse(*this);
}

bool ProduceOrder::Place::IsOvertaken() const {
  return order_ != nullptr && order_->FirstRefused(*this) < number_;
}

bool ProduceOrder::Place::ComesAgain() const {
  return order_ != nullptr && order_->FirstRefused(*this) <= number_;
}

}  // namespace jangada::server::kafka
