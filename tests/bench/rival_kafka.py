"""Three nodes of Apache Kafka on this machine, and three of Jangada with the same methods. Kafka's are each broker and
controller, with stock settings but for tests/bench/kafka/server.properties. Both are context managers, which kill the
processes that they started, keep their logs and delete their data."""

import base64
import json
import pathlib
import shutil
import subprocess
import sys
import uuid
from collections.abc import Mapping, Sequence
from typing import Self

from tests.bench.conditions import PASSWORD, PLAIN_CONDITIONS, USER, Conditions, SlowLinks
from tests.fixture.closed_cluster import ClosedCluster
from tests.fixture.local_cluster import BIN, ENDS_WITH_US, PORTS, ROOT, Cluster, wait_until

TEMPLATES = ROOT / "tests" / "bench" / "kafka"
VERSION = "4.4.0"
NODES = (1, 2, 3)
# What Kafka's own start script gives its brokers.
BROKER_JVM = ("-Xms1G", "-Xmx1G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:MaxInlineLevel=15",
              "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent", "-Djava.awt.headless=true")
JAAS = "listener.name.clients.{}.sasl.jaas.config=org.apache.kafka.common.security"
TOOL_JVM = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")  # starts sooner


def fetch(folder: pathlib.Path, name: str = f"kafka-{VERSION}", pom: str = "pom.xml") -> pathlib.Path:
    """The jars, from Maven Central; kept for the next run."""
    jars = folder / name
    if not jars.exists():
        print(f"fetching {name} from Maven Central", file=sys.stderr, flush=True)
        fresh = folder / "fetching"
        shutil.rmtree(fresh, ignore_errors=True)
        subprocess.run(["mvn", "-q", "-B", "-f", TEMPLATES / pom, "dependency:copy-dependencies",
                        "-DincludeScope=runtime", f"-DoutputDirectory={fresh}"], check=True, timeout=600)
        fresh.rename(jars)
    return jars


def java(jars: pathlib.Path, flags: Sequence[str]) -> list[str]:
    return [*ENDS_WITH_US, "java", *flags, "-cp", f"{jars}/*"]


