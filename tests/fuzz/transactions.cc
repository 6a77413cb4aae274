// Transactional ids: the commands of their log, applied one after the other, and the table in
// checkpoints.
#include "base/check.h"
#include "server/transactions/transaction_table.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

namespace transactions = server::transactions;
using transactions::TransactionTable;

enum Kind : uint8_t { kCommands, kState, kKinds };

void CheckTable(const TransactionTable& table) {
  TransactionTable again;
  CHECK(again.Restore(table.Encode().view()).ok());
  CHECK(again == table);
}

/// Commands, each after one byte with its length.
TransactionTable Replay(Input input) {
  TransactionTable table;
  for (uint64_t index = 1; !input.AtEnd(); ++index) {
    const auto command = transactions::DecodeCommand(input.Take(input.Byte()));
    if (!command.ok()) continue;
    const TransactionTable before = table;
    if (table.Apply(*command, {1, index}).ok()) continue;
    for (const auto& [id, kept] : before.ids()) {
      CHECK(table.Find(id)->producer == kept.producer && table.Find(id)->ongoing == kept.ongoing);
    }
  }
  return table;
}

}  // namespace

void Run(std::string_view bytes) {
  Input input(bytes);
  if (input.Byte() % kKinds == kCommands) return CheckTable(Replay(input));
  TransactionTable table;
  if (table.Restore(input.Rest()).ok()) CheckTable(table);
}

std::vector<std::string> Seeds() {
  const transactions::Subject subject{.transactional_id = "x", .spare_producer_id = 5};
  const std::vector<transactions::Command> commands = {
      transactions::InitCommand{subject, 1000},
      transactions::AddCommand{subject, {5, 0}, {GroupId(3), GroupId(4)}},
      transactions::EndCommand{subject, {5, 0}, true, true},
      transactions::AddCommand{subject, {5, 1}, {GroupId(3)}},
      transactions::AbortCommand{subject, {1, 4}},
      transactions::CompleteCommand{{{"x", {1, 2}}}},
      transactions::DeferCommand{{{"x", {1, 4}, {GroupId(3)}}}},
      transactions::FenceCommand{Uuid::FromRaw(std::string(16, 'r')).value_or(Uuid())},
      transactions::OwnedInitCommand{{subject, 1000, {}}, "User:alice"},
      transactions::ExpireCommand{{{"x", 0}}}};
  std::string all;
  for (const transactions::Command& command : commands) {
    const Bytes bytes = transactions::EncodeCommand(command);
    all += Seed(static_cast<uint8_t>(bytes.size()), bytes.view());
  }
  return {Seed(kCommands, all), Seed(kState, Replay(Input(all)).Encode().view())};
}

}  // namespace jangada::fuzz
