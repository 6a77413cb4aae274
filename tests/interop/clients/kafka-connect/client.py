"""A worker of Kafka Connect with exactly-once sources, and Kafka's connector that reads a file.

See tests/interop/exactly_once.py for how this is run. The arguments are the words that start Java, and the action.
For the action `member` of hindered_reads.py it has the connector that prints a topic instead.
"""

import json
import os
import pathlib
import socket
import subprocess
import sys
import time
import urllib.error
import urllib.request

TOPIC, FOLDER = os.environ["TOPIC"], pathlib.Path(os.environ["FOLDER"])
WORKER = {
    "bootstrap.servers": os.environ["BOOTSTRAP"],
    "group.id": f"{TOPIC}-workers",
    "exactly.once.source.support": "enabled",
    "key.converter": "org.apache.kafka.connect.storage.StringConverter",
    "value.converter": "org.apache.kafka.connect.storage.StringConverter",
    "config.storage.topic": f"{TOPIC}-configs",
    "offset.storage.topic": f"{TOPIC}-offsets",
    "offset.storage.partitions": 2,
    "status.storage.topic": f"{TOPIC}-status",
    "status.storage.partitions": 2,
    "plugin.discovery": "service_load",
    "session.timeout.ms": 6000,
    "heartbeat.interval.ms": 500,
    "scheduled.rebalance.max.delay.ms": 0,
}
SOURCE = {
    "connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector",
    "file": str(FOLDER / "payments.txt"),
    "topic": f"{TOPIC}-out",
    "exactly.once.support": "required",
    "transaction.boundary": "interval",
    "transaction.boundary.interval.ms": "1500",
}
SINK = {"connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector", "topics": TOPIC}
CONNECTOR = SINK if sys.argv[-1] == "member" else SOURCE


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def create_connector(address: str) -> bool:
    """Whether the connector exists now. It outlives the worker that created it."""
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    creation = urllib.request.Request(f"{address}/connectors", headers={"Content-Type": "application/json"},
                                      data=json.dumps({"name": "payments", "config": CONNECTOR}).encode())
    try:
        with opener.open(f"{address}/connectors", timeout=60) as listed:
            if not json.load(listed):
                opener.open(creation, timeout=60).close()
    except urllib.error.HTTPError as error:
        if error.code != 404:  # A worker that is starting knows no paths.
            print("Connect answered:", error.read().decode(errors="replace")[:300], file=sys.stderr)
        return False
    except OSError:
        return False  # The worker does not listen yet.
    return True


def main() -> int:
    address = f"http://127.0.0.1:{free_port()}"
    properties = FOLDER / "worker.properties"
    properties.write_text("".join(f"{name}={value}\n" for name, value in {**WORKER, "listeners": address}.items()))
    worker = subprocess.Popen([*sys.argv[1:-1], "org.apache.kafka.connect.cli.ConnectDistributed", properties],
                              stdout=subprocess.PIPE if CONNECTOR is SINK else sys.stderr, text=True)
    while worker.poll() is None and not create_connector(address):
        time.sleep(0.5)
    for line in worker.stdout or []:
        print("got", line, end="", flush=True)
    return worker.wait()


if __name__ == "__main__":
    sys.exit(main())
