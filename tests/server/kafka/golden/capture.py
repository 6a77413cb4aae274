#!/usr/bin/env -S sh -c 'PYTHONPATH="$(dirname "$0")/../../../.." exec python3 "$0" "$@"'
"""Makes the captured requests in captured/ anew: what stock clients send, byte for byte, heads included.

  tests/server/kafka/golden/capture.py [CLIENT...]     clients as scripts/interop.sh names them; default: kcat, kafka-python

Each client's program of tests/interop is played feature by feature against three nodes, and every node tells its
clients a port of this program, which passes requests on and keeps them. Of each key and version that a client speaks one
request is written: the longest of at most 1 KiB. Needs what scripts/interop.sh needs; no test runs it.
"""

import pathlib
import socket
import socketserver
import sys
import tempfile
import threading

from tests.fixture import harness
from tests.interop import installers
from tests.interop import interop

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[3]

NODES = 3
LONGEST = 1024
# The first two say nothing that the others do not; the rest are encrypted.
LEFT_OUT = ("large", "example", *interop.secured.FEATURES)


class Passage(socketserver.StreamRequestHandler):
    """One connection of a client: whole requests pass to the node, and what it answers passes back."""

    def handle(self):
        with socket.create_connection(("127.0.0.1", self.server.node_port)) as node:
            back = threading.Thread(target=self.pass_back, args=(node,))
            back.start()
            try:
                while len(length := self.rfile.read(4)) == 4:
                    frame = self.rfile.read(int.from_bytes(length, "big"))
                    self.server.frames.append(frame)
                    node.sendall(length + frame)
                node.shutdown(socket.SHUT_WR)
            except OSError:
                pass  # one of them ended it
            back.join()

    def pass_back(self, node):
        try:
            while piece := node.recv(1 << 16):
                self.request.sendall(piece)
            self.request.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass


class Recorder(socketserver.ThreadingTCPServer):
    """Stands in front of one node. `frames` is shared with the other nodes' recorders."""

    daemon_threads = True

    def __init__(self, node_port, frames):
        super().__init__(("127.0.0.1", 0), Passage)
        self.node_port = node_port
        self.frames = frames
        threading.Thread(target=self.serve_forever, daemon=True).start()


class RecordedStage(interop.Stage):
    """Clients reach the nodes through the recorders only."""

    def __init__(self, cluster, scratch, frames):
        super().__init__(cluster, pathlib.Path(scratch) / "transcript.txt")
        self.recorders = [Recorder(cluster.port("kafka", node), frames) for node in range(1, NODES + 1)]

    def address(self, node):
        return f"127.0.0.1:{self.recorders[node - 1].server_address[1]}"

    def bootstrap(self):
        return ",".join(self.address(node) for node in range(1, NODES + 1))

    def tell_clients(self):
        for node in range(1, NODES + 1):
            self.cluster.kill(node)
            self.start(node)

    def start(self, node):
        self.cluster.start(node, settings=[f"kafka.advertised={self.address(node)}"])


def chosen(frames):
    """{(key, version): frame}"""
    best = {}
    for frame in frames:
        spoken = (int.from_bytes(frame[0:2], "big"), int.from_bytes(frame[2:4], "big"))
        if len(frame) <= LONGEST and len(frame) > len(best.get(spoken, b"")):
            best[spoken] = frame
    return best


def write(client, frames):
    lines = [f"# Requests as {client.name} {client.version} sent them, captured by capture.py: key, version, frame."]
    lines += [f"{key:02} {version:02} {frame.hex()}" for (key, version), frame in sorted(chosen(frames).items())]
    path = HERE / "captured" / f"{client.name}.txt"
    path.parent.mkdir(exist_ok=True)
    path.write_text("\n".join(lines) + "\n")
    harness.say(f"{path.name}: {len(lines) - 1} requests")


def main(names):
    frames, failed = [], False
    with tempfile.TemporaryDirectory(prefix="jangada-capture-") as scratch, \
            harness.Cluster(nodes=NODES) as cluster:
        stage = RecordedStage(cluster, scratch, frames)
        stage.tell_clients()
        for name in names or ["kcat", "kafka-python"]:
            client = installers.CLIENTS[name](name, ROOT / "build" / "interop" / name)
            client.install()
            frames.clear()
            features = [feature for feature in interop.FEATURES if feature not in LEFT_OUT]
            results = interop.play_client(stage, client, features)
            failed |= any(result not in (interop.matrix.WORKS, interop.matrix.NOT_A_FEATURE)
                          for result in results.values())
            write(client, list(frames))
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
