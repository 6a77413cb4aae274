"""The nodes' extra processor time for TLS and for ACLs, beside what `openssl speed` needs for the same bytes.

Three clusters of three nodes take turns: an open one, one with TLS, and one that also has a SCRAM user and 1,000 ACLs.
In each round each is written and read through both APIs, in records of 1 KiB with three replicas. The nodes pass a
written byte through the cipher five times (in from the client, out to and in at two followers), and a read byte once.
Figures are seconds of all nodes for a GB of records; those of TLS and ACLs are the medians of the rounds' differences.
"""

import argparse
import collections
import contextlib
import dataclasses
import functools
import json
import pathlib
import secrets
import socket
import statistics
import subprocess
import tempfile
import time

from tests.bench.rounds import repeat_for
from tests.fixture import harness
from tests.fixture.closed_cluster import CLOSED, ClosedCluster, Identity
from tests.fixture.harness import say
from tests.fixture.local_cluster import BIN, ROOT, wait_until

RECORD_BYTES = 1024
PARTITIONS = 3
ACLS = 1000
APIS = ("kafka", "grpc")
SECURITY = {"open": None, "tls": (), "acls": CLOSED}
CIPHERS = {"TLS_AES_128_GCM_SHA256": "aes-128-gcm", "TLS_AES_256_GCM_SHA384": "aes-256-gcm",
           "TLS_CHACHA20_POLY1305_SHA256": "chacha20-poly1305"}
Costs = dict[tuple[str, str, str], list[float]]  # of each round, by cluster, API and direction


def output_of(*words: object) -> str:
    return subprocess.run(list(map(str, words)), stdout=subprocess.PIPE, text=True, timeout=600, check=True).stdout


@functools.cache
def cipher_seconds(cipher: str, *options: str) -> float:
    """Of processor time for a GB, in pieces of TLS's largest record. The median of three runs."""
    words = ["openssl", "speed", "-mr", "-seconds", "1", "-bytes", "16384", *options, "-evp", cipher]
    runs = [subprocess.run(words, capture_output=True, text=True, timeout=60, check=True) for _ in range(3)]
    return 1e9 / statistics.median(float(run.stdout.rpartition(":")[2]) for run in runs)


@dataclasses.dataclass
class Subject:
    cluster: ClosedCluster
    who: Identity

    def cipher(self, port: str) -> str:
        """The one that OpenSSL's clients get there."""
        context = self.who.ssl_context()
        context.set_alpn_protocols(["h2"])
        with context.wrap_socket(socket.create_connection(("127.0.0.1", self.cluster.port(port)), 60),
                                 server_hostname="localhost") as connection:
            return CIPHERS[(connection.cipher() or [""])[0]]

    def cpu(self) -> float:
        """The ids are those of clock_getcpuclockid(3); /proc counts in steps of 10 ms only."""
        return sum(time.clock_gettime(~node.pid << 3 | 2) for node in self.cluster.members.values())

    def cpu_at_rest(self) -> float:
        """Once followers and stores have finished what the last client caused."""
        def rests() -> bool:
            before = self.cpu()
            time.sleep(0.1)
            return self.cpu() - before < 0.01
        wait_until(rests, 120, "the nodes to rest")
        return self.cpu()

    def transfer(self, api: str, direction: str, topic: str, source: pathlib.Path, records: int) -> float:
        """Returns the seconds that it took."""
        began = time.monotonic()
        kcat = ["kcat", "-b", self.cluster.addresses("kafka"), *self.who.kcat_options(), "-q", "-t", topic]
        if api == "grpc":
            moved = json.loads(output_of(BIN / "jangada", "-b", self.cluster.addresses(), *self.who.options(), "bench",
                                         direction, topic, "--records", records, "-o", "json"))["records"]
        elif direction == "consume":
            moved = len(output_of(*kcat, "-C", "-o", "beginning", "-c", records, "-f", ".",
                                  "-Xqueued.max.messages.kbytes=2000000", "-Xqueued.min.messages=10000000"))
        else:
            output_of(*kcat, "-P", "-l", source, "-Xbatch.size=131072", "-Xqueue.buffering.max.kbytes=8192")
            moved = records  # or it would have failed
        if moved < records:
            harness.stop_with(f"{api} {direction}: only {moved} of {records} records")
        return time.monotonic() - began

    def measure(self, api: str, source: pathlib.Path, records: int, seconds: float) -> dict[str, float]:
        topic = f"cost-{secrets.token_hex(4)}"
        self.cluster.run("topic", "create", topic, "--partitions", str(PARTITIONS), "--replicas", "3")
        costs, after = {}, self.cpu_at_rest()
        for direction in ("produce", "consume"):
            transfer = functools.partial(self.transfer, api, direction, topic, source, records)
            times = len(repeat_for(seconds, transfer, float))
            before, after = after, self.cpu_at_rest()
            costs[direction] = (after - before) / (times * records * RECORD_BYTES / 1e9)
        self.cluster.run("topic", "delete", topic, "--yes", "--purge")
        return {**costs, "both": sum(costs.values())}


