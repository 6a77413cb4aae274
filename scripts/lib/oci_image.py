"""Writes Jangada's container image: an OCI image layout in a tar file, which `docker load` reads too.

The image holds the two programs and the shared libraries of this machine that they load: no shell, no package manager,
no user root. The same programs, libraries and SOURCE_DATE_EPOCH give the same bytes. Standard library only.
"""

import argparse
import gzip
import hashlib
import io
import json
import os
import pathlib
import re
import subprocess
import tarfile
import tempfile
import time
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ("jangada", "jangada-server")
USER = 10001  # a number, so that Kubernetes can tell that it is not root
DATA = "/var/lib/jangada"
CONFIG = "/etc/jangada/jangada.yaml"
MEDIA_TYPE = "application/vnd.oci.image."
EPOCH = int(os.environ.get("SOURCE_DATE_EPOCH", time.time()))


class Entry(NamedTuple):
    """A file of an archive; without content a folder."""

    content: bytes | None = None
    mode: int = 0o644
    owner: int = 0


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
            info.size, info.mode, info.mtime = len(entry.content or b""), entry.mode, EPOCH
            info.uid = info.gid = entry.owner
            tar.addfile(info, io.BytesIO(entry.content or b""))
    return buffer.getvalue()


def library_layer(programs: pathlib.Path) -> dict[str, Entry]:
    """The libraries, with their licences and with the records of their packages, which security scanners read."""
    listing = output_of("ldd", *(programs / name for name in PROGRAMS))
    if missing := re.search(r"(\S+) => not found", listing):
        raise SystemExit(f"{missing[1]} is not installed; run scripts/setup.sh")
    libraries = {pathlib.Path(path) for path in re.findall(r"(/\S+) \(0x", listing)}
    entries = {str(path): Entry(path.read_bytes(), 0o755) for path in libraries}
    # dpkg knows a file under /lib or under /usr/lib, and fails for the other name.
    names = [prefix + str(path.resolve()).removeprefix("/usr") for path in libraries for prefix in ("", "/usr")]
    owners = subprocess.run(["dpkg-query", "--search", *names], capture_output=True, text=True, check=False).stdout
    packages = set(re.findall(r"^(\S+): /", owners, re.MULTILINE))
    for record in output_of("dpkg-query", "--status", *packages).strip().split("\n\n"):
        package = record.split()[1]
        entries[f"/var/lib/dpkg/status.d/{package}"] = Entry(f"{record}\n".encode())
        if (licence := pathlib.Path(f"/usr/share/doc/{package}/copyright")).exists():
            entries[str(licence)] = Entry(licence.read_bytes())
    entries["/etc/os-release"] = Entry(pathlib.Path("/etc/os-release").read_bytes())
    return entries


def jangada_layer(programs: pathlib.Path) -> dict[str, Entry]:
    entries = {
        CONFIG: Entry((ROOT / "deploy" / "image" / "jangada.yaml").read_bytes()),
        DATA: Entry(mode=0o700, owner=USER),
        "/etc/passwd": Entry(f"jangada:x:{USER}:{USER}::{DATA}:/usr/sbin/nologin\n".encode()),
        "/etc/group": Entry(f"jangada:x:{USER}:\n".encode()),
        "/etc/nsswitch.conf": Entry(b"hosts: files dns\n"),
    }
    with tempfile.TemporaryDirectory() as folder:
        for name in PROGRAMS:
            stripped = pathlib.Path(folder, name)
            output_of("strip", "-o", stripped, programs / name)
            entries[f"/usr/bin/{name}"] = Entry(stripped.read_bytes(), 0o755)
    return entries


def digest(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def blob_path(content: bytes) -> str:
    return "blobs/" + digest(content).replace(":", "/")


def descriptor(kind: str, content: bytes) -> dict[str, object]:
    return {"mediaType": MEDIA_TYPE + kind, "digest": digest(content), "size": len(content)}


def as_json(value: object) -> bytes:
    return json.dumps(value).encode()


def image(programs: pathlib.Path, version: str, architecture: str) -> bytes:
    layers = [archive(library_layer(programs)), archive(jangada_layer(programs))]
    packed = [gzip.compress(layer, compresslevel=4, mtime=0) for layer in layers]
    config = as_json({
        "created": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(EPOCH)),
        "architecture": architecture,
        "os": "linux",
        "rootfs": {"type": "layers", "diff_ids": [digest(layer) for layer in layers]},
        "config": {
            "User": f"{USER}:{USER}",
            "Entrypoint": ["/usr/bin/jangada-server", "--config", CONFIG],
            "Env": ["PATH=/usr/bin"],
            "ExposedPorts": {f"{port}/tcp": {} for port in (6092, 7092, 8092, 9092)},
            "Volumes": {DATA: {}},
            "Labels": {"org.opencontainers.image.title": "Jangada", "org.opencontainers.image.version": version},
        },
    })
    manifest = as_json({"schemaVersion": 2, "mediaType": MEDIA_TYPE + "manifest.v1+json",
                        "config": descriptor("config.v1+json", config),
                        "layers": [descriptor("layer.v1.tar+gzip", layer) for layer in packed]})
    tag = f"localhost/jangada:{version}"  # a name that no runtime looks up in a public registry
    names = {"org.opencontainers.image.ref.name": version, "io.containerd.image.name": tag}
    files = {blob_path(blob): blob for blob in (*packed, config, manifest)}
    files["oci-layout"] = as_json({"imageLayoutVersion": "1.0.0"})
    files["index.json"] = as_json({"schemaVersion": 2,
                                   "manifests": [{**descriptor("manifest.v1+json", manifest), "annotations": names}]})
    files["manifest.json"] = as_json([{"Config": blob_path(config), "RepoTags": [tag],  # Docker's own index
                                       "Layers": [blob_path(layer) for layer in packed]}])
    return archive({path: Entry(content) for path, content in files.items()})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", type=pathlib.Path, help="the folder of jangada and jangada-server")
    parser.add_argument("output", type=pathlib.Path, help="the folder to write the image into")
    options = parser.parse_args()
    version = output_of(options.programs / "jangada-server", "--version").split()[0]
    architecture = output_of("dpkg", "--print-architecture").strip()
    file = options.output / f"jangada_{version}_{architecture}.oci.tar"
    file.write_bytes(image(options.programs, version, architecture))


if __name__ == "__main__":
    main()
