#include "client/cli/commands/queue_work_command.h"

#include <sysexits.h>

#include <algorithm>
#include <iostream>
#include <list>
#include <memory>
#include <utility>

#include "base/invalid.h"
#include "client/cli/commands/job_process.h"
#include "client/cli/commands/queue_command.h"
#include "client/cli/context.h"
#include "client/cli/parser/values.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int32_t kMostJobsAtOnce = 1'000;
constexpr int64_t kLongestJobMs = int64_t{23} * 3'600'000;
/// The node waits this much longer than the command may run, so that the command ends first.
constexpr int64_t kJobMarginMs = 10'000;
constexpr int64_t kLongestJobPollMs = 100;
// The shell's exit codes for a command that it cannot run.
constexpr int kShellCannotExecute = 126;
constexpr int kShellCannotFind = 127;

struct QueueWorkOptions {
  std::string queue;
  std::vector<std::string> topics;
  std::string command;
  int32_t jobs = 1;
  int64_t count = 0;
  Duration max_time{300'000};
};

class JobRunner {
 public:
  JobRunner(const QueueWorkOptions& options, QueueWorker& worker)
      : options_(options), worker_(worker) {}

  /// Returns when it takes no more jobs, and all commands have ended.
  Status Run() {
    while (TakesJobs() || !running_.empty()) {
      if (TakesJobs() && std::ssize(running_) < options_.jobs) {
        failure_ = StartNext();
      } else if (!running_.empty()) {
        running_.front().process.AwaitEnd(PollMs());
      }
      for (auto job = running_.begin(); job != running_.end();) {
        job = SettleIfEnded(*job) ? running_.erase(job) : std::next(job);
      }
    }
    return failure_;
  }

 private:
  struct Running {
    QueueDelivery delivery;
    JobProcess process;
    int64_t began_us = NowUs();
    bool was_killed = false;
  };

  bool TakesJobs() const {
    return failure_.ok() && !stop_.requested() &&
           (options_.count == 0 || started_ < options_.count);
  }

  /// The end of a command is noticed within a tenth of its time.
  int64_t PollMs() const {
    if (running_.empty()) return kLongestJobPollMs;
    return std::clamp<int64_t>((NowUs() - running_.back().began_us) / 10'000, 1, kLongestJobPollMs);
  }

  Status StartNext() {
    TRY_ASSIGN(std::optional<QueueDelivery> delivery, worker_.Next(PollMs()));
    if (!delivery) return {};
    Result<JobProcess> process = JobProcess::Start(options_.command, *delivery);
    if (!process.ok()) {
      worker_.Return(*delivery);
      return process.error();
    }
    ++started_;
    delivery->record = {.offset = delivery->record.offset};
    running_.push_back({*std::move(delivery), *std::move(process)});
    return {};
  }

  /// The worker warns of each settlement that fails.
  bool SettleIfEnded(Running& job) {
    const std::optional<int> code = job.process.PollExitCode();
    if (!code) {
      if (!job.was_killed && NowUs() - job.began_us > options_.max_time.ms * 1000) {
        job.was_killed = true;
        job.process.Kill();
      }
      return false;
    }
    if (*code == EX_OK) {
      worker_.Ack(job.delivery);
      return true;
    }
    const bool is_rejected = *code == EX_DATAERR;
    const std::string reason =
        "its command " + (job.was_killed ? "was killed after " + DurationText(options_.max_time.ms)
                                         : "exited with " + std::to_string(*code));
    is_rejected ? worker_.Reject(job.delivery, reason)
                : worker_.Retry(job.delivery, std::nullopt, reason);
    std::cerr << "jangada: warning: offset " + std::to_string(job.delivery.record.offset) + " of " +
                     Shown(job.delivery.where) + (is_rejected ? " is rejected" : " has failed") +
                     " in delivery " + std::to_string(job.delivery.delivery_count) + ": " + reason +
                     "\n";
    // A mistyped command would use up the deliveries of every job.
    if (*code == kShellCannotExecute || *code == kShellCannotFind) {
      failure_ =
          Invalid("the shell cannot find or run a program of --exec, so this worker has ended");
    }
    return true;
  }

  const QueueWorkOptions& options_;
  QueueWorker& worker_;
  const StopSignal stop_;
  std::list<Running> running_;  // the oldest first
  int64_t started_ = 0;
  Status failure_;
};

Status WorkInQueue(const Context& context, const QueueWorkOptions& options) {
  if (options.jobs > kMostJobsAtOnce) return Invalid("--jobs must be at most 1000");
  if (options.max_time.ms > kLongestJobMs) return Invalid("--max-time must be at most 23h");
  const int64_t in_flight =
      std::min<int64_t>(options.count > 0 ? options.count : INT64_MAX, options.jobs);
  TRY_ASSIGN(
      const auto worker,
      QueueWorker::Make(context.client, {.queue = options.queue,
                                         .topics = options.topics,
                                         .max_in_flight = static_cast<int32_t>(in_flight),
                                         .max_work_ms = options.max_time.ms + kJobMarginMs}));
  const Status worked = JobRunner(options, *worker).Run();
  const Status closed = worker->Close(context.timeout_ms);
  return worked.ok() ? closed : worked;
}

}  // namespace

Command QueueWorkRow() {
  const auto options = std::make_shared<QueueWorkOptions>();
  return {
      .name = "work",
      .about = "Run a command for each job, and settle the job by its exit code",
      .more =
          "The command reads the record's value from stdin. Its environment has JANGADA_JOB_TOPIC, "
          "JANGADA_JOB_PARTITION, JANGADA_JOB_OFFSET, JANGADA_JOB_DELIVERY_COUNT, and "
          "JANGADA_JOB_KEY for a key of up to 64 KiB without a zero byte. Exit code 0 accepts the "
          "job, 65 rejects it, and any other retries it after the queue's back-off. After 126 or "
          "127, "
          "with which the shell says that it cannot run a program, the worker also ends. Otherwise "
          "it "
          "waits for jobs until it is interrupted, lets the running commands finish, and exits "
          "with 0. "
          "The queue is created if need be.",
      .arguments = {QueueArgument(&options->queue),
                    {.names = "TOPIC",
                     .target = &options->topics,
                     .help = "The topics that hold the jobs",
                     .required = true,
                     .comma_separated = true,
                     .completion = Completion::kTopics}},
      .options = {{.names = "--exec",
                   .value = "COMMAND",
                   .target = &options->command,
                   .help = "What /bin/sh runs for each job",
                   .required = true,
                   .refuses_empty = true},
                  {.names = "-j,--jobs",
                   .value = "N",
                   .target = &options->jobs,
                   .help = "How many commands run at once, up to 1000",
                   .at_least = 1},
                  {.names = "--max-time",
                   .value = "TIME",
                   .target = &options->max_time,
                   .help = "A command that runs longer is killed with its children, and its job is "
                           "retried; up to 23h",
                   .at_least = 1},
                  {.names = "-n,--count",
                   .value = "N",
                   .target = &options->count,
                   .help = "End after N deliveries, whatever their outcomes",
                   .at_least = 1}},
      .examples = {{"Four jobs at once",
                    "jangada queue work mailers mails --jobs 4 --exec ./send-mail"}},
      .also = {"run", "exec", "worker"},
      .run = [options](const Context& context) { return WorkInQueue(context, *options); }};
}

}  // namespace jangada::client
