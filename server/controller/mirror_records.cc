#include "server/controller/mirror_records.h"

#include "server/controller/records_uuid.h"

namespace jangada::server::record {

void Write(const SetMirror& body, v1::controller::Command* out) {
  v1::controller::SetMirror* to = out->mutable_set_mirror();
  to->set_topic(body.topic);
  to->mutable_topic_id()->set_raw(body.topic_id.Raw());
  WriteMirror(body.state, to->mutable_state());
}

void WriteMirror(const MirrorState& state, v1::controller::Mirror* out) {
  out->set_generation(state.generation);
  out->set_source_cluster_id(state.source.cluster_id);
  out->mutable_source_topic_id()->set_raw(state.source.topic_id.Raw());
  out->set_first_term(state.first_term);
}

SetMirror ReadSetMirror(const v1::controller::SetMirror& in, bool* good) {
  return {in.topic(), ReadUuid(in.topic_id(), good), ReadMirror(in.state(), good)};
}

MirrorState ReadMirror(const v1::controller::Mirror& in, bool* good) {
  return {.generation = in.generation(),
          .source = {in.source_cluster_id(), ReadUuid(in.source_topic_id(), good)},
          .first_term = in.first_term()};
}

}  // namespace jangada::server::record
