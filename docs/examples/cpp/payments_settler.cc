// Settles the payments of the topic "payments": each gets one entry in "ledger" and one receipt in
// "receipts", exactly once, however often this program or a node is killed.
//
//   payments_settler NODE[,NODE...]
//
// It runs until it is ended, or until a newer settler takes its place.
#include <jangada/client.h>
#include <jangada/consumer.h>
#include <jangada/transactional_producer.h>

#include <cstdint>
#include <iostream>
#include <sstream>
#include <string>
#include <vector>

using jangada::ErrorCode;
using jangada::Record;
using jangada::Status;
using jangada::client::Client;
using jangada::client::ConsumedRecords;
using jangada::client::Consumer;
using jangada::client::Start;
using jangada::client::TransactionalProducer;

namespace {

constexpr int64_t kTimeoutMs = 30'000;

std::vector<std::string> SplitAtCommas(const std::string& text) {
  std::vector<std::string> parts;
  std::istringstream in(text);
  for (std::string part; std::getline(in, part, ',');) parts.push_back(part);
  return parts;
}

int Fail(const std::string& sentence) {
  std::cerr << "payments_settler: " << sentence << "\n";
  return 1;
}

// Reads each partition from where the last committed transaction left the group.
Status Resume(Client& client, Consumer& consumer) {
  const auto partitions = client.EndOffsets("payments", kTimeoutMs);
  if (!partitions.ok()) return partitions.error();
  const auto committed = client.CommittedOffsets("settlement", kTimeoutMs);
  if (!committed.ok()) return committed.error();
  for (const auto& [where, end] : *partitions) {
    const auto found = committed->find(where);
    consumer.Assign(where,
                    found == committed->end() ? Start::Earliest() : Start::Offset(found->second));
  }
  return {};
}

Status Settle(TransactionalProducer& producer, const ConsumedRecords& polled) {
  for (const Record& payment : polled.records) {
    if (!payment.value) continue;  // a tombstone
    producer.Send("ledger", {.key = payment.key, .value = payment.value});
    producer.Send("receipts", {.value = "settled " + payment.value.value_or("")});
  }
  producer.AddOffsets({.group = "settlement"}, {{polled.where, polled.next_offset}});
  Status committed = producer.Commit(kTimeoutMs);
  while (!committed.ok() && committed.error().code == ErrorCode::kTimeout) {
    committed = producer.Commit(kTimeoutMs);
  }
  return committed;
}

}  // namespace

int main(int count_of_words, char** words) {
  if (count_of_words != 2) return Fail("usage: payments_settler NODE[,NODE...]");
  auto made = Client::Make({.bootstrap = SplitAtCommas(words[1])});
  if (!made.ok()) return Fail(made.error().message);
  Client& client = **made;
  for (const char* topic : {"ledger", "receipts"}) {
    const auto created = client.CreateTopic({.name = topic, .partitions = 3}, kTimeoutMs);
    if (!created.ok() && created.error().code != ErrorCode::kAlreadyExists) {
      return Fail(created.error().message);
    }
  }

  // This comes first: it ends what an earlier settler left open, and fences that settler.
  auto producer = TransactionalProducer::Make(client, {.transactional_id = "settler"}, kTimeoutMs);
  if (!producer.ok()) return Fail(producer.error().message);
  Consumer consumer(client, {});
  Status going = Resume(client, consumer);
  while (going.ok()) {
    const auto polled = consumer.PollAtMost(500, 1000);  // few enough for one transaction
    if (!polled.ok()) return Fail(polled.error().message);
    if (polled->records.empty()) continue;
    const Status settled = Settle(**producer, *polled);
    if (settled.ok()) continue;
    std::cerr << "payments_settler: a transaction failed: " << settled.error().message << "\n";
    going = (*producer)->Abort(kTimeoutMs);
    if (going.ok()) going = Resume(client, consumer);
  }
  return Fail(going.error().message);
}
