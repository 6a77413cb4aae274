"""A seeded program drives the Python package, blocking and asyncio, through faults, and a model judges the outcome.

  python3 -m tests.fixture.python_clients tests/packages/python_model_cases.py [--seed N] [--seeds N] [--steps N]

Calls are cancelled at each of their waits in turn, callbacks fail, answers are lost, nodes hang and the process forks.
A seed fixes the program's steps, but not their timing. pytest runs one short seed.
"""

import argparse
import asyncio
import collections
import contextlib
import inspect
import json
import logging
import os
import random
import signal
import sys
import threading
import time
import traceback
from collections.abc import Callable
from typing import Any

import jangada
from jangada import JangadaError, Position, Record, TopicPartition

from tests.packages.python_faults import Interrupted, Interrupter, LinkedCluster
from tests.packages.python_model import UNKNOWN, Model
from tests.packages.python_support import SMALL, WAIT

TIMEOUT = 3  # seconds; some faults last longer, so that calls fail
SETTLE_SECONDS = 3 * WAIT


class CallbackFailed(Exception):
    pass


async def result_of(call: Any) -> Any:
    return await call if inspect.isawaitable(call) else call


class Weather:
    """One fault at a time, which ends by itself."""

    def __init__(self, cluster: LinkedCluster) -> None:
        self._cluster = cluster
        self._ending: threading.Timer | None = None

    def begin(self, kind: str, node: int, seconds: float) -> None:
        self.wait()
        if kind == "hang":
            self._cluster.pause(node)
        for link in self._cluster.links.values() if kind != "hang" else ():
            link.loses_answers, link.refuses = True, kind == "outage"
            if link.refuses:
                link.cut()
        self._ending = threading.Timer(seconds, self._end, (node,))
        self._ending.start()

    def _end(self, node: int) -> None:
        self._cluster.resume(node)
        for link in self._cluster.links.values():
            was_faulty, link.loses_answers, link.refuses = link.loses_answers, False, False
            if was_faulty:
                link.cut()

    def wait(self) -> None:
        if self._ending:
            self._ending.join()


class Reader:
    """A consumer with auto_commit whose callbacks are slow and fail. No record may come before on_assign succeeded."""

    def __init__(self, program: "Program", incremental: bool) -> None:
        self.announced: set[TopicPartition] = set()
        self._program = program
        self._chance = random.Random(program.chance.random())
        gone = self._callback(self.announced.difference_update)
        self.consumer = program.api.Consumer(
            program.client, f"{program.name}-readers", program.plain, incremental=incremental, session_timeout=6,
            max_poll_interval=20, on_assign=self._callback(self.announced.update), on_revoke=gone, on_lost=gone)

    def _callback(self, note: Callable[[list[TopicPartition]], None]) -> Callable[[list[TopicPartition]], object]:
        def blocking(partitions: list[TopicPartition]) -> None:
            if self._chance.random() < 0.4:
                self._program.seen["failed callbacks"] += 1
                raise CallbackFailed
            note(partitions)

        async def awaiting(partitions: list[TopicPartition]) -> None:
            await asyncio.sleep(0.02)
            blocking(partitions)

        return blocking if self._program.api is jangada else awaiting

    async def poll(self, most: int) -> list[Record]:
        with contextlib.suppress(Interrupted, CallbackFailed):
            records: list[Record] = await self._program.call("poll", lambda: self.consumer.poll(0.03, most))
            if early := {(record.topic, record.partition) for record in records} - self.announced:
                raise AssertionError(f"records of {early} came before on_assign had succeeded")
            return records
        return []


