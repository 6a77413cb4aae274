#include "client/cli/commands/consume_in_queue.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>

#include "base/invalid.h"
#include "client/cli/commands/queue_waiting.h"
#include "client/cli/output/json.h"
#include "client/cli/output/record_format.h"
#include "client/cli/output/record_output.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/values.h"
#include "client/cli/stop_signal.h"
#include "jangada/queue_worker.h"

namespace jangada::client {
namespace {

/// How often a wait looks whether it should end.
constexpr int64_t kQueuePollMs = 100;
constexpr int64_t kAskQueueMs = 4'000;
/// Few enough to leave records to other workers, while the output is slow.
constexpr int64_t kTerminalInFlight = 100;
/// As many again may wait for a pipe's reader, so that a fast one does not slow the worker down.
constexpr int64_t kPipeInFlight = 2 * kTerminalInFlight;
/// A file keeps no record waiting, and the more are accepted together, the fewer syncs they take.
constexpr int64_t kFileInFlight = 1'000;
/// Where locks are not renewed, they would run out in a pipe: one for the reader, and one to wait.
constexpr size_t kUnrenewedInPipe = 2;
/// The reader of the output may take its time; a command that dies loses its locks at once.
constexpr int64_t kPrinterWorkMs = 86'400'000;
/// Records in flight may be on their way here. After so long they count as other workers'.
constexpr int64_t kInFlightPatienceUs = 1'000'000;

int64_t MostInFlight(const RecordOutput& out) {
  if (out.has_reader()) return kPipeInFlight;
  return StdoutIsTerminal() ? kTerminalInFlight : kFileInFlight;
}

/// The loop of the command: prints, accepts, and knows when it is done.
class QueuePrinter {
 public:
  QueuePrinter(const Context& context, const ConsumeOptions& options, RecordFormat format,
               RecordOutput& out, QueueWorker& worker)
      : context_(context),
        options_(options),
        format_(std::move(format)),
        out_(out),
        worker_(worker) {}

  Status Run() {
    if (!options_.follow && options_.count == 0) NoteEnds();
    Status read;
    while (read.ok() && !IsOver() && !stop_.requested()) read = Step();
    read.ok() && IsOver() ? out_.EndInput() : out_.EndInputEarly();
    AcceptDone();
    GiveBackRest();
    (void)worker_.Close(context_.timeout_ms);  // each answer, or its lack, is in a future
    TakeAnswers(/*are_last=*/true);
    // A signal also ends a write that waits.
    if (!read.ok() && !stop_.requested()) return read;
    if (!unaccepted_.ok()) {
      return Error{unaccepted_.error().code,
                   "the queue may deliver " + Counted(unaccepted_count_, "printed record") +
                       " again: " + Sentence(unaccepted_.error().message)};
    }
    if ((Done() && out_.is_all_done()) || EndsOnlyByStop()) return {};
    return Error{ErrorCode::kInternal,
                 "stopped after " + Counted(printed_, "record") + ", before the end"};
  }

 private:
  /// A record that is not done yet, and its place in the output.
  struct Printed {
    QueueDelivery delivery;
    int64_t begin = 0;
    int64_t end = 0;
  };

  bool EndsOnlyByStop() const { return options_.follow && options_.count == 0; }
  bool Done() const { return options_.count > 0 ? printed_ >= options_.count : is_drained_; }
  bool IsOver() const { return Done() && out_.is_all_taken(); }

  Status Step() {
    // No event says that the reader has made room for more records, so the pipe is polled.
    const bool awaits_reader = !out_.is_all_taken();
    if (!Done() && (!awaits_reader || (undone_.size() < most_in_pipe_ && out_.Room() > 0))) {
      TRY_ASSIGN(std::optional<QueueDelivery> delivery,
                 worker_.Next(awaits_reader ? 0 : kQueuePollMs));
      if (delivery) return Print(*std::move(delivery));
    }
    if (awaits_reader) out_.Pause();
    out_.Refresh();
    if (!undone_.empty() && out_.is_all_done()) waits_since_us_ = NowUs();  // others may follow now
    AcceptDone();
    if (IsOver()) return {};
    TRY(out_.CheckReader());
    if (awaits_reader) waits_since_us_ = NowUs();
    if (awaits_reader || EndsOnlyByStop()) return {};
    if (options_.count == 0) TRY(LookAtRest());
    return Done() ? Status() : CheckPatience();
  }

