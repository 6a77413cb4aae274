// The positional messages between nodes (server/cluster/fields.h): each comes back whole with every
// combination of its optional fields, and none ever changes. New messages are Protobuf.
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/crc32c.h"
#include "server/broker/partition_calls.h"
#include "server/broker/transaction_messages.h"
#include "server/cluster/fields.h"
#include "server/controller/bootstrap.h"
#include "server/controller/reconciler.h"
#include "server/controller/requests.h"
#include "server/node/upkeep/copy_checker.h"
#include "server/replication/cleaning_calls.h"
#include "server/replication/repair_messages.h"

namespace jangada::server {
namespace {

/// Enumerates sequences of choices, in which later questions depend on earlier answers.
class Choices {
 public:
  /// From 0 to `most`.
  size_t Choose(size_t most) {
    if (next_ == made_.size()) made_.push_back({.most = most});
    return made_[next_++].value;
  }
  void Rewind() { next_ = 0; }
  /// False: that was the last sequence.
  bool Advance() {
    while (!made_.empty() && made_.back().value == made_.back().most) made_.pop_back();
    if (!made_.empty()) ++made_.back().value;
    return !made_.empty();
  }

 private:
  struct Choice {
    size_t value = 0;
    size_t most = 0;
  };
  std::vector<Choice> made_;
  size_t next_ = 0;
};

/// Fills a message, or compares one with what it would fill in. The choices say which optional
/// fields are present, and whether a container has no, one or two elements.
class Sample {
 public:
  enum class Mode : uint8_t { kFill, kCompare };
  Sample(Choices& choices, Mode mode) : choices_(choices), fills_(mode == Mode::kFill) {
    choices.Rewind();
  }
  bool is_equal() const { return is_equal_; }

  void operator()(std::string& text) { Visit(text, "text " + std::to_string(++count_)); }
  void operator()(Uuid& id) {
    Visit(id, Uuid::FromRaw(std::string(16, static_cast<char>(++count_))).value_or(Uuid()));
  }
  void operator()(Endpoint& at) { (*this)(at.host), (*this)(at.port); }
  void operator()(bool& value) { Visit(value, choices_.Choose(1) == 1); }
  template <std::integral T>
  void operator()(T& value) {
    Visit(value, static_cast<T>(++count_));
  }
  template <class T>
    requires std::is_enum_v<T>
  void operator()(T& value) {
    Visit(value, static_cast<T>(++count_ % 2));
  }
  template <class Tag, class Int>
  void operator()(StrongId<Tag, Int>& id) {
    Visit(id, StrongId<Tag, Int>(static_cast<Int>(++count_)));
  }
  template <class T>
  void operator()(std::optional<T>& value) {
    const bool is_present = choices_.Choose(1) == 1;
    if (fills_ && is_present) value.emplace();
    if (Agrees(value.has_value() == is_present) && value) (*this)(*value);
  }
  template <class T>
  void operator()(std::vector<T>& values) {
    const size_t size = choices_.Choose(2);
    if (fills_) values.resize(size);
    if (!Agrees(values.size() == size)) return;
    for (T& value : values) (*this)(value);
  }
  template <class T>
  void operator()(std::map<std::string, T>& values) {
    const size_t size = choices_.Choose(2);
    for (size_t i = 0; fills_ && i < size; ++i) values.try_emplace(std::to_string(i));
    if (!Agrees(values.size() == size)) return;
    for (size_t i = 0; i < size && Agrees(values.contains(std::to_string(i))); ++i) {
      (*this)(values.at(std::to_string(i)));
    }
  }
  template <class T>
    requires fields::HasFields<T, Sample>
  void operator()(T& message) {
    T::Fields(message, *this);
  }
  void Trailing(auto& values) { (*this)(values); }
  /// A restore's last tails stay empty, as they are below their feature level.
  static void Trailing(std::map<NodeId, int64_t>& /*last_tails*/) {}
  /// So does the user who changes a queue.
  static void Trailing(Requester& /*requester*/) {}
  /// And the level in the answer to a probe.
  static void Trailing(std::vector<uint32_t>& /*feature_level*/) {}

 private:
  template <class T>
  void Visit(T& field, const T& wanted) {
    if (fills_) field = wanted;
    Agrees(field == wanted);
  }
  bool Agrees(bool is_equal) { return is_equal_ &= is_equal; }