class Program:
    def __init__(self, cluster: LinkedCluster, api: Any, seed: int) -> None:
        self.api = api
        self.name = f"{api.__name__}-{seed}"
        self.plain, self.atomic, self.copies = (f"{self.name}-{kind}" for kind in ("plain", "atomic", "copies"))
        self.chance = random.Random(self.name)
        self.model = Model()
        self.seen: collections.Counter[str] = collections.Counter()
        self.weather = Weather(cluster)
        self._interrupter = Interrupter()
        self._interrupting = random.Random(seed)
        self._is_calm = False
        self._deliveries: list[tuple[bytes, Any]] = []
        self._faults: list[str] = []
        self.client = api.Client(cluster.bootstrap, timeout=TIMEOUT)
        self._producer = api.Producer(self.client, batch_bytes=100, buffer_bytes=200)
        self._readers = [Reader(self, incremental=(seed + (api is jangada)) % 2 == 0) for _ in range(2)]
        self._copier = api.Consumer(self.client, f"{self.name}-copier", self.plain, auto_commit=False,
                                    session_timeout=6)
        self._transactional: Any = None

    async def call(self, kind: str, call: Callable[[], Any]) -> Any:
        if self._is_calm or self._interrupting.random() < 0.5:
            return await result_of(call())
        return await self._interrupter.run(kind, call)

    # ---- steps; each draws from the seed before it calls the package ----

    async def produce(self) -> None:
        value = self.model.new_value("produce")
        try:
            self.model.report([value], await self.call("produce", lambda: self.client.produce(self.plain, value)))
        except (JangadaError, Interrupted) as error:
            self.model.report([value], error)

    async def send(self, producer: Any = None) -> None:
        producer = producer or self._producer
        values = [self.model.new_value("send") for _ in range(self.chance.randint(1, 12))]
        with contextlib.suppress(JangadaError, Interrupted):
            for value in values:
                sent = await self.call("send", lambda one=value: producer.send(self.plain, one, headers={"n": one}))
                self._deliveries.append((value, sent))

    async def send_and_close(self) -> None:
        producer, timeout = self.api.Producer(self.client), self.chance.choice((0, 0.002, None))
        await self.send(producer)
        with contextlib.suppress(JangadaError, Interrupted):
            await self.call("close producer", lambda: producer.close(timeout))

    async def _in_transaction(self, topic: str, values: list[bytes], consumer: Any, commits: bool) -> None:
        if self._transactional is None:
            self._transactional = self.api.Producer(self.client, transactional_id=self.name, transaction_timeout=20)
        producer = self._transactional
        await self.call("begin", lambda: producer.begin_transaction(consumer))
        try:
            for value in values:
                await self.call("send", lambda one=value: producer.send(topic, one, key=one))
        except (JangadaError, Interrupted):
            commits = False
        if not commits:
            await self.call("abort", producer.abort_transaction)
            return
        reported = [] if consumer else values
        try:
            await self.call("commit", producer.commit_transaction)
            self.model.report(reported, None)
        except (JangadaError, Interrupted) as error:
            self.model.report(reported, error)

    async def transact(self) -> None:
        values, commits = [self.model.new_value("atomic") for _ in range(3)], self.chance.random() < 0.8
        self.model.transactions.append(values)
        with contextlib.suppress(JangadaError, Interrupted):
            await self._in_transaction(self.atomic, values, None, commits)

    async def copy(self) -> None:
        commits = self.chance.random() < 0.8 or self._is_calm
        with contextlib.suppress(JangadaError, Interrupted):
            if self._transactional and (records := await self.call("poll", lambda: self._copier.poll(0.03))):
                await self._in_transaction(self.copies, [record.value for record in records], self._copier, commits)

    async def read(self) -> None:
        for reader in self._readers:
            for record in await reader.poll(500 if self._is_calm else 5):
                self.model.work_on(record)

    async def restart_reader(self) -> None:
        """It ends in the middle of its work, or after it."""
        number, finishes = self.chance.randrange(2), self.chance.random() < 0.5
        consumer = (reader := self._readers[number]).consumer
        for record in (await reader.poll(5))[:None if finishes else 1]:
            self.model.work_on(record)
        leave = getattr(consumer, "__exit__", None) or consumer.__aexit__
        with contextlib.suppress(Interrupted, CallbackFailed):
            await self.call("close consumer", lambda: leave(None if finishes else KeyError))
        self._readers[number] = Reader(self, consumer._subscription.options.subscribe.incremental)

    async def fault(self) -> None:
        self._faults = self._faults or self.chance.sample(["hang", "lost answers", "lost answers", "outage"], 4)
        kind = self._faults.pop()
        seconds = self.chance.uniform(1.5, 2.5) if kind == "hang" else self.chance.choice((0.1, 0.3, TIMEOUT + 0.5))
        self.weather.begin(kind, self.chance.randint(1, 3), seconds)
        await self.chance.choice((self.produce, self.transact, self.copy, self.send))()

    async def fork(self) -> None:
        values, (answers, out) = [self.model.new_value("child") for _ in range(2)], os.pipe()
        if (child := os.fork()) == 0:
            try:
                signal.alarm(WAIT)
                work = self._in_child(values)
                os.write(out, json.dumps(asyncio.run(work)).encode())
            except BaseException:
                traceback.print_exc()
            finally:
                os._exit(0)
        os.close(out)
        await self.produce()  # with the sequence number that the child would have inherited
        with open(answers) as pipe:
            told = pipe.read()
        if os.waitpid(child, 0)[1] or not told:
            raise AssertionError("the child of a fork hung or failed")
        for value, outcome in zip(values, json.loads(told), strict=True):
            self.model.report([value], Position(*outcome) if isinstance(outcome, list) else
                              JangadaError("", maybe_done=outcome))

    async def _in_child(self, values: list[bytes]) -> list[Position | bool]:
        async def by_producer(value: bytes) -> Any:
            return await self._outcome(await result_of(self._producer.send(self.plain, value)))

        outcomes: list[Position | bool] = []
        for value, write in zip(values, (lambda one: self.client.produce(self.plain, one), by_producer), strict=True):
            try:
                outcomes.append(await result_of(write(value)))
            except JangadaError as error:
                outcomes.append(error.maybe_done)
        if not all(delivery.done() for _, delivery in self._deliveries):
            raise AssertionError("the child would wait for a delivery of its parent")
        await result_of(self.client.close())
        return outcomes

    async def _outcome(self, delivery: Any) -> Any:
        return delivery.result(WAIT) if self.api is jangada else await asyncio.wait_for(delivery, WAIT)

    # ---- the run ----

    async def play(self, steps: int) -> None:
        weights = {self.produce: 6, self.send: 5, self.send_and_close: 1, self.transact: 6, self.copy: 6, self.read: 12,
                   self.restart_reader: 1, self.fault: 2, self.fork: 1}
        deck = [step for step, weight in weights.items() for _ in range(weight)]
        while self.seen["steps"] < steps:
            for step in self.chance.sample(deck, len(deck)):
                await step()
                self.seen["steps"] += 1
        self.weather.wait()
        self._is_calm = True
        for value, delivery in self._deliveries:
            try:
                self.model.report([value], await self._outcome(delivery))
            except JangadaError as error:
                self.model.report([value], error)
        self.seen["interruptions"] = self._interrupter.count
        self.seen.update(self.model.fates.values())

    async def settle(self, judge: jangada.Client) -> list[str]:
        """Findings may pass, since readers catch up. What is wrong for good is still wrong at the deadline."""
        deadline = time.monotonic() + SETTLE_SECONDS
        while True:
            await self.transact()  # sends what the producer still owes
            for _ in range(5):
                await self.read()
                await self.copy()
            is_open = any(judge.end_offsets(topic) != judge.end_offsets(topic, isolation="read_uncommitted")
                          for topic in (self.atomic, self.copies))
            plain, atomic, copies = (list(judge.consume(topic)) for topic in (self.plain, self.atomic, self.copies))
            findings = self.model.findings(plain + atomic, plain, copies)
            if not (findings or is_open) or time.monotonic() > deadline:
                return findings + ["a transaction stays open"] * is_open

    async def close(self) -> None:
        self.weather.wait()
        with contextlib.suppress(JangadaError, CallbackFailed):
            await result_of(self.client.close(TIMEOUT))


