"""The second round of `queues-shared`: the workers of queues.py share a queue that keeps each key's order, through a
killed leader, killed workers and a rolling restart."""

import itertools
from collections.abc import Iterator, Mapping
from typing import Any

from tests.fixture import key_order
from tests.fixture.key_order import Place
from tests.interop import queues
from tests.interop.program import Failed, Words

KEYS = 61  # shares no factor with the length of queues.JOBS, so each key has jobs of every kind


class OrderedQueue(queues.Queue):
    rate = 50  # a key's jobs take turns, and workers that take one job at a time must keep up
    settings = queues.SETTINGS | {"share.key.order.enable": "true"}

    def keys(self) -> Iterator[bytes]:
        return itertools.cycle(b"%d" % key for key in range(KEYS))

    def progress(self) -> Mapping[Place, str]:
        """`jangada queue work` does not tell its command whether the acceptance was confirmed."""
        return self.judge.accepting

    def finish(self) -> str:
        summary = super().finish()
        exhausted = {letter.place for letter in self.letters() if letter.deliveries >= queues.DELIVERY_LIMIT}
        keys = {(partition, offset): (line - 1) % KEYS for _, partition, offset, line in self.producer.acks
                if (partition, offset) not in exhausted}
        journal = (key_order.Event(name, what, (int(partition), int(offset)))
                   for name, what, partition, offset in map(str.split, self.journal.read_text().splitlines()))
        if early := list(key_order.overtakers(keys, journal)):
            raise Failed(f"{len(early)} of {len(keys)} jobs came before the end of an earlier one of their key, "
                         f"the first: {min(early)}")
        return summary


def play(stage: Any, programs: Mapping[str, Words], topic: str) -> str:
    with OrderedQueue(stage, topic) as queue:
        names = [queue.join(client, words) for client, words in programs.items()]
        queue.wait_for_progress("at first")
        stage.kill_leader(topic)
        queue.wait_for_progress("after a leader was killed")
        stage.mend()
        for name, (client, words) in zip(names, programs.items(), strict=True):
            queue.kill_at_work(name)
            queue.join(client, words)
        for node in stage.cluster.members:
            stage.cluster.restart(node)
            stage.cluster.run("wait", "--caught-up", "--timeout", "60s", timeout=90)
        queue.wait_for_progress("after a rolling restart")
        return queue.finish()
