"""`jangada dev` leaves only a failed run's logs, signals arrive once, and each fault does what its line says."""

import fcntl
import json
import os
import pathlib
import pty
import re
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import termios
import time
import unittest

from tests.fixture.dev_run import DevRun, state_of
from tests.fixture.local_cluster import BIN, wait_until

# Prints each SIGINT, until a SIGTERM. Both are taken in the order in which `jangada dev` passes them on.
PRINT_SIGNALS = """
import os, signal, sys
if sys.argv[1:]:
    os.setpgid(0, 0)
wanted = [signal.SIGINT, signal.SIGTERM]
signal.pthread_sigmask(signal.SIG_BLOCK, wanted)
print("began", flush=True)
while (got := signal.sigwaitinfo(wanted)).si_signo == signal.SIGINT:
    print("SIGINT from", "dev" if got.si_pid == os.getppid() else "outside", flush=True)
"""


class DevCase(unittest.TestCase):
    def assert_ends_cleanly(self, run: DevRun, exit_code: int, processes: set[int]) -> None:
        self.assertEqual(run.process.wait(120), exit_code, run.output())
        self.assertEqual([pid for pid in processes if state_of(pid)], [])
        kept = re.findall(r"logs are kept in (\S+)", run.output())
        self.assertEqual(([str(path) for path in run.temporary.iterdir()], len(kept)), (kept, int(exit_code != 0)))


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

    def test_the_logs_of_failed_runs_are_kept_within_bounds(self) -> None:
        script = 'read -r _; for log in "$TMPDIR"/jangada-dev-*/node-1.log; do seq 999999 >>"$log"; done; exit 3'
        with DevRun("--faults", "kill", "--calm", "1h", "--", "sh", "-c", script, stdin=subprocess.PIPE) as run:
            earlier = [run.temporary / f"jangada-logs-{age}" for age in range(12)]
            for age, folder in enumerate(earlier):
                folder.mkdir()
                if age < 11:  # the oldest is not ours
                    (folder / "made-by-jangada-dev").touch()
                os.utime(folder, (0, 1000 - age))
            run.process.communicate(b"\n", timeout=300)
            where, count = run.output().splitlines()[-2:]
            self.assertIn("0 faults", count)
            kept = pathlib.Path(where.removeprefix("jangada dev: the nodes' logs are kept in "))
            self.assertEqual(set(run.temporary.iterdir()), {kept, *earlier[:9], earlier[11]})
            log = (kept / "node-1.log").read_text()
            self.assertIn("\n999999\n", log)
            self.assertLessEqual(len(log), 4 << 20)

    def test_with_a_command_json_is_the_first_line_of_stdout_so_that_a_pipe_can_hold_the_cluster(self) -> None:
        done = subprocess.run([BIN / "jangada", "dev", "-o", "json", "--", "cat"], input="last\n", text=True,
                              capture_output=True, check=True, timeout=300)
        line, last = done.stdout.splitlines()
        self.assertEqual((os.path.exists(json.loads(line)["directory"]), last), (False, "last"))

    def test_in_the_background_it_outlives_its_shell(self) -> None:
        with subprocess.Popen(["sh", "-c", '"$0" dev -o json & echo $! >&2', BIN / "jangada"], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as shell:
            assert shell.stdout and shell.stderr
            pid = int(shell.stderr.readline())
            self.addCleanup(wait_until, lambda: not state_of(pid), 120, "the end of the run")
            self.addCleanup(os.kill, pid, signal.SIGTERM)
            grpc = json.loads(shell.stdout.readline())["grpc"]
        subprocess.run([BIN / "jangada", "-b", grpc, "topic", "create", "later", "--timeout", "2m"], check=True)


class SignalTest(DevCase):
    def start(self, *words: str) -> DevRun:
        run = self.enterContext(DevRun("--", sys.executable, "-c", PRINT_SIGNALS, *words, start_new_session=True))
        run.await_output("began")
        # Also a round trip: `jangada dev` has finished starting its children.
        run.process.send_signal(signal.SIGINT)
        run.await_output("SIGINT from dev")
        return run

    def senders(self, run: DevRun) -> list[str]:
        run.process.terminate()
        self.assertEqual(run.process.wait(120), 0, run.output())
        return re.findall(r"SIGINT from (\w+)", run.output())[1:]

    def test_a_signal_to_the_group_arrives_once(self) -> None:
        run = self.start()
        run.process.send_signal(signal.SIGSTOP)  # or its signal could merge with the first
        wait_until(lambda: state_of(run.process.pid) == "T", 120, "the stop")
        os.killpg(run.process.pid, signal.SIGINT)
        run.await_output("SIGINT from outside")
        run.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.senders(run), ["outside"])

    def test_a_command_that_has_left_the_group_gets_its_signals(self) -> None:
        run = self.start("own-group")
        os.killpg(run.process.pid, signal.SIGINT)
        run.await_output(r"(SIGINT from dev\n){2}")
        self.assertEqual(self.senders(run), ["dev"])

    def test_no_helper_can_be_taken_for_jangada_by_its_name(self) -> None:
        run = self.start()

        def namesakes() -> list[int]:
            return [pid for pid in run.children() if pathlib.Path(f"/proc/{pid}/comm").read_text() == "jangada\n"
                    or b"\0dev\0" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()]

        wait_until(lambda: not namesakes(), 120, "other names")

    def test_ctrl_c_ends_a_shell_loop(self) -> None:
        loop = 'for seed in 1 2; do "$0" dev -- sh -c "echo seed $seed; exec sleep $((600 * (2 - seed)))"; done'
        with tempfile.TemporaryDirectory() as folder, subprocess.Popen(
                ["env", "--default-signal=INT", f"TMPDIR={folder}", "bash", "-c", loop, BIN / "jangada"], text=True,
                stdout=subprocess.PIPE, start_new_session=True) as shell:
            assert shell.stdout
            self.assertEqual(shell.stdout.readline(), "seed 1\n")
            os.killpg(shell.pid, signal.SIGINT)
            self.assertEqual((shell.communicate(timeout=300)[0], shell.returncode), ("", -signal.SIGINT))


class FaultTest(DevCase):
    def test_a_killed_consumer_leaves_its_group_although_the_coordinator_keeps_changing(self) -> None:
        with DevRun("--faults", "kill-all", "--calm", "5s") as run:
            run.cli("produce", "orders", "--create", "--value", "first")
            with subprocess.Popen(["kcat", "-quE", "-b", run.addresses()["kafka"], "-X", "session.timeout.ms=45000",
                                   "-X", "auto.offset.reset=earliest", "-G", "billing", "orders"],
                                  stdout=subprocess.PIPE) as consumer:
                assert consumer.stdout
                first = consumer.stdout.readline()
                consumer.kill()
            self.assertEqual(first, b"first\n")

            def members() -> list[object]:
                return list(json.loads(run.cli("group", "describe", "billing", "-o", "json"))["members"])

            self.assertEqual(len(members()), 1)
            wait_until(lambda: not members(), 300, "the end of the session", pause_seconds=2)
            self.assertIn("no faults for 70 s", run.output())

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
