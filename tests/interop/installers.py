"""How each client of clients/ is installed below build/interop, and how its program is run. The versions that are
tested stand here. An installer uses its language's own package manager, and what Debian ships of that."""

import json
import os
import pathlib
import re
import shutil
import subprocess

from tests.interop import hindered_reads
from tests.interop import queues

CLIENTS_FOLDER = pathlib.Path(__file__).resolve().parent / "clients"
EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "docs" / "examples"
# What the programs of current releases can play with old ones.
OLD_RELEASE_FEATURES = ("produce-none", "produce-gzip", "produce-snappy", "produce-lz4", "produce-zstd", "idempotent",
                        "lost-answers", "assignment", "timestamps", "headers", "nulls", "large", "group",
                        *hindered_reads.FEATURES)


class Impossible(Exception):
    """The client cannot be installed on this machine; the sentence says why."""


class Client:
    """`words` runs its program; `version` is that of the client library."""

    def __init__(self, name, folder):
        self.name = name
        self.folder = folder
        self.words = []
        self.version = ""

    def pins(self):
        """The folder that names its version."""
        return CLIENTS_FOLDER / self.name

    def source(self):
        """The folder of its program. NAME-old, an old release, has the program of NAME."""
        return CLIENTS_FOLDER / self.name.removesuffix("-old")

    def features(self, features):
        """Those that the client has."""
        return [name for name in features
                if not name.startswith("tools-") and name not in ("restore", "lacking")
                and (name != "example" or self.example() is not None)
                and (name not in queues.FEATURES or self.name in queues.CLIENTS)]

    def is_written_for(self, feature):
        """Whether its program can play a feature that the client has."""
        return True

    def example(self):
        """How its pair of docs/examples is played (see examples.py); None: it has none."""
        return None

    def run(self, *words, folder=None):
        if shutil.which(words[0]) is None:
            raise Impossible(f"there is no {words[0]} on this machine")
        done = subprocess.run(words, cwd=folder or self.folder, capture_output=True, text=True, timeout=900)
        if done.returncode != 0:
            raise Impossible(f"{' '.join(map(str, words[:3]))} failed: {(done.stderr or done.stdout).strip()[-300:]}")
        return done.stdout

    def install(self):
        self.folder.mkdir(parents=True, exist_ok=True)


class Kcat(Client):
    """Debian's kcat, which scripts/setup.sh installs. It knows no administration, and no offsets in transactions."""

    def features(self, features):
        return [name for name in super().features(features) if name not in ("create", "admin", "exactly-once")]

    def install(self):
        super().install()
        said = self.run("kcat", "-V")
        self.version = re.search(r"Version ([0-9a-f.]+)", said).group(1)
        self.words = [self.source() / "client.sh"]


class OldLibrdkafka(Kcat):
    """kcat with the librdkafka from a wheel of confluent-kafka. Nothing else of the wheel is used, so it need not fit
    this machine's Python."""

    def source(self):
        return CLIENTS_FOLDER / "kcat"

    def is_written_for(self, feature):
        return feature in OLD_RELEASE_FEATURES

    def install(self):
        super().install()
        requirements, wheel = self.pins() / "requirements.txt", self.folder / "wheel"
        self.version = requirements.read_text().strip().partition("==")[2]
        libraries = wheel / "confluent_kafka.libs"
        if not (wheel / f"confluent_kafka-{self.version}.dist-info").exists():
            shutil.rmtree(wheel, ignore_errors=True)
            self.run("python3", "-m", "venv", "--clear", self.folder / "venv")
            self.run(self.folder / "venv" / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check",
                     "--python-version", "3.8", "--only-binary", ":all:", "--target", wheel, "-r", requirements)
            (libraries / "librdkafka.so.1").symlink_to(next(libraries.glob("librdkafka-*")).name)
        with_library = ["env", f"LD_LIBRARY_PATH={libraries}"]
        if f"librdkafka {self.version}" not in self.run(*with_library, "kcat", "-V"):
            raise Impossible(f"kcat does not load librdkafka {self.version}")
        self.words = [*with_library, *self.words]


