// jangada produce: a record a line, acknowledged or the exit code says otherwise.
#include "client/cli/commands/produce_command.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <condition_variable>
#include <cstdio>
#include <cstring>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>

#include "client/cli/commands/commands.h"
#include "client/cli/commands/produce_at_offset.h"
#include "client/cli/commands/produce_transaction.h"
#include "client/cli/commands/producing.h"
#include "client/cli/input/record_source.h"
#include "client/cli/output/json.h"
#include "client/cli/output/partition_table.h"
#include "client/cli/parser/values.h"
#include "client/cli/stop_signal.h"
#include "client/producer/batch_fit.h"
#include "jangada/producer.h"

namespace jangada::client {
namespace {

/// A record's time runs from when it was handed over: more would wait too long behind a slow line.
constexpr size_t kBufferBytes = 4 << 20;
/// The same holds behind many small batches.
constexpr size_t kBufferedBatches = 64;
/// Words are separated as awk separates them.
constexpr std::string_view kBlanks = " \t";

std::optional<std::string> WordOf(std::string_view line, int32_t number) {
  for (;;) {
    const size_t from = line.find_first_not_of(kBlanks);
    if (from == std::string_view::npos) return std::nullopt;
    line.remove_prefix(from);
    const size_t size = std::min(line.find_first_of(kBlanks), line.size());
    if (--number == 0) return std::string(line.substr(0, size));
    line.remove_prefix(size);
  }
}

/// A file descriptor that is closed if we opened it.
class Input {
 public:
  static Result<Input> Open(const std::string& file) {
    if (file.empty() || file == "-") return Input(STDIN_FILENO);
    const int fd = open(file.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
      return Error{ErrorCode::kIoError, "'" + file + "' can't be opened: " + std::strerror(errno)};
    }
    return Input(fd);
  }
  Input(Input&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  Input& operator=(Input&&) = delete;
  ~Input() {
    if (fd_ > STDERR_FILENO) close(fd_);
  }
  int fd() const { return fd_; }

 private:
  explicit Input(int fd) : fd_(fd) {}
  int fd_;
};

/// Lines on their way to stdout, which may block for as long as its reader likes: on a thread of
/// its own, so that the client goes on.
class Lines {
 public:
  explicit Lines(Callback<> on_gone) : on_gone_(std::move(on_gone)) {}
  ~Lines() { Finish(); }

  void Add(const std::string& line) {
    std::unique_lock lock(mutex_);
    if (!thread_.joinable()) thread_ = std::thread([this] { Run(); });
    room_.wait(lock, [this] { return waiting_.size() < kMostBytes; });
    waiting_ += line;
    news_.notify_one();
  }
  /// Waits until all are out.
  void Finish() {
    {
      const std::lock_guard lock(mutex_);
      finished_ = true;
    }
    news_.notify_one();
    if (thread_.joinable()) thread_.join();
  }

 private:
  void Run() {
    std::unique_lock lock(mutex_);
    while (true) {
      news_.wait(lock, [this] { return finished_ || !waiting_.empty(); });
      const std::string lines = std::exchange(waiting_, {});
      room_.notify_all();
      if (lines.empty()) return;
      lock.unlock();
      const size_t written = std::fwrite(lines.data(), 1, lines.size(), stdout);
      if (std::fflush(stdout) != 0 || written < lines.size()) on_gone_();
      lock.lock();
    }
  }

  static constexpr size_t kMostBytes = 16 << 20;

  Callback<> on_gone_;
  std::mutex mutex_;
  std::condition_variable news_, room_;
  std::string waiting_;
  bool finished_ = false;
  std::thread thread_;
};

/// What came of the records. Acknowledgements come on the client's thread.
class Outcome {
 public:
  Outcome(const StopSignal& stop, const ProduceOptions& options, const Output& output)
      : stop_(stop), print_offsets_(options.print_offsets), json_(output.json) {}

  /// `before`: how many records were sent before this one.
  void OnDelivery(int64_t line_number, int64_t before, const Result<Delivery>& delivery) {
    if (!delivery.ok()) {
      const std::lock_guard lock(mutex_);
      if (failed_++ == 0 || line_number < first_.line_number) {
        first_ = {line_number, before, delivery.error()};
      }
      stop_.Request();  // the rest would hardly fare better, and would come out of order
      return;
    }
    acknowledged_.fetch_add(1, std::memory_order_relaxed);
    if (!print_offsets_) return;
    // PARTITION OFFSET LINE_NUMBER, out at once: a reader may act on it while we go on.
    lines_.Add(json_
                   ? json::Acknowledged(delivery->partition, delivery->offset, line_number)
                   : std::to_string(delivery->partition) + " " + std::to_string(delivery->offset) +
                         " " + std::to_string(line_number) + "\n");
  }

