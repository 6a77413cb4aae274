#include "server/controller/backup_records.h"

#include <optional>

namespace jangada::server::record {

void Write(const ChangeBackup& body, v1::controller::Command* out) {
  v1::controller::ChangeBackup* to = out->mutable_change_backup();
  to->set_kind(static_cast<uint32_t>(body.change.kind));
  WriteBackup(body.change.state, to->mutable_state());
  to->set_image(body.change.image);
  to->set_token_key(body.change.token_key);
}

void WriteBackup(const BackupState& state, v1::controller::Backup* out) {
  out->mutable_id()->set_raw(state.id.Raw());
  out->set_generation(state.generation);
  out->set_first_generation(state.first_generation);
  out->set_read_only(state.is_read_only);
  out->set_erase_ms(state.erase_ms);
  out->set_erased_ms(state.erased_ms);
  if (!state.restore) return;
  v1::controller::Backup::Restore* to = out->mutable_restore();
  to->set_source_generation(state.restore->source_generation);
  to->set_until_ms(state.restore->until_ms);
  to->set_positions_ms(state.restore->positions_ms);
  to->set_repeats_from_ms(state.restore->repeats_from_ms);
  to->set_group_shift(state.restore->group_shift);
  to->set_end_group(state.restore->end_group);
  to->set_first_term(state.restore->first_term);
  to->set_skips_damaged(state.restore->skips_damaged);
  to->set_has_offsets(state.restore->has_offsets);
  to->set_done(state.restore->is_done);
  for (const auto& [node, date_ms] : state.restore->last_tails) {
    (*to->mutable_last_tails())[node.value()] = date_ms;
  }
}

ChangeBackup ReadChangeBackup(const v1::controller::ChangeBackup& in, bool* good) {
  if (in.kind() > static_cast<uint32_t>(BackupChange::Kind::kErased)) *good = false;
  return {{.kind = static_cast<BackupChange::Kind>(in.kind()),
           .state = ReadBackup(in.state(), good),
           .image = in.image(),
           .token_key = in.token_key()}};
}

BackupState ReadBackup(const v1::controller::Backup& in, bool* good) {
  const std::optional<Uuid> id = Uuid::FromRaw(in.id().raw());
  if (!id) *good = false;
  BackupState state{.id = id.value_or(Uuid()),
                    .generation = in.generation(),
                    .first_generation = in.first_generation(),
                    .is_read_only = in.read_only(),
                    .erase_ms = in.erase_ms(),
                    .erased_ms = in.erased_ms()};
  if (!in.has_restore()) return state;
  const v1::controller::Backup::Restore& from = in.restore();
  state.restore = {.source_generation = from.source_generation(),
                   .until_ms = from.until_ms(),
                   .positions_ms = from.positions_ms(),
                   .repeats_from_ms = from.repeats_from_ms(),
                   .group_shift = from.group_shift(),
                   .end_group = from.end_group(),
                   .first_term = from.first_term(),
                   .skips_damaged = from.skips_damaged(),
                   .has_offsets = from.has_offsets(),
                   .is_done = from.done()};
  for (const auto& [node, date_ms] : from.last_tails()) {
    state.restore->last_tails[NodeId(node)] = date_ms;
  }
  return state;
}

}  // namespace jangada::server::record
