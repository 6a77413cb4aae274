"""What the image and the tarball share: the programs, the libraries that they load, and the notices of those.

The libraries are those of this Debian machine, and of a conda environment if that gave the build its libraries or its
compiler. Standard library only.
"""

import io
import os
import pathlib
import re
import subprocess
import tarfile
import tempfile
import time
from collections.abc import Iterable
from typing import NamedTuple

from conda_packages import Package, environment_of

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ("jangada", "jangada-server")
EPOCH = int(os.environ.get("SOURCE_DATE_EPOCH", time.time()))
# A header of each library that is compiled into the programs, and so is not among those that they load.
COMPILED_IN = ("boost/version.hpp", "CLI/CLI.hpp", "nlohmann/json.hpp")
NOTICES = """\
Jangada's programs come with the following libraries, as {system} builds them.

Each library's copyright notices and licence are in doc/PACKAGE/copyright of the folder share. Where these refer to
/usr/share/common-licenses, see common-licenses in the same folder. Debian publishes the source code of every version:
`apt-get source SOURCE=VERSION`. You may replace a shared library with a build of your own.

PACKAGE SOURCE=VERSION
{packages}"""
CONDA_NOTICES = """
The other libraries are as conda-forge builds them. Their licences are in doc/conda-forge/PACKAGE of the folder share,
and those of the GNU project in common-licenses.
Each package's recipe, which conda-forge publishes, names its source code.

PACKAGE VERSION BUILD (LICENCE)
{packages}"""


class Entry(NamedTuple):
    """A file of an archive; with a link a symbolic link, with neither link nor content a folder."""

    content: bytes | None = None
    mode: int = 0o644
    owner: int = 0
    link: str = ""


def output_of(*words: str | pathlib.Path) -> str:
    return subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True).stdout


def archive(entries: dict[str, Entry]) -> bytes:
    """A tar file of the entries and the folders above them."""
    named = {pathlib.PurePosixPath(path.lstrip("/")): entry for path, entry in entries.items()}
    folders = {folder: Entry(mode=0o755) for path in named for folder in path.parents[:-1]}
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as tar:
        for path, entry in sorted((folders | named).items()):
            info = tarfile.TarInfo(str(path))
            info.type = tarfile.DIRTYPE if entry.content is None else tarfile.REGTYPE
            if entry.link:
                info.type, info.linkname = tarfile.SYMTYPE, entry.link
            info.size, info.mode, info.mtime = len(entry.content or b""), entry.mode, EPOCH
            info.uid = info.gid = entry.owner
            tar.addfile(info, io.BytesIO(entry.content or b""))
    return buffer.getvalue()


def stripped(program: pathlib.Path) -> bytes:
    with tempfile.NamedTemporaryFile() as copy:
        output_of("strip", "-o", copy.name, program)
        return pathlib.Path(copy.name).read_bytes()


def libraries_of(programs: pathlib.Path) -> set[pathlib.Path]:
    """The shared libraries that the programs in this folder load, and their loader."""
    listing = output_of("ldd", *(programs / name for name in PROGRAMS))
    if missing := re.search(r"(\S+) => not found", listing):
        raise SystemExit(f"{missing[1]} is not installed; run scripts/setup.sh")
    return {pathlib.Path(os.path.normpath(path)) for path in re.findall(r"(/\S+) \(0x", listing)}


def packages_of(files: Iterable[pathlib.Path]) -> set[str]:
    """The Debian packages that own these files."""
    # dpkg knows a file under /lib or under /usr/lib, and fails for the other name.
    paths = {str(path.resolve()).removeprefix("/usr"): path for path in files}
    names = [prefix + path for path in paths for prefix in ("", "/usr")]
    listing = subprocess.run(["dpkg-query", "--search", *names], capture_output=True, text=True, check=False).stdout
    owners = {path: package for package, path in re.findall(r"(?m)^(\S+): (?:/usr)?(/.*)$", listing)}
    if strays := [str(file) for path, file in paths.items() if path not in owners]:
        raise SystemExit(f"no Debian package owns {', '.join(strays)}, so its licence is unknown; use Debian's build")
    return set(owners.values())


def debian_notices(packages: set[str]) -> dict[str, bytes]:
    table = output_of("dpkg-query", "-W", "--showformat=${Package} ${source:Package}=${source:Version}\n", *packages)
    system = re.findall(r'(?m)^PRETTY_NAME="(.*)"', pathlib.Path("/etc/os-release").read_text())[0]
    files = {"doc/jangada/NOTICES": NOTICES.format(system=system, packages=table).encode()}
    for row in table.splitlines():
        name = f"doc/{row.split()[0]}/copyright"
        files[name] = pathlib.Path("/usr/share", name).read_bytes()
    for licence in pathlib.Path("/usr/share/common-licenses").iterdir():
        files[f"common-licenses/{licence.name}"] = licence.read_bytes()
    return files


class Bundle:
    """The programs of a folder, and all that they load."""

    def __init__(self, programs: pathlib.Path) -> None:
        self._programs = programs
        self.libraries = libraries_of(programs)
        self._environment = environment = environment_of(self.libraries)
        self.debian_libraries = {path for path in self.libraries if not (environment and environment.holds(path))}
        prefixes = [*([environment.folder] if environment else []), pathlib.Path("/usr")]
        headers = {next(header for prefix in prefixes if (header := prefix / "include" / name).exists())
                   for name in COMPILED_IN}
        from_conda = {path for path in self.libraries | headers if environment and environment.holds(path)}
        self._debian_packages = packages_of((self.libraries | headers) - from_conda)
        self.conda_packages: list[Package] = environment.packages_of(from_conda) if environment else []

    def program(self, name: str) -> Entry:
        return self._executable(stripped(self._programs / name))

    def library(self, path: pathlib.Path) -> Entry:
        """conda's libraries come with their debugging symbols, Debian's without."""
        return self._executable(path.read_bytes() if path in self.debian_libraries else stripped(path))

    def _executable(self, content: bytes) -> Entry:
        return Entry(self._environment.relocated(content) if self._environment else content, 0o755)

    def notices(self, share: str) -> dict[str, Entry]:
        """Those of the libraries, also of those that are compiled in, laid out below `share` as in /usr/share."""
        files = debian_notices(self._debian_packages)
        if self.conda_packages:
            table = "".join(f"{one.name} {one.version} {one.build} ({one.licence})\n" for one in self.conda_packages)
            files["doc/jangada/NOTICES"] += CONDA_NOTICES.format(packages=table).encode()
        for package in self.conda_packages:
            files |= {f"doc/conda-forge/{package.name}/{name}": text for name, text in package.licence_files().items()}
        return {f"{share}/{name}": Entry(content) for name, content in files.items()}
