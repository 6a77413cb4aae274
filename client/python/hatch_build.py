"""The step of the wheel's build that generates jangada.v1 from proto/: messages, gRPC stubs and their types."""

import importlib.metadata
import pathlib
import re
import subprocess
import sys
import tempfile
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

BETWEEN_NODES = {"peer.proto", "backup_calls.proto", "bucket_objects.proto", "controller_calls.proto",
                 "controller_records.proto"}


class GenerateStubs(BuildHookInterface):  # type: ignore[type-arg]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self.folder = tempfile.TemporaryDirectory()
        protos = pathlib.Path(self.root, "proto")
        files = sorted(str(path) for path in protos.glob("jangada/v1/*.proto") if path.name not in BETWEEN_NODES)
        outputs = [f"--{kind}_out={self.folder.name}" for kind in ("python", "grpc_python", "mypy", "mypy_grpc")]
        subprocess.run([sys.executable, "-m", "grpc_tools.protoc", f"-I{protos}", *outputs, *files], check=True)
        generated = pathlib.Path(self.folder.name, "jangada", "v1")
        (generated / "__init__.py").write_text('"""The gRPC API of Jangada, generated from its .proto files."""\n')
        build_data["force_include"][str(generated)] = "jangada/v1"
        # Generated code needs libraries that are as new as its generator.
        protobuf = re.findall(r"Protobuf Python Version: ([\d.]+)", (generated / "common_pb2.py").read_text())[0]
        build_data["dependencies"] += [f"grpcio>={importlib.metadata.version('grpcio-tools')}", f"protobuf>={protobuf}",
                                       "google-crc32c>=1.5"]

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self.folder.cleanup()
