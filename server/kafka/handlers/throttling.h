// Throttling: applies the client's quota to a Produce or a Fetch, before its handler does the rest.
// A client in debt is answered at once with throttle_time_ms, and its connection is not read for so
// long, whether it heeds that or not (KIP-219). On the connection's thread.
#pragma once

#include <memory>

#include "server/kafka/call.h"
#include "server/kafka/protocol/messages/00_produce.h"
#include "server/kafka/protocol/messages/01_fetch.h"
#include "server/quotas/fetch_downloads.h"

namespace jangada::server::kafka {

/// Charges the whole request, which is served in any case.
void ApplyQuota(Call<ProduceRequest>& call);
/// Lowers max_bytes, and charges the records of the response. A client that is deep in debt gets
/// none, unless they are few. Returns the gate that charges the fetch's downloads.
std::shared_ptr<quotas::FetchDownloads> ApplyQuota(Call<FetchRequest>& call);

}  // namespace jangada::server::kafka
