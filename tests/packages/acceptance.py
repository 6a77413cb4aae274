"""The packages of build/packages, installed and used as their users do. scripts/package.sh --test runs this file.

Installations from a git URL take the last commit of the checkout.
"""

import json
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from tests.packages import debian_machine
from tests.packages.debian_machine import Machine
from tests.packages.support import HERE, ROOT, run, wait_until, write_fetching_project

PACKAGES = ROOT / "build" / "packages"
INSTALL = "apt install ./build/packages/jangada_*.deb"
CONFIG = "/etc/jangada/jangada.yaml"


def shown(page: str, text: str) -> str:
    """The first shell block of a page that has this text."""
    return next(block for block in re.findall(r"(?ms)^```sh\n(.*?)^```", (ROOT / page).read_text()) if text in block)


def installed(test: unittest.TestCase) -> Machine:
    machine = test.enterContext(debian_machine.booted())
    machine.sh(INSTALL, online=True)
    return machine


class DebianTest(unittest.TestCase):
    def test_the_first_commands_read_a_record_back_in_a_minute_and_no_removal_deletes_it(self) -> None:
        machine = self.enterContext(debian_machine.booted())
        commands = [line for line in shown("docs/operate/install.md", INSTALL).splitlines()
                    if not line.startswith("scripts/")]
        began = time.monotonic()
        printed = [machine.sh(command, online=INSTALL in command) for command in commands]
        seconds = time.monotonic() - began
        print(f"{len(commands)} commands, {seconds:.1f} s", end=" ", flush=True)
        self.assertEqual(printed[-1], "hello, jangada\n")
        self.assertLessEqual(len(commands), 4)
        self.assertIn("is ready", machine.sh("runuser -u nobody -- jangada dev -- jangada wait --ready"))

        machine.sh(f"echo 'shards: 1' >>{CONFIG}")
        before = machine.unit("MainPID")
        self.assertIn("still runs the old version", machine.sh("dpkg --install build/packages/jangada_*.deb"))
        self.assertEqual((machine.unit("MainPID"), machine.sh(f"tail -n 1 {CONFIG}")), (before, "shards: 1\n"))
        self.assertIn("are kept", machine.sh("apt purge jangada"))
        self.assertEqual((machine.unit("MainPID"), machine.sh("find /etc /usr -name '*jangada*'")), ("0", ""))
        self.assertEqual(machine.sh(f"{INSTALL} >&2; systemctl start jangada; {commands[-1]}"), printed[-1])
        self.assertLess(seconds, 60)

    def test_three_machines_become_a_cluster(self) -> None:
        first, second, third = machines = [installed(self) for _ in range(3)]
        debian_machine.connect(machines)
        for machine, value in ((first, "ours"), (second, "mine")):
            machine.sh(f"systemctl enable --now jangada; jangada produce events --create --value {value}")
        listen, join = shown("docs/operate/install.md", "node listen").splitlines()
        self.assertRaisesRegex(AssertionError, "until `jangada node listen 10.0.0.1`", third.sh, join)
        self.assertRaisesRegex(AssertionError, "not an address of this machine", third.sh, listen)
        self.assertRaisesRegex(AssertionError, "open to other machines", first.sh, "jangada node listen 10.0.0.1")
        first.sh(listen)
        self.assertRaisesRegex(AssertionError, "with sudo", third.sh, "sudo -u nobody jangada node join 10.0.0.1")
        self.assertRaisesRegex(AssertionError, "give --set-aside", second.sh, join)
        self.assertIn("node 2 of", second.sh("jangada node join 10.0.0.1 --set-aside --allow-anonymous"))
        self.assertIn("node 3 of a cluster of 3", third.sh(join))
        self.assertEqual(third.unit("UnitFileState"), "enabled")
        third.sh(shown("docs/operate/install.md", "--caught-up"))
        second.sh(shown("docs/operate/install.md", "before-join-1"))
        first.sh("systemctl stop jangada")
        self.assertEqual(third.sh("sudo -u nobody jangada consume events"), "ours\nmine\n")


