#include "server/backup/offset_notes.h"

#include <utility>
#include <variant>

#include "base/crc32c.h"

namespace jangada::server::backup {

void OffsetNotes::Write(GroupId group, const groups::Coordinator& coordinator, int64_t date_ms,
                        int64_t repeat_before_ms, TailDirectory* directory) {
  const Replica& replica = coordinator.replica();
  const bool is_new_term = std::exchange(term_, replica.status().term) != replica.status().term;
  const bool has_changed = std::exchange(applied_, replica.applied()) != replica.applied();
  const bool names_all = is_new_term || all_noted_ms_ < repeat_before_ms || all_noted_ms_ > date_ms;
  if (!names_all && !has_changed) return;
  TailDirectory::OffsetsNote note;
  note.set_group(group.value());
  note.set_all(names_all);
  std::map<std::string, uint32_t> before = std::exchange(noted_, {});
  if (names_all) {
    before.clear();
    all_noted_ms_ = date_ms;
  }
  for (const auto& [name, kept] : coordinator.state().groups()) {
    if (kept.topics.empty()) continue;
    const Bytes offsets =
        groups::EncodeCommand(groups::CommitCommand{.group = name, .topics = kept.topics});
    const uint32_t crc = noted_[name] =
        Crc32c(offsets.view()) ^ static_cast<uint32_t>(kept.last_commit);
    const auto known = before.extract(name);
    if (!known.empty() && known.mapped() == crc) continue;
    TailDirectory::ConsumerGroup* changed = note.add_groups();
    changed->set_name(name);
    changed->set_owner(kept.owner);
    changed->set_offsets(offsets.ToString());
    changed->set_last_commit(kept.last_commit);
  }
  for (const auto& [name, crc] : before) note.add_groups()->set_name(name);
  if (names_all || note.groups_size() > 0) *directory->add_offsets() = std::move(note);
}

Result<groups::CommitCommand> DecodeOffsets(const TailDirectory::ConsumerGroup& group) {
  if (group.offsets().empty()) return groups::CommitCommand();
  Result<groups::Command> decoded = groups::DecodeCommand(group.offsets());
  auto* commit = decoded.ok() ? std::get_if<groups::CommitCommand>(&*decoded) : nullptr;
  if (commit != nullptr) return std::move(*commit);
  return Error{ErrorCode::kDataCorrupt, "a group's offsets in the backup cannot be decoded"};
}

}  // namespace jangada::server::backup
