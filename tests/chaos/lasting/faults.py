"""Lasting faults of one node, as classes of faults (tests/chaos/faults.py). Each begins on a whole cluster with no
other fault beside it, and ends only when every watched client works again or is stuck. The pauses go to `lab.pauses`.
"""

import contextlib
import functools
import random
import signal
import time
from collections.abc import Callable, Iterator, Sequence

from tests.chaos.lab import Lab, LabError
from tests.chaos.lasting import judge, libraries
from tests.chaos.lasting.watch import Watch
from tests.chaos.network import CLIENTS, Network

NEW_CLIENTS_SECONDS = 8  # after the fault's start: by then the node knows whether it is cut off
LEAST_SECONDS = 20  # a client may work for a while, and stop only when the node notices its fault
CUT_OFF_SECONDS = 60  # the node still answers, so clients come back to it when they renew their streams and metadata
MOST_SECONDS = 300

Fault = Callable[[Lab, int], contextlib.AbstractContextManager[None]]


def peers(lab: Lab, number: int) -> list[int]:
    return [other for other in lab.nodes if other != number]


@contextlib.contextmanager
def blocked(lab: Lab, pairs: set[tuple[int, int]]) -> Iterator[None]:
    assert lab.network
    lab.network.block(pairs)
    try:
        yield
    finally:
        lab.network.unblock(pairs)


@contextlib.contextmanager
def unheard(lab: Lab, senders: Sequence[int], receivers: Sequence[int]) -> Iterator[None]:
    assert lab.network
    for receiver in receivers:
        lab.network.close_peer_port(receiver, senders)
    try:
        yield
    finally:
        for receiver in receivers:
            lab.network.close_peer_port(receiver, [])


@contextlib.contextmanager
def frozen(lab: Lab, number: int) -> Iterator[None]:
    lab.signal(number, signal.SIGSTOP)
    try:
        yield
    finally:
        lab.signal(number, signal.SIGCONT)


@contextlib.contextmanager
def killed(lab: Lab, number: int) -> Iterator[None]:
    lab.kill(number)
    yield
    lab.start(number)


@contextlib.contextmanager
def dead(lab: Lab, number: int) -> Iterator[None]:
    """As when its machine loses power, nobody gets a reset."""
    with blocked(lab, Network.between([number], [*peers(lab, number), CLIENTS])):
        lab.kill(number)
        yield
    lab.start(number)


@contextlib.contextmanager
def stalled_disk(lab: Lab, number: int) -> Iterator[None]:
    lab.nodes[number].disk.freeze()
    try:
        yield
    finally:
        lab.nodes[number].disk.thaw()


@contextlib.contextmanager
def full_disk(lab: Lab, number: int) -> Iterator[None]:
    node = lab.nodes[number]
    node.expected_end = True  # in the middle of a compaction it may need more than its ballast
    node.disk.fill()
    yield
    node.disk.drain()
    if node.runs():
        node.expected_end = False
    else:
        lab.start(number)


KINDS: dict[str, Fault] = {
    "lasting-cut-off": lambda lab, number: blocked(lab, Network.between([number], peers(lab, number))),
    "lasting-deaf": lambda lab, number: unheard(lab, peers(lab, number), [number]),
    "lasting-mute": lambda lab, number: unheard(lab, [number], peers(lab, number)),
    "lasting-frozen": frozen,
    "lasting-dead": dead,
    "lasting-killed": killed,
    "lasting-disk-stalled": stalled_disk,
    "lasting-disk-full": full_disk,
}


def await_decided(clients: Sequence[judge.Client], began: float, least_seconds: float) -> float:
    """Returns the time at which every client works or is stuck."""
    while True:
        now = time.monotonic()
        if now > began + least_seconds and all(client.is_decided(began, now) for client in clients):
            return now
        if now > began + MOST_SECONDS:
            raise LabError(f"in {MOST_SECONDS} s, the clients never worked all at the same time")
        time.sleep(0.2)


def strike(word: str, lab: Lab, chance: random.Random, names: Sequence[str] = libraries.USUAL_LIBRARIES) -> str:
    """`names`: of the libraries whose clients are watched."""
    lab.wait_whole()
    lab.find_all_damage()  # the two other nodes must have every record
    number = chance.choice(sorted(lab.nodes))
    least_seconds = CUT_OFF_SECONDS if word == "lasting-cut-off" else LEAST_SECONDS
    watch = Watch(lab, f"{word}-{chance.getrandbits(24):06x}", number)
    try:
        watch.prepare()
        watch.start(names, is_new=False)
        watch.await_attached()
        with KINDS[word](lab, number):
            began = time.monotonic()
            time.sleep(NEW_CLIENTS_SECONDS)
            watch.start(names, is_new=True)
            ended = await_decided(watch.clients, began, least_seconds)
            pauses = [judge.pause_of(word, client, began, ended) for client in watch.clients]
            watch.stop()
    finally:
        watch.stop()
    lab.pauses += pauses
    (watch.folder / "pauses.txt").write_text("".join(f"{pause}\n" for pause in pauses))
    lab.wait_whole()
    watch.purge()
    return (f"{word} at [{number}] for {ended - began:.0f} s; {len(judge.problems(pauses))} of {len(pauses)} clients "
            f"are stuck, and the longest pause is {max(pause.seconds for pause in pauses):.0f} s")


LASTING_FAULTS = {word: functools.partial(strike, word) for word in KINDS}
