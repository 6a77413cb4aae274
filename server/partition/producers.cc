#include "server/partition/producers.h"

#include <algorithm>
#include <limits>
#include <numeric>
#include <utility>

#include "base/check.h"
#include "server/partition/open_transactions.h"

namespace jangada::server {
namespace {

constexpr uint32_t kSequences = uint32_t{1} << 31;  // 0 .. 2^31 - 1

/// The room that a table of so many producers is given when it is compacted.
size_t CapacityFor(size_t producers) { return producers + (producers / 8) + 4; }

/// How far `sequence` lies behind `next`, around the circle.
uint32_t Behind(int32_t sequence, int32_t next) {
  return (static_cast<uint32_t>(next) - static_cast<uint32_t>(sequence)) & (kSequences - 1);
}

std::string Name(const ProducerBatch& batch) {
  return "producer " + std::to_string(batch.producer_id) + " epoch " + std::to_string(batch.epoch);
}

Error OutOfOrder(const ProducerBatch& batch, int32_t expected) {
  return {ErrorCode::kOutOfOrderSequence,
          Name(batch) + " sent sequence " + std::to_string(batch.sequence) + " but " +
              std::to_string(expected) + " comes next; an earlier batch was not appended"};
}

Error Fenced(const ProducerBatch& batch, int16_t epoch) {
  return {ErrorCode::kProducerFenced, Name(batch) + " was replaced by epoch " +
                                          std::to_string(epoch) +
                                          " of the same producer; stop this one"};
}

/// Neither what comes next nor a batch that is remembered. `beginning`: the first sequence that the
/// log knows of the producer; nullopt: it has forgotten that.
Error CheckPast(const ProducerBatch& batch, int32_t next, std::optional<int32_t> beginning) {
  const uint32_t behind = Behind(batch.sequence, next);
  const bool is_past = behind >= static_cast<uint32_t>(batch.count) && behind < kSequences / 2;
  if (!is_past) return OutOfOrder(batch, next);
  if (beginning && IsBefore(batch.sequence, *beginning)) {
    return {ErrorCode::kUnknownProducer,
            Name(batch) + " sent sequence " + std::to_string(batch.sequence) +
                ", but it became known here with " + std::to_string(*beginning) +
                " only; ask for a new producer id and start at sequence 0"};
  }
  return {ErrorCode::kDuplicateSequence,
          Name(batch) + " repeats sequence " + std::to_string(batch.sequence) +
              ", which is in the log, but too long ago for its offset to be remembered"};
}

}  // namespace

int32_t NextSequence(int32_t sequence, int32_t count) {
  return static_cast<int32_t>((static_cast<uint32_t>(sequence) + static_cast<uint32_t>(count)) &
                              (kSequences - 1));
}

bool IsBefore(int32_t sequence, int32_t other) {
  return sequence != other && Behind(sequence, other) < kSequences / 2;
}

int64_t SequenceDistance(int32_t from, int32_t to) {
  const int64_t ahead = Behind(from, to);
  return ahead < kSequences / 2 ? ahead : ahead - kSequences;
}

int32_t ProducerBatch::last_sequence() const { return NextSequence(sequence, count - 1); }

// ---- Producers ----

Producers::Producer::Producer(const Producer& other)
    : id_(other.id_),
      last_(other.last_),
      earlier_(other.earlier_ ? std::make_unique<Earlier>(*other.earlier_) : nullptr),
      epoch_(other.epoch_),
      batches_(other.batches_) {}

bool Producers::Producer::operator==(const Producer& other) const {
  if (id_ != other.id_ || epoch_ != other.epoch_ || batches_ != other.batches_) return false;
  for (size_t i = 0; i < batches_; ++i) {
    if (batch(i) != other.batch(i)) return false;
  }
  return true;
}

void Producers::Producer::Add(int16_t epoch, const Appended& batch) {
  if (std::exchange(epoch_, epoch) != epoch) batches_ = 0;
  if (batches_ == kWindow) {
    std::shift_left(earlier_->begin(), earlier_->end(), 1);
    --batches_;
  }
  if (batches_ > 0) {
    if (earlier_ == nullptr) earlier_ = std::make_unique<Earlier>();
    (*earlier_)[batches_ - 1] = last_;
  }
  last_ = batch;
  ++batches_;
}

size_t Producers::RankOf(int64_t producer_id) const {
  const auto id_at = [this](uint32_t place) { return entries_[place].id(); };
  return std::ranges::lower_bound(by_id_, producer_id, {}, id_at) - by_id_.begin();
}

const Producers::Producer* Producers::Find(int64_t producer_id) const {
  const size_t rank = RankOf(producer_id);
  if (rank == by_id_.size()) return nullptr;
  const Producer& found = entries_[by_id_[rank]];
  return found.id() == producer_id ? &found : nullptr;
}

void Producers::Apply(const ProducerBatch& batch, int64_t base_offset, int64_t timestamp_ms,
                      const OpenTransactions* open) {
  const size_t rank = RankOf(batch.producer_id);
  const bool is_known = rank < by_id_.size() && entries_[by_id_[rank]].id() == batch.producer_id;
  if (!is_known || by_id_[rank] + 1 != entries_.size()) {
    if (entries_.size() == entries_.capacity()) Compact();
    const auto end = static_cast<uint32_t>(entries_.size());
    if (is_known) {
      const uint32_t old_place = std::exchange(by_id_[rank], end);
      entries_.push_back(std::exchange(entries_[old_place], Producer(batch.producer_id)));
    } else {
      by_id_.insert(by_id_.begin() + static_cast<std::ptrdiff_t>(rank), end);
      entries_.emplace_back(batch.producer_id);
    }
  }
  Producer& producer = entries_.back();
  producer.Add(batch.epoch, {batch.sequence, batch.last_sequence(), base_offset, timestamp_ms});
  EvictOldest(open);
}

void Producers::Remove(Producer& producer) {
  by_id_.erase(by_id_.begin() + static_cast<std::ptrdiff_t>(RankOf(producer.id())));
  producer = Producer(producer.id());
}

void Producers::EvictOldest(const OpenTransactions* open) {
  for (size_t place = 0; size() > max_producers_ && place + 1 < entries_.size(); ++place) {
    Producer& oldest = entries_[place];
    if (oldest.is_vacant() || (open != nullptr && open->Find(oldest.id()) != nullptr)) continue;
    Remove(oldest);
  }
}

void Producers::Compact() {
  std::vector<Producer> kept;
  kept.reserve(CapacityFor(size()));
  std::vector<uint32_t> new_places(entries_.size());
  for (size_t place = 0; place < entries_.size(); ++place) {
    new_places[place] = static_cast<uint32_t>(kept.size());
    if (!entries_[place].is_vacant()) kept.push_back(std::move(entries_[place]));
  }
  entries_ = std::move(kept);
  for (uint32_t& place : by_id_) place = new_places[place];
  if (by_id_.capacity() > entries_.capacity()) by_id_.shrink_to_fit();
  by_id_.reserve(entries_.capacity());
}

void Producers::Expire(const Idle& idle) {
  const Producer* producer = Find(idle.producer_id);
  if (producer == nullptr || producer->last_offset() != idle.last_offset) return;
  Remove(entries_[producer - entries_.data()]);
  if (entries_.capacity() > CapacityFor(CapacityFor(size()))) Compact();
}

void Producers::Clear() { *this = Producers(max_producers_); }

size_t Producers::bytes() const { return BytesWith(size()); }

size_t Producers::present_bytes() const {
  return BytesWith(
      std::ranges::count_if(entries_, [](const Producer& one) { return one.earlier_ != nullptr; }));
}

size_t Producers::BytesWith(size_t windows) const {
  constexpr size_t kAllocationOverhead = 16;
  return (entries_.capacity() * sizeof(Producer)) + (by_id_.capacity() * sizeof(uint32_t)) +
         (windows * (sizeof(Producer::Earlier) + kAllocationOverhead));
}

void Producers::EncodeTo(std::string* out) const {
  AppendUnsignedVarint(out, size());
  for (const Producer& producer : ById()) {
    AppendVarint(out, producer.id());
    AppendVarint(out, producer.epoch());
    AppendUnsignedVarint(out, producer.batches());
    for (size_t i = 0; i < producer.batches(); ++i) {
      const Appended& batch = producer.batch(i);
      AppendVarint(out, batch.sequence);
      AppendVarint(out, batch.last_sequence);
      AppendVarint(out, batch.base_offset);
      AppendVarint(out, batch.timestamp_ms);
    }
  }
}

Status Producers::DecodeFrom(ByteReader* in) {
  const Error damaged{ErrorCode::kDataCorrupt,
                      "the producers in a partition's checkpoint are damaged"};
  constexpr size_t kLeastEncodedBytes = 7;
  Clear();
  const uint64_t count = in->UnsignedVarint();
  if (!in->ok() || count > in->remaining() / kLeastEncodedBytes) return damaged;
  Producers read(max_producers_);
  read.entries_.reserve(count);
  for (uint64_t i = 0; i < count; ++i) {
    Producer& producer = read.entries_.emplace_back(in->Varint());
    const auto epoch = static_cast<int16_t>(in->Varint());
    const uint64_t batches = in->UnsignedVarint();
    if (batches == 0 || batches > kWindow) return damaged;
    for (uint64_t j = 0; j < batches; ++j) {
      Appended batch;
      batch.sequence = static_cast<int32_t>(in->Varint());
      batch.last_sequence = static_cast<int32_t>(in->Varint());
      batch.base_offset = in->Varint();
      batch.timestamp_ms = in->Varint();
      producer.Add(epoch, batch);
    }
    if (!in->ok()) return damaged;
  }
  std::ranges::sort(read.entries_, {}, &Producer::last_offset);
  read.by_id_.resize(count);
  std::iota(read.by_id_.begin(), read.by_id_.end(), 0);
  const auto id_at = [&read](uint32_t place) { return read.entries_[place].id(); };
  std::ranges::sort(read.by_id_, {}, id_at);
  if (std::ranges::adjacent_find(read.entries_, {}, &Producer::last_offset) !=
          read.entries_.end() ||
      std::ranges::adjacent_find(read.by_id_, {}, id_at) != read.by_id_.end()) {
    return damaged;
  }
  *this = std::move(read);
  return Status();
}

// ---- ProducersInFlight ----

Result<BatchVerdict> ProducersInFlight::Check(const Producers& applied,
                                              const ProducerBatch& batch) const {
  if (batch.epoch < 0 || batch.sequence < 0 || batch.count <= 0) {
    return Error{ErrorCode::kInvalidArgument,
                 "a batch with a producer id needs an epoch and a sequence of 0 or more"};
  }
  // What is under way follows what is applied, so the newest epoch and sequence are the last
  // flight's.
  const Producers::Producer* producer = applied.Find(batch.producer_id);
  const auto under_way = flights_.find(batch.producer_id);
  const ProducerBatch* last_flight =
      under_way == flights_.end() ? nullptr : &under_way->second.back().batch;
  if (producer == nullptr && last_flight == nullptr) {
    if (batch.sequence == 0) return BatchVerdict(BatchIsNew());
    return BatchVerdict(BatchOfUnknownProducer());
  }

  const int16_t epoch = last_flight != nullptr ? last_flight->epoch : producer->epoch();
  if (batch.epoch < epoch) return Fenced(batch, epoch);
  if (batch.epoch > epoch) {
    if (batch.sequence == 0) return BatchVerdict(BatchIsNew());
    return OutOfOrder(batch, 0);
  }

  const int32_t last =
      last_flight != nullptr ? last_flight->last_sequence() : producer->last().last_sequence;
  const int32_t next = NextSequence(last, 1);
  if (batch.sequence == next) return BatchVerdict(BatchIsNew());
  if (last_flight != nullptr) {
    for (const Flight& flight : under_way->second) {
      if (flight.batch == batch) return BatchVerdict(BatchIsInFlight{flight.flight});
    }
  }
  if (producer == nullptr || producer->epoch() != batch.epoch) {
    const auto first = std::find_if(under_way->second.begin(), under_way->second.end(),
                                    [&](const Flight& f) { return f.batch.epoch == batch.epoch; });
    return CheckPast(batch, next, first->batch.sequence);
  }
  for (size_t i = 0; i < producer->batches(); ++i) {
    const Producers::Appended& there = producer->batch(i);
    if (there.sequence == batch.sequence && there.last_sequence == batch.last_sequence()) {
      return BatchVerdict(BatchIsInLog{there});
    }
  }
  // Of at most five batches under way the late one is one: the window is not full yet.
  return CheckPast(batch, next,
                   producer->batches() < Producers::kWindow
                       ? std::optional(producer->batch(0).sequence)
                       : std::nullopt);
}

bool ProducersInFlight::RepeatsSequence(const Producers& applied,
                                        const ProducerBatch& batch) const {
  const auto begins_by = [&batch](int16_t epoch, int32_t last_sequence) {
    return epoch == batch.epoch && SequenceDistance(batch.sequence, last_sequence) >= 0;
  };
  if (const auto under_way = flights_.find(batch.producer_id); under_way != flights_.end()) {
    const ProducerBatch& newest = under_way->second.back().batch;
    return begins_by(newest.epoch, newest.last_sequence());
  }
  const Producers::Producer* producer = applied.Find(batch.producer_id);
  return producer != nullptr && begins_by(producer->epoch(), producer->last().last_sequence);
}

uint64_t ProducersInFlight::LastFlightOf(const ProducerBatch& batch) const {
  const auto under_way = flights_.find(batch.producer_id);
  if (under_way == flights_.end()) return 0;
  uint64_t last = 0;
  for (const Flight& flight : under_way->second) {
    const int64_t begin = SequenceDistance(batch.sequence, flight.batch.sequence);
    const bool overlaps = begin < batch.count && begin + flight.batch.count > 0;
    if (overlaps && flight.batch.epoch == batch.epoch) last = flight.flight;
  }
  return last;
}

void ProducersInFlight::OnProposed(const ProducerBatch& batch, uint64_t flight) {
  flights_[batch.producer_id].push_back({batch, flight});
}

std::optional<uint64_t> ProducersInFlight::OnApplied(const ProducerBatch& batch) {
  const auto it = flights_.find(batch.producer_id);
  if (it == flights_.end() || it->second.front().batch != batch) return std::nullopt;
  const uint64_t flight = it->second.front().flight;
  it->second.pop_front();
  if (it->second.empty()) flights_.erase(it);
  return flight;
}

}  // namespace jangada::server
