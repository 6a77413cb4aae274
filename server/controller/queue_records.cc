#include "server/controller/queue_records.h"

#include <utility>

namespace jangada::server::record {
namespace {

void WriteRequester(const Requester& who, v1::controller::Requester* out) {
  out->set_principal(who.principal);
  out->set_former_principal(who.former_principal);
  out->set_host(who.host);
  out->mutable_groups()->Assign(who.groups.begin(), who.groups.end());
  out->set_is_super_user(who.is_super_user);
  out->set_was_authorized(who.was_authorized);
}

Requester ReadRequester(const v1::controller::Requester& in) {
  return {.principal = in.principal(),
          .former_principal = in.former_principal(),
          .host = in.host(),
          .groups = {in.groups().begin(), in.groups().end()},
          .is_super_user = in.is_super_user(),
          .was_authorized = in.was_authorized()};
}

}  // namespace

void Write(const AlterQueue& body, v1::controller::Command* out) {
  const QueueChange& change = body.change;
  v1::controller::AlterQueue* to = out->mutable_alter_queue();
  to->set_kind(static_cast<uint32_t>(change.kind));
  to->set_name(change.name);
  to->set_owner(change.owner);
  to->mutable_topics()->Assign(change.topics.begin(), change.topics.end());
  for (const auto& [key, value] : change.configs) {
    v1::controller::ConfigChange* one = to->add_changes();
    one->set_key(key);
    value ? one->set_value(*value) : one->set_unset(true);
  }
  to->set_date_ms(change.date_ms);
  to->set_names_start(change.start_ms.has_value());
  to->set_start_ms(change.start_ms.value_or(0));
  if (!change.requester.empty()) WriteRequester(change.requester, to->mutable_requester());
}

AlterQueue ReadAlterQueue(const v1::controller::AlterQueue& in, bool* good) {
  if (in.kind() > static_cast<uint32_t>(QueueChange::Kind::kErase)) *good = false;
  QueueChange change{.kind = static_cast<QueueChange::Kind>(in.kind()),
                     .name = in.name(),
                     .owner = in.owner(),
                     .topics = {in.topics().begin(), in.topics().end()},
                     .date_ms = in.date_ms()};
  for (const v1::controller::ConfigChange& one : in.changes()) {
    change.configs[one.key()] = one.unset() ? std::nullopt : std::optional(one.value());
  }
  if (in.names_start()) change.start_ms = in.start_ms();
  change.requester = ReadRequester(in.requester());
  return {std::move(change)};
}

void WriteQueues(const QueueSet& set, v1::controller::Image* out) {
  for (const auto& [name, queue] : set.by_name) {
    v1::controller::Queue* to = out->add_queues();
    to->set_name(name);
    to->set_owner(queue->owner);
    to->set_exists(queue->exists);
    if (!queue->letter_writer.empty()) {
      WriteRequester(queue->letter_writer, to->mutable_letter_writer());
    }
    to->mutable_configs()->insert(queue->configs.begin(), queue->configs.end());
    for (const auto& [key, binding] : queue->topics) {
      v1::controller::Queue::Binding* one = to->add_topics();
      one->set_first_group(key.value());
      one->set_id(binding.id);
      one->set_partitions(binding.partitions);
      one->set_start_ms(binding.start_ms);
    }
  }
}

std::shared_ptr<const QueueSet> ReadQueues(const v1::controller::Image& in, bool* good) {
  if (in.queues().empty()) return nullptr;
  auto set = std::make_shared<QueueSet>();
  for (const v1::controller::Queue& from : in.queues()) {
    QueueInfo queue{.name = from.name(), .owner = from.owner(), .exists = from.exists()};
    for (const auto& [key, value] : from.configs()) queue.configs[key] = value;
    const Result<QueueConfig> config = ParseQueueConfig(queue.configs);
    if (config.ok()) queue.config = *config;
    if (!config.ok()) *good = false;
    for (const v1::controller::Queue::Binding& one : from.topics()) {
      queue.topics[GroupId(one.first_group())] = {one.id(), one.partitions(), one.start_ms()};
    }
    queue.letter_writer = ReadRequester(from.letter_writer());
    set->Put(std::make_shared<const QueueInfo>(std::move(queue)));
  }
  return set;
}

}  // namespace jangada::server::record
