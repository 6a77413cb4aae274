#!/usr/bin/env python3
"""What ACLs and tokens cost: a node's processor time for each produce request of one small record, among 10,000 ACLs.

Three clients take turns on one node: a super user, for whom no ACL is looked up, one with a certificate, and one with
a token. It prints the median and the range of each.
"""

import argparse
import statistics

import harness
from closed_cluster import ClosedCluster


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--requests", type=int, default=3_000, help="of each client in each round")
    options = parser.parse_args()
    with ClosedCluster(nodes=1) as cluster:
        clients = {"super user": cluster.admin, "certificate": cluster.certified("a"), "token": cluster.user("b")}
        cluster.run("topic", "create", "team7.orders")
        principals = [clients["certificate"].principal, clients["token"].principal]
        for suffix, pattern in (("orders", []), ("", ["--prefixed"])):
            topics = ",".join(f"team{number}.{suffix}" for number in range(2_500))
            cluster.run("acl", "allow", *principals, "--topic", topics, *pattern, "--operation", "write")
        costs: dict[str, list[float]] = {name: [] for name in clients}
        for _ in range(options.rounds):
            for name, who in clients.items():
                before = harness.process_cost(cluster.pid(1))[0]
                ran = cluster.run_as(who, "bench", "produce", "team7.orders", "--one-per-request",
                                     "--record-bytes", "100", "--records", str(options.requests))
                if ran.returncode != 0:
                    raise SystemExit(ran.stderr)
                costs[name].append((harness.process_cost(cluster.pid(1))[0] - before) / options.requests * 1e6)
    for name, cost in costs.items():
        print(f"{name}: {statistics.median(cost):.1f} microseconds a request ({min(cost):.1f} to {max(cost):.1f})")


if __name__ == "__main__":
    main()
