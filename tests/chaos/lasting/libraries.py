"""The client libraries that are watched during a lasting fault, and the program that runs the clients of each.

A program is called with `ADDRESSES OUTPUT FEED ROLE:NAME...`, and runs one client for each role and name until it is
killed. Each client has all addresses, and otherwise its defaults. Producers write to the topic OUTPUT twice a second.
The others read FEED, members and workers in the group or queue NAME. The program prints `begin` before it creates
its clients, `NAME` for each acknowledged record, and `NAME VALUE` for each record that was read.
"""

import dataclasses
import functools
import pathlib
import shutil
from collections.abc import Callable

from tests.chaos.workloads import Command
from tests.fixture import python_clients
from tests.fixture.local_cluster import BIN, ROOT
from tests.interop import installers

HERE = pathlib.Path(__file__).resolve().parent
INSTALLED = ROOT / "build" / "tools" / "lasting"
GRPC_PORT, KAFKA_PORT = 7092, 9092
COORDINATED_ROLES = ("member", "worker")


@dataclasses.dataclass(frozen=True)
class Library:
    name: str
    port: int
    timeout_seconds: float  # with its defaults, it waits so long for a node that is silent
    roles: tuple[str, ...]
    program: Callable[[], Command] | None  # installs what is missing; None: each client is a run of `jangada`


def python_program(module: str) -> Callable[[], Command]:
    return lambda: [python_clients.with_clients(), "-m", f"tests.chaos.lasting.{module}"]


@functools.cache
def java_program() -> Command:
    """With the newest kafka-clients of tests/interop."""
    client = installers.JavaClient("java-4", INSTALLED / "java")
    client.folder.mkdir(parents=True, exist_ok=True)
    client.version = client.PINNED[client.name]
    client.fetch_jars()
    client.run("javac", "-d", "classes", "-cp", "lib/*", HERE / "WatchedClients.java")
    return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp",
            f"{client.folder}/classes:{client.folder}/lib/*", "WatchedClients"]


@functools.cache
def franz_go_program() -> Command:
    """With the version of tests/interop."""
    client = installers.GoClient("franz-go", INSTALLED / "franz-go")
    client.folder.mkdir(parents=True, exist_ok=True)
    for path in (client.pins() / "go.mod", HERE / "franz_clients.go"):
        shutil.copy(path, client.folder)
    client.run("go", "build", "-mod=mod", "-o", "clients", ".")
    return [client.folder / "clients"]


# Kafka's clients begin at a random one of their addresses, so each role runs four times. Members and workers run at
# least twice, so that the faulty node is the coordinator of one and not of the other.
OWN_ROLES = ("producer", "reader", "member", "member", "worker", "worker")
LIBRARIES = {library.name: library for library in (
    Library("C++", GRPC_PORT, 3, OWN_ROLES, lambda: [BIN / "watched_clients"]),
    Library("Python", GRPC_PORT, 3, OWN_ROLES, python_program("python_clients")),
    Library("jangada", GRPC_PORT, 3, ("producer", "reader", "member", "worker"), None),
    Library("generated", GRPC_PORT, 20, ("producer", "stream-producer", "reader"), python_program("generated_clients")),
    Library("librdkafka", KAFKA_PORT, 60, 4 * ("producer", "idempotent-producer", "member"),
            python_program("librdkafka_clients")),
    Library("Java", KAFKA_PORT, 30, 4 * ("producer", "member"), java_program),
    # A request times out after 20 s, but a member retries at the same coordinator for its whole session.
    Library("franz-go", KAFKA_PORT, 45, 4 * ("producer", "member"), franz_go_program),
)}
USUAL_LIBRARIES = ("C++", "Python", "jangada", "generated", "librdkafka")  # they need neither Maven nor Go
# It writes the records that the others read. It gets only the sound nodes' addresses.
FEEDER = Library("feeder", GRPC_PORT, 1, ("feeder",), python_program("generated_clients"))
