#include "client/cli/commands/produce_transaction.h"

#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <iostream>
#include <memory>
#include <mutex>
#include <random>
#include <string>
#include <utility>

#include "base/printable.h"
#include "base/uuid.h"
#include "client/cli/commands/producing.h"
#include "client/cli/output/json.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/values.h"
#include "jangada/transactional_producer.h"

namespace jangada::client {
namespace {

// A process that is killed holds readers back until the time-out, so small inputs get a short one.
constexpr int64_t kLeastTimeoutMs = 60'000;
constexpr int64_t kSlowestBytesPerMs = 100;
constexpr int64_t kUsualMaxTimeoutMs = 900'000;  // of transactions.max_timeout_ms
constexpr int64_t kLookUs = 2'000;

int64_t DefaultTimeoutMs(const ProduceOptions& options, int fd) {
  if (options.rate > 0) return kUsualMaxTimeoutMs;
  if (!options.values.empty()) return kLeastTimeoutMs;
  struct stat file = {};
  if (fstat(fd, &file) != 0 || !S_ISREG(file.st_mode)) return kUsualMaxTimeoutMs;
  const int64_t seconds = file.st_size / kSlowestBytesPerMs / 1000;
  return std::min(kLeastTimeoutMs + seconds * 1000, kUsualMaxTimeoutMs);
}

/// nullopt: the nodes do not tell.
std::optional<int64_t> MaxTimeoutMs(const Context& context) {
  const Result<ConfigView> config = context.client.DescribeConfig(0, context.timeout_ms);
  if (!config.ok()) return std::nullopt;
  for (const ConfigView::Option& option : config->options) {
    if (option.key == "transactions.max_timeout_ms") return ParseInteger(option.value);
  }
  return std::nullopt;
}

std::string NewTransactionalId() {
  std::random_device device;
  Random random(uint64_t{device()} << 32 | device());
  return "jangada-produce-" + Uuid::Make(random).ToString();
}

/// One run of the command. Acknowledgements come on the client's thread.
class InputTransaction {
 public:
  InputTransaction(const Context& context, const ProduceOptions& options, const ProduceInput& input)
      : context_(context), options_(options), input_(input) {}

  Status Begin(const ProducerOptions& producer_options) {
    const int64_t given_ms = options_.transaction_timeout.ms;
    const std::string& id = options_.transactional_id;
    transaction_ = {
        .transactional_id = id.empty() ? NewTransactionalId() : id,
        .transaction_timeout_ms = given_ms > 0 ? given_ms : DefaultTimeoutMs(options_, input_.fd),
        .producer = producer_options};
    auto made = TransactionalProducer::Make(context_.client, transaction_, context_.timeout_ms);
    if (!made.ok() && made.error().code == ErrorCode::kInvalidArgument && given_ms == 0) {
      const std::optional<int64_t> most_ms = MaxTimeoutMs(context_);
      if (!most_ms.has_value()) {
        return Error{made.error().code,
                     Sentence(made.error().message) + "; set it with --transaction-timeout"};
      }
      transaction_.transaction_timeout_ms = std::min(transaction_.transaction_timeout_ms, *most_ms);
      made = TransactionalProducer::Make(context_.client, transaction_, context_.timeout_ms);
    }
    TRY_ASSIGN(producer_, std::move(made));
    return {};
  }

  /// Succeeds when the whole input is acknowledged.
  Status SendAll() {
    Progress progress(context_.output);
    Pace pace(options_.rate);
    const StopSignal& stop = input_.stop;
    while (!stop.requested()) {
      TRY_ASSIGN(std::optional<PlacedRecord> next, input_.records.Next());
      if (!next.has_value() || !stop.WaitFor(pace.UntilNextUs())) break;
      ++sent_;
      producer_->Send(
          options_.topic, std::move(next->record),
          [this, line = input_.records.line_number()](const Result<Delivery>& delivery) {
            OnDelivery(line, delivery);
          },
          next->partition);
      if (progress.Due()) progress.Show(Grouped(acknowledged_) + " records wait for the commit");
    }
    // Commit would wait for them too, but would not heed a signal.
    while (acknowledged_ < sent_ && stop.WaitFor(kLookUs)) {
    }
    const std::lock_guard lock(mutex_);
    TRY(first_failure_);
    if (stop.requested()) return Error{ErrorCode::kInternal, "stopped before the commit"};
    return {};
  }

  Status Commit() {
    const Status committed = producer_->Commit(context_.timeout_ms);
    if (committed.ok()) {
      AwaitMarkers();
      return {};
    }
    // Only an abort that succeeds shows that the commit had no effect.
    const Error& why = committed.error();
    if (producer_->Abort(context_.timeout_ms).ok()) return NothingCommitted(why);
    // The id's state is its new producer's by now, and the error says what is known of this one.
    if (why.code == ErrorCode::kProducerFenced) return why;
    return Error{why.code, Sentence(why.message) + "; all records are committed or none is, and " +
                               CommandFor("describe") + " says which"};
  }

