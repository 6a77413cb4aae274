"""Flips one bit on each node of the stopped lived-in cluster, starts it, and compares what it serves; again and again.

The bits come from every kind of file and block in turn. Three nodes must serve every record without a command. One
node may lose the entry that was hit, and must name it.
"""

import argparse
import collections
import copy
import itertools
import json
import random
import sys
from collections.abc import Iterator, Sequence
from typing import Any

import jangada

from tests.lived_in.cluster import LivedInCluster
from tests.lived_in.comparison import compare
from tests.lived_in.feature import expect_equal, expect_no_findings
from tests.lived_in.history import History, Outcome
from tests.lived_in.procedures import copy_folder
from tests.lived_in.readers import read_with_python
from tests.lived_in.stored_bytes import PAYLOADS, Bit, StoredBytes

WHOLE, ONE_ENTRY, FAILED = "nothing lost", "one entry, named", "FAILED"


class Sweep:
    def __init__(self, cluster: LivedInCluster, dice: random.Random) -> None:
        self._cluster = cluster
        self._dice = dice
        self.counts: collections.Counter[tuple[str, str]] = collections.Counter()  # of bits, by kind and verdict
        cluster.stop()  # so that there are tables of several ages
        cluster.start()
        cluster.check()
        self._stored = cluster.come_to_rest()
        cluster.stop()
        for node in cluster.members.values():
            (node.data / "log" / "ballast").unlink(missing_ok=True)
            copy_folder(node.data, node.folder / "sound")
        self._bytes = {number: StoredBytes(node.data) for number, node in cluster.members.items()}

    def draws(self) -> Iterator[dict[int, Bit]]:
        """A bit for each node. Two nodes at most get one in a payload: a third might hit the same record."""
        kinds = sorted({kind for stored in self._bytes.values() for kind in stored.kinds})
        turns = itertools.chain.from_iterable(self._dice.sample(kinds, len(kinds)) for _ in itertools.count())
        while True:
            bits = {number: stored.draw(next(kind for kind in turns if kind in stored.kinds), self._dice)
                    for number, stored in self._bytes.items()}
            if sum(bit.kind == PAYLOADS for bit in bits.values()) < 3:
                yield bits

    def try_bits(self, bits: dict[int, Bit]) -> None:
        cluster = self._cluster
        for number, node in cluster.members.items():
            copy_folder(node.folder / "sound", node.data)
            node.log.write_text("")
            bits[number].flip(node.data)
        try:
            cluster.start()
            verdict = self._judge_one_node() if len(bits) == 1 else self._judge_several_nodes()
        except (AssertionError, RuntimeError, TimeoutError, jangada.JangadaError) as error:
            verdict = FAILED
            print(f"{FAILED}: {error}")
            for number, node in cluster.members.items():
                print(f"node {number} had {bits[number]}; its log ends:\n{node.last_lines(12)}", flush=True)
        cluster.kill(*cluster.members)
        self.counts.update((bit.kind, verdict) for bit in bits.values())

    def _expect_records(self, history: History) -> None:
        stored = read_with_python(self._cluster.connection(), history.topics)
        expect_no_findings(compare(history, stored), "the records")

    def _judge_several_nodes(self) -> str:
        self._expect_records(self._cluster.history)
        self._cluster.do("node", "scrub")  # readers meet only the leaders' damage
        return WHOLE

    def _judge_one_node(self) -> str:
        cluster = self._cluster
        scrub = cluster.run_as(cluster.admin, "node", "scrub", "-o", "json")
        if scrub.returncode == 0:
            self._expect_records(cluster.history)
            return WHOLE
        expect_equal([node["lost"] for node in json.loads(scrub.stdout or "{}").get("nodes", [])], [1], scrub.stderr)
        (loss,) = cluster.json("recover")["losses"]
        plan = str(cluster.folder / "plan.json")
        cluster.do("recover", "--give-up", f"{loss['topic']}/{loss['partition']}", "--save", plan)
        cluster.do("recover", "--apply", plan)
        self._expect_records(self._history_without(loss))
        return ONE_ENTRY

    def _history_without(self, loss: Any) -> History:
        """In a compacted topic, the keys of the lost records may have any of their values, or none."""
        history = copy.deepcopy(self._cluster.history)
        where = (loss["topic"], loss["partition"])
        lost = [record for record in self._stored if (record.topic, record.partition) == where
                and loss["range"]["base_offset"] <= record.offset < loss["range"]["end_offset"]]
        ids = {record.id for record in lost}
        keys = {record.key for record in lost} if history.topics[loss["topic"]].compacted else set()
        for write in history.writes.values():
            if write.id in ids or ((write.topic, write.partition) == where and write.key in keys):
                write.outcome = Outcome()
        return history


def table(counts: collections.Counter[tuple[str, str]]) -> str:
    verdicts = (WHOLE, ONE_ENTRY, FAILED)
    rows = [("kind", *verdicts)]
    rows += [(kind, *(str(counts[kind, one]) for one in verdicts)) for kind in sorted({kind for kind, _ in counts})]
    return "\n".join(f"{row[0]:<34}" + "".join(f"{cell:>18}" for cell in row[1:]) for row in rows)


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog="scripts/sweep.sh", description=__doc__)
    parser.add_argument("--nodes", type=int, choices=(1, 3), action="append", help="default: both")
    parser.add_argument("--bits", type=int, default=210, help="for each cluster (default: %(default)s)")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32), help="of the places")
    options = parser.parse_args(arguments)
    if options.bits < 1:
        parser.error("--bits must be 1 or more")
    failed = False
    for nodes in options.nodes or (3, 1):
        print(f"{nodes} nodes, {options.bits} bits, seed {options.seed}", flush=True)
        with LivedInCluster(nodes=nodes) as cluster:
            sweep = Sweep(cluster, random.Random(options.seed))
            for bits in itertools.islice(sweep.draws(), -(-options.bits // nodes)):
                sweep.try_bits(bits)
        print(table(sweep.counts), flush=True)
        failed |= any(verdict == FAILED for _, verdict in sweep.counts)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
