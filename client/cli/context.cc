#include "client/cli/context.h"

#include <fstream>
#include <iostream>

#include "client/cli/output/table.h"

namespace jangada::client {

bool MayAsk(const Context& context) { return !context.assume_yes && StdinIsTerminal(); }

Status Confirm(const Context& context, const std::string& question) {
  if (!MayAsk(context)) return {};
  std::ofstream terminal;
  if (!StderrIsTerminal()) terminal.open("/dev/tty");  // somebody sits there, and reads no file
  (terminal.is_open() ? terminal : std::cerr)
      << PrintableWithColors(question) << " [y/N] " << std::flush;
  std::string answer;
  std::getline(std::cin, answer);
  if (answer == "y" || answer == "Y" || answer == "yes") return {};
  return Error{ErrorCode::kFailedPrecondition, "nothing was done; answer y, or give --yes"};
}

Status ConfirmLoss(const Context& context, const std::string& question,
                   const std::function<bool()>& loses_records) {
  if (context.assume_yes || StdinIsTerminal()) return Confirm(context, question);
  if (loses_records && !loses_records()) return {};
  return Error{ErrorCode::kFailedPrecondition,
               "nothing was done, because records may be lost and there is no terminal to ask \"" +
                   question + "\"; give --yes to confirm"};
}

Status Answer(const Context& context, const std::string& json, const std::string& sentence) {
  return context.output.Print(context.output.json ? json : sentence + "\n");
}

std::string Shown(const TopicPartition& where) {
  return "partition " + std::to_string(where.partition) + " of " + where.topic;
}

}  // namespace jangada::client
