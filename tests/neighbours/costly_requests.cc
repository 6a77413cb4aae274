// costly_requests: writes the costliest requests that it can find for every Kafka key to standard
// output, for costly_requests_test.py. Each array of a request is made as long as a request allows,
// once with equal elements, once with different ones, and once beside long strings. All names begin
// with "mine". The output alternates a line of description and a frame; requests that delete come
// last.
//
//   costly_requests [--with-rights [ID_OF_THE_TOPIC]]
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "server/kafka/apis.h"
#include "server/kafka/protocol/frames.h"
#include "storage/record_batch/record_batch.h"
#include "tests/server/kafka/every_request.h"

namespace jangada::server::kafka {
namespace {

constexpr size_t kWide = kMaxElements - 1'000;
constexpr int32_t kPartitionsOfMine = 200;

enum class Shape : uint8_t { kEqual, kDifferent, kLongStrings };

/// Gives each array one element, and the array at `wide_place` very many. The first keeps the
/// defaults of its numbers; so do the fields outside any array.
class Filler {
 public:
  Filler(size_t wide_place, Shape shape) : wide_place_(wide_place), shape_(shape) {}

  size_t arrays() const { return arrays_; }

  template <class T>
  void operator()(T& field, In in = {}) {
    if (in.until == kNoVersion || std::is_same_v<T, std::string> || internal::kIsVector<T>) {
      Fill(field);
    }
  }
  template <class T>
  void Tagged(uint64_t, T&, In = {}) {}