async def run_seed(cluster: LinkedCluster, api: Any, seed: int, steps: int) -> None:
    program = Program(cluster, api, seed)
    with jangada.Client(cluster.bootstrap, timeout=WAIT) as judge:
        for topic in (program.plain, program.atomic, program.copies):
            judge.create_topic(topic, partitions=3, exist_ok=True)
        try:
            await program.play(steps)
            if findings := await program.settle(judge):
                raise AssertionError("\n".join(findings[:20]))
        except BaseException as error:
            error.add_note(f"{api.__name__}; to run it again: --seed {seed} --steps {steps}")
            raise
        finally:
            await program.close()
    if len(program.model.fates) == program.seen[UNKNOWN] or not program.seen["interruptions"]:
        raise AssertionError(f"seed {seed} has shown nothing: {program.seen}")
    print(program.name, dict(program.seen), flush=True)


def main(arguments: list[str]) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=1, help="the first one")
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--steps", type=int, default=80, help="of each seed, with each of the two APIs")
    options = parser.parse_args(arguments)
    logging.getLogger("jangada").setLevel(logging.ERROR)
    with LinkedCluster([*SMALL, "transactions.partitions=1"]) as cluster:
        for seed in range(options.seed, options.seed + options.seeds):
            for api in (jangada, jangada.aio):
                asyncio.run(run_seed(cluster, api, seed, options.steps))


def test_one_short_seed() -> None:
    main([])


if __name__ == "__main__":
    main(sys.argv[1:])
