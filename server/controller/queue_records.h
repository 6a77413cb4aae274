// Queues in the controller's records and checkpoints: the part of records.cc that concerns them.
// Pure; any thread.
#pragma once

#include <memory>

#include "jangada/v1/controller_records.pb.h"
#include "server/controller/records.h"

namespace jangada::server::record {

void Write(const AlterQueue& body, v1::controller::Command* out);
void WriteQueues(const QueueSet& set, v1::controller::Image* out);

// What no version wrote makes `*good` false.
AlterQueue ReadAlterQueue(const v1::controller::AlterQueue& in, bool* good);
/// nullptr: there is none.
std::shared_ptr<const QueueSet> ReadQueues(const v1::controller::Image& in, bool* good);

}  // namespace jangada::server::record
