"""The tarball and the image trust the authorities of the system that they run on, and need nothing of the build.

Each runs in a root that holds nothing else, so the libraries and the environment of the build are absent. That takes
root.
"""

import os
import pathlib
import shlex
import subprocess
import sys
import tempfile
import unittest

from tests.fixture.features import needs_debian
from tests.fixture.identity_provider import IdentityProvider
from tests.fixture.s3_stand_in import StandIn
from tests.packages.support import BIN, ROOT, ClosedCluster, Cluster, run, wait_until

# $0: the root. The tests' files and the nodes' data are in the folder for temporary files.
ENTER = 'for place in /proc /dev "$TMPDIR"; do mount --rbind "$place" "$0$place"; done; exec chroot "$0" "$@"'


@unittest.skipUnless(os.geteuid() == 0, "needs root, for chroot")
@needs_debian
class AuthoritiesTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.root = self.folder / "root"
        for place in ("/proc", "/dev", tempfile.gettempdir()):
            pathlib.Path(f"{self.root}{place}").mkdir(parents=True)

    def programs_in_root(self, inside: str) -> pathlib.Path:
        programs = self.folder / "programs"
        programs.mkdir()
        for name in ("jangada", "jangada-server"):
            words = ["env", "-i", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", f"TMPDIR={tempfile.gettempdir()}", "unshare",
                     "--mount", "sh", "-ec", ENTER, str(self.root), f"{inside}/{name}"]
            (programs / name).write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
            (programs / name).chmod(0o755)
        return programs

    def check_trust(self, programs: pathlib.Path, authorities: pathlib.Path) -> None:
        source = ClosedCluster(self.folder / "source", nodes=1)
        source.programs = programs
        provider = self.enterContext(IdentityProvider(self.folder, source.tls_dir(1)))
        bucket = self.enterContext(StandIn(tls=True))
        assert bucket.ca_file
        source.settings = provider.settings() + [one for one in bucket.for_nodes().settings if ".ca_file=" not in one]
        authorities.parent.mkdir(parents=True, exist_ok=True)
        authorities.write_text(source.ca_file.read_text() + bucket.ca_file.read_text())

        self.enterContext(source)
        source.run("produce", "orders", "--create", "--value", "one")
        wait_until(lambda: provider.requests, 120, "a request to the identity provider")
        wait_until(bucket.objects, 120, "an object in the bucket")

        settings = source.admin.librdkafka() | {"bootstrap.servers": source.addresses("kafka")}
        del settings["ssl.ca.location"]
        properties = self.folder / "source.properties"
        properties.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
        with Cluster(nodes=1) as target:
            plan = [*target.command(programs=programs), "mirror", "plan", "--source", str(properties),
                    "--topics", "orders"]
            self.assertIn("orders", run(*plan))
            authorities.write_text(bucket.ca_file.read_text())
            refused = subprocess.run([*plan, "--timeout", "2s"], capture_output=True, text=True, timeout=120,
                                     check=False)
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn("certificate", refused.stdout + refused.stderr)

    def test_the_tarball_on_a_system_like_red_hat(self) -> None:
        run(sys.executable, ROOT / "scripts" / "lib" / "tarball.py", BIN, self.folder)
        run("tar", "-xf", *self.folder.glob("*.tar.gz"), "-C", self.root, "--strip-components=1")
        self.check_trust(self.programs_in_root("/bin"), self.root / "etc/pki/tls/certs/ca-bundle.crt")

    def test_the_image(self) -> None:
        run(sys.executable, ROOT / "scripts" / "lib" / "oci_image.py", BIN, self.folder)
        layers = self.folder / "layers"
        run(sys.executable, ROOT / "scripts" / "lib" / "unpack_image.py", *self.folder.glob("*.oci.tar"), layers)
        for layer in sorted(layers.iterdir()):
            run("cp", "-al", f"{layer}/.", self.root)
        self.check_trust(self.programs_in_root("/usr/bin"), self.root / "etc/ssl/certs/ca-certificates.crt")
