"""A node on RAID-Z, on an elastic file system, and with or without IPv6. odd_machine.cc imitates those machines."""

import os
import pathlib
import re
import socket
import subprocess
import unittest

from tests.fixture.local_cluster import BIN, PORTS, ROOT, listens
from tests.integration.cluster_case import PATIENCE, ClusterCase, new_cluster

LIBRARY = pathlib.Path(os.environ.get("JANGADA_BUILD", ROOT / "build" / "release"), "bin", "libodd_machine.so")


def machine(oddity: str) -> list[str]:
    return ["env", f"LD_PRELOAD={LIBRARY}", f"ODD_MACHINE={oddity}"]


@unittest.skipIf(os.environ.get("JANGADA_SANITIZED") == "1", "needs programs without a sanitizer")
class OddMachinesTest(ClusterCase):
    def setUp(self) -> None:
        self.cluster = new_cluster(1)
        self.addCleanup(self.cluster.__exit__)
        self.node = self.cluster.members[1]

    def written_bytes(self) -> int:
        assert self.node.process
        return int(re.findall(r"wchar: (\d+)", pathlib.Path(f"/proc/{self.node.process.pid}/io").read_text())[0])

    def uptime(self) -> float:
        return float(re.findall(r"(?m)^jangada_uptime_seconds (\S+)", self.metrics())[0])

    def test_on_raidz_the_ballast_is_written_once_and_not_again_after_a_restart(self) -> None:
        self.cluster.start(within=machine("raidz"))
        self.await_log("has its ballast")
        whole_at = self.uptime()
        self.eventually(lambda: self.uptime() > whole_at + 4, "some more checks of the ballast")
        self.assertEqual(self.node.log.read_text().count("has its ballast"), 1)
        self.cluster.stop()
        self.cluster.start(within=machine("raidz"))
        self.await_log("has its ballast", times=2)
        self.assertLess(self.written_bytes(), (self.node.data / "log" / "ballast").stat().st_size / 2)

    def test_an_elastic_file_system_is_not_full(self) -> None:
        self.cluster.start(within=machine("elastic"))
        self.await_log("has its ballast")
        self.do("produce", "events", "--create", "--value", "kept")
        (node,) = self.json("cluster", "nodes")["nodes"]
        self.assertGreater(min(node["disk_total_bytes"], node["disk_free_bytes"]), 1 << 50)

    def listen_as_the_chart_says(self, within: list[str]) -> None:
        template = (ROOT / "deploy/helm/templates/_options.tpl").read_text()
        hosts = dict(re.findall(r'"(\w+)\.listen" "(\S+):\d+"', template))
        settings = ["allow_anonymous=true"]
        for listener in PORTS:
            settings += [f"{listener}.listen={hosts[listener]}:{self.node.port(listener)}",
                         f"{listener}.advertised={self.node.address(listener)}"]
        self.cluster.start(settings=settings, within=within)
        self.assertEqual([listener for listener in PORTS if not listens(self.node.port(listener))], [])
        subprocess.run([*within, BIN / "jangada-server", "--check-alive", *(f"--set={one}" for one in settings)],
                       check=True, timeout=PATIENCE)

    def test_the_charts_addresses_serve_both_families(self) -> None:
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("needs IPv6 on loopback")
        self.listen_as_the_chart_says([])
        for listener in PORTS:
            socket.create_connection(("::1", self.node.port(listener)), PATIENCE).close()
        self.assertIn(" from 127.0.0.1", self.do("whoami"), "as ACLs name an IPv4 client")

    def test_the_charts_addresses_serve_without_ipv6(self) -> None:
        self.listen_as_the_chart_says(machine("no-ipv6"))
