"""Called with `ADDRESS GROUP...`, prints the id of each group's coordinator, one a line."""

import sys

import grpc
from jangada.v1 import group_pb2, group_pb2_grpc

if __name__ == "__main__":
    groups = group_pb2_grpc.ConsumerGroupStub(grpc.insecure_channel(sys.argv[1], [("grpc.enable_http_proxy", 0)]))
    for name in sys.argv[2:]:
        print(groups.FindCoordinator(group_pb2.FindCoordinatorRequest(group=name), timeout=30).node_id)
