#include "tests/sim/bucket/chain_task.h"

#include <algorithm>
#include <charconv>
#include <functional>
#include <utility>

#include "server/broker/group_broker.h"
#include "server/partition/visible_batches.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

using history::TransactionChecker;
using Records = std::vector<storage::Record>;

constexpr int64_t kChainRetryUs = 100 * kMs;
constexpr int32_t kChainTimeoutMs = 3'000;
constexpr uint64_t kIdsOfTask = 3;

struct CommittedRecords {
  Records records = {};
  int64_t next_offset = 0;
  int64_t high_watermark = 0;
};

void FetchCommitted(Routes& routes, server::FetchRequest request, Done<CommittedRecords> done) {
  request.read_committed = true;
  request.min_bytes = 1;
  request.max_wait_us = kChainRetryUs;
  routes.Ask<server::FetchResult>(
      Target::Leader(request.where),
      [request](server::Broker& broker, auto reply) { broker.Fetch(request, std::move(reply)); },
      [from = request.offset, done = std::move(done)](const Result<server::FetchResult>& fetched) {
        if (!fetched.ok()) return done(fetched.error());
        const server::FetchResult visible = server::WithoutHiddenBatches(*fetched, from);
        CommittedRecords read{.next_offset = std::max(from, visible.next_offset),
                              .high_watermark = fetched->high_watermark};
        for (const server::FetchedBatch& batch : visible.batches) {
          const Records all = storage::DecodeRecords(batch.bytes.view(), batch.base_offset).value();
          std::ranges::copy_if(all, std::back_inserter(read.records), [from](const auto& record) {
            return record.offset >= from && !ChainTextOf(record).empty();
          });
        }
        done(read);
      });
}

/// `so_far`: its high watermark is that of the first answer, or -1.
void ReadOn(Routes& routes, const server::TopicPartition& where, CommittedRecords so_far,
            Done<Records> done) {
  const server::FetchRequest request{.where = where, .offset = so_far.next_offset};
  FetchCommitted(routes, request,
                 [&routes, where, so_far = std::move(so_far),
                  done = std::move(done)](const Result<CommittedRecords>& read) mutable {
                   if (!read.ok()) return done(read.error());
                   if (so_far.high_watermark < 0) so_far.high_watermark = read->high_watermark;
                   std::ranges::copy(read->records, std::back_inserter(so_far.records));
                   so_far.next_offset = read->next_offset;
                   if (so_far.next_offset >= so_far.high_watermark) return done(so_far.records);
                   ReadOn(routes, where, std::move(so_far), done);
                 });
}

}  // namespace

std::string ChainTextOf(const storage::Record& record) {
  const std::string value = record.value.value_or("");
  const size_t colon = value.find(':');
  return colon == std::string::npos ? "" : value.substr(colon + 1);
}

std::string PaymentName(int32_t partition, int64_t offset) {
  return std::to_string(partition) + "/" + std::to_string(offset);
}

void ReadAllCommitted(Routes& routes, const server::TopicPartition& where, Done<Records> done) {
  ReadOn(routes, where, {.high_watermark = -1}, std::move(done));
}

ChainTask::ChainTask(ClientContext& context, const Options& options, Random random)
    : context_(context),
      options_(options),
      random_(random),
      routes_(context, Random(random_.Next())) {}

server::TopicPartition ChainTask::input() const {
  return {options_.kind == Kind::kRouting ? kPaymentsTopic : kRoutedTopic, options_.partition};
}

std::string ChainTask::group() const {
  return std::array{"paying", "routing", kBookingGroup}.at(static_cast<size_t>(options_.kind));
}

std::string ChainTask::id() const {
  return group() + "-" + std::to_string(options_.partition) + "-" + std::to_string(id_number_);
}

void ChainTask::Later(int64_t most_us, void (ChainTask::*step)()) {
  const auto delay_us = static_cast<int64_t>(random_.Below(static_cast<uint64_t>(most_us)));
  context_.world.After(delay_us, [this, step] {
    if (!is_finished_) (this->*step)();
  });
}

