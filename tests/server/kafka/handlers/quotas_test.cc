// Quotas at the Kafka API: keys 48 and 49, throttle_time_ms, and muted connections. The API's clock
// stands still unless a test moves it.
#include <atomic>
#include <limits>

#include "server/quotas/quota_admin.h"
#include "tests/server/kafka/net/listener_fixture.h"
#include "tests/server/quotas/load_quotas.h"

namespace jangada::server::kafka {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using QuotaEntity = std::vector<DescribeClientQuotasResponse::Entity>;
using QuotaOperations = std::vector<AlterClientQuotasRequest::Operation>;

/// The quotas of one node without a controller. A base of the fixture, so that it outlives the
/// rest.
class NodeQuotas : public quotas::QuotaAdmin {
 public:
  Result<std::shared_ptr<const quotas::QuotaSet>> List() const override { return set_; }
  void Alter(const security::Caller&, std::vector<quotas::Change> changes,
             Callback<Status> done) override {
    if (!outcome_.ok()) return done(outcome_);
    set_ = std::make_shared<const quotas::QuotaSet>(quotas::OrEmpty(set_).With(changes).value());
    done(Status());
  }

 protected:
  KafkaOptions Options() {
    return {
        .now_us = [this] { return now_us_.load(); }, .throttle = &throttle_, .quota_admin = this};
  }

  std::atomic<int64_t> now_us_ = 1'000'000;
  quotas::Throttle throttle_;
  std::shared_ptr<const quotas::QuotaSet> set_;
  Status outcome_;
};

class KafkaQuotas : public NodeQuotas, public testing::KafkaListener {
 protected:
  KafkaQuotas() : KafkaListener(Options()) {}

  Code Set(const QuotaEntity& entity, const QuotaOperations& operations) {
    return Ask(AlterClientQuotasRequest{{{entity, operations}}}, 1).entries.at(0).error_code;
  }
  /// "user=alice client-id=* producer_byte_rate=5"
  std::vector<std::string> Described(const DescribeClientQuotasRequest& request) {
    std::vector<std::string> lines;
    const DescribeClientQuotasResponse response = Ask(request, 1);
    for (const auto& entry : response.entries.value_or(decltype(response.entries)::value_type())) {
      std::string line;
      for (const auto& [type, name] : entry.entity) line += type + "=" + name.value_or("*") + " ";
      for (const auto& [key, value] : entry.values) {
        line += key + "=" + std::to_string(static_cast<int64_t>(value)) + " ";
      }
      lines.push_back(line.substr(0, line.size() - 1));
    }
    return lines;
  }

