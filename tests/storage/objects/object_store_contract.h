// The contract of ObjectStore as a parameterized fixture. To run it against an implementation, add
// object_store_contract_test.cc to a test program, and there:
//
//   INSTANTIATE_TEST_SUITE_P(Name, ObjectStoreContract, ::testing::Values(&MakeMyStoreUnderTest));
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/objects/object_store.h"

namespace jangada::storage {

/// An empty store, and blocking forms of its calls.
class StoreUnderTest {
 public:
  virtual ~StoreUnderTest() = default;

  virtual ObjectStore& store() = 0;
  /// Its tasks run only inside RunUntil, on the test's thread.
  virtual Executor& executor() = 0;
  /// Ends the program if the condition does not come true in bounded time.
  virtual void RunUntil(const std::function<bool()>& condition) = 0;

  Status Put(PutObject put) { return Await(&ObjectStore::Put, std::move(put)); }
  Status Put(const std::string& key, const std::string& contents) {
    return Put({key, {Bytes(contents)}});
  }
  Result<Bytes> Get(GetObject get) { return Await(&ObjectStore::Get, std::move(get)); }
  Result<ObjectListing> List(ListObjects list) {
    return Await(&ObjectStore::List, std::move(list));
  }
  Status Delete(std::string key) { return Await(&ObjectStore::Delete, std::move(key)); }
  Status Probe(std::string key) { return Await(&ObjectStore::Probe, std::move(key)); }

  /// The contents, or the name of the error.
  std::string Read(GetObject get) {
    const Result<Bytes> contents = Get(std::move(get));
    return contents.ok() ? contents->ToString() : ErrorCodeName(contents.error().code);
  }

  /// Of all pages.
  std::vector<std::string> Keys(ListObjects list) {
    std::vector<std::string> keys;
    while (true) {
      const ObjectListing page = List(list).value();
      EXPECT_LE(std::ssize(page.objects), list.limit);
      for (const ObjectListing::Object& object : page.objects) keys.push_back(object.key);
      if (!page.has_more) return keys;
      CHECK(!page.objects.empty() && page.objects.back().key > list.after);
      list.after = page.objects.back().key;
    }
  }

 private:
  template <class Request, class Outcome>
  Outcome Await(void (ObjectStore::*call)(Request, Executor&, Callback<Outcome>), Request request) {
    std::unique_ptr<Outcome> outcome;
    (store().*call)(std::move(request), executor(), [&outcome](Outcome got) {
      outcome = std::make_unique<Outcome>(std::move(got));
    });
    EXPECT_EQ(outcome, nullptr) << "done ran inside the call";
    RunUntil([&outcome] { return outcome != nullptr; });
    return std::move(*outcome);
  }
};

/// "ok", or the error's code and message.
template <class T>
std::string Told(const Result<T>& result) {
  if (result.ok()) return "ok";
  return std::string(ErrorCodeName(result.error().code)) + ": " + result.error().message;
}

class ObjectStoreContract : public ::testing::TestWithParam<std::unique_ptr<StoreUnderTest> (*)()> {
 protected:
  std::unique_ptr<StoreUnderTest> bucket_ = GetParam()();
};

}  // namespace jangada::storage