class SecurityTest(unittest.TestCase):
    """The commands of docs/operate/security/security.md. The first machine is also the operator's."""

    def block(self, text: str) -> str:
        return shown("docs/operate/security/security.md", text)

    def install_certificates(self, machines: list[Machine]) -> None:
        machines[0].sh("apt install --no-install-recommends curl kcat", online=True)
        machines[0].sh(self.block("--node 10.0.0.1"))
        for number, machine in enumerate(machines, 1):
            folder = f"node-10.0.0.{number}"
            shutil.copytree(machines[0].path(f"/srv/certs/{folder}"), machine.path(f"/srv/{folder}"))
            machine.sh(self.block("sudo tee"))

    def test_three_machines_become_a_closed_cluster_and_renew_their_certificates(self) -> None:
        first, *others = machines = [installed(self) for _ in range(3)]
        debian_machine.connect(machines)
        self.install_certificates(machines)
        listen, join = self.block("node listen").splitlines()
        first.sh(listen)
        for machine in others:
            machine.sh(join)
        printed = first.sh(self.block("user create") + self.block("kcat") + self.block("--client reports"))
        self.assertEqual(printed.splitlines().count("first payment"), 2, printed)
        self.assertRaisesRegex(AssertionError, "exit 5", first.sh, "sudo -u nobody jangada consume payments")
        refusals = shown("docs/operate/security/access-control.md", "audit.refused.log")
        wait_until(lambda: '"outcome":"denied"' in first.sh(refusals), 60, "the audit log")

        as_admin = "export JANGADA_TLS_DIR=certs/admin\n"
        first.sh(as_admin + self.block("user create alice-2") + self.block("acl delete alice"))
        self.assertIn("first payment", first.sh("jangada --tls-ca certs/ca.crt --user alice-2 "
                                                "--password-file alice-2.password consume payments"))

        renew, install = shown("docs/operate/security/tls.md", "cert renew").splitlines()
        first.sh(renew)
        for number, machine in enumerate(machines, 1):
            shutil.copy(first.path(f"/srv/certs/node-10.0.0.{number}/tls.crt"), machine.path("/srv"))
            machine.sh(install)
        metrics = self.block("curl").partition("|")[0]
        wait_until(lambda: "jangada_tls_reloads_total 1" in first.sh(metrics), 60, "the new certificate")
        first.sh("systemctl restart jangada; jangada --tls-dir certs/admin wait --caught-up")

    def test_an_open_node_is_closed(self) -> None:
        machine = installed(self)
        debian_machine.connect([machine])
        machine.sh("jangada node listen 10.0.0.1 --allow-anonymous; jangada produce events --create --value kept")
        self.install_certificates([machine])
        closed = machine.sh(f"grep -v ^allow_anonymous {CONFIG}")
        page = (ROOT / "docs/operate/security/security.md").read_text()
        (transition,) = re.findall(r"(?ms)^```yaml\n(.*?)^```", page)
        machine.path(CONFIG).write_text(closed + transition)
        self.assertEqual(machine.sh("systemctl restart jangada; jangada consume events"), "kept\n")
        self.assertRegex(machine.sh(self.block("curl")), "jangada_grpc_anonymous_calls_total [1-9]")
        machine.path(CONFIG).write_text(closed)
        machine.sh("systemctl restart jangada")
        self.assertEqual(machine.sh("jangada --tls-dir certs/admin consume events"), "kept\n")
        self.assertRaisesRegex(AssertionError, "exit 5", machine.sh, "jangada consume events")


class UnitTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.machine = cls.enterClassContext(debian_machine.booted())
        cls.machine.sh(f"{INSTALL} logrotate --no-install-recommends", online=True)

    def start_with(self, line: str) -> None:
        opened = "sed 's/^allow_anonymous: false/allow_anonymous: true/' /usr/share/jangada/first-node.yaml"
        self.machine.sh(f"systemctl stop jangada; ({opened}; echo '{line}') >{CONFIG}\n"
                        "systemctl start --no-block jangada")

    def await_unit(self, name: str, pattern: str) -> None:
        wait_until(lambda: re.fullmatch(pattern, self.machine.unit(name)) or time.sleep(1), 180, f"{name}={pattern}")

    def journal(self, priority: str) -> str:
        return self.machine.sh(f"journalctl --sync; journalctl -u jangada -o cat -p {priority}")

    def test_it_is_hardened(self) -> None:
        self.start_with("")
        self.await_unit("StatusText", "ready")
        self.assertEqual(self.machine.sh("systemd-analyze verify jangada.service 2>&1"), "")
        exposure = re.findall(r"Overall exposure .*: ([\d.]+)", self.machine.sh("systemd-analyze security jangada"))[0]
        print(f"exposure {exposure}", end=" ", flush=True)
        self.assertLess(float(exposure), 4)
        self.assertEqual(self.machine.sh("find /var/lib/jangada -perm /077 -o ! -user jangada"), "")
        self.assertRegex(self.machine.sh(f"cat /proc/{self.machine.unit('MainPID')}/status"),
                         r"(?s)CapBnd:\t0+\n.*NoNewPrivs:\t1")
        self.assertRegex(self.journal("info"), r"(?m)^node is ready")
        self.assertNotIn("node is ready", self.journal("notice"))

    def test_the_mirror_has_a_unit(self) -> None:
        self.start_with("")
        self.await_unit("StatusText", "ready")
        ports = " ".join(f"--set={name}.listen=127.0.0.1:{port}"
                         for name, port in {"peer": 16092, "grpc": 17092, "http": 18092, "kafka": 19092}.items())
        self.machine.sh(f"systemd-run --unit source -p Type=notify jangada-server --set=data_dir=/srv/source {ports}\n"
                        "jangada -b 127.0.0.1:17092 produce mirrored --create --value copied\n"
                        "echo bootstrap.servers=127.0.0.1:19092 >primary.properties\n"
                        "install -o root -g jangada -m 640 primary.properties /etc/jangada/source.properties\n"
                        "systemctl start jangada-mirror")
        self.addCleanup(self.machine.sh, "systemctl stop jangada-mirror source; rm -r /srv/source")
        wait_until(lambda: self.machine.sh("jangada consume mirrored || true") == "copied\n", 60, "the copy", 0.5)
        self.assertEqual(self.machine.sh("systemd-analyze verify jangada-mirror.service 2>&1"), "")

    def test_a_wrong_configuration_is_not_tried_again(self) -> None:
        self.start_with("shard: 1")
        self.await_unit("ActiveState", "failed")
        self.assertEqual(self.machine.unit("ExecMainStatus"), "78")
        self.assertIn("did you mean shards", self.journal("err"))

    def test_an_address_may_come_late(self) -> None:
        self.start_with("grpc.listen: 10.0.0.13:7092")
        self.await_unit("NRestarts", r"[2-9]\d")
        self.machine.ip("address add 10.0.0.13/32 dev lo")
        self.await_unit("StatusText", "ready")

    def test_the_watchdog_replaces_a_node_that_hangs(self) -> None:
        self.start_with("")
        self.await_unit("StatusText", "ready")
        self.machine.sh("jangada produce kept --create --value yes")
        self.await_unit("WatchdogTimestampMonotonic", f"(?!{self.machine.unit('WatchdogTimestampMonotonic')}).*")
        before = self.machine.unit("MainPID")
        self.machine.sh("systemctl kill --signal=STOP jangada")
        self.await_unit("MainPID", f"(?!0|{before}$).*")
        self.await_unit("StatusText", "ready")
        self.assertIn("Watchdog timeout", self.journal("err"))
        self.assertEqual(self.machine.sh("jangada consume kept"), "yes\n")

    def test_a_log_file_is_rotated(self) -> None:
        self.start_with("log.file: /var/log/jangada/jangada.log")
        self.await_unit("StatusText", "ready")
        self.machine.sh("logrotate --force /etc/logrotate.d/jangada")
        log = self.machine.path("/var/log/jangada/jangada.log")
        wait_until(lambda: log.exists() and "reopened the log file" in log.read_text(), 60, "a new log file")
        self.assertIn("node is ready", log.with_name("jangada.log.1").read_text())


class LibraryTest(unittest.TestCase):
    def test_cmake_finds_the_package_and_fetches_the_source(self) -> None:
        machine = self.enterContext(debian_machine.booted())
        machine.sh("apt install --no-install-recommends ./build/packages/*.deb g++ cmake make git", online=True)
        machine.sh("test ! -e /usr/include/rocksdb -a ! -e /usr/include/gtest")
        machine.sh("systemctl start jangada; jangada topic create payments --partitions 3")
        shutil.copytree(ROOT / "docs" / "examples" / "cpp", machine.path("/srv/found"))
        machine.sh("cmake -S found -B found/build; cmake --build found/build; dpkg --remove libjangada-dev")
        self.assertIn("10 payments acknowledged", machine.sh("found/build/payments_producer 127.0.0.1:7092 10"))

        with tempfile.TemporaryDirectory() as folder:
            run("git", "init", "--bare", "--initial-branch=main", folder)
            run("git", "-C", folder, "fetch", "--depth=1", ROOT.as_uri(), "HEAD:main")
            shutil.copytree(folder, machine.path("/srv/jangada"))
        write_fetching_project(machine.path("/srv/fetched"))
        machine.sh("apt install --no-install-recommends nlohmann-json3-dev", online=True)
        machine.sh("cmake -S fetched -B fetched/build; cmake --build fetched/build")
        self.assertEqual(machine.sh("fetched/build/payments_consumer 127.0.0.1:7092 10").count("cents"), 10)

    def test_pip_installs_the_wheel_and_the_git_url(self) -> None:
        commit = run("git", "-C", ROOT, "rev-parse", "HEAD").strip()
        for source in (next(PACKAGES.glob("*.whl")), f"git+{ROOT.as_uri()}@{commit}"):
            with self.subTest(source), tempfile.TemporaryDirectory() as folder:
                run(sys.executable, "-m", "venv", folder)
                run(f"{folder}/bin/pip", "install", source, cwd=folder)
                for cases in ("client", "transaction"):
                    run(f"{folder}/bin/python", HERE / f"python_{cases}_cases.py", cwd=folder)