def run_tool(jars: pathlib.Path, main: str, *arguments: str | pathlib.Path, flags: Sequence[str] = TOOL_JVM) -> str:
    """What it printed."""
    done = subprocess.run([*java(jars, flags), main, *arguments], capture_output=True, text=True, timeout=120,
                          check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{main}: {(done.stdout + done.stderr).strip()[-800:]}")
    return done.stdout


class Kafka:
    def __init__(self, disks: Sequence[pathlib.Path], offset: int, jars: pathlib.Path, logs: pathlib.Path,
                 conditions: Conditions = PLAIN_CONDITIONS) -> None:
        """Each node has a log directory in each of `disks`, and its metadata in the first."""
        self.more_settings: list[str] = []  # lines that replace those of the template
        self.conditions = conditions
        self.certificates = disks[0] / "certificates"
        self.replication_ports = {node: PORTS["grpc"] + node + offset for node in NODES}
        self.links = SlowLinks()
        self.disks = disks
        self.jars = jars
        self.logs = logs
        self.ports = [PORTS["kafka"] + node + offset for node in NODES]
        self.controller_ports = {node: PORTS["peer"] + node + offset for node in NODES}
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    def __enter__(self) -> Self:
        for disk in self.disks:
            disk.mkdir()
        cluster_id = base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")  # may begin with a dash
        user = [f"--add-scram=SCRAM-SHA-512=[name={USER},password={PASSWORD}]"] if self.conditions.tls else []
        if self.conditions.tls:
            subprocess.run([BIN / "jangada", "cert", "create", self.certificates,
                            *(f"--node={node}=127.0.0.1" for node in NODES)], stdout=subprocess.DEVNULL, check=True)
        for node in NODES:
            self._properties(node).write_text(self._settings(node) + self._listeners(node))
            self.tool("kafka.tools.StorageTool", "format", f"--cluster-id={cluster_id}", "-c", self._properties(node),
                      *user)
        return self

    def __exit__(self, *_: object) -> None:
        for node in list(self.processes):
            self.kill(node)
        self.links.close()
        for disk in self.disks:
            shutil.rmtree(disk, ignore_errors=True)

    def bootstrap(self) -> str:
        return ",".join(f"127.0.0.1:{port}" for port in self.ports)

    def start(self, *nodes: int) -> None:
        """These nodes again, or all for the first time."""
        for node in nodes or NODES:
            with open(self.logs / f"Kafka-{node}.log", "ab" if nodes else "wb") as log:
                command = [*self.conditions.within(), *java(self.jars, BROKER_JVM), "kafka.Kafka",
                           str(self._properties(node))]
                self.processes[node] = subprocess.Popen(command, stdout=log, stderr=log)

    def kill(self, node: int) -> None:
        self.processes[node].kill()
        self.processes.pop(node).wait()

    def pids(self) -> list[int]:
        return [process.pid for process in self.processes.values()]

    def drop(self, topic: str) -> None:
        self.tool("org.apache.kafka.tools.TopicCommand", "--bootstrap-server", self.bootstrap(), "--delete",
                  "--topic", topic, *self.conditions.java_options(self.certificates))

    def place(self, disks: Mapping[str, pathlib.Path], leaders: Mapping[str, Sequence[int]]) -> None:
        """Moves all replicas of each topic to its disk. Leaders stay where they are."""
        moves, expected = [], []
        for topic, disk in disks.items():
            for partition, leader in enumerate(leaders[topic]):
                replicas = [leader, *(node for node in NODES if node != leader)]
                folders = [disk / f"data-{node}" for node in replicas]
                moves.append({"topic": topic, "partition": partition, "replicas": replicas,
                              "log_dirs": list(map(str, folders))})
                expected += [folder / f"{topic}-{partition}" for folder in folders]
        plan = self.disks[0] / "moves.json"
        plan.write_text(json.dumps({"version": 1, "partitions": moves}))
        self.tool("org.apache.kafka.tools.reassign.ReassignPartitionsCommand", "--bootstrap-server", self.bootstrap(),
                   "--reassignment-json-file", plan, "--timeout", "60000", "--execute")
        wait_until(lambda: all(folder.exists() for folder in expected), 60, "Kafka to move its replicas")

    @staticmethod
    def is_warm(costs: Sequence[float]) -> bool:
        """`costs`: processor seconds of each gigabyte so far. Warm: three in a row have made it no cheaper."""
        return len(costs) > 3 and min(costs[-3:]) > 0.95 * min(costs[:-3])

    def _properties(self, node: int) -> pathlib.Path:
        return self.disks[0] / f"server-{node}.properties"

    def _settings(self, node: int) -> str:
        words = {"NODE": node, "PORT": self.ports[node - 1], "CONTROLLER_PORT": self.controller_ports[node],
                 "VOTERS": ",".join(f"{one}@127.0.0.1:{port}" for one, port in self.controller_ports.items()),
                 "DATA": ",".join(str(disk / f"data-{node}") for disk in self.disks)}
        text = (TEMPLATES / "server.properties").read_text()
        for word, value in words.items():
            text = text.replace("{" + word + "}", str(value))
        return text + "".join(f"{line}\n" for line in self.more_settings)

    def _listeners(self, node: int) -> str:
        """Under conditions followers fetch at a listener of their own. These lines replace earlier ones."""
        if self.conditions == PLAIN_CONDITIONS:
            return ""
        port, replication = self.ports[node - 1], self.replication_ports[node]
        advertised = self.links.to(replication) if self.conditions.slow else replication
        outside, inside = ("SASL_SSL", "SSL") if self.conditions.tls else ("PLAINTEXT", "PLAINTEXT")
        lines = [f"listeners=CLIENTS://127.0.0.1:{port},NODES://127.0.0.1:{replication},"
                 f"CONTROLLER://127.0.0.1:{self.controller_ports[node]}",
                 f"advertised.listeners=CLIENTS://127.0.0.1:{port},NODES://127.0.0.1:{advertised}",
                 f"listener.security.protocol.map=CLIENTS:{outside},NODES:{inside},CONTROLLER:{inside}",
                 "inter.broker.listener.name=NODES"]
        if self.conditions.tls:
            own = self.certificates / f"node-{node}"
            (own / "keystore.pem").write_text((own / "tls.key").read_text() + (own / "tls.crt").read_text())
            lines += ["ssl.keystore.type=PEM", f"ssl.keystore.location={own}/keystore.pem", "ssl.truststore.type=PEM",
                      f"ssl.truststore.location={own}/ca.crt", "listener.name.nodes.ssl.client.auth=required",
                      "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN",
                      f"{JAAS.format('scram-sha-512')}.scram.ScramLoginModule required;",
                      f'{JAAS.format("plain")}.plain.PlainLoginModule required user_{USER}="{PASSWORD}";']
        return "".join(f"{line}\n" for line in lines)

    def tool(self, main: str, *arguments: str | pathlib.Path) -> None:
        run_tool(self.jars, main, *arguments)


class Jangada:
    def __init__(self, folder: pathlib.Path, offset: int, programs: pathlib.Path, logs: pathlib.Path,
                 conditions: Conditions = PLAIN_CONDITIONS) -> None:
        """With TLS it chooses its own ports."""
        self.conditions = conditions
        self.certificates = folder / "certificates"
        self.links = SlowLinks()
        self.cluster = (ClosedCluster(folder, security=["security.authentication=true", "security.acls=false"])
                        if conditions.tls
                        else Cluster(folder, offset=offset))
        self.cluster.programs = programs
        self.logs = logs
        self.ports = [self.cluster.port("kafka", node) for node in NODES]

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.cluster.kill(*NODES)
        self.links.close()
        for number, node in self.cluster.members.items():
            if node.log.exists():
                with open(self.logs / f"{self.cluster.folder.name}-{number}.log", "ab") as kept:
                    kept.write(node.log.read_bytes())
        self.cluster.forget()

    def bootstrap(self) -> str:
        return self.cluster.addresses("kafka")

    def start(self) -> None:
        peers = {node: self.cluster.port("peer", node) for node in NODES}
        if self.conditions.slow:
            peers = {node: self.links.to(port) for node, port in peers.items()}
        seeds = "cluster.seed_nodes=" + ",".join(f"{node}@127.0.0.1:{port}" for node, port in peers.items())
        for node, port in peers.items():
            self.cluster.start(node, wait=False, within=self.conditions.within(),
                               settings=[seeds, f"peer.advertised=127.0.0.1:{port}"])
        if self.conditions.tls:
            self.cluster.start()
            (self.certificates / "password").write_text(PASSWORD)
            self.cluster.run("user", "create", USER, "--new-password-file", str(self.certificates / "password"))
            wait_until(lambda: all(USER in self.cluster.run("user", "list", node=node) for node in NODES), 60,
                       "all nodes to know the user")

    def kill(self, node: int) -> None:
        self.cluster.kill(node)

    def drop(self, topic: str) -> None:
        self.cluster.run("topic", "delete", topic, "--purge", "--yes")

    def pids(self) -> list[int]:
        return [self.cluster.pid(node) for node in NODES]
