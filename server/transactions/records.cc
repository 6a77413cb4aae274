#include "server/transactions/records.h"

#include "server/cluster/commands.h"

namespace jangada::server::transactions {

Bytes EncodeCommand(const Command& command) { return fields::EncodeCommand(command); }

Result<Command> DecodeCommand(std::string_view bytes) {
  return fields::DecodeCommand<Command>(bytes, "the log of a partition of transactions");
}

std::vector<std::string_view> IdsOf(const Command& command) {
  std::vector<std::string_view> ids;
  std::visit(
      [&ids](const auto& body) {
        if constexpr (requires { body.subject; }) {
          ids.emplace_back(body.subject.transactional_id);
        } else if constexpr (requires { body.ids; }) {
          for (const auto& one : body.ids) ids.emplace_back(one.transactional_id);
        }
      },
      command);
  return ids;
}

}  // namespace jangada::server::transactions
