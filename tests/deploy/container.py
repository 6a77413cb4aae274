"""Runs the unpacked image as a container runtime does: process 1, no privileges, a read-only root, its own network."""

import dataclasses
import functools
import json
import os
import pathlib
import shlex
import signal
import subprocess
import tarfile
import tempfile
from typing import Any

from tests.deploy.network import network
from tests.deploy.support import wait_for
from tests.packages.support import run


class Image:
    def __init__(self, file: str) -> None:
        self.root = pathlib.Path(tempfile.mkdtemp())
        self.root.chmod(0o755)
        with tarfile.open(file) as archive:
            files = {member.name: archive.extractfile(member).read() for member in archive if member.isfile()}
        (manifest,) = json.loads(files["manifest.json"])
        self.name = manifest["RepoTags"][0]
        self.config = json.loads(files[manifest["Config"]])["config"]
        for layer in manifest["Layers"]:
            subprocess.run(["tar", "-xzp", "--numeric-owner", "-C", self.root], input=files[layer], check=True)


@functools.cache
def image() -> Image:
    return Image(os.environ["JANGADA_IMAGE_FILE"])


def new_volume(folder: pathlib.Path, owner: tuple[int, int], mode: int) -> pathlib.Path:
    """As a new file system is: empty but for a lost+found that only root can read."""
    (folder / "lost+found").mkdir(mode=0o700, parents=True)
    os.chown(folder, *owner)
    folder.chmod(mode)
    return folder


@dataclasses.dataclass
class Spec:
    command: list[str]
    environment: dict[str, str]
    user: str  # uid:gid
    writable: dict[str, pathlib.Path] = dataclasses.field(default_factory=dict)  # by their paths inside
    read_only: dict[str, pathlib.Path] = dataclasses.field(default_factory=dict)
    extra_group: int | None = None


class Container:
    def __init__(self, spec: Spec, log: pathlib.Path) -> None:
        self.spec, self.log = spec, log
        self.address = network().attach()
        with log.open("ab") as output:
            self._process = subprocess.Popen(
                ["ip", "netns", "exec", self.address, "unshare", "--mount", "--pid", "--kill-child",
                 "sh", "-ec", self._mounts() + 'exec "$@"', "sh", *self._entering(), *spec.command],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output)

    def _mounts(self) -> str:
        root = image().root
        read_only = {"/etc/resolv.conf": network().resolver_file, **self.spec.read_only}
        for folder in ("proc", "dev"):
            (root / folder).mkdir(exist_ok=True)
        lines = [["mount", "--bind", "-o", "ro", root, root], ["mount", "-t", "proc", "proc", root / "proc"],
                 ["mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", root / "dev"],
                 ["cp", "-a", "/dev/null", "/dev/urandom", root / "dev"]]
        for path, source in (read_only | self.spec.writable).items():
            target = root / path.lstrip("/")
            (target if source.is_dir() else target.parent).mkdir(parents=True, exist_ok=True)
            target.touch()
            lines.append(["mount", "--bind", "-o", "ro" if path in read_only else "rw", source, target])
        return "".join(shlex.join(map(str, line)) + "\n" for line in lines)

    def _entering(self) -> list[str]:
        variables = [*image().config["Env"], *(f"{name}={value}" for name, value in self.spec.environment.items())]
        return ["env", "-i", *variables, "/usr/sbin/chroot", f"--userspec={self.spec.user}",
                f"--groups={self.spec.extra_group or ''}", str(image().root)]

    def _pid(self) -> int:
        """Of its process 1, once that runs the container's command."""
        def started() -> str:
            assert self.exit_code is None, f"{self.log.stem} has exited with {self.exit_code}"
            child = pathlib.Path(f"/proc/{self._process.pid}/task/{self._process.pid}/children").read_text().strip()
            return child if child and os.readlink(f"/proc/{child}/root") != "/" else ""
        return int(wait_for(started, f"{self.log.stem} runs"))

    @property
    def exit_code(self) -> int | None:
        return self._process.poll()

    def exec_words(self, *command: object) -> list[str]:
        return ["nsenter", "--target", str(self._pid()), "--net", "--mount", "--pid", *self._entering(),
                *map(str, command)]

    def exec(self, *command: object, **options: Any) -> str:
        """The output of a command inside, which must succeed."""
        return run(*self.exec_words(*command), **options)

    def succeeds(self, *command: object) -> bool:
        return subprocess.run(self.exec_words(*command), capture_output=True, timeout=200, check=False).returncode == 0

    def stop(self, grace_seconds: float) -> int:
        os.kill(self._pid(), signal.SIGTERM)
        return self._process.wait(grace_seconds)

    def remove(self) -> None:
        """Kills it if it runs. Its address leads nowhere from then on."""
        if self.exit_code is None:
            os.kill(self._pid(), signal.SIGKILL)
        self._process.wait()
        network().detach(self.address)
