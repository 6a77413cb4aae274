// An S3Store for tests, and the stand-in for S3 (tests/fixture/s3_stand_in.py) as a child process.
#pragma once

#include <sys/types.h>

#include <condition_variable>
#include <deque>
#include <mutex>
#include <string>

#include "storage/objects/s3_store.h"
#include "tests/storage/objects/object_store_contract.h"

namespace jangada::storage {

class S3UnderTest final : public StoreUnderTest, private Executor {
 public:
  explicit S3UnderTest(S3Options options) : store_(S3Store::Open(std::move(options)).value()) {}

  S3Store& store() override { return *store_; }
  Executor& executor() override { return *this; }
  void RunUntil(const std::function<bool()>& condition) override;

 private:
  void Post(Callback<> task) override;
  void Defer(Callback<> task) override { Post(std::move(task)); }
  TimerId After(int64_t, Callback<>) override { return 0; }  // a store only posts
  void Cancel(TimerId) override {}
  int64_t NowUs() const override { return 0; }
  int64_t WallNowMs() const override { return 0; }
  bool IsCurrent() const override { return false; }

  std::mutex mutex_;
  std::condition_variable posted_;
  std::deque<Callback<>> tasks_;
  std::unique_ptr<S3Store> store_;
};

/// From the JSON of a fixture's NodeAccess, with a new prefix and short waits between tries.
S3Options OptionsFromJson(const std::string& json);

class StandIn {
 public:
  explicit StandIn(bool tls = false);
  ~StandIn();
  StandIn(const StandIn&) = delete;
  StandIn& operator=(const StandIn&) = delete;

  /// One without TLS for all tests of a program, since Python takes long to start. It has no
  /// faults.
  static StandIn& Shared();

  /// Calls a method of the Python class with a JSON object of arguments; answers JSON.
  std::string Call(const std::string& method, const std::string& arguments = "{}");
  void SetFaults(const std::string& fields) { Call("set_faults", fields); }
  void FailNext(const std::string& fault, int times = 1);
  int64_t Count(const std::string& name);
  void AwaitCount(const std::string& name, int64_t least);
  S3Options Options(const std::string& credentials = "file");

 private:
  std::string ReadLine();

  pid_t child_ = 0;
  int socket_ = -1;  // its stdin and stdout
};

}  // namespace jangada::storage