/// It keeps its id after an error: only that one can end the transaction at once.
void ChainTask::GoOn(const Status& status) {
  if (!status.ok()) {
    last_error_ = id() + ": " + status.error().message;
    position_ = -1;
    return Later(2 * kChainRetryUs, &ChainTask::Recover);
  }
  if (!random_.Chance(1, 8)) return Later(2 * options_.think_us, &ChainTask::Transact);
  id_number_ = (id_number_ + 1) % kIdsOfTask;
  Later(options_.think_us, &ChainTask::Recover);
}

template <class T, class Request>
void ChainTask::Send(const Target& target, const Request& request, Done<T> done) {
  routes_.Call<T>(
      target,
      [this, request](NodeId to, Done<T> reply) { calls_->Send(to, request, std::move(reply)); },
      std::move(done));
}

// ---- beginning anew ----

void ChainTask::Recover() {
  Steps()
      .Then([this](const Next& next) {
        const server::InitTransactions request{.transactional_id = id(),
                                               .timeout_ms = kChainTimeoutMs};
        Send<server::ProducerIdentity>(Target::OfId(id()), request, next.Into(identity_));
      })
      .Then(std::bind_front(&ChainTask::FetchPosition, this))
      .Then(std::bind_front(&ChainTask::LoadBalance, this))
      .Run(std::bind_front(&ChainTask::GoOn, this));
}

void ChainTask::FetchPosition(const Next& next) {
  if (options_.kind == Kind::kPaying) return next();
  const server::FetchOffsets request{group(), std::vector{input()}, 2 * kChainRetryUs};
  const auto fetch = [request](server::Broker& broker, Callback<Result<int64_t>> reply) {
    broker.groups().Fetch(
        request, [reply = std::move(reply)](const server::FetchedOffsets& fetched) mutable {
          const Status status = StatusOf(fetched.error);
          if (!status.ok()) return reply(status.error());
          const server::CommittedOffset& told = fetched.offsets.at(0);
          if (told.unstable) return reply(Error{ErrorCode::kThrottled, "the offset is unstable"});
          reply(std::max<int64_t>(0, told.offset));
        });
  };
  routes_.Ask<int64_t>(Target::OfGroup(group()), fetch, next.Into(position_), 2 * kChainRetryUs);
}

void ChainTask::LoadBalance(const Next& next) {
  if (options_.kind != Kind::kBooking) return next();
  ReadAllCommitted(routes_, {kBalancesTopic, 0}, [this, next](const Result<Records>& all) {
    if (!all.ok()) return next(all.error());
    balance_ = 0;
    for (const storage::Record& record : *all) {
      if (record.key == std::to_string(options_.partition))
        balance_ = std::stoll(ChainTextOf(record));
    }
    next();
  });
}

// ---- one transaction ----

void ChainTask::Transact() {
  Steps<Transaction>()
      .Then(std::bind_front(&ChainTask::Poll, this))
      .Then([this](Transaction& transaction, const Next& next) {
        Process(&transaction);
        Produce(transaction, next);
      })
      .Then(std::bind_front(&ChainTask::Stage, this))
      .Then(std::bind_front(&ChainTask::Commit, this))
      .Run(std::bind_front(&ChainTask::GoOn, this));
}

void ChainTask::Poll(Transaction& transaction, const Next& next) {
  if (options_.kind == Kind::kPaying) return next();
  FetchCommitted(routes_, {.where = input(), .offset = position_},
                 [this, &transaction, next](const Result<CommittedRecords>& read) {
                   if (!read.ok()) return next(read.error());
                   if (read->next_offset == position_) return next.SkipRest();
                   transaction.input = read->records;
                   transaction.input_end = read->next_offset;
                   next();
                 });
}

