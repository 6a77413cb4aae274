// bank_client: the chaos lab's workload of transactions, through both APIs at once. Tellers move
// money: each transfer is a debit and a credit in the ledger, in the partitions of its accounts.
// Clerks copy each entry of the ledger to a statement, and commit their offsets with it. A third of
// all transactions is aborted. Each teller and clerk has a thread; bank_check.py describes and
// judges the history that they write.
//
// It is steered as chaos_client is, and has the same exit codes. After `finish` each teller leaves
// a transaction open for its time-out, the clerks work to the end, and both APIs read everything.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <atomic>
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

constexpr const char* kLedger = "chaos-ledger";
constexpr const char* kStatements = "chaos-statements";
constexpr uint64_t kAccounts = 10'000;
constexpr int kTellersPerApi = 2;
constexpr int kMostTransfers = 5;       // in one transaction
constexpr uint64_t kCrashOnceIn = 200;  // transactions
constexpr int64_t kFinishMs = 90'000;   // for each step at the end
constexpr std::chrono::milliseconds kPause{100};

struct Options {
  std::string kafka;
  std::vector<std::string> grpc;
  int32_t partitions = 12;
  std::string history;
  double rate = 300;
  uint64_t seed = 1;
};

/// What the threads share.
struct Bank {
  explicit Bank(const Options& its_options) : options(its_options), file(options.history) {}

  template <class... Words>
  void Note(const Words&... words) {
    const std::lock_guard lock(mutex);
    ((file << words << ' '), ...) << std::endl;
  }

  void NoteSeen(const std::string& reader, const char* topic, const std::vector<SeenRecord>& seen) {
    for (const SeenRecord& one : seen) {
      Note("seen", reader, topic, one.partition, one.offset, one.value);
    }
    counts.polled += std::ssize(seen);
  }

  const Options& options;
  Counts counts;
  std::atomic<int64_t> last_transaction = 0;
  std::atomic<bool> closing = false;  // tellers stop
  std::atomic<bool> closed = false;   // clerks stop
  std::atomic<bool> misread = false;
  std::mutex mutex;
  std::ofstream file;  // under mutex
};

/// The transactions of one transactional id, as the history is told of them.
class Desk {
 public:
  Desk(Bank& bank, BankApi& api, const std::string& name, uint64_t seed)
      : bank_(bank), api_(api), id_(api.name() + "-" + name), random_(seed) {}

  /// False: there is no writer now.
  bool Prepare() {
    if (writer_ != nullptr && !crashed_ && writer_->usable()) return true;
    // The successor comes first, so that it is the cluster that aborts what is open.
    writer_ = api_.NewWriter(id_);
    crashed_ = false;
    if (writer_ == nullptr) std::this_thread::sleep_for(kPause);
    return writer_ != nullptr;
  }

  void Begin() {
    number_ = ++bank_.last_transaction;
    entries_ = 0;
    bank_.Note("begin", number_, api_.name());
  }

  void Write(const char* topic, int32_t partition, const std::string& text) {
    const std::string value =
        std::to_string(number_) + "." + std::to_string(entries_++) + "," + text;
    bank_.Note("write", topic, partition, value);
    ++bank_.counts.sent;
    writer_->Send(topic, partition, std::nullopt, value);
  }

  Fate End() {
    if (random_.Below(kCrashOnceIn) == 0) return Abandon();
    if (random_.Below(3) != 0) return Ended(writer_->Commit());
    if (random_.Below(4) != 0) writer_->Flush();  // else the abort races with the records
    writer_->Abort();
    return Ended(Fate::kAborted);
  }

  /// Leaves the transaction open, as a program that dies.
  Fate Abandon() {
    writer_->Flush();
    crashed_ = true;
    return Ended(Fate::kAborted);
  }

  BankWriter& writer() { return *writer_; }
  Random& random() { return random_; }

 private:
  Fate Ended(Fate fate) {
    const auto tell = [this](const char* word, std::atomic<int64_t>& count) {
      bank_.Note("end", number_, word);
      count += entries_;
    };
    switch (fate) {
      case Fate::kCommitted: tell("committed", bank_.counts.acked); break;
      case Fate::kAborted: tell("aborted", bank_.counts.failed); break;
      case Fate::kUnknown: tell("unknown", bank_.counts.unknown); break;
    }
    return fate;
  }

  Bank& bank_;
  BankApi& api_;
  const std::string id_;
  Random random_;
  std::unique_ptr<BankWriter> writer_;
  bool crashed_ = false;
  int64_t number_ = 0;
  int64_t entries_ = 0;
};