  int64_t acknowledged() const { return acknowledged_.load(std::memory_order_relaxed); }

  /// `all_sent`: the input was read to its end.
  Status Verdict(int64_t sent, bool all_sent) {
    lines_.Finish();
    const std::lock_guard lock(mutex_);
    if (failed_ == 0 && acknowledged_ == sent && all_sent && !stdout_gone_) return {};
    const std::string counts = std::to_string(acknowledged_) + " of the " + std::to_string(sent) +
                               " records sent were acknowledged";
    if (failed_ == 0 && acknowledged_ != sent)
      return Error{ErrorCode::kTimeout, counts + "; the others may have been written"};
    if (stdout_gone_)
      return Error{ErrorCode::kIoError, counts + ", but stdout can't be written to"};
    if (failed_ == 0)
      return Error{ErrorCode::kInternal, counts + "; stopped before the input's end"};
    return Error{first_.error.code, "stopped at line " + std::to_string(first_.line_number) + "; " +
                                        counts + WhichOnes(sent) + ": " + first_.error.message};
  }

 private:
  struct FailedLine {
    int64_t line_number = 0;
    int64_t records_before = 0;
    Error error;
  };

  /// Other partitions may have taken later lines before the failure was known.
  std::string WhichOnes(int64_t sent) const {
    if (acknowledged_ == 0 || acknowledged_ + failed_ != sent) return "";
    const int64_t later = acknowledged_ - first_.records_before;
    return ", all before that line and " + (later == 0 ? "none" : std::to_string(later)) +
           " after it";
  }

  /// The records are safe, but whoever wants their offsets does not get them.
  void OnStdoutGone() {
    stdout_gone_ = true;
    stop_.Request();
  }

