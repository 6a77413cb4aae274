// The audit lines of requests that change something: one for each resource that reached the
// handler, with the outcome that its response gives. Any thread.
#pragma once

#include "server/kafka/access/gate.h"

namespace jangada::server::kafka {

void AuditChanges(const Gate&, const CreateTopicsRequest&, const CreateTopicsResponse&);
void AuditChanges(const Gate&, const DeleteTopicsRequest&, const DeleteTopicsResponse&);
void AuditChanges(const Gate&, const DeleteRecordsRequest&, const DeleteRecordsResponse&);
void AuditChanges(const Gate&, const AlterConfigsRequest&, const AlterConfigsResponse&);
void AuditChanges(const Gate&, const IncrementalAlterConfigsRequest&, const AlterConfigsResponse&);
void AuditChanges(const Gate&, const CreatePartitionsRequest&, const CreatePartitionsResponse&);
void AuditChanges(const Gate&, const DeleteGroupsRequest&, const DeleteGroupsResponse&);
void AuditChanges(const Gate&, const ElectLeadersRequest&, const ElectLeadersResponse&);
void AuditChanges(const Gate&, const AlterPartitionReassignmentsRequest&,
                  const AlterPartitionReassignmentsResponse&);
/// One line, and only if the caller is no member of the group: that is how offsets are reset.
void AuditChanges(const Gate&, const OffsetCommitRequest&, const OffsetCommitResponse&);
void AuditChanges(const Gate&, const TxnOffsetCommitRequest&, const TxnOffsetCommitResponse&);
void AuditChanges(const Gate&, const OffsetDeleteRequest&, const OffsetDeleteResponse&);
void AuditChanges(const Gate&, const AlterShareGroupOffsetsRequest&,
                  const AlterShareGroupOffsetsResponse&);
void AuditChanges(const Gate&, const DeleteShareGroupOffsetsRequest&,
                  const DeleteShareGroupOffsetsResponse&);
void AuditChanges(const Gate&, const WriteTxnMarkersRequest&, const WriteTxnMarkersResponse&);

}  // namespace jangada::server::kafka