class PythonClient(Client):
    """A venv with the packages of requirements.txt; the first line pins the client."""

    def install(self):
        super().install()
        requirements = self.pins() / "requirements.txt"
        self.version = requirements.read_text().split("\n")[0].partition("==")[2]
        python = self.folder / "venv" / "bin" / "python"
        mark = self.folder / "installed.txt"
        if not mark.exists() or mark.read_text() != requirements.read_text():
            self.run("python3", "-m", "venv", "--clear", self.folder / "venv")
            self.run(python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "-r", requirements)
            mark.write_text(requirements.read_text())
        self.words = [python, self.source() / "client.py"]


class KafkaPython(PythonClient):
    """Its example's topic is made when the first payment comes."""

    def is_written_for(self, feature):
        return feature != "exactly-once"

    def example(self):
        python, folder = str(self.folder / "venv" / "bin" / "python"), EXAMPLES / "kafka-python"
        return {"topic": "payments", "partitions": 0, "producer": [python, str(folder / "payments_producer.py")],
                "consumer": [python, str(folder / "payments_consumer.py")]}


class OldKafkaPython(PythonClient):
    """It has no idempotent producer."""

    def features(self, features):
        return [name for name in super().features(features) if name not in ("idempotent", "lost-answers")]

    def is_written_for(self, feature):
        return feature in OLD_RELEASE_FEATURES


class Aiokafka(PythonClient):
    def is_written_for(self, feature):
        return feature in ("idempotent", "lost-answers", "group", "read-committed", "exactly-once", "compacted",
                           *hindered_reads.FEATURES)


class NodeClient(Client):
    """The dependencies of package.json; the first one is the client. It consumes in groups only."""

    def features(self, features):
        return [name for name in super().features(features) if name != "assignment"]

    def install(self):
        super().install()
        for path in self.source().iterdir():
            shutil.copy(path, self.folder)
        self.run("npm", "install", "--silent", "--no-audit", "--no-fund")
        self.version = next(iter(json.loads((self.source() / "package.json").read_text())["dependencies"].values()))
        self.words = ["node", self.folder / "client.js"]


class GoClient(Client):
    """A Go module; the first requirement of go.mod is the client."""

    def files(self):
        return list(self.source().glob("*.go"))

    def install(self):
        super().install()
        for path in (self.pins() / "go.mod", *self.files()):
            shutil.copy(path, self.folder)
        self.run("go", "build", "-mod=mod", "-o", "client", ".")
        required = (self.pins() / "go.mod").read_text().partition("require")[2].split()
        self.version = next(word for word in required if word.startswith("v")).lstrip("v")
        self.words = [self.folder / "client"]


class KafkaGo(GoClient):
    """It has no idempotent producer and no transactions, and its reader passes aborted records and markers on."""

    def features(self, features):
        lacks = ("idempotent", "lost-answers", "failover", "exactly-once", "read-committed")
        return [name for name in super().features(features) if name not in lacks]

    def is_written_for(self, feature):
        return feature not in ("admin", "compacted")


class OldSarama(GoClient):
    """Before 1.45.1, sarama leaves the greatest timestamp of a batch at -1."""

    def files(self):
        return [path for path in super().files() if path.name != "transform.go"]  # which needs a later release

    def is_written_for(self, feature):
        # After a broken connection it makes new batches of its records, and in some runs leaves gaps in their sequence.
        return feature in OLD_RELEASE_FEATURES and feature != "lost-answers"


class RustClient(Client):
    """A crate; the first dependency of Cargo.toml is the client, and Cargo.lock pins all others. rdkafka brings
    librdkafka's source, and builds it with the C compiler that is there anyway."""

    def is_written_for(self, feature):
        return feature != "exactly-once"

    def install(self):
        super().install()
        for path in self.source().iterdir():
            shutil.copy2(path, self.folder)  # with its time: only what changed is built again
        self.run("cargo", "build", "--quiet", "--release", "--locked", "--target-dir", "target")
        self.version = re.search(r'version = "=([0-9.]+)"', (self.source() / "Cargo.toml").read_text()).group(1)
        self.words = [self.folder / "target" / "release" / "client"]


