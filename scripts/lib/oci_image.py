"""Writes Jangada's container image: an OCI image layout in a tar file, which `docker load` reads too.

The image holds the two programs and the shared libraries that they load, and the public
certificate authorities: no shell, no package manager, no user root. The same programs, libraries and SOURCE_DATE_EPOCH
give the same bytes. Standard library only.
"""

import argparse
import gzip
import hashlib
import json
import pathlib
import time

from bundle import EPOCH, PROGRAMS, ROOT, Bundle, Entry, archive, output_of, packages_of

USER = 10001  # a number, so that Kubernetes can tell that it is not root
DATA = "/var/lib/jangada"
CONFIG = "/etc/jangada/jangada.yaml"
AUTHORITIES = "/etc/ssl/certs/ca-certificates.crt"  # where the programs look first: base/system_authorities.h
CONDA_RECORDS = "/opt/conda/envs/jangada/conda-meta"
SECOND_NS = 10**9
MEDIA_TYPE = "application/vnd.oci.image."


def library_layer(bundle: Bundle) -> dict[str, Entry]:
    """The libraries, with their licences and with the records of their packages, which security scanners read."""
    (libc,) = (path for path in bundle.libraries if path.name.startswith("libc.so"))  # the loader searches its folder
    entries = {str(path if path in bundle.debian_libraries else libc.parent / path.name): bundle.library(path)
               for path in bundle.libraries} | bundle.notices("/usr/share")
    for one in bundle.conda_packages:
        entries[f"{CONDA_RECORDS}/{one.name}-{one.version}-{one.build}.json"] = Entry(one.record())
    for record in output_of("dpkg-query", "--status", *packages_of(bundle.debian_libraries)).strip().split("\n\n"):
        package = record.split()[1]
        entries[f"/var/lib/dpkg/status.d/{package}"] = Entry(f"{record}\n".encode())
    entries["/etc/os-release"] = Entry(pathlib.Path("/etc/os-release").read_bytes())
    return entries | {AUTHORITIES: Entry(public_authorities())}


def public_authorities() -> bytes:
    """Those of the package ca-certificates, without any that this machine's administrator has added."""
    files = sorted(pathlib.Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
    if not files:
        raise SystemExit("the image needs the package ca-certificates; run scripts/setup.sh --package")
    return b"".join(file.read_bytes().rstrip() + b"\n" for file in files)


def jangada_layer(bundle: Bundle) -> dict[str, Entry]:
    entries = {
        CONFIG: Entry((ROOT / "deploy" / "image" / "jangada.yaml").read_bytes()),
        DATA: Entry(mode=0o1777, owner=USER),  # a new volume gets this mode, and any user id may run the node
        "/tmp": Entry(mode=0o1777),  # for `jangada dev`
        "/etc/passwd": Entry(f"jangada:x:{USER}:{USER}::{DATA}:/usr/sbin/nologin\n".encode()),
        "/etc/group": Entry(f"jangada:x:{USER}:\n".encode()),
        "/etc/nsswitch.conf": Entry(b"hosts: files dns\n"),
    }
    return entries | {f"/usr/bin/{name}": bundle.program(name) for name in PROGRAMS}


def digest(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def blob_path(content: bytes) -> str:
    return "blobs/" + digest(content).replace(":", "/")


def descriptor(kind: str, content: bytes) -> dict[str, object]:
    return {"mediaType": MEDIA_TYPE + kind, "digest": digest(content), "size": len(content)}


def as_json(value: object) -> bytes:
    return json.dumps(value).encode()


def image(programs: pathlib.Path, version: str, architecture: str) -> bytes:
    bundle = Bundle(programs)
    layers = [archive(library_layer(bundle)), archive(jangada_layer(bundle))]
    packed = [gzip.compress(layer, compresslevel=4, mtime=0) for layer in layers]
    config = as_json({
        "created": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(EPOCH)),
        "architecture": architecture,
        "os": "linux",
        "rootfs": {"type": "layers", "diff_ids": [digest(layer) for layer in layers]},
        "config": {
            "User": f"{USER}:{USER}",
            "Entrypoint": ["/usr/bin/jangada-server", "--config", CONFIG],
            "Healthcheck": {"Test": ["CMD", "/usr/bin/jangada-server", "--config", CONFIG, "--check-ready"],
                            "Interval": 10 * SECOND_NS, "Timeout": 10 * SECOND_NS, "StartPeriod": 300 * SECOND_NS},
            "StopSignal": "SIGTERM",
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