void ChainTask::Process(Transaction* transaction) {
  std::vector<history::Value> values;
  const auto write = [&](const server::TopicPartition& where, const std::string& text) {
    values.push_back(context_.recorder.NewValue());
    transaction->output[where].push_back({.timestamp_ms = context_.NowMs(),
                                          .key = std::to_string(options_.partition),
                                          .value = std::to_string(values.back()) + ":" + text});
  };
  if (options_.kind == Kind::kPaying) {
    write({kPaymentsTopic, static_cast<int32_t>(random_.Below(kChainPartitions))}, "payment");
  }
  for (const storage::Record& record : transaction->input) {
    if (options_.kind == Kind::kRouting) {
      write({kRoutedTopic, static_cast<int32_t>(record.offset % kChainPartitions)},
            PaymentName(options_.partition, record.offset));
      continue;
    }
    write({kBookingsTopic, 0}, ChainTextOf(record));
    write({kBookingsTopic, 1}, ChainTextOf(record));
  }
  if (options_.kind == Kind::kBooking && !transaction->input.empty()) {
    balance_ += std::ssize(transaction->input);
    write({kBalancesTopic, 0}, std::to_string(balance_));
  }
  if (options_.watch == nullptr) return;
  transaction->number = options_.watch->NewTransaction();
  options_.watch->Tell(&TransactionChecker::OnSends, transaction->number, values);
}

/// One batch after the other. Each transaction has an epoch of its own.
void ChainTask::Produce(Transaction& transaction, const Next& next) {
  if (transaction.output.empty()) return next();
  const auto batch = transaction.output.extract(transaction.output.begin());
  storage::BatchBuilder builder;
  builder.SetProducer(identity_.producer_id, identity_.epoch, 0);
  builder.SetTransactional();
  for (const storage::Record& record : batch.mapped()) builder.Add(record);
  server::ProduceRequest request{.where = batch.key(), .batch = builder.Build().value()};
  request.transaction = server::InTransaction{id(), /*adds=*/true};
  Send<server::ProduceResult>(Target::Leader(request.where), request,
                              [this, &transaction, next](const auto& stored) {
                                stored.ok() ? Produce(transaction, next) : next(stored.error());
                              });
}

void ChainTask::Stage(const Transaction& transaction, const Next& next) {
  if (options_.kind == Kind::kPaying) return next();
  if (TransactionWatch* const watch = options_.watch) {
    watch->Tell(&TransactionChecker::OnStages, transaction.number,
                history::Consumed{watch->KeyOf(input()), position_, transaction.input_end});
  }
  server::StageOffsets request{
      .transaction = {id(), /*adds=*/true}, .producer = identity_, .commit = {}};
  request.commit.member.group = group();
  request.commit.offsets = {{.where = input(),
                             .offset = transaction.input_end,
                             .metadata = std::to_string(transaction.number)}};
  Send<Unit>(Target::OfGroup(group()), request, next.DroppingValue());
}

void ChainTask::Commit(const Transaction& transaction, const Next& next) {
  TransactionWatch* const watch = options_.watch;
  if (watch != nullptr) {
    watch->Tell(&TransactionChecker::OnAsksToCommit, transaction.number,
                history::Incarnation{id()});
  }
  Send<server::ProducerIdentity>(
      Target::OfId(id()), server::EndTransaction{id(), identity_, /*commit=*/true},
      [this, watch, &transaction, next](const Result<server::ProducerIdentity>& ended) {
        if (!ended.ok()) return next(ended.error());
        if (watch != nullptr)
          watch->Tell(&TransactionChecker::OnToldFate, transaction.number, true);
        identity_ = *ended;
        position_ = transaction.input_end;
        if (options_.kind == Kind::kBooking && random_.Chance(1, 4)) Purge();
        next();
      });
}

/// It would wait for the backup for longer than a run lasts, so no restore may lack this input.
void ChainTask::Purge() {
  constexpr int64_t kWaitUs = 3'600 * kSecond;
  routes_.Ask<int64_t>(
      Target::Leader(input()),
      [where = input(), offset = position_](server::Broker& broker, auto reply) {
        broker.DeleteConsumedRecords(where, offset, kWaitUs, std::move(reply));
      },
      [this](const Result<int64_t>& start) {
        if (start.ok()) context_.reached.Count(Rare::kInputPurged);
      },
      10 * kSecond);
}

}  // namespace jangada::sim
