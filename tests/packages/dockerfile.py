"""Reads the last stage of the Dockerfile into the form of an OCI image's configuration."""

import json
import re
from typing import NamedTuple

HEALTH_OPTIONS = {"interval": "Interval", "timeout": "Timeout", "start-period": "StartPeriod"}


class Stage(NamedTuple):
    copied: list[str]  # the folders of the stage `build` that become its layers
    settings: dict[str, object]


def setting(instruction: str, text: str) -> tuple[str, object]:
    match instruction:
        case "USER":
            return "User", text
        case "STOPSIGNAL":
            return "StopSignal", text
        case "ENTRYPOINT":
            return "Entrypoint", json.loads(text)
        case "ENV":
            return "Env", text.split()
        case "EXPOSE":
            return "ExposedPorts", {port: {} for port in text.split()}
        case "VOLUME":
            return "Volumes", {folder: {} for folder in text.split()}
        case "LABEL":
            return "Labels", dict(label.split("=") for label in text.split())
        case "HEALTHCHECK":
            options, _, command = text.partition("CMD")
            times = {HEALTH_OPTIONS[name]: int(value.removesuffix("s")) * 10**9
                     for name, value in re.findall(r"--(\S+)=(\S+)", options)}
            return "Healthcheck", {"Test": ["CMD", *json.loads(command)], **times}
    raise ValueError(f"the image of scripts/package.sh has nothing like {instruction} {text}")


def last_stage(dockerfile: str) -> Stage:
    stage = Stage([], {})
    for line in dockerfile.replace("\\\n", "").split("\nFROM scratch\n")[1].splitlines():
        if layer := re.fullmatch(r"COPY --from=build (\S+) /", line):
            stage.copied.append(layer[1])
        elif line and not line.startswith("#"):
            name, value = setting(*line.split(" ", 1))
            if name in stage.settings:
                raise ValueError(f"{name} is set twice")
            stage.settings[name] = value
    return stage
