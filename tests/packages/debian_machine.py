"""Bare Debian systems, by default of this machine's release, for tests, booted by systemd-nspawn. Needs root.

Each has namespaces and a network of its own, and writes to an overlay over one folder that debootstrap has filled. The
folder is kept in build/debian-CODENAME for the next run.
"""

import contextlib
import os
import pathlib
import platform
import shutil
import subprocess
import tempfile
from collections.abc import Iterator

from tests.packages.support import ROOT, run, wait_until

RELEASE = platform.freedesktop_os_release()["VERSION_CODENAME"]
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin", "LANG": "C.UTF-8", "DEBIAN_FRONTEND": "noninteractive"}
# $1: the machine's folder; $2: the base; the rest: its control groups. The mounts end with the process.
BOOT = """
for group in "${@:3}"; do echo $$ >"$group/cgroup.procs"; done
mount -t tmpfs tmpfs /run
mkdir "$1"/{upper,scratch,merged}
mount -t overlay overlay -o "lowerdir=$2,upperdir=$1/upper,workdir=$1/scratch" "$1/merged"
exec systemd-nspawn --directory "$1/merged" --boot --private-network --register=no --keep-unit --link-journal=no \
    --console=read-only
"""


def make_base(release: str) -> pathlib.Path:
    """Debian's required packages, systemd and sudo, from the mirror that this machine uses."""
    base = ROOT / "build" / f"debian-{release}"
    if base.exists():
        return base
    mirrors = run("apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)", f"Release: {RELEASE}")
    draft = base.with_name(base.name + ".new")
    run("rm", "-rf", "--one-file-system", draft)
    run("unshare", "--mount", "debootstrap", "--variant=minbase", "--include=systemd-sysv,dbus,sudo", release, draft,
        *mirrors.split()[:1], timeout=1800)
    (draft / "etc" / "machine-id").write_text("")
    return draft.rename(base)


@contextlib.contextmanager
def control_groups(name: str) -> Iterator[list[pathlib.Path]]:
    """New groups below those of this process, in the hierarchies that systemd manages."""
    own = dict(line.split(":", 2)[1:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    mounts = {"": "unified", "name=systemd": "systemd"} if os.path.isdir("/sys/fs/cgroup/unified") else {"": ""}
    groups = [pathlib.Path(f"/sys/fs/cgroup/{mount}{own[kind]}/{name}") for kind, mount in mounts.items()]
    for group in groups:
        group.mkdir()
    try:
        yield groups
    finally:
        for group in groups:
            for folder, _, _ in os.walk(group, topdown=False):
                os.rmdir(folder)


class Machine:
    def __init__(self, init: int) -> None:
        self.init = init  # the process id of its systemd

    def path(self, inside: str) -> pathlib.Path:
        return pathlib.Path("/proc", str(self.init), "root", inside.lstrip("/"))

    def sh(self, script: str, online: bool = False) -> str:
        """Runs commands as its root, in /srv. `online`: with this machine's network, for apt."""
        return run("nsenter", "--target", self.init, "--mount", "--pid", "--uts", "--ipc", "--cgroup", "--root",
                   *([] if online else ["--net"]), "bash", "-eo", "pipefail", "-c", f"cd /srv\n{script}",
                   env=ENVIRONMENT, stdin=subprocess.DEVNULL, timeout=3600)

    def ip(self, command: str) -> None:
        run("nsenter", "--target", self.init, "--net", "ip", *command.split())

    def unit(self, name: str) -> str:
        """A property of jangada.service."""
        return self.sh(f"systemctl show jangada --value --property {name}").strip()


def _await_init(process: subprocess.Popen[bytes], console: pathlib.Path) -> Machine:
    def found() -> Machine | None:
        if process.poll() is not None:
            raise RuntimeError(f"systemd-nspawn has ended: {console.read_text()[-2000:]}")
        if b"Reached target" not in console.read_bytes():
            return None
        return Machine(int(run("pgrep", "--parent", process.pid, "--exact", "systemd")))
    machine: Machine = wait_until(found, 120, "systemd to start")
    wait_until(machine.path("/run/dbus/system_bus_socket").exists, 120, "the system's bus")
    machine.sh("systemctl is-system-running --wait || true")
    return machine


@contextlib.contextmanager
def booted(release: str = RELEASE) -> Iterator[Machine]:
    """A new system, with the Debian packages of build/packages in the same place below /srv."""
    base = make_base(release)
    with tempfile.TemporaryDirectory(prefix="jangada-") as name, control_groups(os.path.basename(name)) as groups:
        console = pathlib.Path(name, "console")
        with console.open("wb") as output:
            process = subprocess.Popen(["setpriv", "--pdeathsig", "TERM", "unshare", "--mount", "bash", "-ec", BOOT,
                                        "boot", name, base, *groups],
                                       stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            machine = _await_init(process, console)
            shutil.copytree(ROOT / "build" / "packages", machine.path("/srv/build/packages"),
                            ignore=shutil.ignore_patterns("*.tar", "*.whl"))
            # apt reaches the mirror as it does here, and nobody is there to answer its question.
            shutil.copy("/etc/resolv.conf", machine.path("/etc"))
            hosts = pathlib.Path("/etc/hosts").read_text() + "\n127.0.1.1 " + machine.sh("hostname")
            machine.path("/etc/hosts").write_text(hosts)
            machine.path("/etc/apt/apt.conf.d/90test").write_text('APT::Get::Assume-Yes "true";\n')
            yield machine
        finally:
            process.terminate()  # an orderly shutdown
            process.wait(180)


def connect(machines: list[Machine]) -> None:
    """A network of these machines alone, where they are 10.0.0.1, 10.0.0.2 and so on."""
    first = machines[0]
    first.ip("link add lan type bridge")
    for number, machine in enumerate(machines, 1):
        if machine is not first:
            first.ip(f"link add port{number} type veth peer name lan netns {machine.init}")
            first.ip(f"link set port{number} master lan up")
        machine.ip(f"address add 10.0.0.{number}/24 dev lan")
        machine.ip("link set lan up")
