#include "tests/sim/keyed_writer.h"

#include <utility>

#include "tests/sim/choice.h"

namespace jangada::sim {
namespace {

using server::ProduceResult;
using server::ProducerIdentity;

constexpr int64_t kKeyedWriterRetryUs = 100'000;
/// Long enough for a pass, and often for a restart.
constexpr int64_t kLingerUs = 3'000'000;
constexpr uint64_t kLongestPadding = 150;

bool IsPassing(const Error& error) {
  switch (error.code) {
    case ErrorCode::kNotLeader:
    case ErrorCode::kUnavailable:
    case ErrorCode::kThrottled:
    case ErrorCode::kDiskFull:
    case ErrorCode::kUnknownTopic:
    case ErrorCode::kTimeout:
    case ErrorCode::kShuttingDown: return true;
    default: return false;
  }
}

}  // namespace

KeyedWriter::KeyedWriter(ClientContext& context, CompactionWatch& watch, Kind kind, Random random)
    : context_(context),
      watch_(watch),
      plan_(context.swarm.compaction),
      kind_(kind),
      random_(random),
      routes_(context, Random(random_.Next())),
      calls_(MakeBrokerCalls(context)),
      transactional_id_("keyed-" + std::to_string(context.recorder.NewProcess())) {}

void KeyedWriter::After(int64_t most_us, std::function<void()> task) {
  const auto delay_us = static_cast<int64_t>(random_.Below(static_cast<uint64_t>(most_us)));
  context_.world.After(delay_us, [this, task = std::move(task)] {
    if (!finished_) task();
  });
}

void KeyedWriter::Think() {
  After(2 * plan_.think_us, [this] {
    if (kind_ != Kind::kPlain && !identity_) return AskForIdentity();
    MakeBatch();
    Send();
  });
}

void KeyedWriter::BeginAnew() {
  identity_.reset();
  After(kKeyedWriterRetryUs, [this] { Think(); });
}

void KeyedWriter::AskForIdentity() {
  const Done<ProducerIdentity> take = [this](const Result<ProducerIdentity>& identity) {
    if (!identity.ok()) {
      last_error_ = identity.error().message;
      return BeginAnew();
    }
    identity_ = *identity;
    sequences_.clear();
    Think();
  };
  if (kind_ == Kind::kIdempotent) {
    return routes_.Ask<ProducerIdentity>(
        Target::Leader(OneOf(plan_.Partitions(), random_)),
        [](server::Broker& broker, Callback<Result<ProducerIdentity>> reply) {
          broker.InitProducer(std::move(reply));
        },
        take);
  }
  const server::InitTransactions request{.transactional_id = transactional_id_,
                                         .timeout_ms = kLingerUs / 1000};
  routes_.Call<ProducerIdentity>(
      Target::OfId(transactional_id_),
      [this, request](NodeId to, Done<ProducerIdentity> reply) {
        calls_->Send(to, request, std::move(reply));
      },
      take);
}

/// Most updates are of few keys, so that others rest for long. Its header makes each record unique.
storage::Record KeyedWriter::MakeRecord() {
  const uint64_t key = random_.Below(1 + random_.Below(plan_.keys));
  storage::Record record{.timestamp_ms = context_.NowMs()};
  record.key = key + 1 == plan_.keys / 2 ? "" : "key-" + std::to_string(key);
  record.headers = {{"number", std::to_string(context_.recorder.NewValue())}};
  if (random_.Chance(1, 4)) return record;
  record.value = std::string(random_.Chance(1, 6) ? 0 : random_.Below(kLongestPadding), 'x');
  return record;
}

void KeyedWriter::MakeBatch() {
  batch_ = {};
  server::ProduceRequest& request = batch_.request;
  request.where = OneOf(plan_.Partitions(), random_);
  request.timeout_us = context_.swarm.transactions.call_timeout_us;
  const std::vector codecs = {Compression::kGzip, Compression::kLz4, Compression::kZstd};
  storage::BatchBuilder builder(random_.Chance(2, 3) ? Compression::kNone : OneOf(codecs, random_));
  if (identity_) {
    builder.SetProducer(identity_->producer_id, identity_->epoch, sequences_[request.where]);
  }
  if (kind_ == Kind::kTransactional) {
    builder.SetTransactional();
    request.transaction = server::InTransaction{transactional_id_, /*adds=*/true};
  }
  for (uint64_t left = random_.Between(1, plan_.max_records); left > 0; --left) {
    batch_.records.push_back(MakeRecord());
  }
  batch_.has_keyless = kind_ == Kind::kPlain && random_.Chance(1, 16);
  if (batch_.has_keyless) batch_.records.back().key.reset();
  for (const storage::Record& record : batch_.records) builder.Add(record);
  sequences_[request.where] += builder.count();
  request.batch = builder.Build().value();
}

void KeyedWriter::Send() {
  routes_.Call<ProduceResult>(
      Target::Leader(batch_.request.where),
      [this](NodeId to, Done<ProduceResult> reply) {
        calls_->Send(to, batch_.request, std::move(reply));
      },
      [this](const Result<ProduceResult>& result) {
        result.ok() ? OnAcknowledged(result->base_offset) : OnRefused(result.error());
      });
}

void KeyedWriter::OnAcknowledged(int64_t offset) {
  ++acknowledged_;
  watch_.OnAcknowledged(batch_.request.where, batch_.records, offset);
  const int64_t before = std::exchange(batch_.offset, offset);
  if (before >= 0) {
    context_.reached.Count(Rare::kCompactedBatchRepeated);
    if (before != offset && !context_.swarm.IsCrowded()) {
      context_.judge.Fail("duplicate", "the batch at offset " + std::to_string(before) +
                                           " was written again at " + std::to_string(offset));
    }
    return Think();
  }
  if (kind_ == Kind::kIdempotent && random_.Chance(1, 40)) {
    return After(kLingerUs, [this] { Send(); });
  }
  if (kind_ != Kind::kTransactional || random_.Chance(1, 2)) return Think();
  if (random_.Chance(1, 40)) return After(kLingerUs, [this] { BeginAnew(); });
  After(random_.Chance(1, 16) ? kLingerUs / 2 : plan_.think_us,
        [this] { EndTransaction(/*commit=*/random_.Chance(1, 2)); });
}

void KeyedWriter::OnRefused(const Error& error) {
  last_error_ = error.message;
  if (batch_.has_keyless && !IsPassing(error)) context_.reached.Count(Rare::kKeylessRefused);
  if (kind_ != Kind::kPlain && IsPassing(error))
    return After(kKeyedWriterRetryUs, [this] { Send(); });
  const bool is_forgotten =
      error.code == ErrorCode::kUnknownProducer || error.code == ErrorCode::kOutOfOrderSequence;
  if (is_forgotten && kind_ == Kind::kIdempotent && !context_.swarm.IsCrowded()) {
    context_.judge.Fail("producer-forgotten", "a compacted topic says: " + error.message);
  }
  BeginAnew();
}

void KeyedWriter::EndTransaction(bool commit) {
  if (!identity_) return BeginAnew();
  const server::EndTransaction request{transactional_id_, *identity_, commit};
  routes_.Call<ProducerIdentity>(
      Target::OfId(transactional_id_),
      [this, request](NodeId to, Done<ProducerIdentity> reply) {
        calls_->Send(to, request, std::move(reply));
      },
      [this](const Result<ProducerIdentity>& next) {
        if (!next.ok()) return BeginAnew();
        identity_ = *next;
        sequences_.clear();
        Think();
      });
}

}  // namespace jangada::sim
