// DescribeClientQuotas, key 48, v0 and v1. There are no quotas, so the list is empty. It is served
// because kafka-configs asks for the quotas of users before it shows their credentials.
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {

void HandleDescribeClientQuotas(Call<DescribeClientQuotasRequest> call) {
  call.Answer({.entries = std::vector<DescribeClientQuotasResponse::Entry>()});
}

}  // namespace jangada::server::kafka