void WriteTransfers(const Options& options, Desk& desk) {
  Random& random = desk.random();
  desk.Begin();
  for (uint64_t left = 1 + random.Below(kMostTransfers); left > 0; --left) {
    const auto cents = static_cast<int64_t>(1 + random.Below(100'000));
    for (const int64_t change : {-cents, cents}) {
      const auto account = static_cast<int32_t>(random.Below(kAccounts));
      desk.Write(kLedger, account % options.partitions,
                 std::to_string(account) + "," + std::to_string(change));
    }
  }
}

void RunTeller(Bank& bank, Desk& desk) {
  // A transaction has kMostTransfers + 1 entries on average.
  const std::chrono::duration<double> interval(2 * kTellersPerApi * (kMostTransfers + 1) /
                                               bank.options.rate);
  while (!bank.closing) {
    const auto next = std::chrono::steady_clock::now() + interval;
    if (!desk.Prepare()) continue;
    WriteTransfers(bank.options, desk);
    desk.End();
    std::this_thread::sleep_until(next);
  }
  if (!desk.Prepare()) return;
  WriteTransfers(bank.options, desk);
  desk.Abandon();
}

/// Copies some partitions of the ledger. After anything but a commit it goes on where the cluster
/// says that its group is.
class Clerk {
 public:
  Clerk(Bank& bank, BankApi& api, Offsets partitions, uint64_t seed)
      : bank_(bank),
        name_("clerk-" + api.name()),
        partitions_(std::move(partitions)),
        desk_(bank, api, "clerk", seed),
        reader_(api.NewReader(kLedger)) {}

  void Run() {
    bool in_place = false;
    while (!bank_.closed && !bank_.misread) {
      if (!desk_.Prepare()) continue;
      in_place = (in_place || Rewind()) && CopySome();
    }
  }

  /// Any thread.
  bool HasCopied(const Offsets& ends) {
    const std::lock_guard lock(mutex_);
    return std::ranges::all_of(
        partitions_, [&](const auto& one) { return copied_[one.first] >= ends.at(one.first); });
  }

  /// REQUIRES: Run has ended.
  bool NoteOffsets() {
    const std::optional<Offsets> committed = reader_->Committed(partitions_);
    if (!committed.has_value()) return false;
    for (const auto& [partition, offset] : *committed) bank_.Note("offset", partition, offset);
    return true;
  }

 private:
  bool Rewind() {
    const std::optional<Offsets> committed = reader_->Committed(partitions_);
    if (committed.has_value()) reader_->ReadFrom(*committed);
    if (!committed.has_value()) std::this_thread::sleep_for(kPause);
    return committed.has_value();
  }

  /// False: what was read is not known to be committed.
  bool CopySome() {
    const auto seen = reader_->Poll();
    if (!seen.has_value()) {
      bank_.misread = true;
      return false;
    }
    bank_.NoteSeen(name_, kLedger, *seen);
    if (!seen->empty()) {
      desk_.Begin();
      Offsets next;
      for (const SeenRecord& record : *seen) {
        desk_.Write(kStatements, record.partition, record.value);
        next[record.partition] = record.offset + 1;
      }
      desk_.writer().AddOffsets(kLedger, next);
      if (desk_.End() != Fate::kCommitted) return false;
    }
    const std::lock_guard lock(mutex_);
    copied_ = reader_->Positions();
    return true;
  }

  Bank& bank_;
  const std::string name_;
  const Offsets partitions_;
  Desk desk_;
  const std::unique_ptr<BankReader> reader_;
  std::mutex mutex_;
  Offsets copied_;  // under mutex_
};

/// Repeats until `done`. False: it was not after a long time.
template <class Done>
bool Within(const std::string& what, Done done) {
  const int64_t deadline = MonotonicMs() + kFinishMs;
  while (!done()) {
    if (MonotonicMs() > deadline) {
      std::cerr << "waited in vain for " + what + "\n";
      return false;
    }
    std::this_thread::sleep_for(kPause);
  }
  return true;
}

/// Waits until no transaction is open in the topic, and tells the history how it ends in any case.
std::optional<Offsets> AwaitStableEnds(Bank& bank, client::Client& client, const char* topic) {
  std::vector<client::OffsetQuery> queries;
  for (int32_t partition = 0; partition < bank.options.partitions; ++partition) {
    queries.push_back({.where = {topic, partition}, .at = client::OffsetQuery::At::kLatest});
  }
  std::vector<client::OffsetAnswer> ends;
  const bool stable = Within(std::string("the transactions of ") + topic + " to end", [&] {
    const auto answers = client.ListOffsets(queries, kBankCallMs);
    if (answers.ok()) ends = *answers;
    return answers.ok() && std::ranges::all_of(ends, [](const client::OffsetAnswer& end) {
             return end.last_stable_offset == end.offset;
           });
  });
  Offsets offsets;
  for (size_t i = 0; i < ends.size(); ++i) {
    bank.Note("ends", topic, i, ends[i].last_stable_offset, ends[i].offset);
    offsets[static_cast<int32_t>(i)] = ends[i].offset;
  }
  return stable ? std::optional(offsets) : std::nullopt;
}

bool ReadEverything(Bank& bank, BankApi& api, const char* topic, const Offsets& ends) {
  const std::unique_ptr<BankReader> reader = api.NewReader(topic);
  Offsets starts = ends;
  for (auto& [partition, offset] : starts) offset = 0;
  reader->ReadFrom(starts);
  return Within(api.name() + " to read " + topic, [&] {
    auto seen = reader->Poll();
    for (; seen.has_value() && !seen->empty(); seen = reader->Poll()) {
      bank.NoteSeen("last-" + api.name(), topic, *seen);
    }
    if (!seen.has_value()) bank.misread = true;
    Offsets positions = reader->Positions();
    return bank.misread || std::ranges::all_of(ends, [&](const auto& end) {
             return positions[end.first] >= end.second;
           });
  });
}

int Run(Bank& bank, client::Client& client) {
  const Progress progress(bank.counts);
  const std::array apis = {MakeGrpcBankApi(client), MakeKafkaBankApi(bank.options.kafka)};
  Random seeds(bank.options.seed);
  std::vector<std::unique_ptr<Desk>> desks;
  std::vector<std::unique_ptr<Clerk>> clerks;
  std::vector<std::thread> telling, copying;
  for (const auto& api : apis) {
    for (int i = 0; i < kTellersPerApi; ++i) {
      desks.push_back(
          std::make_unique<Desk>(bank, *api, "teller-" + std::to_string(i), seeds.Next()));
      telling.emplace_back([&bank, desk = desks.back().get()] { RunTeller(bank, *desk); });
    }
    Offsets own;
    for (auto i = static_cast<int32_t>(clerks.size()); i < bank.options.partitions; i += 2)
      own[i] = 0;
    clerks.push_back(std::make_unique<Clerk>(bank, *api, own, seeds.Next()));
    copying.emplace_back([clerk = clerks.back().get()] { clerk->Run(); });
  }
  for (std::string line; std::getline(std::cin, line) && line != "finish";) {
  }
  bank.closing = true;
  for (std::thread& thread : telling) thread.join();
  const std::optional<Offsets> ledger = AwaitStableEnds(bank, client, kLedger);
  bool well = ledger.has_value() && Within("the clerks to reach the end", [&] {
                return bank.misread || std::ranges::all_of(clerks, [&](const auto& clerk) {
                         return clerk->HasCopied(*ledger);
                       });
              });
  bank.closed = true;
  for (std::thread& thread : copying) thread.join();
  const std::optional<Offsets> statements = AwaitStableEnds(bank, client, kStatements);
  for (const auto& clerk : clerks) {
    well = well && Within("the offsets of a group", [&] { return clerk->NoteOffsets(); });
  }
  for (const auto& api : apis) {
    well = well && ledger.has_value() && ReadEverything(bank, *api, kLedger, *ledger) &&
           statements.has_value() && ReadEverything(bank, *api, kStatements, *statements);
  }
  if (bank.misread) return 3;
  if (well) bank.Note("finished");
  return well ? 0 : 1;
}

}  // namespace
}  // namespace jangada::chaos

int main(int argc, char** argv) {
  jangada::chaos::Options options;
  CLI::App app("The bank workload of the chaos lab; steered through stdin", "bank_client");
  app.add_option("--kafka", options.kafka, "Nodes: HOST:PORT[,HOST:PORT...]")->required();
  app.add_option("--grpc", options.grpc, "The same nodes' gRPC ports")->delimiter(',')->required();
  app.add_option("--partitions", options.partitions)->check(CLI::Range(2, 1000));
  app.add_option("--history", options.history, "File for the history")->required();
  app.add_option("--rate", options.rate, "Entries of the ledger a second")
      ->check(CLI::PositiveNumber);
  app.add_option("--seed", options.seed);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  jangada::chaos::Bank bank(options);
  const auto client = jangada::client::Client::Make({.bootstrap = options.grpc});
  if (!client.ok()) std::cerr << client.error().message << "\n";
  const int code = client.ok() && bank.file.good() ? jangada::chaos::Run(bank, **client) : 2;
  if (bank.file.good()) return code;
  std::cerr << "cannot write " << options.history << "\n";
  return 2;
}
