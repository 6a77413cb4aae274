#include "server/quotas/fetch_downloads.h"

namespace jangada::server::quotas {

FetchDownloads::FetchDownloads(Throttle* throttle, const Client& client)
    : throttle_(throttle != nullptr && throttle->HasQuotas(Direction::kFetch) ? throttle : nullptr),
      principal_(throttle_ != nullptr ? client.principal : ""),
      client_id_(throttle_ != nullptr ? client.client_id : "") {}

bool FetchDownloads::AdmitNeeded(size_t bytes, int64_t now_us) {
  if (block_bytes_ >= kMaxBlockBytes) return false;
  if (!Charge(bytes, now_us, kMaxFetchDebtUs)) {
    was_throttled_ = true;
    return false;
  }
  block_bytes_ += bytes;
  return true;
}

bool FetchDownloads::Charge(size_t bytes, int64_t now_us, int64_t max_debt_us) {
  return throttle_ == nullptr ||
         throttle_->ChargeDownload({principal_, client_id_}, bytes, now_us, max_debt_us);
}

}  // namespace jangada::server::quotas