 private:
  void Fill(std::string& text) {
    text = "mine";
    if (element_ && shape_ == Shape::kDifferent) text += "-" + std::to_string(*element_);
    if (!element_ && shape_ == Shape::kLongStrings) text.resize(30'000, 'x');
  }
  void Fill(int32_t& number) {
    if (element_ && shape_ == Shape::kDifferent && number == 0) number = *element_;
  }
  template <class T>
  void Fill(std::optional<T>& value) {
    if constexpr (internal::kIsVector<T>) Fill(value.emplace());
    if constexpr (std::is_same_v<T, std::string>) {
      if (depth_ > 0 && !element_) Fill(value.emplace());
    }
  }
  template <class T>
  void Fill(std::vector<T>& values) {
    const bool is_wide = !element_ && arrays_++ == wide_place_;
    ++depth_;
    if (!is_wide) {
      Fill(values.emplace_back());
      if (element_) ++nested_;
    } else {
      for (nested_ = 0; values.size() + nested_ < kWide;) {
        element_ = static_cast<int32_t>(values.size());
        Fill(values.emplace_back());
      }
      element_.reset();
    }
    --depth_;
  }
  template <class T>
  void Fill(T& field) {
    if constexpr (HasFields<T, Filler>) T::Fields(field, *this);
  }

  const size_t wide_place_;
  const Shape shape_;
  size_t arrays_ = 0;  // outside the wide one
  size_t depth_ = 0;
  size_t nested_ = 0;               // elements of the arrays inside the wide one
  std::optional<int32_t> element_;  // of the wide array, while that is filled
};

Uuid& IdOfMine() {
  static Uuid id;
  return id;
}

template <class Request>
void PrepareForQueue(Request& request) {
  if constexpr (requires { request.group_id; }) request.group_id = "mine-queue";
  if constexpr (requires { request.group_ids; })
    std::ranges::replace(request.group_ids, "mine", "mine-queue");
  if constexpr (requires { request.groups; }) {
    for (auto& group : request.groups) group.group_id = "mine-queue";
  }
  if constexpr (requires { request.member_id; }) request.member_id = "mine";
  if constexpr (requires { request.max_records; }) request.max_records = INT32_MAX;
  if constexpr (requires { request.session_epoch; }) {
    for (ShareTopic& topic : request.topics) topic.id = IdOfMine();
    // Each follows a fetch that has opened its session.
    request.session_epoch = 1;
  }
}

/// Sets what a request needs to get as far as possible.
template <class Request>
void Prepare(Request& request) {
  static int requests = 0;
  // To create 50,000 partitions is the work of minutes, in many short turns.
  if constexpr (requires { request.validate_only; }) request.validate_only = true;
  if constexpr (requires { request.allow_auto_topic_creation; }) {
    request.allow_auto_topic_creation = false;
  }
  if constexpr (requires { request.timeout_ms; }) request.timeout_ms = 10'000;
  if constexpr (requires { request.acks; }) request.acks = -1;
  if constexpr (requires { request.max_bytes; }) request.max_bytes = 1 << 20;
  if constexpr (std::is_same_v<Request, FetchRequest>) {
    request.min_bytes = request.max_bytes;
    request.max_wait_ms = 10;
    request.rack_id.clear();
  }
  if constexpr (requires { request.generation_id; }) {
    request.generation_id = -1;
    request.member_id.clear();
  }
  if constexpr (requires { request.rebalance_timeout_ms; }) {
    request.group_id = "mine-joined-" + std::to_string(Request::kKey * 1000 + ++requests);
    request.rebalance_timeout_ms = 10'000;
  }
  if constexpr (Request::kKey >= ShareGroupHeartbeatRequest::kKey) PrepareForQueue(request);
  if constexpr (std::is_same_v<Request, JoinGroupRequest>) {
    request.session_timeout_ms = 10'000;
    request.member_id.clear();
    request.group_instance_id = "mine";
  }
}

template <class Request>
void Print(const Request& request, const std::string& description) {
  if constexpr (requires { request.session_epoch, request.is_renewal; }) {
    ShareFetchRequest opening{.group_id = request.group_id, .member_id = request.member_id};
    if (request.session_epoch > 0) Print(opening, "that opens a session");
  }
  const Api& api = *FindApi(Request::kKey);
  int16_t version = api.max_version;
  if constexpr (requires { Request::kTopicIdsSince; }) version = Request::kTopicIdsSince - 1;
  if (Request::kKey == FetchRequest::kKey) version = 12;
  Writer writer;
  writer.WriteMessage(RequestHeader{.key = Request::kKey, .version = version, .client_id = "test"});
  writer.SetVersion(version, version >= Request::kFlexibleSince);
  if (version >= Request::kFlexibleSince) writer.NoTags();
  writer.WriteMessage(request);
  std::printf("%s %s\n", api.name, description.c_str());
  for (const Bytes& piece : writer.Finish()) std::fwrite(piece.data(), 1, piece.size(), stdout);
}

template <class Request>
void PrintShapes(bool has_rights) {
  const auto fill = [](size_t wide_place, Shape shape, Request& request) {
    Filler filler(wide_place, shape);
    Request::Fields(request, filler);
    Prepare(request);
    return filler.arrays();
  };
  Request all;  // its absent arrays ask for everything
  Prepare(all);
  Print(all, "of all");
  Request narrow;
  const size_t arrays = fill(SIZE_MAX, Shape::kLongStrings, narrow);
  Print(narrow, "with long strings");
  // A request without rights ends at its guard, whatever its shape.
  for (size_t place = 0; place < (has_rights ? arrays : std::min<size_t>(arrays, 1)); ++place) {
    for (const auto& [shape, name] : {std::pair{Shape::kDifferent, "different"},
                                      {Shape::kEqual, "equal"},
                                      {Shape::kLongStrings, "long strings and equal"}}) {
      if (!has_rights && shape != Shape::kDifferent) continue;
      Request request;
      fill(place, shape, request);
      Print(request, std::string("with ") + name + " elements in array " + std::to_string(place));
    }
  }
}

/// Batches of zeros, which expand a thousandfold.
void PrintBombs(int batches, size_t value_bytes) {
  storage::BatchBuilder builder(storage::Compression::kGzip);
  const std::string zeros(value_bytes, '\0');
  builder.Add({.timestamp_ms = 1, .value = zeros});
  const Bytes batch = builder.Build().value();
  ProduceRequest request{.acks = -1, .timeout_ms = 60'000, .topics = {{.name = "mine"}}};
  for (int i = 0; i < batches; ++i) {
    request.topics[0].partitions.push_back({i % kPartitionsOfMine, Records{{batch}}});
  }
  Print(request, "of " + std::to_string(batches) + " batches that expand to " +
                     std::to_string(value_bytes) + " bytes");
}

void PrintByHand() {
  PrintBombs(8, 60'000'000);
  PrintBombs(400, 900'000);
  for (const int64_t timestamp : {int64_t{1}, int64_t{-3}}) {
    ListOffsetsRequest search{.topics = {{.name = "mine"}}};
    for (int32_t i = 0; i < 8; ++i) {
      search.topics[0].partitions.push_back({.index = i, .timestamp = timestamp});
    }
    Print(search, "in those batches");
  }
  OffsetCommitRequest commit{.group_id = "mine", .generation_id = -1, .topics = {{.name = "mine"}}};
  for (int32_t i = 0; i < kPartitionsOfMine; ++i) {
    commit.topics[0].partitions.push_back(
        {.index = i, .committed_metadata = std::string(4000, 'x')});
  }
  Print(commit, "with much metadata");
  std::string classes;
  while (classes.size() < 1'000) classes += "(?i)\\PL";
  for (const std::string& pattern :
       {std::string("\\pL{400}"), classes, std::string("(.*){200}x")}) {
    Print(ListTransactionsRequest{.transactional_id_pattern = pattern}, "with a pattern");
    Print(ConsumerGroupHeartbeatRequest{.group_id = "mine-by-pattern",
                                        .member_id = "mine",
                                        .rebalance_timeout_ms = 10'000,
                                        .subscribed_topic_regex = pattern},
          "with a pattern");
  }
}

template <class Request>
inline constexpr bool kDeletes =
    std::is_same_v<Request, DeleteRecordsRequest> || std::is_same_v<Request, OffsetDeleteRequest> ||
    std::is_same_v<Request, DeleteGroupsRequest> || std::is_same_v<Request, DeleteTopicsRequest>;

template <class... Requests>
void PrintAll(bool has_rights, testing::TypeList<Requests...>) {
  PrintByHand();
  ((kDeletes<Requests> ? void() : PrintShapes<Requests>(has_rights)), ...);
  PrintShapes<DeleteRecordsRequest>(has_rights);
  PrintShapes<OffsetDeleteRequest>(has_rights);
  PrintShapes<DeleteGroupsRequest>(has_rights);
  PrintShapes<DeleteTopicsRequest>(has_rights);
}

}  // namespace
}  // namespace jangada::server::kafka

int main(int count, char** words) {
  namespace kafka = jangada::server::kafka;
  const bool has_rights = count > 1 && std::string(words[1]) == "--with-rights";
  if (count > 2) kafka::IdOfMine() = jangada::Uuid::Parse(words[2]).value_or(jangada::Uuid());
  kafka::PrintAll(has_rights, kafka::testing::EveryRequest());
}
