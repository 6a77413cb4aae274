"""Fills a topic with what breaks careless readers: compaction's holes, a tombstone, markers and an aborted transaction.

A reader of committed records gets RECORDS records: the tombstone and two payments. Standard library only.
"""

import re
import subprocess

from tests.fixture import python_clients
from tests.fixture.local_cluster import Cluster

SETTINGS = ["shards=1", "groups.partitions=1", "transactions.partitions=1", "groups.initial_rebalance_delay_ms=0"]
RECORDS = 3
PAYMENTS = ["payment-kept", "payment-last"]
WAIT = 120

WRITER = """
import json, subprocess, sys, jangada
nodes, topic, *command = sys.argv[1:]
def payment(name):
    return json.dumps({"id": f"payment-{name}", "account": "any", "cents": 100, "to": f"{name}@example.com"})
with jangada.Client(nodes, timeout=60) as client:
    client.create_topic(topic, configs={"cleanup.policy": "compact"})
    for key, value in (("bob", payment("superseded")), ("alice", None), ("bob", payment("kept"))):
        client.produce(topic, value, key=key)
    subprocess.run([*command, "topic", "compact", topic, "--wait", "--timeout", "60"], check=True)
    producer = jangada.Producer(client, transactional_id=f"writer-{topic}")
    for name, end in (("aborted", producer.abort_transaction), ("last", producer.commit_transaction)):
        producer.begin_transaction()
        producer.send(topic, payment(name), key=name).result()
        end()
    next(record for record in client.consume(topic, follow=True) if record.key == b"last")
"""


def fill(cluster: Cluster, topic: str) -> None:
    subprocess.run([python_clients.with_clients(), "-c", WRITER, cluster.addresses(), topic, *cluster.command()],
                   stdout=subprocess.DEVNULL, timeout=WAIT, check=True)


def payments_in(text: str) -> list[str]:
    return re.findall(r"payment-[a-z]+", text)


def read_with(*command: object) -> list[str]:
    """The payments that a program prints, up to the last one. Then it is ended."""
    found: list[str] = []
    with subprocess.Popen(["timeout", str(WAIT), *map(str, command)], stdout=subprocess.PIPE, text=True) as reader:
        while PAYMENTS[-1] not in found and reader.stdout and (line := reader.stdout.readline()):
            found += payments_in(line)
        reader.terminate()
    return found