  /// REQUIRES: Commit was not called.
  Error Abort(const Error& why) {
    const Status aborted = producer_->Abort(context_.timeout_ms);
    Error error = NothingCommitted(why);
    if (!aborted.ok() && aborted.error().code != ErrorCode::kProducerFenced) {
      error.message += "; readers wait until its time-out, or " + CommandFor("abort");
    }
    return error;
  }

  int64_t sent() const { return sent_; }

 private:
  void OnDelivery(int64_t line, const Result<Delivery>& delivery) {
    if (delivery.ok()) {
      ++acknowledged_;
      return;
    }
    const std::lock_guard lock(mutex_);
    if (!first_failure_.ok()) return;  // the others only follow it
    first_failure_ = Error{delivery.error().code, "stopped at line " + std::to_string(line) + ": " +
                                                      Sentence(delivery.error().message)};
    input_.stop.Request();
  }

  /// So that a `consume` that follows at once finds the records.
  void AwaitMarkers() const {
    const int64_t until_us = NowUs() + context_.timeout_ms * 1000;
    do {
      const Result<TransactionView> view = context_.client.DescribeTransaction(
          transaction_.transactional_id, std::max<int64_t>(1, (until_us - NowUs()) / 1000));
      if (!view.ok() || view->state != TransactionState::kPrepareCommit) return;
    } while (NowUs() < until_us && input_.stop.WaitFor(kLookUs * 5));
    std::cerr << "jangada: warning: the records are committed, but not yet readable in every "
                 "partition\n";
  }

  Error NothingCommitted(const Error& why) const {
    std::string message = Sentence(why.message) + " (nothing was committed)";
    if (why.code == ErrorCode::kTransactionAborted) {
      message += "; if the input takes longer than " +
                 DurationText(transaction_.transaction_timeout_ms) +
                 ", raise --transaction-timeout or split it";
    }
    return {why.code, message};
  }

  std::string CommandFor(const std::string& verb) const {
    return "`jangada transaction " + verb + " " + Printable(transaction_.transactional_id) + "`";
  }

  const Context& context_;
  const ProduceOptions& options_;
  const ProduceInput& input_;
  TransactionOptions transaction_;
  int64_t sent_ = 0;
  std::atomic<int64_t> acknowledged_ = 0;
  std::mutex mutex_;
  Status first_failure_;                             // under mutex_
  std::unique_ptr<TransactionalProducer> producer_;  // ends first: its callbacks use the above
};

}  // namespace

std::vector<Option> TransactionOptionRows(ProduceOptions* options) {
  return {{.names = "--transaction",
           .target = &options->transaction,
           .help = "Commit all records or none, also after a bad line, an interrupt or a hangup. "
                   "Readers of the partitions wait meanwhile"},
          {.names = "--transactional-id",
           .value = "ID",
           .target = &options->transactional_id,
           .help = "With --transaction: the id to use; an earlier run's open transaction under it "
                   "is aborted",
           .default_text = "jangada-produce- and a random UUID"},
          {.names = "--transaction-timeout",
           .value = "TIME",
           .target = &options->transaction_timeout,
           .help = "With --transaction: the cluster aborts it after so long",
           .default_text = "1m, plus 10s for each MB of a file, up to 15m; 15m for a pipe or "
                           "with --rate"}};
}

Status CheckTransactionOptions(const ProduceOptions& options) {
  if (options.transaction && options.print_offsets) {
    return Error{ErrorCode::kInvalidArgument,
                 "--print-offsets would name records that may yet be aborted; leave it out, or "
                 "--transaction"};
  }
  const bool tuned = !options.transactional_id.empty() || options.transaction_timeout.ms > 0;
  if (tuned && !options.transaction) {
    return Error{ErrorCode::kInvalidArgument,
                 "--transactional-id and --transaction-timeout need --transaction; add it"};
  }
  return {};
}

Status ProduceInTransaction(const Context& context, const ProduceOptions& options,
                            const ProducerOptions& producer_options, const ProduceInput& input) {
  const int64_t started_us = NowUs();
  InputTransaction transaction(context, options, input);
  TRY(transaction.Begin(producer_options));
  if (const Status sent = transaction.SendAll(); !sent.ok()) return transaction.Abort(sent.error());
  TRY(transaction.Commit());
  input.records.PrintWarnings();
  const int64_t count = transaction.sent();
  const double seconds = static_cast<double>(NowUs() - started_us) / 1e6;
  return Answer(context,
                json::Produced(options.topic, count, count, input.records.skipped(), seconds),
                "committed " + Counted(count, "record") + " to " + options.topic);
}

}  // namespace jangada::client
