// compact_client: the chaos lab's workload of a compacted topic, through both APIs at once. Each
// writer has keys of its own, which it sets and deletes in transactions; a third of those is
// aborted. Some keys are deleted once and for good. Readers go through the topic from its beginning
// again and again. compact_check.py describes and judges the history that they write.
//
// It is steered as chaos_client is, and has the same exit codes.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <atomic>
#include <deque>
#include <fstream>
#include <iostream>
#include <mutex>
#include <thread>

#include "base/random.h"
#include "tests/chaos/bank_grpc.h"
#include "tests/chaos/bank_kafka.h"
#include "tests/chaos/progress.h"

namespace jangada::chaos {
namespace {

constexpr const char* kTopic = "chaos-compacted";
constexpr int kWritersPerApi = 2;
constexpr uint64_t kHotKeys = 20;       // of each writer
constexpr uint64_t kWarmKeys = 400;     // likewise
constexpr size_t kMostMortals = 200;    // keys of a writer that wait to be deleted for good
constexpr uint64_t kMostWrites = 23;    // in one transaction
constexpr uint64_t kCrashOnceIn = 200;  // transactions
constexpr size_t kLargeValue = 5000;    // it lies in a segment
constexpr int64_t kFinishMs = 90'000;
constexpr std::chrono::milliseconds kPause{100};
constexpr std::chrono::seconds kBetweenPasses{2};

struct Options {
  std::string kafka;
  std::vector<std::string> grpc;
  int32_t partitions = 6;
  std::string history;
  double rate = 300;
  uint64_t seed = 1;
};

/// What the threads share.
struct Shared {
  explicit Shared(const Options& its_options) : options(its_options), file(options.history) {}

  template <class... Words>
  void Note(const Words&... words) {
    const std::lock_guard lock(mutex);
    ((file << words << ' '), ...) << '\n';
  }

  const Options& options;
  Counts counts;
  std::atomic<int64_t> last_transaction = 0;
  std::atomic<int64_t> last_pass = 0;
  std::atomic<bool> closing = false;
  std::atomic<bool> misread = false;
  std::mutex mutex;
  std::ofstream file;  // under mutex
};

class KeyWriter {
 public:
  KeyWriter(Shared& shared, BankApi& api, int number, uint64_t seed)
      : shared_(shared), api_(api), id_(api.name() + std::to_string(number)), random_(seed) {}

  void Run() {
    const std::chrono::duration<double> interval(kWritersPerApi * (kMostWrites + 1) /
                                                 shared_.options.rate);
    while (!shared_.closing) {
      const auto next = std::chrono::steady_clock::now() + interval;
      // The successor comes first, so that it is the cluster that aborts what is open.
      if (writer_ == nullptr || crashed_ || !writer_->usable()) writer_ = api_.NewWriter(id_);
      if (writer_ != nullptr) Transact();
      std::this_thread::sleep_until(next);
    }
  }

 private:
  void Transact() {
    number_ = ++shared_.last_transaction;
    writes_ = 0;
    shared_.Note("begin", number_, api_.name());
    std::vector<uint64_t> deleted;
    for (uint64_t left = random_.Between(1, kMostWrites); left > 0; --left) {
      const uint64_t dice = random_.Below(10);
      if (dice == 0 && random_.Below(kMostMortals) < mortals_.size()) {
        deleted.push_back(mortals_.front());
        mortals_.pop_front();
        Write(deleted.back(), /*deletes=*/true);
      } else if (dice == 0) {
        mortals_.push_back(next_mortal_++);
        Write(mortals_.back(), /*deletes=*/false);
      } else {
        Write(random_.Below(dice < 3 ? kWarmKeys : kHotKeys), random_.Chance(1, 5));
      }
    }
    const Fate fate = End();
    const auto tell = [this](const char* word, std::atomic<int64_t>& count) {
      shared_.Note("end", number_, word);
      count += writes_;
    };
    switch (fate) {
      case Fate::kCommitted: return tell("committed", shared_.counts.acked);
      case Fate::kAborted: tell("aborted", shared_.counts.failed); break;
      case Fate::kUnknown: tell("unknown", shared_.counts.unknown); break;
    }
    mortals_.insert(mortals_.begin(), deleted.begin(), deleted.end());
  }

  void Write(uint64_t key_number, bool deletes) {
    const std::string key = id_ + "-" + std::to_string(key_number);
    const auto partition = static_cast<int32_t>(key_number % shared_.options.partitions);
    const std::string name = std::to_string(number_) + "." + std::to_string(writes_++);
    shared_.Note("write", number_, partition, key, deletes ? "-" : name);
    ++shared_.counts.sent;
    const std::string padding(random_.Chance(1, 8) ? kLargeValue : random_.Below(200), 'x');
    writer_->Send(kTopic, partition, key,
                  deletes ? std::nullopt : std::optional(name + "," + padding));
  }

  Fate End() {
    crashed_ = random_.Chance(1, kCrashOnceIn);
    if (!crashed_ && random_.Chance(2, 3)) return writer_->Commit();
    if (crashed_ || random_.Chance(3, 4)) writer_->Flush();  // else the abort races with them
    if (!crashed_) writer_->Abort();
    return Fate::kAborted;
  }

