#include "client/cli/commands/consume_in_queue.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <deque>
#include <iostream>
#include <utility>

#include "base/invalid.h"
#include "client/cli/commands/queue_waiting.h"
#include "client/cli/output/json.h"
#include "client/cli/output/record_format.h"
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
constexpr int64_t kPrinterInFlight = 100;
/// The reader of the output may take its time; a command that dies loses its locks at once.
constexpr int64_t kPrinterWorkMs = 86'400'000;
/// Records in flight may be on their way here. After so long they count as other workers'.
constexpr int64_t kInFlightPatienceUs = 1'000'000;

/// A pipe takes thousands of records before its reader has handled one.
void WarnIfPrintingToPipe() {
  struct stat output{};
  if (fstat(STDOUT_FILENO, &output) != 0) return;
  if (!S_ISFIFO(output.st_mode) && !S_ISSOCK(output.st_mode)) return;
  std::cerr
      << "jangada: warning: each job is accepted as soon as it is in the pipe, and is lost if "
         "the reader fails; `jangada queue work` accepts a job when its command has succeeded\n";
}

/// The loop of the command: prints, accepts, and knows when it is done.
class QueuePrinter {
 public:
  QueuePrinter(const Context& context, const ConsumeOptions& options, RecordFormat format,
               QueueWorker& worker)
      : context_(context), options_(options), format_(std::move(format)), worker_(worker) {}

  Status Run() {
    Status read;
    while (read.ok() && !Done() && !stop_.requested()) read = Step();
    (void)worker_.Close(context_.timeout_ms);  // each answer, or its lack, is in a future
    TakeAnswers(/*are_last=*/true);
    // A signal also ends a write that waits.
    if (!read.ok() && !stop_.requested()) return read;
    if (!unaccepted_.ok()) {
      return Error{unaccepted_.error().code,
                   "the queue may deliver " + Counted(unaccepted_count_, "printed record") +
                       " again: " + Sentence(unaccepted_.error().message)};
    }
    if (Done() || EndsOnlyByStop()) return {};
    return Error{ErrorCode::kInternal,
                 "stopped after " + Counted(printed_, "record") + ", before the end"};
  }

 private:
  bool EndsOnlyByStop() const { return options_.follow && options_.count == 0; }
  bool Done() const { return options_.count > 0 ? printed_ >= options_.count : is_drained_; }

  Status Step() {
    TRY_ASSIGN(const std::optional<QueueDelivery> delivery, worker_.Next(kQueuePollMs));
    if (delivery) return Print(*delivery);
    TakeAnswers();
    if (EndsOnlyByStop()) return {};
    if (options_.count == 0) TRY(LookAtRest());
    return Done() ? Status() : CheckPatience();
  }

  Status Print(const QueueDelivery& delivery) {
    if (stop_.requested()) {  // the write might wait for its reader, and no signal would end it
      worker_.Return(delivery);
      return {};
    }
    std::string out;
    if (context_.output.json) {
      out = json::Record(delivery.where, delivery.record);
    } else {
      format_.Append(&out, delivery.where, delivery.record);
    }
    if (Status written = context_.output.PrintRaw(out); !written.ok()) {
      worker_.Return(delivery);
      return written;
    }
    ++printed_;
    answers_.push_back(worker_.Ack(delivery));
    TakeAnswers();
    waits_since_us_ = NowUs();
    none_waits_since_us_.reset();
    return {};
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

  Status LookAtRest() {
    const int64_t waited_for = rest_.waiting;
    TRY_ASSIGN(rest_, RestOfQueue(context_.client, options_.queue, options_.topics,
                                  std::min(context_.timeout_ms, kAskQueueMs)));
    if (!rest_.is_complete || rest_.waiting > 0) {
      none_waits_since_us_.reset();
      // Other workers take them, perhaps in partitions that this one does not have.
      if (rest_.is_complete && rest_.waiting < waited_for) waits_since_us_ = NowUs();
      return {};
    }
    waits_since_us_ = NowUs();
    if (!none_waits_since_us_) none_waits_since_us_ = NowUs();
    if (rest_.in_flight > 0 && NowUs() - *none_waits_since_us_ < kInFlightPatienceUs) return {};
    // One may have come while the node was asked.
    TRY_ASSIGN(const std::optional<QueueDelivery> delivery, worker_.Next(0));
    is_drained_ = !delivery;
    return delivery ? Print(*delivery) : Status();
  }

  Status CheckPatience() const {
    if (NowUs() - waits_since_us_ < context_.timeout_ms * 1000) return {};
    const std::string nothing = "no record came for " + DurationText(context_.timeout_ms);
    std::string trouble = worker_.trouble();
    if (trouble.empty()) trouble = rest_.trouble;
    if (!trouble.empty()) return Error{ErrorCode::kUnavailable, nothing + ": " + Sentence(trouble)};
    return Error{ErrorCode::kTimeout, nothing + ", after " + Counted(printed_, "record")};
  }

  const Context& context_;
  const ConsumeOptions& options_;
  const RecordFormat format_;
  const StopSignal stop_;
  QueueWorker& worker_;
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
  const int64_t in_flight =
      std::min(options.count > 0 ? options.count : INT64_MAX, kPrinterInFlight);
  TRY_ASSIGN(const auto worker,
             QueueWorker::Make(context.client, {.queue = options.queue,
                                                .topics = options.topics,
                                                .max_in_flight = static_cast<int32_t>(in_flight),
                                                .max_work_ms = kPrinterWorkMs}));
  if (options.count != 1) WarnIfPrintingToPipe();
  // A reader such as `head` that goes away ends the command only once it has left the queue.
  sigset_t broken_pipe;
  sigset_t before;
  sigemptyset(&broken_pipe);
  sigaddset(&broken_pipe, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &broken_pipe, &before);
  Status printed = QueuePrinter(context, options, std::move(format), *worker).Run();
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return printed;
}

}  // namespace jangada::client
