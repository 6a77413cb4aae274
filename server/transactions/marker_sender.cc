#include "server/transactions/marker_sender.h"

#include <algorithm>
#include <utility>

namespace jangada::server::transactions {
namespace {

/// Removes those that `is_over`, and answers them.
template <class Waiting, class IsOver>
void Answer(std::vector<Waiting>& waiting, IsOver is_over, const Status& answer) {
  std::vector<Waiting> over;
  for (Waiting& one : std::exchange(waiting, {})) {
    (is_over(one) ? over : waiting).push_back(std::move(one));
  }
  for (Waiting& one : over) one.done(answer);
}

}  // namespace

MarkerSender::~MarkerSender() {
  for (const auto& [id, line] : lines_) context_.executor.Cancel(line.timer);
}

void MarkerSender::OnChanged(std::string_view transactional_id) {
  const KeptId* kept = context_.table.Find(transactional_id);
  auto line = lines_.find(transactional_id);
  if (kept == nullptr || kept->decided.empty()) {
    if (line == lines_.end()) return;
    Line ended = std::move(lines_.extract(line).mapped());
    context_.executor.Cancel(ended.timer);
    for (Waiting& one : ended.waiting) one.done({});
    return;
  }
  if (line == lines_.end()) line = lines_.emplace(transactional_id, Line()).first;
  Line& state = line->second;
  if (!state.missing.empty() && state.sending.number < kept->decided.front().transaction.number) {
    context_.executor.Cancel(std::exchange(state.timer, 0));
    state.missing.clear();
    state.failed.clear();
  }
  if (state.missing.empty()) SendNext(line);
}

void MarkerSender::SendNext(Lines::iterator line) {
  auto& [id, state] = *line;
  for (const Decided& decided : context_.table.Find(id)->decided) {
    const Transaction& transaction = decided.transaction;
    if (transaction.number <= state.delivered) continue;
    if (transaction.participants.empty()) {
      state.delivered = transaction.number;
      continue;
    }
    state.sending = context_.table.EndOf(decided);
    state.sending.coordinator_epoch = coordinator_epoch_;
    state.missing = {transaction.participants.begin(), transaction.participants.end()};
    state.sending_since_us = context_.executor.NowUs();
    state.backoff.Reset();
    for (const GroupId participant : transaction.participants) Send(id, state.sending, participant);
    break;
  }
  const auto has_ended = [idle = state.missing.empty(), next = state.sending.number](
                             const Waiting& one) { return idle || one.through < next; };
  Answer(state.waiting, has_ended, {});
}

void MarkerSender::Send(const std::string& transactional_id, const TransactionEnd& end,
                        GroupId participant) {
  context_.calls.End(
      context_.group, participant, end,
      lifetime_.Guard([this, transactional_id, number = end.number, participant](bool ended) {
        OnAnswer(transactional_id, number, participant, ended);
      }));
}

void MarkerSender::OnAnswer(const std::string& transactional_id, TransactionNumber number,
                            GroupId participant, bool ended) {
  const auto found = lines_.find(transactional_id);
  if (found == lines_.end()) return;
  Line& line = found->second;
  if (line.sending.number != number || !line.missing.contains(participant)) return;
  if (ended) {
    line.missing.erase(participant);
    if (!line.missing.empty()) return;
    line.delivered = line.sending.number;
    return SendNext(found);
  }
  line.failed.push_back(participant);
  if (line.timer != 0) return;
  line.timer = context_.executor.After(line.backoff.NextUs(), [this, &id = found->first, &line] {
    line.timer = 0;
    for (const GroupId again : std::exchange(line.failed, {})) Send(id, line.sending, again);
  });
}

void MarkerSender::Await(std::string_view transactional_id, Callback<Status> done) {
  const auto line = lines_.find(transactional_id);
  if (line == lines_.end() || line->second.missing.empty()) return done({});
  line->second.waiting.push_back(
      {.through = context_.table.Find(transactional_id)->decided.back().transaction.number,
       .deadline_us = context_.executor.NowUs() + kHoldUs,
       .done = std::move(done)});
}

bool MarkerSender::WaitsOnlyForTrash(const Line& line) const {
  return !line.missing.empty() &&
         std::ranges::all_of(line.missing, std::cref(context_.is_in_trash));
}

/// It names no topic: the caller may have no right to know of it.
Error MarkerSender::WhyLate(const Line& line) const {
  if (WaitsOnlyForTrash(line)) {
    return {ErrorCode::kThrottled,
            "the id's last transaction waits for a deleted topic whose partition is unavailable; "
            "try again, or find the topic with `jangada topic trash` and purge it"};
  }
  return {ErrorCode::kThrottled,
          "the id's last transaction has not ended in all its partitions; try again, and see "
          "which with `jangada transaction describe`"};
}

Status MarkerSender::CheckNotStalled(std::string_view transactional_id) const {
  const auto line = lines_.find(transactional_id);
  if (line == lines_.end() || line->second.missing.empty()) return {};
  if (context_.executor.NowUs() - line->second.sending_since_us < kHoldUs) return {};
  return WhyLate(line->second);
}

void MarkerSender::EndWaits(const std::optional<Error>& error) {
  const int64_t now_us = context_.executor.NowUs();
  for (auto& [id, line] : lines_) {
    if (line.waiting.empty()) continue;
    Answer(
        line.waiting, [&](const Waiting& one) { return error || one.deadline_us <= now_us; },
        error ? *error : WhyLate(line));
  }
}

TransactionNumber MarkerSender::Delivered(std::string_view transactional_id) const {
  const auto line = lines_.find(transactional_id);
  return line == lines_.end() ? TransactionNumber() : line->second.delivered;
}

CompleteCommand MarkerSender::Completions(size_t most) const {
  CompleteCommand command;
  for (const auto& [id, line] : lines_) {
    if (command.ids.size() == most) break;
    if (context_.table.Find(id)->decided.front().transaction.number > line.delivered) continue;
    command.ids.push_back({id, line.delivered});
  }
  return command;
}

DeferCommand MarkerSender::Deferrals(size_t most) const {
  DeferCommand command;
  for (const auto& [id, line] : lines_) {
    if (command.ids.size() == most) break;
    if (!WaitsOnlyForTrash(line)) continue;
    command.ids.push_back({id, line.sending.number, {line.missing.begin(), line.missing.end()}});
  }
  return command;
}

std::vector<GroupId> MarkerSender::Missing(std::string_view transactional_id,
                                           const Decided& decided) const {
  const auto line = lines_.find(transactional_id);
  if (line == lines_.end() || line->second.sending.number != decided.transaction.number) {
    return decided.transaction.participants;
  }
  return {line->second.missing.begin(), line->second.missing.end()};
}

}  // namespace jangada::server::transactions