  Shared& shared_;
  BankApi& api_;
  const std::string id_;
  Random random_;
  std::unique_ptr<BankWriter> writer_;
  bool crashed_ = false;  // it has left its transaction open, as a program that dies
  int64_t number_ = 0;
  int64_t writes_ = 0;
  std::deque<uint64_t> mortals_;
  uint64_t next_mortal_ = kWarmKeys;
};

/// nullopt: there was no answer, or `settled` is asked for and a transaction is open.
std::optional<Offsets> StableEnds(const Options& options, client::Client& client, bool settled) {
  std::vector<client::OffsetQuery> queries;
  for (int32_t partition = 0; partition < options.partitions; ++partition) {
    queries.push_back({.where = {kTopic, partition}, .at = client::OffsetQuery::At::kLatest});
  }
  const auto answers = client.ListOffsets(queries, kBankCallMs);
  if (!answers.ok()) return std::nullopt;
  Offsets ends;
  for (const client::OffsetAnswer& end : *answers) {
    if (settled && end.last_stable_offset != end.offset) return std::nullopt;
    ends.emplace(static_cast<int32_t>(ends.size()), end.last_stable_offset);
  }
  return ends;
}

/// Reads from the beginning to `ends`. False: `gives_up` said so first, or reading has failed.
template <class GivesUp>
bool Pass(Shared& shared, BankApi& api, const Offsets& ends, const char* kind, GivesUp gives_up) {
  const int64_t number = ++shared.last_pass;
  shared.Note("pass", number, api.name(), kind);
  const std::unique_ptr<BankReader> reader = api.NewReader(kTopic);
  Offsets positions = ends;
  for (auto& [partition, offset] : positions) offset = 0;
  reader->ReadFrom(positions);
  while (std::ranges::any_of(ends, [&](auto end) { return positions[end.first] < end.second; })) {
    const auto seen = reader->Poll();
    if (!seen.has_value()) shared.misread = true;
    if (!seen.has_value() || gives_up()) return false;
    for (const SeenRecord& one : *seen) {
      shared.Note("seen", number, one.partition, one.offset, one.key,
                  one.value.empty() ? "-" : one.value.substr(0, one.value.find(',')));
    }
    shared.counts.polled += std::ssize(*seen);
    positions = reader->Positions();
  }
  for (const auto& [partition, offset] : ends) shared.Note("reached", number, partition, offset);
  return true;
}

void KeepReading(Shared& shared, BankApi& api, client::Client& client) {
  while (!shared.closing && !shared.misread) {
    if (const std::optional<Offsets> ends = StableEnds(shared.options, client, false)) {
      Pass(shared, api, *ends, "meanwhile", [&shared] { return shared.closing.load(); });
    }
    std::this_thread::sleep_for(kBetweenPasses);
  }
}

int Run(Shared& shared, client::Client& client) {
  const Progress progress(shared.counts);
  const std::array apis = {MakeGrpcBankApi(client), MakeKafkaBankApi(shared.options.kafka)};
  Random seeds(shared.options.seed);
  std::vector<std::thread> threads;
  for (const auto& api : apis) {
    for (int i = 0; i < kWritersPerApi; ++i) {
      threads.emplace_back(
          [&shared, &api, i, seed = seeds.Next()] { KeyWriter(shared, *api, i, seed).Run(); });
    }
    threads.emplace_back([&shared, &api, &client] { KeepReading(shared, *api, client); });
  }
  for (std::string line; std::getline(std::cin, line) && line != "finish";) {
  }
  shared.closing = true;
  for (std::thread& thread : threads) thread.join();
  const int64_t deadline = MonotonicMs() + kFinishMs;
  const auto is_late = [deadline] { return MonotonicMs() > deadline; };
  std::optional<Offsets> ends;
  while (!ends.has_value() && !is_late()) {
    std::this_thread::sleep_for(kPause);
    ends = StableEnds(shared.options, client, /*settled=*/true);
  }
  bool well = true;
  for (const auto& api : apis) {
    well = well && ends.has_value() && Pass(shared, *api, *ends, "last", is_late);
  }
  if (shared.misread) return 3;
  if (well) shared.Note("finished");
  if (!well) std::cerr << "waited in vain for the transactions to end, or to read everything\n";
  return well ? 0 : 1;
}

}  // namespace
}  // namespace jangada::chaos

int main(int argc, char** argv) {
  jangada::chaos::Options options;
  CLI::App app("The chaos lab's workload of a compacted topic; steered through stdin",
               "compact_client");
  app.add_option("--kafka", options.kafka, "Nodes: HOST:PORT[,HOST:PORT...]")->required();
  app.add_option("--grpc", options.grpc, "The same nodes' gRPC ports")->delimiter(',')->required();
  app.add_option("--partitions", options.partitions)->check(CLI::Range(1, 1000));
  app.add_option("--history", options.history, "File for the history")->required();
  app.add_option("--rate", options.rate, "Records a second")->check(CLI::PositiveNumber);
  app.add_option("--seed", options.seed);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  jangada::chaos::Shared shared(options);
  const auto client = jangada::client::Client::Make({.bootstrap = options.grpc});
  if (!client.ok()) std::cerr << client.error().message << "\n";
  const int code = client.ok() && shared.file.good() ? jangada::chaos::Run(shared, **client) : 2;
  if (shared.file.flush().good()) return code;
  std::cerr << "cannot write " << options.history << "\n";
  return 2;
}
