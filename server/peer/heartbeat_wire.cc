#include "server/peer/heartbeat_wire.h"

namespace jangada::server::wire {

void EncodeHeartbeatBatch(const HeartbeatBatch& heartbeats, v1::PeerHeartbeatBatch* out) {
  out->set_shard(heartbeats.lane);
  out->set_shards(heartbeats.lanes);
  if (heartbeats.sender_shards != heartbeats.lanes)
    out->set_sender_shards(heartbeats.sender_shards);
  out->set_round(heartbeats.round);
  out->set_whole(heartbeats.whole);
  out->set_heard_round(heartbeats.heard_round);
  for (const HeartbeatBatch::Led& line : heartbeats.led) {
    out->add_led_group(line.group.value());
    out->add_led_term(line.term);
  }
  for (const HeartbeatBatch::Followed& line : heartbeats.followed) {
    out->add_followed_group(line.group.value());
    out->add_followed_term(line.term);
    out->add_followed_commit(line.commit);
  }
}

std::optional<HeartbeatBatch> DecodeHeartbeatBatch(const v1::PeerHeartbeatBatch& heartbeats) {
  const int led = heartbeats.led_group_size();
  const int followed = heartbeats.followed_group_size();
  if (heartbeats.led_term_size() != led || heartbeats.followed_term_size() != followed ||
      heartbeats.followed_commit_size() != followed) {
    return std::nullopt;
  }
  HeartbeatBatch out{.lane = heartbeats.shard(),
                     .lanes = heartbeats.shards(),
                     .sender_shards = heartbeats.sender_shards() != 0 ? heartbeats.sender_shards()
                                                                      : heartbeats.shards(),
                     .round = heartbeats.round(),
                     .whole = heartbeats.whole(),
                     .heard_round = heartbeats.heard_round(),
                     .led = {},
                     .followed = {}};
  out.led.reserve(static_cast<size_t>(led));
  for (int i = 0; i < led; ++i) {
    out.led.push_back({GroupId(heartbeats.led_group(i)), heartbeats.led_term(i)});
  }
  out.followed.reserve(static_cast<size_t>(followed));
  for (int i = 0; i < followed; ++i) {
    out.followed.push_back({GroupId(heartbeats.followed_group(i)), heartbeats.followed_term(i),
                            heartbeats.followed_commit(i)});
  }
  return out;
}

}  // namespace jangada::server::wire