  const StopSignal& stop_;
  const bool print_offsets_;
  const bool json_;
  std::atomic<int64_t> acknowledged_ = 0;
  std::atomic<bool> stdout_gone_ = false;
  std::mutex mutex_;
  int64_t failed_ = 0;
  FailedLine first_;  // in the order of the input
  Lines lines_{[this] { OnStdoutGone(); }};
};

/// The topic is there, and so is the partition that was asked for: an empty input must not hide
/// that it is not.
Result<TopicView> FindTopic(const Context& context, const ProduceOptions& options) {
  if (options.partition >= 0) TRY(PartitionsOf(context, options.topic, {options.partition}));
  TRY_ASSIGN(TopicsView view, context.client.DescribeTopics({options.topic}, context.timeout_ms));
  if (!view.topics.empty()) return std::move(view.topics.front());
  return Error{ErrorCode::kUnknownTopic, "there is no topic '" + options.topic + "'"};
}

/// Says what became of the records before input that cannot be read, so that a second run can
/// continue there.
Error AfterProducing(int64_t records, const Error& error) {
  return {error.code,
          error.message + (records == 0 ? " (nothing was produced)"
                                        : " (produced the " + Counted(records, "record") +
                                              " before it, and nothing after)")};
}

Option PartitionerOption(std::string* name) {
  return {.names = "--partitioner",
          .value = "NAME",
          .target = name,
          .help =
              "Where keys go: as by default in Kafka's Java client, in librdkafka (kcat, "
              "confluent-kafka) or in sarama",
          .one_of = {"murmur2_random", "consistent_random", "fnv1a_random"}};
}

Status CheckOptions(const ProduceOptions& options) {
  const int keys = (options.has_key ? 1 : 0) + (options.key_separator.empty() ? 0 : 1) +
                   (options.key_field > 0 ? 1 : 0);
  if (keys > 1) {
    return Error{ErrorCode::kInvalidArgument,
                 "--key, --key-separator and --key-field exclude each other; give one of them"};
  }
  if (options.json && (keys > 0 || options.raw || options.null_values)) {
    return Error{ErrorCode::kInvalidArgument,
                 "with --json each line has its own key and value; leave out --key, "
                 "--key-separator, --key-field, --null-values and --raw"};
  }
  if (options.repartition && (!options.json || options.partition >= 0)) {
    return Error{ErrorCode::kInvalidArgument,
                 "--repartition needs --json and excludes --partition; leave it out"};
  }
  if (options.skip_expired && !options.json) {
    return Error{ErrorCode::kInvalidArgument,
                 "--skip-expired needs --json, since other lines have no timestamps; leave it out"};
  }
  if (!options.values.empty() && !options.file.empty()) {
    return Error{ErrorCode::kInvalidArgument,
                 "--value and a file exclude each other; give one of them"};
  }
  TRY(CheckAtOffsetOptions(options));
  return CheckTransactionOptions(options);
}

ProducerOptions ProducerOptionsFor(const Context& context, const TopicView& topic,
                                   Compression compression) {
  const size_t max_batch_bytes = MaxBatchBytes(topic);
  ProducerOptions options{.compression = compression,
                          .delivery_timeout_ms = context.timeout_ms,
                          .max_block_ms = context.timeout_ms,
                          .max_batch_bytes = max_batch_bytes,
                          .stop_at_failure = true};
  options.batch_bytes = std::min(options.batch_bytes, max_batch_bytes);
  options.buffer_bytes = std::min(kBufferBytes, kBufferedBatches * options.batch_bytes);
  // RecordSource lets through only what fits a request once it is compressed.
  options.max_request_bytes *= kMostExpansion;
  return options;
}

Status CreateMissingTopic(const Context& context, const std::string& topic) {
  if (context.client.DescribeTopics({topic}, context.timeout_ms).ok()) return {};
  const auto created = context.client.CreateTopic({.name = topic}, context.timeout_ms);
  if (created.ok() || created.error().code == ErrorCode::kAlreadyExists) return {};
  return created.error();
}

std::vector<Option> OptionRows(ProduceOptions* options, std::vector<std::string>* key) {
  return {{.names = "--value",
           .value = "V",
           .target = &options->values,
           .help = "A record, in place of a file's lines; may be repeated"},
          {.names = "--json",
           .target = &options->json,
           .help = "Each line is a record as `consume -o json` writes it, with key, headers, "
                   "timestamp and partition; only \"value\" is required"},
          {.names = "--repartition",
           .target = &options->repartition,
           .help = "With --json: place records by key, not in the partition that they name"},
          {.names = "--skip-expired",
           .target = &options->skip_expired,
           .help = "With --json: skip and count the lines that are older than the topic's "
                   "retention.ms. Otherwise the first such line is refused"},
          {.names = "-k,--key", .value = "K", .target = key, .help = "The key of every record"},
          {.names = "--key-separator",
           .value = "S",
           .target = &options->key_separator,
           .help = "The text before the first S of a line is its key, what follows is the value. A "
                   "line without S has no key, and gets a warning; an empty last line is skipped"},
          {.names = "--key-field",
           .value = "N",
           .target = &options->key_field,
           .help = "The Nth word of a line (from 1, separated by blanks) is its key; the value is "
                   "the whole line",
           .at_least = 1},
          {.names = "-H,--header",
           .value = "NAME=VALUE",
           .target = &options->headers,
           .help = "A header of every record; may be repeated"},
          {.names = "--raw",
           .target = &options->raw,
           .help = "Keep every byte of a line, also the byte-order mark and the carriage returns "
                   "that Windows adds to a text"},
          {.names = "--null-values",
           .target = &options->null_values,
           .help = "An empty value becomes null: a tombstone"},
          {.names = "-p,--partition",
           .value = "N",
           .target = &options->partition,
           .help = "Where every record goes",
           .at_least = 0,
           .default_text = "by key; without one, all partitions in turn"},
          PartitionerOption(&options->partitioner),
          {.names = "--compression",
           .value = "NAME",
           .target = &options->compression,
           .help = "Compression of the batches",
           .one_of = CompressionNames()},
          {.names = "--create",
           .target = &options->create,
           .help = "Create the topic if there is none, with one partition"},
          {.names = "--rate",
           .value = "N",
           .target = &options->rate,
           .help = "Records per second",
           .default_text = "as fast as they go"},
          {.names = "--print-offsets",
           .target = &options->print_offsets,
           .help = "Print 'PARTITION OFFSET LINE_NUMBER' as each record is acknowledged; lines "
                   "count from 1"}};
}

}  // namespace

Record RecordOfLine(std::string line, const ProduceOptions& options) {
  Record record;
  if (options.has_key) {
    record.key = options.key;
  } else if (options.key_field > 0) {
    record.key = WordOf(line, options.key_field);
  } else if (!options.key_separator.empty()) {
    const size_t at = line.find(options.key_separator);
    if (at != std::string::npos) {
      record.key = line.substr(0, at);
      line.erase(0, at + options.key_separator.size());
    }
  }
  if (!line.empty() || !options.null_values) record.value = std::move(line);
  return record;
}

Status ProduceCommand(const Context& context, const ProduceOptions& options) {
  TRY(CheckOptions(options));
  TRY_ASSIGN(const Compression compression, CompressionByName(options.compression));
  TRY_ASSIGN(const auto header_map, ParsePairs(options.headers, "--header"));
  TRY_ASSIGN(const Input input, Input::Open(options.file));
  if (options.create) TRY(CreateMissingTopic(context, options.topic));
  TRY_ASSIGN(const TopicView topic, FindTopic(context, options));
  const StopSignal stop;
  Outcome outcome(stop, options, context.output);
  RecordSource records(context, options, topic, HeadersOf(header_map), input.fd(), stop);
  if (options.at_offset >= 0) {
    return ProduceAtOffset(context, options, topic, {records, input.fd(), stop});
  }
  ProducerOptions producer_options = ProducerOptionsFor(context, topic, compression);
  producer_options.partitioner = PartitionerByName(options.partitioner);
  if (options.transaction) {
    return ProduceInTransaction(context, options, producer_options, {records, input.fd(), stop});
  }
  // Not where it would stand among the offsets.
  const bool shares_terminal = options.print_offsets && StdoutIsTerminal();
  Progress progress({.progress = context.output.progress && !shares_terminal});
  Producer producer(context.client, producer_options);
  Pace pace(options.rate);
  const int64_t started_us = NowUs();
  int64_t sent = 0;
  bool all_sent = false;
  Status input_read;
  while (!stop.requested()) {
    Result<std::optional<PlacedRecord>> next = records.Next();
    if (!next.ok()) input_read = next.error();
    if (!next.ok() || !next->has_value()) {
      all_sent = !stop.requested();
      break;
    }
    if (!stop.WaitFor(pace.UntilNextUs())) break;
    PlacedRecord& placed = **next;
    const int64_t line_number = records.line_number();
    const int64_t before = sent++;
    producer.Send(
        options.topic, std::move(placed.record),
        [&outcome, line_number, before](const Result<Delivery>& delivery) {
          outcome.OnDelivery(line_number, before, delivery);
        },
        placed.partition);
    if (progress.Due()) progress.Show(Grouped(outcome.acknowledged()) + " records acknowledged");
  }
  FlushPatiently(producer, context.timeout_ms + kFlushGraceMs);
  progress.Wipe();
  const Status verdict = outcome.Verdict(sent, all_sent);
  producer.Close(0);  // or its destructor would wait again for what is left
  TRY(verdict);
  if (!input_read.ok()) return AfterProducing(sent, input_read.error());
  records.PrintWarnings();
  if (options.print_offsets) return {};
  const double seconds = static_cast<double>(NowUs() - started_us) / 1e6;
  return Answer(
      context,
      json::Produced(options.topic, sent, outcome.acknowledged(), records.skipped(), seconds),
      "produced " + Counted(sent, "record") + " to " + options.topic);
}

Command ProduceRow() {
  const auto options = std::make_shared<ProduceOptions>();
  const auto key = std::make_shared<std::vector<std::string>>();
  std::vector<Option> rows = OptionRows(options.get(), key.get());
  for (Option& row : TransactionOptionRows(options.get())) rows.push_back(std::move(row));
  rows.push_back(AtOffsetOption(options.get()));
  return {
      .name = "produce",
      .about = "Append records, one a line; exits with 0 only if all were acknowledged",
      .more =
          "An acknowledged record is synced to the disks of a majority of its partition's "
          "replicas. Records with one key go to one partition, by --partitioner, and "
          "keep their order. A tombstone for a compacted topic goes to every partition that holds "
          "its key, unless its line or --partition names one, or --repartition is given; for that "
          "the topic is read once. Batches fit the topic's max.message.bytes; a record that is "
          "larger is compressed. The first record that is refused, or not acknowledged within "
          "--timeout, ends "
          "the command, which names its line.",
      .arguments = {TopicArgument(&options->topic),
                    {.names = "FILE",
                     .target = &options->file,
                     .help = "Where the lines come from",
                     .default_text = "stdin",
                     .completion = Completion::kFiles}},
      .options = std::move(rows),
      .examples = {{"The lines of a file", "jangada produce events events.txt"},
                   {"Keys before a colon", "jangada produce logins --key-separator : <logins.txt"},
                   {"One record", "jangada produce events --key alice --value 'logged in'"},
                   {"A whole file or nothing", "jangada produce events events.txt --transaction"},
                   {"Restore what `consume -o json` wrote",
                    "jangada produce events --json events.jsonl"}},
      .json =
          R"({"topic": "string", "sent": "integer", "acknowledged": "integer", "skipped": "integer",
 "seconds": "number"}
# with --print-offsets, a line for each record in place of that:
{"partition": "integer", "offset": "integer", "line": "integer"}
# with --at-offset:
{"topic": "string", "partition": "integer", "appended": "boolean", "end_offset": "integer"})",
      .also = {"publish", "pub", "send", "write", "put"},
      .run = [options, key](const Context& context) {
        options->has_key = !key->empty();
        if (options->has_key) options->key = key->back();
        return ProduceCommand(context, *options);
      }};
}

}  // namespace jangada::client
