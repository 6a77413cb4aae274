// Security, and its parts that keep state: the throttle, the worker pool and the audit log.
#include "server/security/security.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <future>

#include "server/security/audit_log.h"
#include "server/security/credentials.h"
#include "server/security/login_throttle.h"
#include "server/security/security_state.h"
#include "server/security/token.h"
#include "server/security/worker_pool.h"
#include "tests/storage/manual_executor.h"

namespace jangada::server::security {
namespace {

namespace fs = std::filesystem;

const Caller kAliceOverKafka{"User:alice", "10.0.0.1", "kafka"};
const Resource kOrders = Resource::Topic("orders");

std::shared_ptr<SecurityState> AliceMayRead() {
  const Acl acl{
      .resource_name = "orders", .principal = "User:alice", .operation = Operation::kRead};
  const UserChange user{.name = "alice",
                        .set = {CredentialFromPassword(ScramMechanism::kSha256, "right")}};
  return std::make_shared<SecurityState>(
      *SecurityState().WithAcls({&acl, 1}, {})->WithUser(user, std::string(kTokenKeyBytes, 'k')));
}

Result<Token> Login(Security& security, const std::string& password) {
  std::promise<Result<Token>> promise;
  auto answer = promise.get_future();
  security.Login(kAliceOverKafka, "alice", password,
                 [promise = std::move(promise)](Result<Token> token) mutable {
                   promise.set_value(std::move(token));
                 });
  return answer.get();
}

TEST(Security, OnlySuperUsersPassUntilTheStateIsLoaded) {
  const auto security = *Security::Open(
      {.enforce_acls = true, .super_users = {"User:root"}, .allow_everyone_if_no_acl = true});
  EXPECT_EQ(security->Authorize(kAliceOverKafka, Operation::kRead, kOrders, "Fetch").error().code,
            ErrorCode::kUnavailable);
  EXPECT_EQ(security->AllowedOperations(kAliceOverKafka, kOrders), 0);
  EXPECT_FALSE(security->AllowsAny(kAliceOverKafka, Operation::kWrite, ResourceType::kTopic));
  EXPECT_EQ(Login(*security, "right").error().code, ErrorCode::kUnavailable);
  EXPECT_TRUE(security->Allows({"User:root"}, Operation::kAlter, Resource::Cluster()));
  EXPECT_TRUE(security->Allows({.super_user = true}, Operation::kAlter, Resource::Cluster()));

  security->Load(AliceMayRead());
  EXPECT_EQ(security->AllowedOperations(kAliceOverKafka, kOrders), 1 << 3 | 1 << 8);
  EXPECT_TRUE(security->AllowsAny(kAliceOverKafka, Operation::kWrite, ResourceType::kTopic));
  EXPECT_TRUE(security->Allows({}, Operation::kRead, Resource::Topic("without-acl")));
  EXPECT_EQ(security->Authorize({}, Operation::kRead, kOrders, "Fetch").error().code,
            ErrorCode::kPermissionDenied);
  EXPECT_EQ(security->stats().denied_requests, 1U);
}

TEST(Security, AWrongPasswordIsAnsweredLateAndCounted) {
  const auto security = *Security::Open({});
  security->Load(AliceMayRead());
  const auto began = std::chrono::steady_clock::now();
  EXPECT_EQ(Login(*security, "wrong").error().code, ErrorCode::kPermissionDenied);
  EXPECT_GE(std::chrono::steady_clock::now() - began, std::chrono::milliseconds(99));
  EXPECT_EQ(*security->PrincipalOfToken(kAliceOverKafka, Login(*security, "right")->text),
            "User:alice");
  EXPECT_EQ(security->stats().failed_logins, 1U);
  security->workers().Stop();
  EXPECT_EQ(Login(*security, "right").error().code, ErrorCode::kThrottled);
}

TEST(Security, ATokenFromBeforeARestoreMustBeReplaced) {
  const SecurityOptions options;
  const auto security = *Security::Open(options);
  security->Load(AliceMayRead());
  SecurityState former = *AliceMayRead();  // a restore takes a new key, and counts from the start
  former.token_key[0] = 'x';
  former.users_revision = 10;
  const auto answer = [&](std::chrono::seconds age) {
    const auto issued = std::chrono::duration_cast<std::chrono::milliseconds>(
        std::chrono::system_clock::now().time_since_epoch() - age);
    const std::string token =
        IssueToken(former, *former.users[0], issued.count() + options.token_lifetime_ms);
    return security->PrincipalOfToken(kAliceOverKafka, token).error().code;
  };
  EXPECT_EQ(answer(std::chrono::seconds(0)), ErrorCode::kUnavailable) << "this node may lag";
  EXPECT_EQ(answer(std::chrono::seconds(60)), ErrorCode::kPermissionDenied);
  EXPECT_EQ(answer(std::chrono::seconds(-60)), ErrorCode::kPermissionDenied) << "a clock was ahead";
}

TEST(Security, MappingRulesDoNotLockTheAdministratorOut) {
  const auto security = *Security::Open(
      {.super_users = {"User:CN=admin,OU=a"}, .principal_mapping = "RULE:CN=([a-z]*)/$1/"});
  const auto named = [&](const char* subject) {
    return security->CallerOfSubject({}, subject, subject);
  };
  EXPECT_EQ(named("CN=admin,OU=a")->principal, "User:CN=admin,OU=a");
  EXPECT_EQ(named("CN=bob")->principal, "User:bob");
  EXPECT_FALSE(named("CN=bob,OU=a").ok());
  EXPECT_NE(named("").error().message.find("empty subject"), std::string::npos);
}

TEST(Security, RulesInTheFormerSpellingOfSubjectsKeepMatching) {
  const auto security = *Security::Open({.enforce_acls = true,
                                         .super_users = {"User:CN=root #1"},
                                         .principal_mapping = "RULE:CN=(svc.*)/$1/,DEFAULT"});
  const std::vector<Acl> acls = {
      {.resource_name = "orders", .principal = "User:*", .operation = Operation::kRead},
      {.resource_name = "orders", .principal = "User:svc=a", .permission = Permission::kDeny},
      {.resource_name = "orders", .principal = "User:UID=7+CN=b", .operation = Operation::kWrite}};
  security->Load(std::make_shared<SecurityState>(*SecurityState().WithAcls(acls, {})));
  const Caller denied = *security->CallerOfSubject({}, R"(CN=svc\=a)", "CN=svc=a");
  EXPECT_EQ(denied.principal, R"(User:svc\=a)");
  EXPECT_FALSE(security->Allows(denied, Operation::kRead, kOrders));
  const Caller writer = *security->CallerOfSubject({}, "CN=b+UID=7", "UID=7+CN=b");
  EXPECT_TRUE(security->Allows(writer, Operation::kWrite, kOrders));
  EXPECT_TRUE(security->AllowsAny(writer, Operation::kWrite, ResourceType::kTopic));
  const Caller root = *security->CallerOfSubject({}, R"(CN=root \#1)", "CN=root #1");
  EXPECT_TRUE(security->Allows(root, Operation::kAlter, Resource::Cluster()));
}

TEST(Security, ANewAclThatWouldSilentlyMatchNobodyIsRefused) {
  const auto security = *Security::Open({});
  const auto accepts = [&](Permission permission, const char* principal, const char* host) {
    return security
        ->CheckNewAcl(
            {.resource_name = "t", .principal = principal, .host = host, .permission = permission})
        .ok();
  };
  for (const Permission either : {Permission::kAllow, Permission::kDeny}) {
    for (const char* host : {"*", "10.0.0.1", "[::1]", "10.0.0.0/8", "2001:db8::/32"}) {
      EXPECT_TRUE(accepts(either, "User:CN=a,O=b", host)) << host;
    }
    EXPECT_FALSE(accepts(either, "User:CN=a, O=b", "*"));
    EXPECT_FALSE(accepts(either, "User:a", "10.0.0.0/33"));
  }
  for (const auto& [principal, host] :
       {std::pair("User:a", "db.example.com"), std::pair("User:a", "10.0.0.*"),
        std::pair("user:a", "*")}) {
    EXPECT_FALSE(accepts(Permission::kDeny, principal, host)) << principal << host;
    EXPECT_TRUE(accepts(Permission::kAllow, principal, host)) << "as in Kafka";
    EXPECT_NE(security->WhyUnmatched({.principal = principal, .host = host}), "");
  }
  EXPECT_NE(
      security->WhyUnmatched({.principal = "User:a", .host = "10.0.0.0/8"}).find("set it again"),
      std::string::npos);
}

TEST(LoginThrottle, TheRightPasswordGetsInAtOnceBesideFifteenClientsWithTheOldOne) {
  LoginThrottle throttle;
  std::vector<int64_t> next_us(15, 0);  // each tries again as soon as it has its answer
  for (int64_t now_us = 0; now_us < 120'000'000; now_us += 10'000) {
    for (int64_t& due_us : next_us) {
      if (due_us <= now_us)
        due_us = throttle.Settle("nat", "shop", false, now_us)
                     .value_or(now_us + LoginThrottle::kMaxDebtUs);
    }
    if (now_us < 20'000'000) continue;  // they all began at once
    ASSERT_EQ(throttle.Settle("nat", "shop", true, now_us), now_us);
  }
}

TEST(LoginThrottle, ParallelFailuresGetOneVerdictASecondAndHinderNobodyElse) {
  LoginThrottle throttle;
  int verdicts = 0;
  int64_t now_us = 0;
  for (; now_us < 60'000'000; now_us += 10'000)
    verdicts += throttle.Settle("a", "alice", false, now_us).has_value();
  EXPECT_NEAR(verdicts, 68, 2);
  throttle.Settle("a", "alice", false, now_us);
  EXPECT_EQ(throttle.Settle("a", "alice", true, now_us), std::nullopt) << "no verdict either way";
  EXPECT_EQ(throttle.Settle("b", "alice", true, now_us), now_us);
  EXPECT_EQ(throttle.Settle("a", "bob", true, now_us), now_us);
  now_us += 2 * LoginThrottle::kForgiveUs;
  EXPECT_EQ(throttle.Settle("a", "alice", false, now_us), now_us + LoginThrottle::kFirstDelayUs);
}

TEST(LoginThrottle, FailuresOfManyUsersStopTheirAddressExceptForItsKnownUsers) {
  LoginThrottle throttle;
  throttle.Settle("a", "known", true, 0);
  int verdicts = 0;
  for (int i = 0; i < 1'000; ++i)
    verdicts += throttle.Settle("a", std::to_string(i), false, 0).has_value();
  EXPECT_EQ(verdicts, 250);
  EXPECT_EQ(throttle.Settle("a", "known", true, 0), 0);
  for (size_t i = 0; i < LoginThrottle::kMaxAccounts; ++i)
    throttle.Settle(std::to_string(i), "u", false, 0);
  EXPECT_LE(throttle.size(), LoginThrottle::kMaxAccounts);
}

TEST(WorkerPool, IsBoundedAndRunsAllThatItAccepted) {
  constexpr int64_t kHourUs = 3'600'000'000;
  std::promise<void> started;
  std::promise<void> release;
  int ran = 0;
  const auto count = [&ran] { ++ran; };
  WorkerPool pool(1, 1);
  EXPECT_TRUE(pool.TrySubmit(count, kHourUs));
  EXPECT_FALSE(pool.TrySubmit(count, kHourUs));
  ASSERT_TRUE(pool.TrySubmit([&started, released = release.get_future()] {
    started.set_value();
    released.wait();
  }));
  started.get_future().wait();  // the delayed task does not hold the thread
  EXPECT_TRUE(pool.TrySubmit(count));
  EXPECT_FALSE(pool.TrySubmit(count));
  release.set_value();
  pool.Stop();
  EXPECT_EQ(ran, 2);
}

TEST(WorkerPool, AnAddressHasAShareOfTheQueueAndWaitsForItsTurn) {
  std::promise<void> started;
  std::promise<void> release;
  std::string order;
  WorkerPool pool(1, 32);
  ASSERT_TRUE(pool.TrySubmit([&started, released = release.get_future()] {
    started.set_value();
    released.wait();
  }));
  started.get_future().wait();
  const auto fill = [&](const char* address, int64_t delay_us) {
    int taken = 0;
    while (pool.TrySubmit(
        address, [&order, address, delay_us] { order += delay_us > 0 ? "" : address; }, delay_us)) {
      ++taken;
    }
    return taken;
  };
  for (const int64_t delay_us : {0, 1'000'000'000}) {
    EXPECT_EQ(fill("a", delay_us), 16);
    EXPECT_EQ(fill("b", delay_us), 8);
    EXPECT_EQ(fill("c", delay_us), 4);
  }
  release.set_value();
  pool.Stop();
  EXPECT_EQ(order, "abcabcabcabcababababaaaaaaaa");
}

class AuditLogTest : public ::testing::Test {
 protected:
  static constexpr int64_t kMaxBytes = 8'000;

  static fs::path NewFolder() {
    std::string name = fs::temp_directory_path() / "jangada-audit-XXXXXX";
    return mkdtemp(name.data());
  }
  ~AuditLogTest() override { fs::remove_all(folder_); }

  std::string Read(const char* name) {
    for (int turn = 0; turn < 3; ++turn) writer_.RunOnce();
    std::stringstream text;
    text << std::ifstream(folder_ / name).rdbuf();
    return text.str();
  }

  const fs::path folder_ = NewFolder();
  storage::ManualExecutor writer_;
  AuditLog log_{folder_ / "audit.log", kMaxBytes, 7, writer_};
};

TEST_F(AuditLogTest, AnyNameMakesOneLineOfJsonAlsoAfterATornOne) {
  std::ofstream(folder_ / "audit.log") << "{torn";
  log_.Record(kAliceOverKafka, {"DeleteTopics", "topic", "a\"\\\n\xff"}, {});
  EXPECT_EQ(Read("audit.log"),
            "{torn\n"
            R"({"time":"1970-01-01T00:00:00.000Z","node":7,"principal":"User:alice",)"
            R"("host":"10.0.0.1","api":"kafka","action":"DeleteTopics","resource_type":"topic",)"
            R"("resource":"a\"\\\n)"
            "\uFFFD\",\"outcome\":\"ok\"}\n");
}

TEST_F(AuditLogTest, RefusalsAreBoundedAndPushNoChangeOut) {
  const Error denied{ErrorCode::kPermissionDenied, "no"};
  log_.Record(kAliceOverKafka, {"CreateTopics", "topic"}, Error{ErrorCode::kTimeout, "late"});
  for (int i = 0; i < 1'050; ++i) log_.Record(kAliceOverKafka, {"Produce", "topic"}, denied);
  log_.Record({"User:bob", "10.0.0.2"}, {"Fetch", "topic"}, denied);
  EXPECT_NE(Read("audit.log").find(R"("outcome":"unknown")"), std::string::npos);
  const std::string refused = Read("audit.refused.log.1") + Read("audit.refused.log");
  EXPECT_LE(std::ssize(refused), kMaxBytes / 2);
  EXPECT_NE(refused.find("User:bob"), std::string::npos);
  EXPECT_NE(refused.find(R"("action":"LinesDropped","count":1000})"), std::string::npos);
}

TEST_F(AuditLogTest, OtherChangesPushNoChangeOfUsersOrAclsOut) {
  log_.Record(kAliceOverKafka, {"CreateUser", "user", "bob"}, {});
  log_.Record(kAliceOverKafka, {"CreateAcls", "acl", "orders"}, {});
  for (int i = 0; i < 200; ++i)
    log_.Record(kAliceOverKafka, {"DeleteRecords", "topic", "mine"}, {});
  const std::string kept = Read("audit.access.log");
  EXPECT_NE(kept.find("CreateUser"), std::string::npos);
  EXPECT_NE(kept.find("CreateAcls"), std::string::npos);
  EXPECT_EQ(std::ranges::count(kept, '\n'), 2);
}

TEST_F(AuditLogTest, OfAClientThatCommitsAllTheTimeOnlyTheFirstCommitsAreWritten) {
  const AuditEvent commit{
      .action = "OffsetCommit", .resource_type = "group", .resource = "g", .routine = true};
  for (int i = 0; i < 100; ++i) log_.Record(kAliceOverKafka, commit, {});
  log_.Record({"User:admin", kAliceOverKafka.host}, commit, {});
  const std::string lines = Read("audit.log.1") + Read("audit.log");
  EXPECT_EQ(std::ranges::count(lines, '\n'), AuditLog::kMaxRoutineLines + 1);
  EXPECT_NE(lines.find("further ones are left out"), std::string::npos);
  EXPECT_NE(lines.find("User:admin"), std::string::npos);
}

TEST_F(AuditLogTest, LinesThatCouldNotBeWrittenAreReportedLater) {
  fs::remove_all(folder_);
  EXPECT_FALSE(log_.Open().ok());
  log_.Record(kAliceOverKafka, {"CreateTopics", "topic"}, {});
  EXPECT_EQ(Read("audit.log"), "");
  fs::create_directory(folder_);
  EXPECT_TRUE(Read("audit.log").ends_with("\"LinesDropped\",\"count\":1}\n"));
  EXPECT_EQ(log_.dropped(), 1U);
}

}  // namespace
}  // namespace jangada::server::security