  Status Print(QueueDelivery delivery) {
    if (stop_.requested()) {  // the write might wait for its reader, and no signal would end it
      worker_.Return(delivery);
      return {};
    }
    if (printed_ == 0 && out_.has_reader() && options_.count != 1) LookAtLocks();
    std::string text;
    if (context_.output.json) {
      text = json::Record(delivery.where, delivery.record);
    } else {
      format_.Append(&text, delivery.where, delivery.record);
    }
    undone_.push_back({.delivery = std::move(delivery),
                       .begin = out_.written(),
                       .end = out_.written() + std::ssize(text)});
    TRY(out_.Write(text));
    ++printed_;
    AcceptDone();
    waits_since_us_ = NowUs();
    none_waits_since_us_.reset();
    return {};
  }

  /// Not before the first record: a node is slow to answer for a queue that does not exist yet.
  void LookAtLocks() {
    const std::optional<QueueLocks> locks =
        LocksOfQueue(context_.client, options_.queue, std::min(context_.timeout_ms, kAskQueueMs));
    if (!locks) return;
    out_.set_lock_ms(locks->duration_ms);
    if (!locks->are_renewed) most_in_pipe_ = kUnrenewedInPipe;
  }

  void AcceptDone() {
    for (; !undone_.empty() && undone_.front().end <= out_.done(); undone_.pop_front()) {
      answers_.push_back(worker_.Ack(undone_.front().delivery));
    }
    TakeAnswers();
  }

  /// The record at which the reader has ended counts as failed, or it could end every reader.
  void GiveBackRest() {
    for (const Printed& one : std::exchange(undone_, {})) {
      if (one.begin < out_.taken() && !out_.CheckReader().ok()) {
        worker_.Retry(one.delivery, std::nullopt, "the reader of `jangada consume` ended at it");
      } else {
        worker_.Return(one.delivery);
      }
    }
  }

  /// Those that have come, from the oldest on. The worker warns of each failure. Without a count
  /// the command goes on and gets such records again, so only the last ones make it fail.
  void TakeAnswers(bool are_last = false) {
    const auto is_ready = [](const std::future<Status>& answer) {
      return answer.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
    };
    for (; !answers_.empty() && is_ready(answers_.front()); answers_.pop_front()) {
      const Status accepted = answers_.front().get();
      if (accepted.ok() || (options_.count == 0 && !are_last)) continue;
      ++unaccepted_count_;
      unaccepted_ = accepted;
    }
  }

  /// A topic that cannot be described is the worker's to report.
  void NoteEnds() {
    const auto states = context_.client.DescribePartitions(
        options_.topics, std::min(context_.timeout_ms, kAskQueueMs));
    if (!states.ok()) return;
    for (const PartitionStateView& state : *states) {
      if (state.holding_transaction) ranges_[state.where].end = state.high_watermark;
    }
  }

  Result<QueueRest> AskForRest() const {
    return RestOfQueue(context_.client, options_.queue, options_.topics, ranges_,
                       std::min(context_.timeout_ms, kAskQueueMs));
  }

