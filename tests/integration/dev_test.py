"""`jangada dev` leaves nothing behind however it ends, and each fault does to the nodes what its line says."""

import fcntl
import os
import pathlib
import pty
import signal
import socket
import struct
import subprocess
import termios
import time
import unittest

from tests.fixture.dev_run import DevRun, state_of
from tests.fixture.local_cluster import BIN, wait_until


class DevCase(unittest.TestCase):
    def assert_ends_cleanly(self, run: DevRun, exit_code: int, processes: set[int]) -> None:
        self.assertEqual(run.process.wait(120), exit_code, run.output())
        self.assertEqual([pid for pid in processes if state_of(pid)], [])
        self.assertEqual(list(run.temporary.iterdir()), [])


class LifeTest(DevCase):
    def test_eight_run_side_by_side_on_little_disk_and_any_signal_ends_them(self) -> None:
        runs = [self.enterContext(DevRun()) for _ in range(8)]
        for number, run in enumerate(runs):
            run.cli("produce", "events", "--create", "--value", str(number))
        for number, run in enumerate(runs):
            self.assertEqual(run.cli("consume", "events", "--group", "readers", "-n", "1"), f"{number}\n")
            self.assertLess(run.disk_bytes(), 20 << 20)
            nodes = run.children()
            for _ in range(1 + number):
                run.process.send_signal((signal.SIGINT, signal.SIGTERM, signal.SIGQUIT)[number % 3])
            self.assert_ends_cleanly(run, 0, nodes)

    def test_after_ctrl_c_the_command_can_still_use_the_cluster(self) -> None:
        ours, its = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, its)
        script = "trap 'jangada topic create last --timeout 2m && exit 7' INT; sleep 600 & echo began; wait"
        with DevRun("--", "sh", "-c", script, stdin=its, start_new_session=True,
                    preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0)) as run:
            run.await_output("began")
            children = run.children()
            os.write(ours, b"\x03")
            self.assert_ends_cleanly(run, 7, children)

    def test_a_signal_reaches_the_command_and_its_descendants_end_too(self) -> None:
        with DevRun("--", "sh", "-c", "(setsid sleep 600 & echo pid $!; wait) & wait") as run:
            processes = {int(run.await_output(r"(?<=pid )\d+\n"))} | run.children()
            run.process.terminate()
            self.assert_ends_cleanly(run, 128 + signal.SIGTERM, processes)

    def test_no_node_outlives_kill_9_and_the_next_run_removes_only_abandoned_directories(self) -> None:
        with DevRun("--faults", "pause", "--calm", "1ms", "--", "sleep", "600") as run:
            def left_by_another_run() -> set[pathlib.Path]:
                subprocess.run([BIN / "jangada", "dev", "--", "true"], env=dict(os.environ, TMPDIR=str(run.temporary)),
                               check=True, timeout=300)
                return set(run.temporary.iterdir())

            in_use, foreign = pathlib.Path(run.addresses()["directory"]), run.temporary / "jangada-dev-sketch"
            foreign.mkdir()
            self.assertEqual(left_by_another_run(), {in_use, foreign})
            children = run.children()
            wait_until(lambda: "T" in map(state_of, children), 120, "a paused node")
            run.process.kill()
            run.process.wait()
            wait_until(lambda: not any(map(state_of, children)), 60, "the end of the node and the command")
            self.assertEqual(left_by_another_run(), {foreign})

    def test_a_node_that_exits_by_itself_fails_the_run(self) -> None:
        with DevRun() as run:
            run.addresses()
            (node,) = run.children()
            os.kill(node, signal.SIGKILL)
            self.assert_ends_cleanly(run, 1, {node})
            self.assertIn("node 1 exited unexpectedly with code 137", run.output())


class FaultTest(DevCase):
    def meet(self, fault: str) -> tuple[str, list[str]]:
        """Returns the line of a fault that did not aim at the controller, and the nodes' logs once it is over."""
        with DevRun("--nodes", "3", "--faults", fault, "--calm", "1s", "--seed", "1") as run:
            run.cli("topic", "create", "events", "--if-not-exists")
            run.cli("produce", "events", "--value", "kept")
            run.await_output(rf"(?s)(Z {fault}: (node \d, the leader of partition 0 of events|all|each).*){{2}}")
            line = next(one for one in run.output().splitlines() if f"Z {fault}:" in one and "controller" not in one)
            logs = [log.read_text() for log in sorted(run.temporary.glob("*/node-*.log"))]
            self.assertEqual(run.cli("consume", "events"), "kept\n")
            nodes = run.children()
            run.process.terminate()
            self.assert_ends_cleanly(run, 0, nodes)
            count = len(run.faults())
            self.assertEqual(run.output().splitlines()[-1],
                             f"jangada dev: {count} faults with --seed 1: {count} {fault}")
        return line, logs

    def test_kill_crashes_a_leader_and_starts_it_again(self) -> None:
        line, logs = self.meet("kill")
        victim = logs[int(line.partition("node ")[2][0]) - 1]
        self.assertRegex(victim, r"(?s)leader is ready group=1 .*opened data directory")
        self.assertNotIn("SIGTERM", victim)

    def test_pause_makes_another_node_lead_and_restarts_none(self) -> None:
        _, logs = self.meet("pause")
        self.assertGreater(sum("leader is ready group=1 " in log for log in logs), 1)
        self.assertEqual([log.count("opened data directory") for log in logs], [1, 1, 1])

    def test_rolling_stops_each_node_in_order(self) -> None:
        lines = sorted("".join(self.meet("rolling")[1]).splitlines())
        events = [line.split()[2] for line in lines if "stopped node=" in line or "opened data directory" in line]
        self.assertEqual(events[3:9], ["stopped", "opened"] * 3)

    def test_kill_all_crashes_every_node(self) -> None:
        logs = self.meet("kill-all")[1]
        self.assertEqual([log.count("opened data directory") > 1 and "SIGTERM" not in log for log in logs], [True] * 3)

    def test_cut_holds_the_advertised_ports_of_both_apis_and_counts_only_if_it_hits(self) -> None:
        with DevRun("--faults", "cut", "--calm", "1s") as run:
            run.await_output("no connection was cut")
            self.assertEqual(run.faults(), [])
            advertised = run.cli("cluster", "nodes", "-o", "json")
            for api in ("grpc", "kafka"):
                self.assertIn(f'"{run.addresses()[api]}"', advertised)
            wait_until(lambda: run.cli("cluster", "nodes") and run.faults(), 120, "a cut of gRPC")
            run.await_output(r"cut: [1-9]\d* gRPC and 0 Kafka")
            host, port = run.addresses()["kafka"].split(":")
            with socket.create_connection((host, int(port)), 120) as kafka, self.assertRaises(ConnectionResetError):
                deadline = time.monotonic() + 120
                while time.monotonic() < deadline:
                    kafka.sendall(struct.pack(">ihhih", 10, 18, 0, 1, 0))  # ApiVersions
                    kafka.recv(1 << 16)
            run.await_output("and 1 Kafka")
