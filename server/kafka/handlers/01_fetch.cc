// Fetch, key 1, v4 to v18. Sessionless: every request names its partitions, session_id 0 is
// answered. KIP-74: partitions are answered in the order asked for, up to max_bytes together; the
// first batch comes however large it is. With less than min_bytes to give it waits up to
// max_wait_ms, unless something is wrong with a partition. For read_committed the log ends at the
// last stable offset, and the aborted transactions among the batches are named. From v13 on topics
// are named by id. A reader that names its rack (from v11 on) reads from a replica there:
// nearest_replica.h. The cluster's own topics are read as empty ones. An answer that would be empty
// for want of a download waits whatever min_bytes says, half a second at least, and then is an
// error that clients retry.
#include "server/kafka/handlers/fetch_work.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/throttling.h"

namespace jangada::server::kafka {

void HandleFetch(Call<FetchRequest> call) {
  if (call.request.session_id != 0 && call.request.session_epoch > 0) {
    return call.Answer({.error_code = Code::kFetchSessionIdNotFound});
  }
  std::shared_ptr<quotas::FetchDownloads> downloads = ApplyQuota(call);
  std::make_shared<FetchWork>(std::move(call), std::move(downloads))->Start();
}

}  // namespace jangada::server::kafka
