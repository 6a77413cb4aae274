"""The common part of the watched clients that are written in Python: the arguments and the output that libraries.py
describes. Each client runs on a thread of its own. One that raises an exception makes no more progress.
"""

import dataclasses
import logging
import os
import sys
import threading
from collections.abc import Callable, Mapping

SEND_SECONDS = 0.5  # between two records of a producer


@dataclasses.dataclass(frozen=True)
class Task:
    """What one client works on."""
    addresses: str
    output: str
    feed: str
    name: str

    def report(self, value: bytes | None = None) -> None:
        """A record was acknowledged, or one with this value was read."""
        os.write(sys.stdout.fileno(), b"%b %b\n" % (self.name.encode(), value or b""))


def run(roles: Mapping[str, Callable[[Task], None]]) -> None:
    logging.basicConfig(format="%(asctime)s %(threadName)s: %(message)s")
    addresses, output, feed, *clients = sys.argv[1:]
    print("begin", flush=True)
    for client in clients:
        role, _, name = client.partition(":")
        threading.Thread(target=roles[role], args=(Task(addresses, output, feed, name),), name=name).start()
    threading.Event().wait()
