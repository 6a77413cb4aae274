// S3Store against a stand-in that fails, throttles, hangs or lacks a feature; TLS and proxies.
#include <gmock/gmock.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "tests/storage/objects/s3_under_test.h"
#include "tests/useless_proxy.h"

namespace jangada::storage {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

class S3Faults : public ::testing::Test {
 protected:
  std::string StartProxy(StandIn& server) {
    const std::string json = server.Call("start_proxy");
    return json.substr(1, json.size() - 2);
  }

  /// Counts down `open` as they end.
  void StartPuts(int count, int& open, const std::string& outcome) {
    open += count;
    for (int i = 0; i < count; ++i) {
      bucket_.store().Put({"put/" + std::to_string(i), {Bytes("v")}}, bucket_.executor(),
                          [&open, outcome](const Status& status) {
                            EXPECT_THAT(Told(status), StartsWith(outcome));
                            --open;
                          });
    }
  }

  StandIn& server_ = StandIn::Shared();
  S3Options options_ = server_.Options();
  S3UnderTest bucket_{options_};
};

TEST_F(S3Faults, EveryOperationOutlastsPassingFaults) {
  uint64_t failures = 0;
  for (const std::string fault :
       {"failure", "slow_down", "error_in_200", "conflict", "request_timeout", "lost_answer"}) {
    SCOPED_TRACE(fault);
    server_.FailNext(fault, 2);
    EXPECT_EQ(Told(bucket_.Put(fault, "v")), "ok");
    server_.FailNext(fault, 2);
    EXPECT_EQ(bucket_.Read({fault}), "v");
    server_.FailNext(fault, 2);
    EXPECT_THAT(bucket_.Keys({}), ElementsAre(fault));
    server_.FailNext(fault, 2);
    EXPECT_EQ(Told(bucket_.Delete(fault)), "ok");
    EXPECT_EQ(bucket_.Read({fault}), "NOT_FOUND");
    EXPECT_EQ(bucket_.store().counters().failures, failures += 8);
  }
}

TEST_F(S3Faults, BytesThatChangeOrEndOnTheirWayAreSentAgain) {
  server_.FailNext("flip");
  ASSERT_EQ(Told(bucket_.Put("k", "contents")), "ok");
  server_.FailNext("cut");
  EXPECT_EQ(bucket_.Read({"k"}), "contents");
  server_.FailNext("cut");
  EXPECT_EQ(bucket_.Read({"k", ByteRange{1, 6}}), "ontent");
  EXPECT_EQ(bucket_.store().counters().failures, 3U);
}

TEST_F(S3Faults, AnUploadBeginsAgainAtItsFirstByte) {
  const std::string first(100'000, 'a');
  const std::string second(100'000, 'b');
  server_.FailNext("failure");
  server_.FailNext("reset", 2);  // libcurl repeats one by itself, since the connection was reused
  ASSERT_EQ(Told(bucket_.Put({"k", {Bytes(first), Bytes(second)}})), "ok");
  EXPECT_TRUE(bucket_.Read({"k"}) == first + second);
  EXPECT_EQ(bucket_.store().counters().puts, 3U);
}

TEST_F(S3Faults, LargeUploadsUseCrc32cOnlyWhileTheServerChecksIt) {
  const std::string large(256 << 10, 'x');
  const int64_t with_md5 = server_.Count("with_md5");
  server_.SetFaults(R"({"checks_crc32c": true})");
  ASSERT_EQ(Told(bucket_.Put("first", large)), "ok");
  server_.FailNext("flip");
  ASSERT_EQ(Told(bucket_.Put("second", large)), "ok");
  EXPECT_TRUE(bucket_.Read({"second"}) == large);
  EXPECT_EQ(bucket_.store().counters().puts, 4U);  // with the test and the damaged try
  EXPECT_EQ(server_.Count("with_md5"), with_md5);

  server_.SetFaults("{}");
  server_.FailNext("flip");
  ASSERT_EQ(Told(bucket_.Put("third", large)), "ok");
  EXPECT_TRUE(bucket_.Read({"third"}) == large);
}

TEST_F(S3Faults, AServerThatAcceptsAWrongCrc32cGetsMd5) {
  const std::string large(256 << 10, 'x');
  ASSERT_EQ(Told(bucket_.Put({"conditional", {Bytes(large)}, true})), "ok");  // tests nothing
  for (const char* key : {"first", "second"}) {
    server_.FailNext("flip");
    ASSERT_EQ(Told(bucket_.Put(key, large)), "ok");
    EXPECT_TRUE(bucket_.Read({key}) == large);
  }
  EXPECT_EQ(bucket_.store().counters().puts, 5U);
  EXPECT_THAT(bucket_.Keys({}), ElementsAre("conditional", "first", "second"));
}

TEST_F(S3Faults, AServerThatDeniesCrc32cIsTestedOnce) {
  server_.FailNext("denied");
  for (const char* key : {"first", "second"}) {
    ASSERT_EQ(Told(bucket_.Put(key, std::string(256 << 10, 'x'))), "ok");
  }
  EXPECT_EQ(bucket_.store().counters().puts, 3U);
}

TEST_F(S3Faults, PlainHttpBeyondLoopbackAlwaysGetsMd5) {
  options_.proxy = StartProxy(server_);
  options_.endpoint = "http://s3.invalid";
  S3UnderTest bucket(options_);
  server_.SetFaults(R"({"checks_crc32c": true})");
  const int64_t with_md5 = server_.Count("with_md5");
  ASSERT_EQ(Told(bucket.Put("k", std::string(256 << 10, 'x'))), "ok");
  EXPECT_EQ(server_.Count("with_md5"), with_md5 + 1);
}

TEST_F(S3Faults, AConditionalPutWhoseAnswerIsLostFindsItsOwnObject) {
  server_.FailNext("lost_answer");
  EXPECT_THAT(Told(bucket_.Put({"k", {Bytes("v")}, true})), StartsWith("ALREADY_EXISTS"));
  EXPECT_EQ(bucket_.Read({"k"}), "v");
}

TEST_F(S3Faults, ThrottledTriesBackOffAndEnd) {
  server_.SetFaults(R"({"shares": {"slow_down": 1}})");
  const int64_t began_us = ClockUs(CLOCK_MONOTONIC);
  EXPECT_THAT(Told(bucket_.Put("k", "v")),
              AllOf(StartsWith("UNAVAILABLE"), HasSubstr("throttles")));
  EXPECT_EQ(bucket_.store().counters().puts, 8U);
  // At least half of 5, 10, 20, 40, 50, 50 and 50 ms, each less the clock's tick.
  EXPECT_GE(ClockUs(CLOCK_MONOTONIC) - began_us, 100'000);
}

TEST_F(S3Faults, CallsInLineEndTogetherWhileTheBucketIsAway) {
  server_.SetFaults(R"({"away": true})");
  int open = 0;
  StartPuts(500, open, "UNAVAILABLE");
  bucket_.RunUntil([&] { return open == 0; });
  EXPECT_LT(bucket_.store().counters().puts, 2'000U);  // not 8 for each
  server_.SetFaults("{}");
  EXPECT_EQ(Told(bucket_.Put("k", "v")), "ok");
}

TEST_F(S3Faults, ATryThatHangsEnds) {
  options_.timing.stall_timeout_s = 1;
  options_.timing.retry_window_ms = 500;
  S3UnderTest bucket(options_);
  server_.FailNext("hang");
  EXPECT_THAT(Told(bucket.Get({"k"})), StartsWith("UNAVAILABLE"));
  EXPECT_EQ(bucket.store().counters().gets, 1U);
}

TEST_F(S3Faults, WhereNothingListensTheEndpointIsNamed) {
  const int unheard = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  ASSERT_EQ(bind(unheard, reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(getsockname(unheard, reinterpret_cast<sockaddr*>(&address), &size), 0);
  options_.endpoint = "http://127.0.0.1:" + std::to_string(ntohs(address.sin_port));
  S3UnderTest bucket(options_);
  EXPECT_THAT(Told(bucket.List({})),
              AllOf(StartsWith("UNAVAILABLE"), HasSubstr("object_storage.endpoint")));
  EXPECT_EQ(bucket.store().counters().lists, 5U);
  close(unheard);
}

TEST_F(S3Faults, UploadsThatStandLeaveRoomForReads) {
  const int64_t before = server_.Count("put");
  server_.SetFaults(R"({"held": true, "only": ["put"]})");
  int open = 0;
  StartPuts(40, open, "ok");
  server_.AwaitCount("put", before + 16);
  EXPECT_EQ(bucket_.Read({"k"}), "NOT_FOUND");
  EXPECT_EQ(bucket_.store().counters().puts, 16U);
  server_.SetFaults("{}");
  bucket_.RunUntil([&] { return open == 0; });
}

TEST_F(S3Faults, AConnectionIsReused) {
  const int64_t before = server_.Count("connections");
  ASSERT_EQ(Told(bucket_.Probe("k")), "ok");
  EXPECT_EQ(server_.Count("connections"), before + 1);
}

TEST_F(S3Faults, StopDropsCallsUnderWayInLineAndAfterwards) {
  const int64_t before = server_.Count("get");
  server_.SetFaults(R"({"held": true})");
  const auto held = std::make_shared<int>();
  const auto get = [&] {
    bucket_.store().Get({"k"}, bucket_.executor(), [held](const Result<Bytes>&) { FAIL(); });
  };
  for (int i = 0; i < 30; ++i) get();
  server_.AwaitCount("get", before + 24);
  bucket_.store().Stop();
  get();
  EXPECT_EQ(held.use_count(), 1);  // neither kept nor posted
}

TEST_F(S3Faults, AListingFollowsShortAndEmptyPages) {
  for (const char* key : {"a", "b/1", "b/2", "c", "d"}) ASSERT_EQ(Told(bucket_.Put(key, "")), "ok");
  server_.SetFaults(R"({"page_size": 1})");
  server_.FailNext("empty_page", 3);
  const ObjectListing page = bucket_.List({.prefix = "", .folders = true, .limit = 3}).value();
  ASSERT_EQ(page.objects.size(), 3U);
  EXPECT_EQ(page.objects.back().key, "c");
  EXPECT_TRUE(page.has_more);
}

TEST_F(S3Faults, TheBucketsClockIsAdoptedAndKept) {
  for (const char* offset : {"7200", "-7200", "0"}) {
    const uint64_t failures = bucket_.store().counters().failures;
    server_.SetFaults(std::string(R"({"clock_offset_s": )") + offset + "}");
    EXPECT_EQ(Told(bucket_.Probe("k")), "ok");
    EXPECT_EQ(bucket_.store().counters().failures, failures + 1);
  }
}

TEST_F(S3Faults, AWebServerIsNeitherASuccessNorAMissingKey) {
  for (const std::string page : {"web_page", "web_page_404"}) {
    server_.SetFaults(R"({"shares": {")" + page + R"(": 1}})");
    for (const std::string& told : {Told(bucket_.Put("k", "v")), Told(bucket_.Get({"k"})),
                                    Told(bucket_.List({})), Told(bucket_.Delete("k"))}) {
      EXPECT_THAT(told, AllOf(HasSubstr("object_storage.endpoint"), Not(StartsWith("NOT_FOUND"))));
    }
  }
}

TEST_F(S3Faults, ARedirectNamesTheRegion) {
  server_.FailNext("redirect");
  EXPECT_THAT(Told(bucket_.Put("k", "v")),
              AllOf(HasSubstr("eu-north-1"), HasSubstr("object_storage.region")));
}

TEST_F(S3Faults, AProbeNamesTheRightOrFeatureThatIsMissing) {
  const auto denied = [](const std::string& kind) {
    return R"({"shares": {"denied": 1}, "only": [")" + kind + "\"]}";
  };
  const std::vector<std::pair<std::string, const char*>> cases = {
      {R"({"ignores": ["if-none-match"]})", "ignores If-None-Match"},
      {R"({"refuses": ["if-none-match"]})", "refuses If-None-Match"},
      {R"({"ignores": ["if-none-match", "content-md5"]})", "accepts a wrong Content-MD5"},
      {R"({"ignores": ["content-md5"]})", "accepts a wrong Content-MD5"},
      {R"({"ignores": ["range"]})", "range"},
      {denied("put"), "allow s3:PutObject"},
      {denied("get"), "allow s3:GetObject"},
      {denied("list"), "allow s3:ListBucket"}};
  for (const auto& [faults, words] : cases) {
    server_.SetFaults(faults);
    EXPECT_THAT(Told(bucket_.Probe("k")), HasSubstr(words));
    server_.SetFaults("{}");
    EXPECT_THAT(bucket_.Keys({}), IsEmpty()) << faults;
  }
  server_.SetFaults(denied("delete"));
  EXPECT_THAT(Told(bucket_.Probe("k")), HasSubstr("allow s3:DeleteObject"));
}

TEST_F(S3Faults, ARangeIsCutOutOfAWholeObject) {
  ASSERT_EQ(Told(bucket_.Put("k", "0123456789")), "ok");
  server_.SetFaults(R"({"ignores": ["range"]})");
  EXPECT_EQ(bucket_.Read({"k", ByteRange{3, 2}}), "34");
  EXPECT_EQ(bucket_.Read({"k", ByteRange{9, 2}}), "DATA_CORRUPT");
}

TEST_F(S3Faults, ImpossibleCallsSendNothing) {
  const std::vector<Bytes> parts(513, Bytes(std::string(1 << 20, 'x')));
  EXPECT_THAT(Told(bucket_.Put({"k", parts})), StartsWith("INVALID_ARGUMENT"));
  EXPECT_THAT(Told(bucket_.Delete("")), StartsWith("INVALID_ARGUMENT"));
  EXPECT_EQ(bucket_.Read({"k", ByteRange{INT64_MAX, 2}}), "DATA_CORRUPT");
  const ObjectStoreCounters counters = bucket_.store().counters();
  EXPECT_EQ(counters.puts + counters.deletes + counters.gets, 0U);
}

TEST_F(S3Faults, TlsNeedsTheAuthorityAndPassesAProxy) {
  StandIn server(/*tls=*/true);
  S3Options options = server.Options("web_identity");
  EXPECT_EQ(Told(S3UnderTest(options).Probe("k")), "ok");
  options.proxy = StartProxy(server);
  EXPECT_EQ(Told(S3UnderTest(options).Put("k", std::string(2 << 20, 'x'))), "ok");
  EXPECT_GE(server.Count("proxied"), 1);

  const auto untrusted = AllOf(StartsWith("INVALID_ARGUMENT"), HasSubstr("object_storage.ca_file"));
  options = server.Options();
  S3Options other_name = options;
  other_name.endpoint = "https://localhost" + options.endpoint.substr(options.endpoint.rfind(':'));
  EXPECT_THAT(Told(S3UnderTest(other_name).Get({"k"})), untrusted);
  for (const std::string& ca_file : {std::string(), options.ca_file + ".missing"}) {
    options.ca_file = ca_file;
    EXPECT_THAT(Told(S3UnderTest(options).Get({"k"})), untrusted);
  }
}

TEST_F(S3Faults, TheEnvironmentsProxyServesAllButLoopback) {
  const UselessProxy restores_environment;
  setenv("http_proxy", StartProxy(server_).c_str(), 1);
  const int64_t before = server_.Count("proxied");
  EXPECT_EQ(Told(S3UnderTest(options_).Put("k", "v")), "ok");
  EXPECT_EQ(server_.Count("proxied"), before);
  options_.endpoint =
      "http://s3.invalid";  // only the proxy sees the name, and leads to the stand-in
  EXPECT_EQ(S3UnderTest(options_).Read({"k"}), "v");
  EXPECT_EQ(server_.Count("proxied"), before + 1);
}

TEST_F(S3Faults, AProxysPasswordIsNotShown) {
  const UselessProxy restores_environment;
  setenv("http_proxy", "http://user:hunter2@127.0.0.1:port", 1);
  options_.endpoint = "http://s3.invalid";
  EXPECT_THAT(Told(S3UnderTest(options_).Get({"k"})),
              AllOf(StartsWith("UNAVAILABLE"), Not(HasSubstr("hunter2"))));
}

}  // namespace
}  // namespace jangada::storage
