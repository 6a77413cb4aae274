"""The common part of the workloads that are written in Python. They are steered as chaos_client.cc is: `finish` on
stdin ends the writing, and stdout gets the lines of progress.h. Exit: 0 finished, 1 the cluster did not answer or the
workload failed, 2 wrong arguments. Any thread may use a Run.
"""

import argparse
import collections
import faulthandler
import logging
import os
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import NoReturn

COUNTS = ("sent", "acked", "failed", "unknown", "polled")
FINISH_SECONDS = 120  # for each step at the end
PAUSE_SECONDS = 0.1


def parse_arguments(description: str | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--grpc", required=True, help="nodes: HOST:PORT[,HOST:PORT...]")
    parser.add_argument("--kafka", required=True, help="the same nodes' Kafka ports")
    parser.add_argument("--partitions", type=int, required=True)
    parser.add_argument("--history", required=True, help="file for the history")
    parser.add_argument("--rate", type=float, required=True, help="records a second")
    parser.add_argument("--seed", type=int, required=True)
    return parser.parse_args()


class Run:
    """The history, the counts and the threads of one workload."""

    def __init__(self, options: argparse.Namespace) -> None:
        logging.basicConfig(format="%(asctime)s %(threadName)s: %(message)s")
        self.options = options
        self.closing = threading.Event()  # the writers stop
        self.closed = threading.Event()  # the readers stop
        self._lock = threading.Lock()
        self._counts: collections.Counter[str] = collections.Counter()
        self._history = open(options.history, "w", buffering=1)
        self.start("progress", self._keep_reporting)

    def record(self, *words: object) -> None:
        """Adds a line to the history."""
        with self._lock:
            self._history.write(" ".join(map(str, words)) + "\n")

    def note(self, text: str) -> None:
        """Adds a line to the lab's report."""
        with self._lock:
            print("note", text, flush=True)

    def count(self, name: str, more: int = 1) -> None:
        with self._lock:
            self._counts[name] += more

    def start(self, name: str, work: Callable[[], object]) -> threading.Thread:
        """An exception that leaves the thread ends the workload."""
        def guarded() -> None:
            try:
                work()
            except Exception:
                traceback.print_exc()
                self.exit(1)

        thread = threading.Thread(target=guarded, name=name, daemon=True)
        thread.start()
        return thread

    def await_finish(self) -> None:
        for line in sys.stdin:
            if line == "finish\n":
                break
        self.closing.set()

    def await_true(self, what: str, is_done: Callable[[], bool]) -> None:
        deadline = time.monotonic() + FINISH_SECONDS
        while not is_done():
            if time.monotonic() > deadline:
                logging.error("waited %d s in vain for %s", FINISH_SECONDS, what)
                faulthandler.dump_traceback()  # shows which call each thread is in
                self.exit(1)
            time.sleep(PAUSE_SECONDS)

    def exit(self, code: int) -> NoReturn:
        """Ends the process at once: a client's close may wait long for a cluster that does not answer."""
        self._report()
        with self._lock:
            os._exit(code)

    def _report(self) -> None:
        with self._lock:
            print("progress", round(time.monotonic() * 1000), *(self._counts[name] for name in COUNTS), flush=True)

    def _keep_reporting(self) -> None:
        while True:
            self._report()
            time.sleep(PAUSE_SECONDS)
