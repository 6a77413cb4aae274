"""What the Debian packages, the tarball and the image hold, and what FetchContent builds. acceptance.py runs them."""

import hashlib
import io
import json
import pathlib
import re
import shutil
import sys
import tarfile
import tempfile
import unittest

from tests.fixture.features import WITH_CONDA, needs_debian, needs_debians_libraries
from tests.packages import dockerfile
from tests.packages.support import BIN, ROOT, Cluster, run, write_fetching_project
from tests.server.console.console_client import Client


def files_of(folder: pathlib.Path) -> dict[pathlib.Path, tuple[int, int, bytes]]:
    """The mode, the owner and the content of all below a folder."""
    return {path.relative_to(folder): (path.stat().st_mode, path.stat().st_uid,
                                       hashlib.sha256(path.read_bytes()).digest() if path.is_file() else b"")
            for path in folder.rglob("*")}


@needs_debian
class ContentsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def check_notices(self, share: pathlib.Path) -> None:
        notices = (share / "doc" / "jangada" / "NOTICES").read_text()
        listed = re.findall(r"(?m)^([a-z]\S+) \S+=\S+$", notices)
        from_conda = re.findall(r"(?m)^([a-z]\S+) \S+ \S+ \(.+\)$", notices)
        self.assertEqual("rocksdb" in from_conda, WITH_CONDA)
        for library in ("libc6", "rocksdb", "libgrpc", "ssl", "libcurl", "libboost", "cli11", "nlohmann"):
            self.assertTrue(any(library in package for package in listed + from_conda), library)
        for package in from_conda:
            self.assertTrue(any((share / "doc" / "conda-forge" / package).rglob("*")), package)
        for package in listed:
            self.assertIn(b"copyright", (share / "doc" / package / "copyright").read_bytes().lower(), package)
        self.assertIn("Apache License", (share / "common-licenses" / "Apache-2.0").read_text())

    def check_that_no_file_names_the_environment(self, folder: pathlib.Path) -> None:
        environment = bytes(ROOT / "build" / "conda")
        naming = [file for file in folder.rglob("*") if file.is_file() and environment in file.read_bytes()]
        self.assertEqual(naming, [])

    def test_the_tarball_runs_from_any_folder_and_through_a_link_with_its_own_libraries(self) -> None:
        run(sys.executable, ROOT / "scripts" / "lib" / "tarball.py", BIN, self.folder)
        run("tar", "-xf", *self.folder.glob("*.tar.gz"), "-C", self.folder)
        top = next(self.folder.glob("*/bin")).parent.rename(self.folder.resolve() / "a b:c;ç")
        self.check_notices(top / "share")
        self.check_that_no_file_names_the_environment(top)
        index = top / "share/doc/jangada/docs/README.md"
        pages = set(re.findall(r"\]\((\S+\.md)\)", index.read_text())) - {"examples/README.md"}
        self.assertGreater(len(pages), 40)
        self.assertEqual([page for page in pages if not (index.parent / page).exists()], [])
        self.assertIn("ExecStart=/opt/jangada/bin/jangada-server ", (top / "share/jangada/jangada.service").read_text())
        links = self.folder / "links"
        links.mkdir()
        for name in ("jangada", "jangada-server"):
            (links / name).symlink_to(top / "bin" / name)
        with Cluster(nodes=1, programs=links) as cluster:
            jangada = ["env", f"PATH={links}", "jangada", "-b", f"localhost:{cluster.port('grpc')}", "--timeout", "60s"]
            run(*jangada, "produce", "events", "--create", "--value", "two words")
            self.assertEqual(run(*jangada, "consume", "events"), "two words\n")
            request = '{"format": "FIELD_NUMBERS", "values": ["CAE="]}'
            decoded = Client(cluster.port("http")).send("/api/decode", request)
            self.assertIn(r'{\"1\":1}', decoded.text)  # the node finds its own program for the decoder
            process = pathlib.Path("/proc", str(cluster.pid(1)))
            self.assertEqual((process / "comm").read_text(), "jangada-server\n")
            mapped = re.findall(r"(?m)^\S+ ..x. \S+ \S+ \S+ +(/.*)$", (process / "maps").read_text())
            self.assertEqual({pathlib.Path(file).parent for file in mapped}, {top / "lib", top / "libexec"})
        self.assertIn("is ready", run("env", f"PATH={links}", "jangada", "dev", "--", "jangada", "wait", "--ready"))
        self.assertRaisesRegex(AssertionError, "(?s)exit 127.*link to it", run,
                               shutil.copy(top / "bin" / "jangada", self.folder / "links" / "copy"))

    @needs_debians_libraries
    def test_the_debian_packages_have_their_files_where_the_system_looks(self) -> None:
        run("cpack", "--config", BIN.parent / "CPackConfig.cmake", "-B", self.folder,  # without the slow steps
            "-D", "CPACK_DEBIAN_SERVER_PACKAGE_SHLIBDEPS=OFF", "-D", "CPACK_DEBIAN_COMPRESSION_TYPE=none")
        server, library = (set(re.findall(r"(?m)^-\S+ root/root .* \.(/.*)$", run("dpkg-deb", "--contents", deb)))
                           for deb in sorted(self.folder.glob("*.deb")))
        self.assertEqual({path for path in server if "/doc/" not in path}, {
            "/usr/bin/jangada", "/usr/bin/jangada-server", "/lib/systemd/system/jangada.service",
            "/lib/systemd/system/jangada-mirror.service",
            "/etc/logrotate.d/jangada", "/usr/share/bash-completion/completions/jangada",
            "/usr/share/zsh/vendor-completions/_jangada",
            "/usr/share/jangada/jangada.yaml", "/usr/share/jangada/first-node.yaml",
            "/usr/share/jangada/prometheus-alerts.yml", "/usr/share/jangada/grafana-dashboard.json"})
        self.assertLess({"/usr/include/jangada/client.h", "/usr/lib/libjangada.a",
                         "/usr/lib/cmake/jangada/jangada-config.cmake"}, library)
        self.assertEqual(server & library, set())

    def test_the_image_has_all_that_its_server_loads_and_no_root_and_the_dockerfile_repeats_it(self) -> None:
        run(sys.executable, ROOT / "scripts" / "lib" / "oci_image.py", BIN, self.folder)
        run("tar", "-xf", *self.folder.glob("*.oci.tar"), "-C", self.folder)

        def blob(descriptor: dict[str, str]) -> bytes:
            content = (self.folder / "blobs" / descriptor["digest"].replace(":", "/")).read_bytes()
            self.assertEqual(descriptor["digest"], "sha256:" + hashlib.sha256(content).hexdigest())
            return content

        manifest = json.loads(blob(json.loads((self.folder / "index.json").read_text())["manifests"][0]))
        root = self.folder / "files"
        for layer in manifest["layers"]:
            with tarfile.open(fileobj=io.BytesIO(blob(layer))) as tar:
                tar.extractall(root)
        self.check_notices(root / "usr" / "share")
        self.check_that_no_file_names_the_environment(root)
        self.assertGreater((root / "etc/ssl/certs/ca-certificates.crt").read_text().count("BEGIN CERTIFICATE"), 50)
        config = json.loads(blob(manifest["config"]))["config"]
        self.assertEqual(config["User"], "10001:10001")
        self.assertNotIn(":0:", (root / "etc" / "passwd").read_text())
        command = [f"{root}{word}" if word.startswith("/") else word for word in config["Entrypoint"]]
        (libc,) = root.rglob("libc.so.6")
        inside = ["env", f"LD_LIBRARY_PATH={libc.parent}"]
        for library in re.findall(r"=> (\S+)", run(*inside, "ldd", command[0])):
            self.assertTrue(library.startswith(f"{root}/"), library)
        command = [*inside, *command]
        self.assertRaisesRegex(AssertionError, "open to other machines", run, *command, "--print-config")
        self.assertIn("data_dir: /var/lib/jangada\n", run(*command, "--set=allow_anonymous=true", "--print-config"))
        self.assertEqual((root / "tmp").stat().st_mode, (root / "var/lib/jangada").stat().st_mode)  # for any user
        run(*inside, root / "usr/bin/jangada", "dev", "--", "true")

        # The Dockerfile gives the same image.
        layers = self.folder / "layers"
        run(sys.executable, ROOT / "scripts" / "lib" / "unpack_image.py", *self.folder.glob("*.oci.tar"), layers)
        stage = dockerfile.last_stage((ROOT / "Dockerfile").read_text())
        self.assertEqual(stage.settings, config)
        self.assertEqual(stage.copied, [f"/layers/{layer.name}/" for layer in sorted(layers.iterdir())])
        self.assertEqual({file: kept for layer in sorted(layers.iterdir()) for file, kept in files_of(layer).items()},
                         files_of(root))

    def test_the_dockerfile_is_sent_what_git_tracks_and_nothing_that_git_ignores(self) -> None:
        ignored = [line.strip("/") if line.startswith("/") else f"**/{line.rstrip('/')}"
                   for line in (ROOT / ".gitignore").read_text().splitlines()]
        self.assertEqual(re.findall(r"(?m)^[^#\n].*", (ROOT / ".dockerignore").read_text()), ignored)
        self.assertIn("**/.env", ignored, "it holds the secrets of the compose file")

    def test_fetch_content_takes_the_client_library_only(self) -> None:
        project, build = self.folder / "project", self.folder / "build"
        write_fetching_project(project)
        absent = ("RocksDB", "GTest", "Boost", "spdlog", "fmt", "CLI11", "yaml-cpp")
        run("cmake", "-S", project, "-B", build, "-G", "Ninja", f"-DFETCHCONTENT_SOURCE_DIR_JANGADA={ROOT}",
            *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in absent))
        commands = run("ninja", "-C", build, "-t", "commands")
        sources = re.findall(rf" -c {re.escape(str(ROOT))}/(\S+)", commands)
        unity_files = [build / name for name in re.findall(r" -c (\S+\.unity\.cc)", commands)]
        self.assertTrue(unity_files, "a file that lacks an #include compiles only beside the others")
        for file in unity_files:
            self.assertEqual(file.read_text(), (BIN.parent / "unity" / file.name).read_text())
            sources += re.findall(r'#include "(.+)"', file.read_text())
        self.assertEqual({re.findall(r"^(client(?=/(?!cli/))|\S+)/", source)[0] for source in sources},
                         {"base", "client", "storage/record_batch"})
        self.assertNotRegex(commands, "-Werror|-O2|rocksdb")
