"""Clients in the containers' network, and producers that write through both APIs while a test disturbs the nodes."""

import contextlib
import pathlib
import subprocess
import threading
import unittest
from collections.abc import Iterator

from tests.deploy.container import image
from tests.deploy.network import network
from tests.deploy.support import new_folder, wait_for
from tests.packages.support import run

LINES_AT_ONCE = 10
PAUSE_SECONDS = 0.05


def logs_on_failure(test: unittest.TestCase) -> pathlib.Path:
    """A new folder, the ends of whose *.log files are printed if the test fails."""
    folder = new_folder(test)

    def show() -> None:
        if not test._outcome.result.wasSuccessful():
            for log in sorted(folder.glob("*.log")):
                print(f"---- {log.name}", *log.read_text(errors="replace").splitlines()[-30:], sep="\n")
    test.addCleanup(show)
    return folder


def jangada_program() -> pathlib.Path:
    return image().root / "usr" / "bin" / "jangada"


class Clients:
    def __init__(self, grpc: list[object], kafka: list[object], inside: bool = True) -> None:
        """`grpc` and `kafka` are the options of `jangada` and of kcat that reach the cluster."""
        where = network().inside(network().attach()) if inside else []
        self._jangada = [*where, *map(str, [jangada_program(), "--timeout", "150s", *grpc])]
        self._kcat = [*where, "kcat", *map(str, kafka)]

    def jangada(self, *words: object) -> str:
        return run(*self._jangada, *words)

    def kcat(self, *words: object, lines: str = "") -> str:
        return run(*self._kcat, *words, input=lines, timeout=180)

    def read(self, topic: str) -> set[str]:
        return set(self.jangada("consume", topic).splitlines())

    def check_both_apis(self, topic: str, mark: str) -> None:
        """Each API writes to each of three partitions, and reads what the other wrote."""
        for partition in range(3):
            self.jangada("produce", topic, "--partition", partition, "--value", f"{mark}-grpc-{partition}")
            self.kcat("-P", "-t", topic, "-p", partition, lines=f"{mark}-kafka-{partition}\n")
        written = {f"{mark}-{api}-{partition}" for api in ("grpc", "kafka") for partition in range(3)}
        assert written <= self.read(topic)
        assert written <= set(self.kcat("-C", "-t", topic, "-e", "-q").splitlines())

    @contextlib.contextmanager
    def load(self, topic: str) -> Iterator["Load"]:
        """At its end both producers must have had every record acknowledged, and every record must be there."""
        producers = {"grpc": [*self._jangada, "produce", topic],
                     "kafka": [*self._kcat, "-P", "-E", "-t", topic, "-X", "enable.idempotence=true"]}
        load = Load(self, topic, producers)
        try:
            load.await_progress()
            yield load
            load.await_progress()
            load.finish()
        finally:
            load.kill()


class Load:
    def __init__(self, clients: Clients, topic: str, producers: dict[str, list[str]]) -> None:
        self._clients, self._topic = clients, topic
        self._producers = {api: subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True,
                                                 stderr=subprocess.DEVNULL if api == "kafka" else None)
                           for api, words in producers.items()}
        self._count = 0
        self._ended = threading.Event()
        self._feeder = threading.Thread(target=self._feed, daemon=True)
        self._feeder.start()

    def _feed(self) -> None:
        while not self._ended.wait(PAUSE_SECONDS):
            for api, producer in self._producers.items():
                producer.stdin.write("".join(f"{api}-{self._count + i}\n" for i in range(LINES_AT_ONCE)))
                producer.stdin.flush()
            self._count += LINES_AT_ONCE

    def _lines(self, count: int) -> set[str]:
        return {f"{api}-{number}" for api in self._producers for number in range(count)}

    def await_progress(self) -> None:
        """Until all that was written so far, and one record more, can be read."""
        due = self._lines(self._count + 1)
        wait_for(lambda: due <= self._clients.read(self._topic), "both producers have come through")

    def finish(self) -> None:
        self._ended.set()
        self._feeder.join()
        for api, producer in self._producers.items():
            producer.stdin.close()
            assert producer.wait(180) == 0, f"the {api} producer has failed"
        missing = self._lines(self._count) - self._clients.read(self._topic)
        assert not missing, f"{len(missing)} acknowledged records are lost, such as {min(missing)}"

    def kill(self) -> None:
        self._ended.set()
        for producer in self._producers.values():
            producer.kill()
            producer.wait()
