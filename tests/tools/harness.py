"""What the measuring tools share: nodes (see local_cluster.py), a producer that is fed and timed line by line, and a judge of what
comes back. Python 3, standard library only; every process is ended by its pid.
"""

import math
import os
import pathlib
import re
import signal
import subprocess
import sys
import threading
import time

from tests.tools.local_cluster import BIN, PORTS, ROOT, Cluster, free_offset, is_free, listens, wait_until  # for all who import this

KILL, PAUSE, RESUME = signal.SIGKILL, signal.SIGSTOP, signal.SIGCONT


def say(text):
    print(text, flush=True)


def stop_with(text):
    print(text, file=sys.stderr)
    sys.exit(1)


def commit():
    """The commit that is measured, for the report."""
    result = subprocess.run(["git", "-C", ROOT, "describe", "--always", "--dirty"], capture_output=True, text=True)
    return result.stdout.strip() or "unknown"


def percentile(values, fraction):
    """Nearest rank."""
    ordered = sorted(values)
    return ordered[max(0, math.ceil(fraction * len(ordered)) - 1)]


class Producer:
    """One `jangada produce` that is fed lines at a rate; remembers when each acknowledgement came.

    The source and the acknowledgements are also written to files, for the checker.
    """

    def __init__(self, cluster, topic, records, rate, folder, name, timeout=120, programs=BIN):
        """`records`: an endless iterator of (key, value), bytes without a newline, the key without a tab."""
        folder.mkdir(parents=True, exist_ok=True)
        self.source_path = folder / f"{name}.source"
        self.acks_path = folder / f"{name}.acks"
        self.errors_path = folder / f"{name}.errors"
        self.records = records
        self.rate = rate
        self.fed = 0       # lines handed to the process
        self.acks = []     # (time, partition, offset, line number)
        self.stopping = threading.Event()
        with open(self.errors_path, "wb") as errors:
            self.process = subprocess.Popen(
                [programs / "jangada", "-b", cluster.addresses(), "produce", topic, "--key-separator", "\t",
                 "--print-offsets", "--timeout", str(timeout)],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors)
        self.threads = [threading.Thread(target=self._feed), threading.Thread(target=self._read)]
        for thread in self.threads:
            thread.start()

    def _feed(self):
        started = time.monotonic()
        try:
            with open(self.source_path, "wb") as source, self.process.stdin as pipe:
                while not self.stopping.is_set():
                    due = int((time.monotonic() - started) * self.rate) - self.fed
                    chunk = [next(self.records) for _ in range(min(due, 1000))]
                    data = b"".join(key + b"\t" + value + b"\n" for key, value in chunk)
                    source.write(data)
                    source.flush()
                    # Counted before they leave: a line above `fed` has certainly not been sent yet.
                    self.fed += len(chunk)
                    pipe.write(data)
                    pipe.flush()
                    self.stopping.wait(0.005)
        except BrokenPipeError:
            pass  # it ended early; `finish` sees its exit code

    def _read(self):
        with open(self.acks_path, "wb") as file:
            for line in self.process.stdout:
                now = time.monotonic()
                file.write(line)
                partition, offset, number = (int(word) for word in line.split())
                self.acks.append((now, partition, offset, number))

    def finish(self, seconds=180):
        """Ends the input, waits for the last acknowledgements; the exit code."""
        self.stopping.set()
        self.threads[0].join()
        try:
            self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        self.threads[1].join()
        self.process.stdout.close()
        return self.process.returncode

    def errors(self):
        return self.errors_path.read_text(errors="replace").strip()


def judge(producers, consumed, *options):
    """Runs the checker; True if everything is as acknowledged."""
    words = [word for producer in producers
             for word in ("--client", producer.source_path, producer.acks_path)]
    tool = ROOT / "tests" / "tools" / "check_history.py"
    return subprocess.run([sys.executable, tool, *words, "--consumed", consumed, *options]).returncode == 0


def process_cost(pid):
    """(CPU seconds used so far, resident MiB)"""
    stat = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()
    ticks = int(stat[11]) + int(stat[12])
    resident = re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())
    return ticks / os.sysconf("SC_CLK_TCK"), int(resident.group(1)) / 1024