  Status LookAtRest() {
    const int64_t waited_for = rest_.waiting;
    TRY_ASSIGN(rest_, AskForRest());
    if (!rest_.is_complete || rest_.waiting > 0) {
      none_waits_since_us_.reset();
      // Other workers take them, perhaps in partitions that this one does not have.
      if (rest_.is_complete && rest_.waiting < waited_for) waits_since_us_ = NowUs();
      return {};
    }
    waits_since_us_ = NowUs();
    if (!none_waits_since_us_) none_waits_since_us_ = NowUs();
    const bool others_in_flight = rest_.in_flight > std::ssize(undone_);
    if (others_in_flight && NowUs() - *none_waits_since_us_ < kInFlightPatienceUs) return {};
    // One may have come while the node was asked.
    TRY_ASSIGN(std::optional<QueueDelivery> delivery, worker_.Next(0));
    if (delivery) return Print(*std::move(delivery));
    if (others_in_flight && !undone_.empty()) {
      // The node withholds a suspect's last delivery until this worker holds no other record.
      out_.EndInputEarly();
      AcceptDone();
      none_waits_since_us_.reset();
      return {};
    }
    is_drained_ = true;
    return {};
  }

  Status CheckPatience() {
    if (NowUs() - waits_since_us_ < context_.timeout_ms * 1000) return {};
    // Records may wait for the reader's last one: at the limit of locks, or beside a suspect.
    if (!undone_.empty()) {
      TRY_ASSIGN(const QueueRest rest, AskForRest());
      waits_since_us_ = NowUs();
      if (rest.waiting > 0) return {};
    }
    const std::string nothing = "no record came for " + DurationText(context_.timeout_ms);
    std::string trouble = worker_.trouble();
    if (trouble.empty()) trouble = rest_.trouble;
    if (!trouble.empty()) return Error{ErrorCode::kUnavailable, nothing + ": " + Sentence(trouble)};
    return Error{ErrorCode::kTimeout,
                 nothing + ", after " + Counted(printed_, "record") +
                     (ranges_.empty() ? "" : HeldBackText(context_, options_, ranges_))};
  }

  const Context& context_;
  const ConsumeOptions& options_;
  const RecordFormat format_;
  const StopSignal stop_;
  RecordOutput& out_;
  QueueWorker& worker_;
  ReadRanges ranges_;           // of the partitions that had an open transaction at the start
  std::deque<Printed> undone_;  // in the order of the output
  size_t most_in_pipe_ = SIZE_MAX;
  std::deque<std::future<Status>> answers_;
  int64_t printed_ = 0;
  int64_t unaccepted_count_ = 0;
  Status unaccepted_;  // the last of those
  QueueRest rest_;
  bool is_drained_ = false;
  int64_t waits_since_us_ = NowUs();
  std::optional<int64_t> none_waits_since_us_;
};

}  // namespace

Status CheckOptionsForQueue(const ConsumeOptions& options) {
  const auto refuse = [](const std::string& what) { return Invalid("--queue excludes " + what); };
  if (!options.group.empty() || options.incremental) {
    return refuse("--group and --incremental; read either in a queue or in a group");
  }
  if (!options.from.empty()) {
    return refuse("--from; place the queue with `jangada queue create` or `jangada queue reset`");
  }
  if (!options.until.empty())
    return refuse("--until, because its records have no order; use --count");
  if (!options.partitions.empty())
    return refuse("--partition, because the queue chooses the records");
  if (options.latest) return refuse("--latest; give one of them");
  if (!options.isolation.empty()) {
    return refuse("--isolation; set share.isolation.level with `jangada queue alter`");
  }
  return {};
}

Status PrintInQueue(const Context& context, const ConsumeOptions& options) {
  TRY_ASSIGN(RecordFormat format,
             RecordFormat::Parse(options.format.empty() ? "%v\\n" : options.format));
  RecordOutput out(context.output);
  const int64_t in_flight =
      std::min(options.count > 0 ? options.count : INT64_MAX, MostInFlight(out));
  TRY_ASSIGN(const auto worker,
             QueueWorker::Make(context.client, {.queue = options.queue,
                                                .topics = options.topics,
                                                .max_in_flight = static_cast<int32_t>(in_flight),
                                                .max_work_ms = kPrinterWorkMs}));
  return QueuePrinter(context, options, std::move(format), out, *worker).Run();
}

}  // namespace jangada::client