def subject_of(cluster: ClosedCluster) -> Subject:
    if not cluster.security:
        return Subject(cluster, Identity() if cluster.security is None else Identity(ca_file=cluster.ca_file))
    user = cluster.user("measured")
    cluster.allow(user, "--operation", "read", *(f"--topic=other-{number}" for number in range(ACLS - 2)))
    cluster.allow(user, "--operation", "read,write", "--topic", "cost-", "--prefixed")
    return Subject(cluster, user)


def report(costs: Costs, ciphers: dict[str, str]) -> None:
    def extra(name: str, base: str, api: str, direction: str) -> list[float]:
        return [one - other for one, other in zip(costs[name, api, direction], costs[base, api, direction],
                                                  strict=True)]
    encrypt = {port: cipher_seconds(cipher) for port, cipher in ciphers.items()}
    decrypt = {port: cipher_seconds(cipher, "-decrypt") for port, cipher in ciphers.items()}
    for port, cipher in ciphers.items():
        say(f"{port} port: {cipher}, {encrypt[port]:.3f} s/GB to encrypt and {decrypt[port]:.3f} to decrypt")
    say(f"{'CPU s/GB':14}{'open':>7}{'TLS':>7}{'(least':>8}{'most)':>7}{'cipher':>8}{'ratio':>7}"
        f"{'ACLs':>8}{'(least':>8}{'most)':>7}")
    ratios = {}
    for api in APIS:
        floor = {"produce": decrypt[api] + 2 * (encrypt["peer"] + decrypt["peer"]), "consume": encrypt[api]}
        for direction, seconds in {**floor, "both": sum(floor.values())}.items():
            tls, acls = extra("tls", "open", api, direction), extra("acls", "tls", api, direction)
            ratios[api, direction] = statistics.median(tls) / seconds
            say(f"{api:6}{direction:8}{statistics.median(costs['open', api, direction]):7.2f}"
                f"{statistics.median(tls):+7.2f}{min(tls):+8.2f}{max(tls):+7.2f}{seconds:8.2f}"
                f"{ratios[api, direction]:7.1f}{statistics.median(acls):+8.2f}{min(acls):+8.2f}{max(acls):+7.2f}")
    worst = max(ratios[api, "both"] for api in APIS)
    say(f"TLS adds up to {worst:.2f} times the cipher's time to a GB that is written and read")


def main() -> None:
    parser = argparse.ArgumentParser(prog="measure.sh tls", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--megabytes", type=int, default=256, help="of one transfer")
    parser.add_argument("--seconds", type=float, default=10, help="for which a round repeats each transfer")
    parser.add_argument("--rounds", type=int, default=3, help="after one that warms up")
    parser.add_argument("--dir", type=pathlib.Path, default=ROOT / "build", help="for some GB, which are removed")
    options = parser.parse_args()
    if min(options.megabytes, options.rounds) < 1:
        parser.error("--megabytes and --rounds must be 1 or more")

    say(f"commit {harness.commit()}, {options.rounds} rounds of {options.seconds:g} s")
    records = options.megabytes * 1_000_000 // RECORD_BYTES
    costs: Costs = collections.defaultdict(list)
    options.dir.mkdir(parents=True, exist_ok=True)
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="tls-", dir=options.dir)))
        source = folder / "records"
        with source.open("w") as lines:
            lines.writelines(secrets.token_hex(RECORD_BYTES // 2) + "\n" for _ in range(records))
        subjects = {name: subject_of(stack.enter_context(ClosedCluster(folder / name, security=security)))
                    for name, security in SECURITY.items()}
        for turn in range(1 + options.rounds):
            for api in APIS:
                for name in subjects if turn % 2 else reversed(subjects):
                    measured = subjects[name].measure(api, source, records, options.seconds if turn else 0)
                    for direction in measured if turn else ():
                        costs[name, api, direction].append(measured[direction])
        ciphers = {port: subjects["tls"].cipher(port) for port in (*APIS, "peer")}
    report(costs, ciphers)


if __name__ == "__main__":
    main()
