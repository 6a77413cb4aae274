"""Unpacks the layers of an image that oci_image.py wrote into FOLDER/1, FOLDER/2 and so on, for the Dockerfile.

Modes are kept, and owners too where it runs as root. Standard library only.
"""

import argparse
import json
import pathlib
import subprocess


def member(image: pathlib.Path, name: str) -> bytes:
    return subprocess.run(["tar", "-xOf", image, name], stdout=subprocess.PIPE, check=True).stdout


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("image", type=pathlib.Path, help="the file jangada_*.oci.tar")
    parser.add_argument("folder", type=pathlib.Path, help="the folder to write the layers into")
    options = parser.parse_args()
    (manifest,) = json.loads(member(options.image, "manifest.json"))
    for number, name in enumerate(manifest["Layers"], 1):
        layer = options.folder / str(number)
        layer.mkdir(parents=True)
        subprocess.run(["tar", "-xzp", "--numeric-owner", "-C", layer], input=member(options.image, name), check=True)


if __name__ == "__main__":
    main()
