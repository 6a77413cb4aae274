// jangada mirror run: the mirroring process. This thread follows the topics and shows the progress;
// the lanes copy the records, and one more thread the groups' offsets.
#include <algorithm>
#include <iostream>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "base/invalid.h"
#include "base/printable.h"
#include "client/cli/mirror/mirror_command.h"
#include "client/cli/parser/values.h"
#include "client/cli/stop_signal.h"
#include "client/mirror/group_follower.h"
#include "client/mirror/topic_follower.h"

namespace jangada::client {
namespace {

constexpr int64_t kMirrorTickUs = 200'000;
constexpr int64_t kFollowTopicsEveryUs = 5'000'000;
constexpr int64_t kLogProgressEveryUs = 30'000'000;

struct RunOptions {
  MirrorOptions mirror;
  std::vector<std::string> from;
  int32_t replicas = 0;
};

Result<std::map<TopicPartition, int64_t>> ParseFrom(const std::vector<std::string>& values) {
  TRY_ASSIGN(const auto pairs, ParsePairs(values, "--from"));
  std::map<TopicPartition, int64_t> from;
  for (const auto& [place, text] : pairs) {
    const std::vector<std::string> parts = SplitAt(place, '/');
    const int64_t partition = parts.size() == 2 ? ParseInteger(parts.back()).value_or(-1) : -1;
    const int64_t offset = ParseInteger(text).value_or(-1);
    if (partition < 0 || partition > INT32_MAX || offset < 0) {
      return Invalid("--from takes TOPIC/PARTITION=OFFSET, such as orders/0=1500");
    }
    from[{parts.front(), static_cast<int32_t>(partition)}] = offset;
  }
  return from;
}

/// The log on stderr, and the progress of the first copy. Any thread.
class MirrorScreen {
 public:
  explicit MirrorScreen(const Output& output) : bar_(output), has_bar_(output.progress) {}

  void Log(const std::string& line) {
    const std::lock_guard lock(mutex_);
    bar_.Wipe();
    std::cerr << TimeText(WallNowUs() / 1000) + " " + Printable(line) + "\n";
  }

  /// The first copy ends when each partition has reached the end that its source had at first.
  void ShowFirstCopy(const std::vector<mirror::PartitionNews>& all) {
    int64_t done = 0;
    int64_t total = 0;
    int64_t stopped = 0;
    bool is_known = !all.empty();
    bool is_complete = is_known;
    for (const auto& [where, mirror_id, progress, idle_us, offsets_us] : all) {
      if (!progress.stop_reason.empty()) {
        ++stopped;
        continue;
      }
      if (progress.source_end >= 0) goals_.emplace(where, progress.source_end);
      is_known = is_known && progress.end_offset >= 0;
      is_complete = is_complete && is_known && progress.end_offset >= goals_[where];
      done += std::max<int64_t>(progress.end_offset - progress.start_offset, 0);
      total += std::max<int64_t>(progress.source_end - progress.start_offset, 0);
    }
    has_caught_up_ = is_complete && stopped < std::ssize(all);
    if (has_caught_up_) {
      goals_.clear();
      return Log("caught up with " + Counted(total, "record") + " in " +
                 Counted(std::ssize(all) - stopped, "partition") + "; following the source");
    }
    if (is_complete) return;
    const std::string line = ProgressLine(done, total, is_known);
    if (!has_bar_ && NowUs() >= log_at_us_) {
      log_at_us_ = NowUs() + kLogProgressEveryUs;
      return Log(line);
    }
    const std::lock_guard lock(mutex_);
    if (bar_.Due()) bar_.Show(ProgressBar(done, total) + " " + line);
  }
  bool has_caught_up() const { return has_caught_up_; }

 private:
  /// The time left follows from how fast the backlog has shrunk, since the source grows too.
  std::string ProgressLine(int64_t done, int64_t total, bool is_known) {
    std::string line = "copied " + Grouped(done) + " of " + Counted(total, "record");
    const int64_t left = total - done;
    if (!is_known || left >= most_left_) {
      most_left_ = left;
      most_left_us_ = NowUs();
      return line;
    }
    const double ms_per_record =
        static_cast<double>(NowUs() - most_left_us_) / 1e3 / static_cast<double>(most_left_ - left);
    constexpr double kLongestMs = 1e12;
    return line + ", " +
           AgeText(static_cast<int64_t>(
               std::min(ms_per_record * static_cast<double>(left), kLongestMs))) +
           " left";
  }