  Choices& choices_;
  const bool fills_;
  int count_ = 0;
  bool is_equal_ = true;
};

/// Whether every sample of the message is decoded as it was encoded. Appends the encodings.
template <class Message>
bool RoundTrips(std::string& encodings) {
  Choices choices;
  do {
    Message sent{};
    Sample(choices, Sample::Mode::kFill)(sent);
    const Bytes bytes = fields::Encode(sent);
    encodings += bytes.view();
    Result<Message> received = fields::Decode<Message>(bytes.view());
    if (!received.ok()) return false;
    Sample expected(choices, Sample::Mode::kCompare);
    expected(*received);
    if (!expected.is_equal()) return false;
  } while (choices.Advance());
  return true;
}

/// Returns a checksum of all encodings.
template <class... Messages>
uint32_t ExpectRoundTrips() {
  std::string encodings;
  const std::vector<bool> results = {RoundTrips<Messages>(encodings)...};
  for (size_t i = 0; i < results.size(); ++i) EXPECT_TRUE(results[i]) << "message " << i;
  return Crc32c(encodings);
}

template <size_t... kKinds>
uint32_t ExpectRoundTripsOfRequests(std::index_sequence<kKinds...> /*kinds*/) {
  return ExpectRoundTrips<std::variant_alternative_t<kKinds, request::Request>...>();
}

constexpr const char* kFrozen =
    "released programs could not read this layout; add a Protobuf message instead";

TEST(PositionalMessages, RequestsToTheControllerRoundTrip) {
  constexpr size_t kKinds = std::variant_size_v<request::Request>;
  constexpr size_t kKindsBeforeQueues = 21;
  EXPECT_EQ(ExpectRoundTripsOfRequests(std::make_index_sequence<kKindsBeforeQueues>()), 0xbc7c7d25U)
      << kFrozen;
  constexpr size_t kKindsBeforeBackups = 22;
  EXPECT_EQ(ExpectRoundTripsOfRequests(std::make_index_sequence<kKindsBeforeBackups>()),
            0x01742f29U)
      << kFrozen;
  constexpr size_t kKindsBeforeMirrors = 23;
  EXPECT_EQ(ExpectRoundTripsOfRequests(std::make_index_sequence<kKindsBeforeMirrors>()),
            0x4e4da7abU)
      << kFrozen;
  EXPECT_EQ(ExpectRoundTripsOfRequests(std::make_index_sequence<kKinds>()), 0xf67fd5d1U) << kFrozen;
  EXPECT_EQ(ExpectRoundTrips<request::Answer>(), 0x7eadb692U) << kFrozen;
}

TEST(PositionalMessages, TheLastTailsOfARestoreRoundTrip) {
  request::ChangeBackup sent;
  sent.change.state.restore.emplace().last_tails = {{NodeId(1), 10}, {NodeId(3), 30}};
  EXPECT_EQ(fields::Decode<request::ChangeBackup>(fields::Encode(sent).view()).value().change.state,
            sent.change.state);
}

TEST(PositionalMessages, TheUserWhoChangesAQueueRoundTrips) {
  request::AlterQueue sent;
  sent.change.requester = {"User:bob", "User:CN=bob", "10.0.0.1", {"Group:ops"}, true, true};
  EXPECT_EQ(fields::Decode<request::AlterQueue>(fields::Encode(sent).view()).value().change,
            sent.change);
}

TEST(PositionalMessages, CallsAboutMembershipRoundTrip) {
  const uint32_t checksum =
      ExpectRoundTrips<ProbeQuestion, ProbeAnswer, std::vector<SeedDisk>, Uuid, NodeId,
                       std::vector<GroupId>, ExcludedQuestion, ExcludedAnswer>();
  EXPECT_EQ(checksum, 0xff6ae0e5U) << kFrozen;
}

TEST(PositionalMessages, CallsAboutReplicasRoundTrip) {
  const uint32_t checksum =
      ExpectRoundTrips<peer_calls::Question, peer_calls::Answer, repair_wire::Request,
                       repair_wire::Answer, CleaningQuestion, CleaningReport, CopyQuestion,
                       CopyAnswer>();
  EXPECT_EQ(checksum, 0x176c55a6U) << kFrozen;
}

TEST(PositionalMessages, CallsAboutTransactionsRoundTrip) {
  const uint32_t checksum = ExpectRoundTrips<AskCall, AskAnswer, EndCall, EndAnswer>();
  EXPECT_EQ(checksum, 0x931a851bU) << kFrozen;
  EXPECT_EQ(ExpectRoundTrips<StampedEndCall>(), 0x646a2c68U) << kFrozen;
}

struct TwoTrailingFields {
  std::vector<int32_t> first;
  std::vector<int32_t> second;
  static void Fields(auto& m, auto& v) { v.Trailing(m.first), v.Trailing(m.second); }
};

TEST(PositionalMessages, TwoTrailingFieldsDoNotRoundTrip) {
  std::string encodings;
  EXPECT_FALSE(RoundTrips<TwoTrailingFields>(encodings));
}

}  // namespace
}  // namespace jangada::server
