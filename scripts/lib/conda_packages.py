"""The files that the tarball and the image take from conda's environment, and their notices. Standard library only."""

import json
import pathlib
from collections.abc import Iterable
from typing import NamedTuple

NOWHERE = b"/nonexistent"  # Debian's policy and systemd reserve this path
LICENCES = "share/licenses/"  # below an environment


class Package(NamedTuple):
    name: str
    version: str
    build: str
    licence: str
    files: frozenset[str]  # below the environment
    environment: pathlib.Path
    download: pathlib.Path  # where conda has unpacked it; most licence files are only there

    def licence_files(self) -> dict[str, bytes]:
        files = {name.removeprefix(LICENCES): (self.environment / name).read_bytes()
                 for name in self.files if name.startswith(LICENCES)}
        if not files and not self.download.is_dir():
            raise SystemExit(f"conda's cache no longer holds the licence of {self.name}; delete build/conda and repeat")
        folder = self.download / "info" / "licenses"
        files |= {str(file.relative_to(folder)): file.read_bytes() for file in folder.rglob("*") if file.is_file()}
        return dict(sorted(files.items()))

    def record(self) -> bytes:
        """What security scanners read in conda-meta."""
        fields = {"name": self.name, "version": self.version, "build": self.build, "license": self.licence}
        return json.dumps(fields).encode()


class Environment:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        records = (json.loads(file.read_text()) for file in sorted(folder.glob("conda-meta/*.json")))
        self._packages = [Package(record["name"], record["version"], record["build"], record.get("license", ""),
                                  frozenset(record["files"]), folder, pathlib.Path(record["extracted_package_dir"]))
                          for record in records]

    def holds(self, file: pathlib.Path) -> bool:
        return file.resolve().is_relative_to(self.folder.resolve())

    def packages_of(self, files: Iterable[pathlib.Path]) -> list[Package]:
        names = {str(file.resolve().relative_to(self.folder.resolve())) for file in files}
        owners = [package for package in self._packages if package.files & names]
        if strays := names.difference(*(package.files for package in owners)):
            raise SystemExit(f"no package of conda owns {', '.join(sorted(strays))}, so its licence is unknown")
        return owners

    def relocated(self, content: bytes) -> bytes:
        """When conda installs a library, it writes the environment's path into it: OpenSSL looks for its configuration
        there, and the loader for libraries. Someone else may own that path on a server, so it becomes one that leads
        nowhere. Slashes fill it up, so that no byte moves."""
        path = bytes(self.folder)
        return content.replace(path, NOWHERE.ljust(len(path), b"/"))


def environment_of(libraries: Iterable[pathlib.Path]) -> Environment | None:
    """The environment that some of these libraries lie in."""
    folders = {folder for library in libraries for folder in library.parents}
    return next((Environment(folder) for folder in sorted(folders) if (folder / "conda-meta").is_dir()), None)