  static ProduceRequest ProduceBytes(size_t bytes, int16_t acks = -1) {
    return ProduceOf("t", testing::BatchOf({std::string(bytes, 'v')}), acks);
  }
  static FetchRequest FetchAll() {
    FetchRequest fetch{.max_bytes = 50 << 20};
    fetch.topics = {{.name = "t", .partitions = {{.index = 0, .max_bytes = 50 << 20}}}};
    return fetch;
  }
  static size_t RecordBytes(const FetchResponse& response) {
    return response.topics.at(0).partitions.at(0).records.value_or(Records()).size();
  }
};

TEST_F(KafkaQuotas, WhatIsSetIsDescribedByKafkasFilters) {
  ASSERT_EQ(Set({{"user", "alice"}}, {{"producer_byte_rate", 1}}), Code::kNone);
  ASSERT_EQ(Set({{"client-id", {}}, {"user", "alice"}}, {{"consumer_byte_rate", 2}}), Code::kNone);
  ASSERT_EQ(Set({{"user", {}}}, {{"producer_byte_rate", 3}}), Code::kNone);
  const std::string alice = "user=alice producer_byte_rate=1";
  const std::string her_clients = "user=alice client-id=* consumer_byte_rate=2";
  const std::string anybody = "user=* producer_byte_rate=3";
  EXPECT_THAT(Described({}), ElementsAre(anybody, alice, her_clients));
  EXPECT_THAT(Described({{{"user", 0, "alice"}}}), ElementsAre(alice, her_clients));
  EXPECT_THAT(Described({{{"user", 0, "alice"}}, true}), ElementsAre(alice));
  EXPECT_THAT(Described({{{"user", 1, {}}}}), ElementsAre(anybody));
  EXPECT_THAT(Described({{{"user", 2, {}}}, true}), ElementsAre(anybody, alice));
  EXPECT_THAT(Described({{{"client-id", 2, {}}}}), ElementsAre(her_clients));
  EXPECT_THAT(Described({{{"user", 0, ""}}}), IsEmpty());
  EXPECT_THAT(Described({{{"ip", 2, {}}}}), IsEmpty());

  EXPECT_EQ(Set({{"user", {}}}, {{"producer_byte_rate", 0, true}, {"request_percentage", 0, true}}),
            Code::kNone);
  EXPECT_THAT(Described({}), ElementsAre(alice, her_clients));
}

TEST_F(KafkaQuotas, BadFiltersAreRefused) {
  using Filters = std::vector<DescribeClientQuotasRequest::Component>;
  for (const Filters& filters : std::vector<Filters>{{{"user", 2, {}}, {"user", 1, {}}},
                                                     {{"user", 2, {}}, {"ip", 2, {}}},
                                                     {{"user", 0, {}}},
                                                     {{"user", 1, "alice"}},
                                                     {{"user", 3, {}}}}) {
    EXPECT_EQ(Ask(DescribeClientQuotasRequest{filters}, 0).error_code, Code::kInvalidRequest);
  }
  EXPECT_EQ(Ask(DescribeClientQuotasRequest{{{"topic", 2, {}}}}, 0).error_code,
            Code::kUnsupportedVersion);
}

TEST_F(KafkaQuotas, BadChangesAreRefusedAndChangeNothing) {
  const QuotaEntity alice = {{"user", "alice"}};
  for (const double rate : {0.0, -1.0, 1.5, 1e30, std::numeric_limits<double>::quiet_NaN()}) {
    EXPECT_EQ(Set(alice, {{"producer_byte_rate", rate}}), Code::kInvalidRequest) << rate;
  }
  EXPECT_EQ(Set(alice, {{"producer_byte_rate", 1}, {"request_percentage", 50}}),
            Code::kInvalidRequest);
  EXPECT_EQ(Set(alice, {{"producer_byte_rate", 1}, {"producer_byte_rate", 2}}),
            Code::kInvalidRequest);
  for (const QuotaEntity& entity : std::vector<QuotaEntity>{
           {}, {{"ip", "127.0.0.1"}}, {{"user", ""}}, {{"user", "a"}, {"user", "b"}}}) {
    EXPECT_EQ(Set(entity, {{"producer_byte_rate", 1}}), Code::kInvalidRequest);
  }
  const AlterClientQuotasRequest only_validated{{{alice, {{"producer_byte_rate", 1}}}}, true};
  EXPECT_EQ(Ask(only_validated, 0).entries.at(0).error_code, Code::kNone);
  outcome_ = Error{ErrorCode::kUnavailable, "no controller"};
  EXPECT_EQ(Set(alice, {{"producer_byte_rate", 1}}), Code::kNotController);
  EXPECT_THAT(Described({}), IsEmpty());
}

TEST_F(KafkaQuotas, EachEntryIsJudgedByItself) {
  const AlterClientQuotasRequest::Entry good{{{"user", "a"}}, {{"producer_byte_rate", 0x1p63}}};
  const auto answers = Ask(AlterClientQuotasRequest{{{}, good, good}}, 1).entries;
  EXPECT_EQ(answers.at(0).error_code, Code::kInvalidRequest);
  EXPECT_EQ(answers.at(1).error_code, Code::kNone);
  EXPECT_EQ(answers.at(1).entity.at(0).name, "a");
  EXPECT_EQ(answers.at(2).error_code, Code::kInvalidRequest);
  EXPECT_EQ(set_->rates.begin()->second.produce, INT64_MAX);
}

TEST_F(KafkaQuotas, AProducerOverItsQuotaIsAcknowledgedAndToldToPause) {
  LoadQuotas(throttle_, {{{.client_id = "another"}, 1}});
  EXPECT_EQ(Ask(ProduceBytes(5000), 9).throttle_time_ms, 0);
  LoadQuotas(throttle_, {{{"ANONYMOUS", "test"}, 1000}});
  const auto frame_bytes = testing::EncodeRequest(ProduceBytes(5000), 9).size() - sizeof(int32_t);
  const ProduceResponse response = Ask(ProduceBytes(5000), 9);
  EXPECT_EQ(response.throttle_time_ms, static_cast<int32_t>(frame_bytes) - 1000);
  EXPECT_EQ(response.topics.at(0).partitions.at(0).base_offset, 1);
}

TEST_F(KafkaQuotas, AMutedConnectionIsReadOnlyWhenItsDebtIsPaidAndLosesNothing) {
  LoadQuotas(throttle_, {{{""}, 1000}});
  Start();
  testing::Client greedy(port());
  const std::string unanswered = testing::EncodeRequest(ProduceBytes(5000, 0), 9);
  ASSERT_TRUE(
      greedy.Send(unanswered + testing::EncodeRequest(ProduceBytes(5000), 9) + Versions(3)));
  ASSERT_TRUE(testing::Eventually([this] { return Answered("Produce") == 1; }));
  testing::Client other(port());
  Greet(other);
  EXPECT_TRUE(greedy.IsQuiet(std::chrono::milliseconds(100)));
  EXPECT_EQ(Answered("Produce"), 1u);

  now_us_ += 6'000'000;
  const auto second = testing::DecodeResponse<ProduceRequest>(greedy.Receive(), 9);
  EXPECT_EQ(second.topics.at(0).partitions.at(0).base_offset, 1);
  EXPECT_TRUE(greedy.IsQuiet(std::chrono::milliseconds(100)));
  throttle_.Load(nullptr);
  EXPECT_EQ(testing::CorrelationIdOf(greedy.Receive()), 3);
}

TEST_F(KafkaQuotas, AMutedConnectionDoesNotHoldUpAStop) {
  LoadQuotas(throttle_, {{{""}, 1}});
  Start();
  testing::Client greedy(port());
  ASSERT_TRUE(greedy.Send(testing::EncodeRequest(ProduceBytes(5000), 9)));
  ASSERT_FALSE(greedy.Receive().empty());
  listener_->BeginShutdown();
  EXPECT_TRUE(greedy.Ended());
}

TEST_F(KafkaQuotas, AFetchIsCutToTheQuotaAndIsEmptyDeepInDebt) {
  for (int i = 0; i < 5; ++i) Produce(ProduceBytes(4000));
  const size_t batch_bytes = RecordBytes(Ask(FetchAll(), 11)) / 5;
  const auto rate = static_cast<int64_t>(5 * batch_bytes / 2);
  LoadQuotas(throttle_, {{.entity = {""}, .fetch = rate}});
  std::vector<std::pair<size_t, int32_t>> batches_and_pauses;  // those in tenths of a second
  for (int i = 0; i < 8; ++i) {
    const FetchResponse response = Ask(FetchAll(), 11);
    const size_t batches = response.topics.empty() ? 0 : RecordBytes(response) / batch_bytes;
    EXPECT_EQ(batches == 0, response.topics.empty())
        << "an empty partition could be taken for a gap";
    batches_and_pauses.emplace_back(batches, response.throttle_time_ms / 100);
  }
  EXPECT_EQ(batches_and_pauses,
            (std::vector<std::pair<size_t, int32_t>>{
                {2, 0}, {1, 2}, {1, 6}, {1, 10}, {1, 14}, {1, 18}, {1, 22}, {0, 22}}));
}

TEST_F(KafkaQuotas, AReaderInDebtIsMutedButNotForLong) {
  Produce(ProduceBytes(4000));
  LoadQuotas(throttle_, {{.entity = {""}, .fetch = 10}});
  Start();
  testing::Client reader(port());
  ASSERT_TRUE(reader.Send(testing::EncodeRequest(FetchAll(), 11)));
  const auto response = testing::DecodeResponse<FetchRequest>(reader.Receive(), 11);
  EXPECT_GT(RecordBytes(response), 4000u);
  EXPECT_EQ(response.throttle_time_ms, 5000);
  ASSERT_TRUE(reader.Send(Versions(2)));
  EXPECT_TRUE(reader.IsQuiet(std::chrono::milliseconds(100)));
  now_us_ += quotas::kMaxFetchPauseUs;
  EXPECT_EQ(testing::CorrelationIdOf(reader.Receive()), 2);
}

TEST_F(KafkaQuotas, AReaderWhoseAddressHoldsTheWholeBudgetIsMutedForItsPause) {
  Produce(ProduceBytes(4000));
  Start();
  AnswerBudget::Share own = dispatcher_.shared().fetch_bytes.ShareOf("127.0.0.1");
  own.GrowTo(kMaxKafkaFetchBytesInFlight);
  testing::Client reader(port());
  ASSERT_TRUE(reader.Send(testing::EncodeRequest(FetchAll(), 11)));
  reader.Receive();
  ASSERT_TRUE(reader.Send(Versions(2)));
  EXPECT_TRUE(reader.IsQuiet(std::chrono::milliseconds(100)));
  now_us_ += 100'000;
  EXPECT_EQ(testing::CorrelationIdOf(reader.Receive()), 2);
}

}  // namespace
}  // namespace jangada::server::kafka
