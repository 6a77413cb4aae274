#include "server/node/upkeep/upkeep.h"

namespace jangada::server {
namespace {

constexpr int64_t kHourMs = 3'600'000;

}  // namespace

Upkeep::Upkeep(const Context& context)
    : scrubber({.executor = context.executor,
                .store = context.store,
                .interval_ms = context.config.storage.scrub_interval_hours * kHourMs,
                .on_damage =
                    [with_replica = context.with_replica](GroupId group) {
                      with_replica(group, [](Replica* replica) {
                        if (replica != nullptr) replica->OnDamage();
                      });
                    },
                .memory = context.memory.scrub,
                .scrub_file = context.scrub_file}),
      eraser({.executor = context.executor,
              .store = context.store,
              .metadata = context.metadata,
              .within_ms = context.config.storage.erase_within_hours * kHourMs,
              .with_replica = context.with_replica,
              .memory = context.memory.erased}),
      checker({.self = context.config.self(),
               .executor = context.executor,
               .store = context.store,
               .transport = context.transport,
               .with_replica = context.with_replica}),
      remover({.self = context.config.self(),
               .executor = context.executor,
               .store = context.store,
               .metadata = context.metadata,
               .checker = checker,
               .with_replica = context.with_replica}) {}

void Upkeep::Start() {
  scrubber.Start();
  eraser.Start();
}

void Upkeep::Stop() {
  scrubber.Stop();
  eraser.Stop();
  remover.Stop();
}

}  // namespace jangada::server
