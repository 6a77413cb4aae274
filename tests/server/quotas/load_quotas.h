// LoadQuotas: gives a Throttle quotas, as the metadata of a cluster would.
#pragma once

#include <memory>
#include <vector>

#include "server/quotas/throttle.h"

namespace jangada::server::quotas {

/// In the place of those that it had.
inline void LoadQuotas(Throttle& throttle, const std::vector<Change>& quotas) {
  throttle.Load(std::make_shared<const QuotaSet>(QuotaSet().With(quotas).value()));
}

}  // namespace jangada::server::quotas
