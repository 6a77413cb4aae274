// Which requests may have a reply that is far longer than they are, and has no records. These wait
// for room before they start (net/reply_budget.h). Pure; any thread.
#pragma once

#include <cstdint>

#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {

inline bool MayHaveLongReply(int16_t key) {
  switch (key) {
    case MetadataRequest::kKey:
    case OffsetFetchRequest::kKey:
    case DescribeGroupsRequest::kKey:
    case ListGroupsRequest::kKey:
    case DescribeAclsRequest::kKey:
    case DescribeConfigsRequest::kKey:
    case DescribeLogDirsRequest::kKey:
    case ListPartitionReassignmentsRequest::kKey:
    case DescribeClientQuotasRequest::kKey:
    case DescribeUserScramCredentialsRequest::kKey:
    case DescribeProducersRequest::kKey:
    case DescribeTransactionsRequest::kKey:
    case ListTransactionsRequest::kKey:
    case ConsumerGroupDescribeRequest::kKey:
    case ListConfigResourcesRequest::kKey:
    case DescribeTopicPartitionsRequest::kKey:
    case ShareGroupDescribeRequest::kKey:
    case DescribeShareGroupOffsetsRequest::kKey: return true;
    default: return false;
  }
}

}  // namespace jangada::server::kafka
