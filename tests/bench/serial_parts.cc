// The parts of a node that more cores do not speed up, each by itself and saturated: its processor
// time for a small request and for a GB, and the ceiling that follows. A cluster on few cores never
// gathers as much for one sync or one frame as a large node does, so it cannot show these.
#include <spdlog/spdlog.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <atomic>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <latch>
#include <mutex>
#include <semaphore>
#include <thread>

#include "base/crc32c.h"
#include "base/random.h"
#include "base/thread_executor.h"
#include "server/peer/peer_transport.h"
#include "storage/record_batch/record_batch.h"
#include "storage/rocks/rocks_log_store.h"

namespace jangada {
namespace {

/// Each of 16 cores has four busy partitions.
constexpr uint64_t kGroups = 64;
constexpr double kMega = 1e6;
constexpr double kGiga = 1e9;

/// What a group gathers in one turn of its shard, and how many groups share a sync or a frame.
struct Load {
  size_t entry_bytes;
  size_t entries;
  size_t groups;
  size_t rounds;

  double count() const { return static_cast<double>(entries * groups * rounds); }
  double gigabytes() const { return count() * static_cast<double>(entry_bytes) / kGiga; }
};
/// A round is what comes in 2 ms at 500,000 requests a second, or in 4 ms at 2 GB/s.
constexpr Load kSmall{.entry_bytes = 270, .entries = 16, .groups = kGroups, .rounds = 1'500};
constexpr Load kLarge{.entry_bytes = 128 << 10, .entries = 1, .groups = kGroups, .rounds = 125};
/// Retention deletes whenever so much was written, and the files are written again.
constexpr size_t kRetainedBytes = 128 << 20;

double Seconds(clockid_t clock) {
  timespec now{};
  CHECK_EQ(clock_gettime(clock, &now), 0);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / kGiga;
}

/// The entries of all groups, one group after the other.
class Appends {
 public:
  explicit Appends(const Load& load) : load_(load) {
    constexpr size_t kBeyondCaches = 16 << 20;
    constexpr size_t kAroundValue = 70;  // the headers of its batch and its record
    Random random(1);
    Record record;
    record.timestamp_ms = 1;
    std::string& value = record.value.emplace(load.entry_bytes - kAroundValue, '\0');
    for (size_t bytes = 0; bytes < kBeyondCaches; bytes += load.entry_bytes) {
      std::ranges::generate(value, [&random] { return static_cast<char>(random.Next()); });
      storage::BatchBuilder batch;
      batch.Add(record);
      const Bytes payload = batch.Build().value();
      // A node leads a third of its partitions, and knows the CRC there.
      payloads_.emplace_back(payload, payloads_.size() % 3 == 0 ? Crc32c(payload.view()) : 0);
    }
  }

  std::pair<GroupId, std::vector<raft::Entry>> Next() {
    std::vector<raft::Entry> entries;
    const raft::Index before = turn_ / kGroups * load_.entries;
    for (raft::Index index = before + 1; index <= before + load_.entries; ++index) {
      const auto& [payload, crc] = payloads_[taken_++ % payloads_.size()];
      entries.push_back({.index = index,
                         .term = 1,
                         .type = raft::EntryType::kRecords,
                         .base_offset = static_cast<int64_t>(index) - 1,
                         .record_count = 1,
                         .payload = payload,
                         .payload_crc = crc});
    }
    return {GroupId(1 + turn_++ % kGroups), std::move(entries)};
  }

  /// Deletes all entries of the group but the last. REQUIRES: all groups have as many.
  storage::GroupWrite Trim(GroupId group) const {
    const raft::Index last = turn_ / kGroups * load_.entries;
    storage::GroupWrite write;
    write.group = group;
    storage::Checkpoint& checkpoint = write.checkpoint.emplace();
    checkpoint.meta.last = {last, 1};
    checkpoint.meta.membership.membership.voters = {NodeId(1)};
    checkpoint.next_offset = static_cast<int64_t>(last);
    write.trim_below = last;
    return write;
  }

 private:
  const Load load_;
  std::vector<std::pair<Bytes, uint32_t>> payloads_;
  uint64_t turn_ = 0;
  uint64_t taken_ = 0;
};

/// In seconds.
struct Spent {
  double processor = 0;
  double elapsed = 0;  // with the waits for the disk

  void Add(double sign) {
    processor += sign * Seconds(CLOCK_THREAD_CPUTIME_ID);
    elapsed += sign * Seconds(CLOCK_MONOTONIC);
  }
};

/// Hands the writer all writes at once, and adds the time that it spends on them.
void WriteRound(std::vector<storage::GroupWrite> writes, storage::LogStore& store,
                ThreadExecutor& writer, Spent* spent) {
  std::latch submitted(1);
  std::latch answered(std::ssize(writes));
  writer.Post([&] {
    submitted.wait();
    spent->Add(-1);
  });
  for (storage::GroupWrite& write : writes) {
    store.Persist(std::move(write), writer, [&answered](const Status& status) {
      status.value();
      answered.count_down();
    });
  }
  submitted.count_down();
  answered.wait();
  writer.RunAndWait([spent] { spent->Add(1); });
}

/// The writer's time, once as much was written before.
Spent WriterSeconds(const Load& load, const std::string& folder) {
  ThreadExecutor writer("store-write");
  storage::RocksOptions options;
  options.path = folder;
  options.segments.reclaim_every_us = 5'000;  // as its retention is so short
  const auto store = storage::RocksLogStore::Open(options, writer).value();
  Appends appends(load);
  const size_t rounds_retained = kRetainedBytes / (load.entry_bytes * load.entries * load.groups);
  Spent spent;
  Spent ignored;
  for (size_t round = 1; round <= 2 * load.rounds; ++round) {
    std::vector<storage::GroupWrite> writes(load.groups);
    for (storage::GroupWrite& write : writes) std::tie(write.group, write.entries) = appends.Next();
    WriteRound(std::move(writes), *store, writer, round > load.rounds ? &spent : &ignored);
    if (round % rounds_retained != 0) continue;
    std::vector<storage::GroupWrite> trims;
    for (uint64_t group = 1; group <= kGroups; ++group) {
      trims.push_back(appends.Trim(GroupId(group)));
    }
    WriteRound(std::move(trims), *store, writer, &ignored);
  }
  writer.Stop();
  return spent;
}

/// One end of a connection; the far end says when a round has arrived.
class End final : public server::PeerSink {
 public:
  End(NodeId self, size_t messages_of_round)
      : messages_of_round_(messages_of_round), transport_({.node = self}, *this) {
    transport_.Start({"127.0.0.1", 0}).value();
  }

  server::PeerTransport& transport() { return transport_; }
  void AwaitConnection() { connected_.acquire(); }
  void AwaitRound() { rounds_.acquire(); }

 private:
  Status CheckPeer(const server::PeerIdentity&) override { return {}; }
  void OnPeerMessage(GroupId, raft::Message) override {
    if (++messages_ % messages_of_round_ == 0) rounds_.release();
  }
  void OnPeerStatus(const server::NodeStatus&) override {}
  void OnPeerCall(NodeId, server::PeerCall, Callback<Result<Bytes>>) override {}
  void OnPeerUnreachable(NodeId, bool) override {}
  void OnPeerConnected(NodeId) override { connected_.release(); }

  const size_t messages_of_round_;
  std::atomic<size_t> messages_ = 0;
  std::counting_semaphore<> connected_{0};
  std::counting_semaphore<> rounds_{0};
  server::PeerTransport transport_;
};

/// From a child process to its parent, or the other way.
class Pipe {
 public:
  Pipe() { CHECK_EQ(pipe(ends_.data()), 0); }
  void Say(double value) const { CHECK_EQ(write(ends_[1], &value, kBytes), kBytes); }
  double Hear() const {
    double value = 0;
    CHECK_EQ(read(ends_[0], &value, kBytes), kBytes);
    return value;
  }

 private:
  static constexpr ssize_t kBytes = sizeof(double);
  std::array<int, 2> ends_{};
};

double Receive(const Load& load, const Pipe& to_sender) {
  End end(NodeId(2), load.groups);
  to_sender.Say(end.transport().port());
  const double began = Seconds(CLOCK_PROCESS_CPUTIME_ID);
  for (size_t round = 0; round < load.rounds; ++round) {
    end.AwaitRound();
    to_sender.Say(0);
  }
  return Seconds(CLOCK_PROCESS_CPUTIME_ID) - began;
}

double Send(const Load& load, const Pipe& from_receiver) {
  constexpr size_t kRoundsUnderWay = 2;
  End end(NodeId(1), load.groups);
  const auto port = static_cast<uint16_t>(from_receiver.Hear());
  end.transport().SetPeers({{NodeId(2), {{"127.0.0.1", port}}}});
  end.AwaitConnection();
  Appends appends(load);
  const double began = Seconds(CLOCK_PROCESS_CPUTIME_ID);
  for (size_t round = 0; round < load.rounds + kRoundsUnderWay; ++round) {
    if (round >= kRoundsUnderWay) from_receiver.Hear();
    for (size_t i = 0; i < load.groups && round < load.rounds; ++i) {
      auto [group, entries] = appends.Next();
      const raft::Position before{entries.front().index - 1, 1};
      end.transport().Send(group, {.from = NodeId(1),
                                   .to = NodeId(2),
                                   .term = 1,
                                   .body = raft::AppendRequest{before, std::move(entries)}});
    }
    end.transport().Flush();
  }
  return Seconds(CLOCK_PROCESS_CPUTIME_ID) - began;
}

/// Of the sender and of the receiver, each a process. REQUIRES: this one has no threads.
std::pair<double, double> ConnectionSeconds(const Load& load) {
  const Pipe rounds;
  const std::array<Pipe, 2> results;
  for (const size_t side : {0, 1}) {
    if (fork() != 0) continue;
    results.at(side).Say(side == 0 ? Send(load, rounds) : Receive(load, rounds));
    _exit(0);
  }
  for (int status = 0; wait(&status) > 0;) CHECK_EQ(status, 0);
  return {results[0].Hear(), results[1].Hear()};
}

/// How long one use takes while another core does nothing else.
double ContendedSeconds(const std::function<void()>& use) {
  constexpr int kUses = 5'000'000;
  const auto run = [&use] {
    for (int i = 0; i < kUses; ++i) use();
  };
  const double began = Seconds(CLOCK_MONOTONIC);
  std::jthread other(run);
  run();
  other.join();
  return (Seconds(CLOCK_MONOTONIC) - began) / (2 * kUses);
}

void PrintPart(const char* name, double small_seconds, double large_seconds) {
  const double each = small_seconds / kSmall.count();
  const double gigabyte = large_seconds / kLarge.gigabytes();
  std::printf("%-23s %6.2f us a request %6.3f s a GB   at most %9.0f requests/s %5.1f GB/s\n", name,
              each * kMega, gigabyte, 1 / each, 1 / gigabyte);
}

void Measure(const std::string& folder) {
  const auto [send_small, receive_small] = ConnectionSeconds(kSmall);
  const auto [send_large, receive_large] = ConnectionSeconds(kLarge);
  PrintPart("connection, sender", send_small, send_large);
  PrintPart("connection, receiver", receive_small, receive_large);
  const auto writer = [&folder](const Load& load) {
    const Spent seconds = WriterSeconds(load, folder);
    std::filesystem::remove_all(folder);
    return seconds;
  };
  const Spent writer_small = writer(kSmall);
  const Spent writer_large = writer(kLarge);
  PrintPart("log writer", writer_small.processor, writer_large.processor);
  PrintPart("  with this disk's time", writer_small.elapsed, writer_large.elapsed);
  std::atomic<uint64_t> counter = 0;
  std::mutex mutex;
  std::printf("shared counter %15.3f us a use\n", kMega * ContendedSeconds([&] { ++counter; }));
  std::printf("shared mutex %17.3f us a use\n",
              kMega * ContendedSeconds([&] { const std::lock_guard lock(mutex); }));
}

}  // namespace
}  // namespace jangada

int main(int argc, char** argv) {
  CLI::App app("The processor time of each part of a node that more cores do not speed up.",
               "measure.sh serial");
  std::string folder = "/tmp";
  app.add_option("--dir", folder, "where 3 GB are written, and removed again")
      ->check(CLI::ExistingDirectory);
  CLI11_PARSE(app, argc, argv);
  spdlog::set_level(spdlog::level::err);
  setenv("GRPC_EXPERIMENTS", "-tcp_read_chunks", /*replace=*/0);  // as the server does
  jangada::Measure(folder + "/jangada-serial-" + std::to_string(getpid()));
  return 0;
}
