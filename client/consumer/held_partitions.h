// HeldPartitions: the partitions that a GroupConsumer holds: how far each is read and committed,
// and what it waits for. It reads them with a Consumer, and knows nothing of the membership. One
// thread at a time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/consumer/first_topics.h"
#include "client/consumer/group_news.h"
#include "jangada/group_consumer.h"

namespace jangada::client {

class HeldPartitions {
 public:
  HeldPartitions(Client& client, const GroupConsumerOptions& options);
  ~HeldPartitions();
  HeldPartitions(const HeldPartitions&) = delete;
  HeldPartitions& operator=(const HeldPartitions&) = delete;

  GroupNews& news() { return *news_; }

  /// With Start::Latest the first call asks which partitions exist. No Add until that is known.
  bool IsReadyToAdd();
  /// Begins to read at the group's offset, -1 if it has none. nullopt: the group must be asked.
  void Add(const TopicPartition& where, const std::optional<GroupOffset>& committed);
  void Drop(const TopicPartition& where);
  bool Has(const TopicPartition& where) const { return held_.contains(where); }
  std::vector<TopicPartition> all() const;

  /// Asks the group for offsets and takes its answer, and reads partitions again that have failed.
  Status Maintain();
  /// Without the errors of deleted topics, which become warnings.
  Result<ConsumedRecords> Poll(int64_t timeout_ms);
  /// The records of the last Poll are done.
  void FinishLastPoll() { in_hand_.reset(); }

  /// The positions that differ from the committed offsets; before the last Poll's records unless
  /// `with_last_poll`.
  std::vector<GroupOffset> Uncommitted(bool with_last_poll);
  /// With the id of the topic that was read, where it names none. kNotFound.
  Result<GroupOffset> Identify(GroupOffset offset) const;
  void NoteCommitted(const std::vector<GroupOffset>& offsets);
  /// Poll has returned records whose offsets can no longer be committed.
  bool has_lost_records() const { return has_lost_records_; }
  void ForgetLostRecords() { has_lost_records_ = false; }
  /// Back to the group's offsets, or to a Seek since which nothing was committed.
  void Rewind();

  Status Seek(const TopicPartition& where, const Start& start);
  Status SetPaused(const TopicPartition& where, bool paused);
  std::optional<int64_t> Position(const TopicPartition& where) const;
  /// A node has yet to say where its start lies.
  bool SeeksStart(const TopicPartition& where) const;
  std::string trouble() const;

 private:
  enum class State : uint8_t {
    kUnplaced,  // the group must be asked for its offset
    kAsked,
    kReading,
    kFailed,  // it is read again from `position` after a while
  };
  struct Partition {
    State state = State::kUnplaced;
    Start start = Start::Earliest();       // of the reading, until `position` is known
    std::optional<int64_t> position = {};  // of the next record; the reader's is newer
    std::optional<int64_t> origin = {};    // where this reading began
    std::optional<Start> sought = {};      // a rewind comes back to it, until the next commit
    int64_t read_at_ms = 0;                // the date of the first reading from the end
    int64_t committed = -1;
    std::string topic_id = {};  // empty: not known yet
    bool paused = false;
    bool has_uncommitted_records = false;
  };

  void Place(const GroupOffset& committed);
  Start StartWithoutOffset(const GroupOffset& placed) const;
  void KeepOrigin(const TopicPartition& where, Partition* partition);
  void WarnIfReplaced(const GroupOffset& placed);
  void Read(const TopicPartition& where, Partition* partition, const Start& start);
  static void Advance(Partition* partition, std::optional<int64_t> position);
  void OnRecords(const ConsumedRecords& polled);
  void OnFailure(const Error& error);
  Status TakeOffsets();
  void AskOffsets();

  Core& core_;
  const GroupConsumerOptions& options_;
  Consumer reader_;
  const std::shared_ptr<GroupNews> news_;
  std::shared_ptr<FirstTopics> first_topics_;  // only with Start::Latest
  std::map<TopicPartition, Partition> held_;
  // Where it first began in partitions without a committed offset, also in those that it gave up.
  std::map<TopicPartition, GroupOffset> origins_;
  std::map<std::string, std::string> topic_ids_;  // as the group named them last
  std::optional<GroupOffset> in_hand_;            // the first record of the last Poll
  int64_t retry_at_us_ = INT64_MAX;               // when kUnplaced and kFailed partitions are due
  bool has_lost_records_ = false;
  std::string trouble_;  // why the group has not answered
};

}  // namespace jangada::client