  std::mutex mutex_;
  Progress bar_;  // under mutex_
  // Of the command's thread.
  const bool has_bar_;
  bool has_caught_up_ = false;
  std::map<TopicPartition, int64_t> goals_;
  int64_t most_left_ = 0;
  int64_t most_left_us_ = 0;
  int64_t log_at_us_ = NowUs() + kLogProgressEveryUs;
};

/// What is wrong from the start is the caller's to mend; what goes wrong later is waited out.
Status FollowFirst(mirror::TopicFollower& topics, const MirrorOptions& options,
                   MirrorScreen& screen) {
  TRY(topics.FollowTopics());
  if (topics.followed() > 0) return {};
  if (topics.refusals().empty()) {
    screen.Log(NoneMatches("topic of the source", options).message + "; waiting for one");
    return {};
  }
  const auto is_denied = [](const auto& one) {
    return one.second.error.code == ErrorCode::kPermissionDenied ||
           one.second.error.code == ErrorCode::kInvalidArgument;
  };
  if (!std::ranges::all_of(topics.refusals(), is_denied)) return {};
  const auto& [topic, refusal] = *topics.refusals().begin();
  return Error{refusal.error.code,
               "no topic can be mirrored; " + topic + ": " + refusal.error.message};
}

/// A process that is started again, also with another --exclude, replaces its former report.
uint64_t ProcessId(const MirrorSetup& setup, const MirrorOptions& options) {
  const HostPort& source = setup.source.bootstrap.front();
  return std::hash<std::string>()(source.host + "\n" + std::to_string(source.port) + "\n" +
                                  options.topics + "\n" + options.groups);
}

/// To the cluster, for its status.
void ReportOmissions(const mirror::Target& target, uint64_t process, mirror::Omissions omissions,
                     mirror::Notices& notices) {
  const Status reported = target.Report(process, std::move(omissions));
  notices.Say("report", reported.ok() || mirror::IsPassing(reported.error().code)
                            ? ""
                            : "status cannot show what is not copied: " + reported.error().message);
}

Status RunMirror(const Context& context, const RunOptions& options) {
  TRY_ASSIGN(auto from, ParseFrom(options.from));
  TRY_ASSIGN(const MirrorSetup setup, MirrorSetup::Make(context, options.mirror));
  MirrorScreen screen(context.output);
  mirror::Notices notices([&screen](const std::string& line) { screen.Log(line); });
  mirror::CopyTable table(std::move(from));
  mirror::Stop stop;
  const mirror::MirrorParts parts{setup.source, setup.target, setup.topics,
                                  setup.groups, table,        stop};
  mirror::TopicFollower topics(parts, options.replicas, &notices);
  TRY(FollowFirst(topics, options.mirror, screen));

  const StopSignal signal;
  const std::jthread watcher([&] {
    while (signal.WaitFor(kLogProgressEveryUs)) {
    }
    stop.Request();
  });
  std::optional<mirror::GroupFollower> groups;
  if (!options.mirror.groups.empty())
    groups.emplace(parts, /*wants_all=*/options.mirror.groups == MirrorOptions().groups);
  const auto try_report = [&] {
    const bool knows_groups = !groups || groups->HasResult();
    mirror::Omissions omissions{.topics = topics.ListOmissions(), .groups = {}};
    if (groups) groups->AddOmissions(omissions);
    notices.SayOnce(omissions);
    // Before the groups are read, a report would wipe the faults that a former process has found.
    if (!knows_groups) return false;
    ReportOmissions(setup.target, ProcessId(setup, options.mirror), std::move(omissions), notices);
    return true;
  };
  topics.ReportStops({});
  bool is_report_due = !try_report();
  std::map<std::pair<int32_t, int>, mirror::CopyLane> lanes;
  int64_t follow_at_us = NowUs() + kFollowTopicsEveryUs;
  do {
    for (const auto& [broker, address] : table.brokers()) {
      for (int lane = 0; lane < mirror::CopyTable::kLanesPerBroker; ++lane)
        lanes.try_emplace({broker, lane}, parts, broker, lane);
    }
    if (topics.has_more() || NowUs() >= follow_at_us) {
      const Status followed = topics.FollowTopics();
      if (stop.requested()) break;
      notices.Say("topics", followed.ok() ? "" : followed.error().message + "; trying again");
      topics.ReportStops(followed);
      is_report_due = true;
      follow_at_us = NowUs() + kFollowTopicsEveryUs;
    } else if (table.TakeWishForLeaders()) {
      std::ignore = topics.FollowLeaders();  // what lasts is told by the next FollowTopics
    }
    if (is_report_due && try_report()) is_report_due = false;
    if (!screen.has_caught_up() && !topics.has_more()) screen.ShowFirstCopy(table.News());
  } while (stop.Pause(kMirrorTickUs));
  return {};
}

}  // namespace

Command MirrorRunRow() {
  const auto options = std::make_shared<RunOptions>();
  return {
      .name = "run",
      .about =
          "Copy topics, their settings and their groups' offsets, and follow them until stopped",
      .more =
          "Every committed record gets the offset that it has at the source. The topics are "
          "created here as "
          "mirrors, which refuse producers until they are promoted. The process keeps no state and "
          "never "
          "writes to the source: it may be killed, and a second one does no harm. A partition "
          "whose source "
          "has diverged is stopped, and `jangada mirror status` says why.",
      .options =
          {SourceOption(&options->mirror),
           TopicsOption(&options->mirror),
           ExcludeOption(&options->mirror),
           GroupsOption(&options->mirror),
           {.names = "--replicas",
            .value = "N",
            .target = &options->replicas,
            .help = "Replicas of the topics that it creates",
            .at_least = 1,
            .default_text = "3, or the number of nodes if that is less"},
           {.names = "--from",
            .value = "TOPIC/PARTITION=OFFSET",
            .target = &options->from,
            .help =
                "The copy begins there, and drops earlier records that it has: for a batch that "
                "cannot be mirrored; may be repeated"}},
      .examples = {{"Two topics",
                    "jangada mirror run --source kafka.properties --topics orders,customers"},
                   {"All that begin with shop.",
                    "jangada mirror run --source kafka.properties --topics 'shop[.].*'"}},
      .also = {"start", "follow", "copy"},
      .run = [options](const Context& context) { return RunMirror(context, *options); }};
}

}  // namespace jangada::client