class MavenClient(Client):
    """The jars of pom.xml, with `version` as that of Kafka."""

    def fetch_jars(self):
        shutil.copy(self.source() / "pom.xml", self.folder)
        mark = self.folder / "installed.txt"
        wanted = self.version + (self.source() / "pom.xml").read_text()
        if not mark.exists() or mark.read_text() != wanted:
            shutil.rmtree(self.folder / "lib", ignore_errors=True)  # the jars of another version
            self.run("mvn", "-q", "-B", "dependency:copy-dependencies", f"-Dkafka.version={self.version}",
                     "-DoutputDirectory=lib")
            mark.write_text(wanted)


class JavaClient(MavenClient):
    """clients/java with one version of kafka-clients, which is the end of the client's name in PINNED."""

    PINNED = {"java-3.9": "3.9.2", "java-4": "4.4.0"}

    def source(self):
        return CLIENTS_FOLDER / "java"

    def install(self):
        super().install()
        self.version = self.PINNED[self.name]
        self.fetch_jars()
        sources = self.source().glob("*.java" if self.version.startswith("3.") else "**/*.java")
        self.run("javac", "-d", "classes", "-cp", "lib/*", *sources)
        self.words = ["java", "-XX:TieredStopAtLevel=1", "-cp",
                      f"{self.folder}/classes{os.pathsep}{self.folder}/lib/*", "Client"]


    def example(self):
        java, folder = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{self.folder}/lib/*"], EXAMPLES / "kafka-java"
        return {"topic": "keyed-payments", "partitions": 3, "producer": [*java, str(folder / "PaymentsProducer.java")],
                "consumer": [*java, str(folder / "PaymentsConsumer.java")]}


class KafkaTools(MavenClient):
    """Kafka's own command-line tools, which are no clients to write programs with."""

    PINNED = "4.4.0"

    def features(self, features):
        return [name for name in features if name.startswith("tools-") or name in hindered_reads.FEATURES]

    def install(self):
        super().install()
        self.version = self.PINNED
        self.fetch_jars()
        self.words = ["env", f"KAFKA_LIB={self.folder}/lib", self.source() / "client.sh"]


class Framework(MavenClient):
    """A program that uses Kafka's client in its own way, and is asked for exactly-once results and its state."""

    PINNED = ""

    def features(self, features):
        return [name for name in features if name in ("exactly-once", "restore", *hindered_reads.FEATURES)]

    def install(self):
        super().install()
        self.version = self.PINNED
        self.fetch_jars()
        scratch = self.folder / "tmp"  # a killed Java leaves the native libraries that it unpacked
        shutil.rmtree(scratch, ignore_errors=True)
        scratch.mkdir()
        self.words = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", f"-Djava.io.tmpdir={scratch}",
                      "-cp", f"{self.folder}/classes{os.pathsep}{self.folder}/lib/*"]


class KafkaStreams(Framework):
    PINNED = "4.4.0"

    def features(self, features):
        return [name for name in features if name in ("exactly-once", "restore", "lacking", *hindered_reads.FEATURES)]

    def install(self):
        super().install()
        self.run("javac", "-d", "classes", "-cp", "lib/*", self.source() / "Client.java")
        self.words += ["-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "Client"]


class KafkaConnect(Framework):
    PINNED = "4.4.0"

    def install(self):
        super().install()
        self.words = ["python3", self.source() / "client.py", *self.words]


CLIENTS = {
    "kcat": Kcat,
    "librdkafka-old": OldLibrdkafka,
    "kafka-python": KafkaPython,
    "kafka-python-old": OldKafkaPython,
    "confluent-kafka": PythonClient,
    "aiokafka": Aiokafka,
    "kafkajs": NodeClient,
    "franz-go": GoClient,
    "kafka-go": KafkaGo,
    "sarama": GoClient,
    "sarama-old": OldSarama,
    "rust-rdkafka": RustClient,
    "java-3.9": JavaClient,
    "java-4": JavaClient,
    "kafka-streams": KafkaStreams,
    "kafka-connect": KafkaConnect,
    "kafka-tools": KafkaTools,
}