class TarballTest(unittest.TestCase):
    def test_it_serves_in_a_root_that_holds_only_a_random_device(self) -> None:
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        run("tar", "-xf", *PACKAGES.glob("*.tar.gz"), "-C", root, "--strip-components=1")
        (root / "dev").mkdir()  # conda-forge's Abseil seeds its random numbers from the device, and aborts without it
        start = ('ip link set lo up; mount -t tmpfs tmpfs "$0/dev"; cp -a /dev/urandom "$0/dev"; '
                 'exec chroot "$0" /bin/jangada-server')
        node = self.enterContext(subprocess.Popen(["unshare", "--net", "--mount", "sh", "-ec", start, root],
                                                  stderr=subprocess.PIPE, text=True))
        try:
            self.assertTrue(any("node is ready" in line for line in node.stderr))
            jangada = ["nsenter", "--target", node.pid, "--net", "--mount", "--root", "--wd", "/bin/jangada"]
            run(*jangada, "produce", "events", "--create", "--value", "alone")
            self.assertEqual(run(*jangada, "consume", "events"), "alone\n")
        finally:
            node.terminate()
        self.assertEqual(node.wait(60), 0)

    def test_it_is_a_service_of_a_bare_debian_13_and_resolves_names(self) -> None:
        machine = self.enterContext(debian_machine.booted("trixie"))
        debian_machine.connect([machine])
        machine.sh("cd build/packages\n" + shown("docs/operate/install.md", "tar -xf"))
        machine.sh("jangada produce events --create --value unpacked")
        machine.sh("jangada node listen 10.0.0.1 --allow-anonymous")
        self.assertEqual(machine.sh("jangada consume events"), "unpacked\n")

        # Names from a name server, on a system whose modules for looking them up belong to another C library.
        machine.sh("apt update; apt install --no-install-recommends systemd-resolved libnss-resolve libnss-myhostname",
                   online=True)
        machine.sh("systemctl start systemd-resolved; grep -q 'hosts:.*resolve' /etc/nsswitch.conf\n"
                   "systemd-run --unit=named --service-type=notify jangada-server --set data_dir=/srv/named "
                   "--set grpc.listen=node.localhost:7093 --set peer.listen=node.localhost:6093 "
                   "--set kafka.listen=node.localhost:9093 --set http.listen=node.localhost:8093 "
                   "--set allow_anonymous=true\n"
                   "jangada -b node.localhost:7093 produce events --create --value named")
        self.assertEqual(machine.sh("jangada -b node.localhost:7093 consume events"), "named\n")


class ImageTest(unittest.TestCase):
    def test_standard_tools_unpack_it_and_it_serves_without_root(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        image = next(PACKAGES.glob("*.oci.tar"))
        self.assertEqual(json.loads(run("skopeo", "inspect", f"docker-archive:{image}"))["Os"], "linux")
        run("skopeo", "copy", f"oci-archive:{image}", f"oci:{folder}/layout:test")
        run("umoci", "unpack", "--image", f"{folder}/layout:test", folder / "bundle")
        process = json.loads((folder / "bundle" / "config.json").read_text())["process"]
        self.assertNotEqual(process["user"]["uid"], 0)
        files = folder / "bundle" / "rootfs"
        (files / "proc").mkdir()
        (files / "dev").mkdir()
        inside = ["chroot", "--userspec={uid}:{gid}".format(**process["user"]), files]
        # What a container runtime does, with the server as process 1.
        prepare = 'ip link set lo up; mount -t tmpfs tmpfs "$0/dev"; cp -a /dev/{null,urandom} "$0/dev"; exec "$@"'
        container = self.enterContext(subprocess.Popen(
            ["unshare", "--net", "--pid", "--kill-child", f"--mount-proc={files}/proc", "bash", "-ec", prepare, files,
             *inside, *process["args"], "--set", "node.id=5", "--set", "allow_anonymous=true"],
            stderr=subprocess.PIPE, text=True))
        self.assertTrue(any("node is ready node=5" in line for line in container.stderr))
        server = run("pgrep", "--parent", container.pid).strip()
        try:
            jangada = ["nsenter", "--target", server, "--net", "--mount", "--pid", *inside, "/usr/bin/jangada"]
            run(*jangada, "produce", "events", "--create", "--value", "boxed")
            self.assertEqual(run(*jangada, "consume", "events"), "boxed\n")
            self.assertIn("is ready", run(*jangada, "dev", "--", "/usr/bin/jangada", "wait", "--ready"))
        finally:
            run("kill", "-TERM", server)
        self.assertEqual(container.wait(60), 0)


if __name__ == "__main__":
    unittest.main()
