"""Writes Jangada's tarball, which runs from any folder of any Linux with this machine's kind of processor.

  bin/             a launcher for each program (deploy/tarball/launcher.cc)
  libexec/         the programs
  libexec/loader/  a link to the dynamic loader for each program: the kernel names a process after the path it was given
  lib/             the loader and every library, the C library included
  share/           the configuration, the unit, completions, the manual, and the notices of the libraries

The same programs, libraries and SOURCE_DATE_EPOCH give the same bytes. Standard library only.
"""

import argparse
import gzip
import pathlib
import platform
import tempfile

from bundle import PROGRAMS, ROOT, Bundle, Entry, archive, output_of, stripped

INSTALLED = "/opt/jangada"  # where the unit and the configuration expect the folder
DEPLOY = ROOT / "deploy"


def launcher(program: str) -> Entry:
    with tempfile.TemporaryDirectory() as folder:
        built = pathlib.Path(folder, program)
        # Debian's compiler: conda's adds a run path, with which a static program crashes.
        output_of("/usr/bin/c++", "-std=c++23", "-Os", "-Wall", "-Werror", "-static-pie", "-fPIE", "-Wl,--gc-sections",
                  f'-DJANGADA_PROGRAM="{program}"', "-o", built, DEPLOY / "tarball" / "launcher.cc")
        return Entry(stripped(built), 0o755)


def code(bundle: Bundle) -> dict[str, Entry]:
    entries = {f"lib/{path.name}": bundle.library(path) for path in bundle.libraries}
    (loader,) = {path.name for path in bundle.libraries if path.name.startswith("ld-linux")}
    for name in PROGRAMS:
        entries[f"bin/{name}"] = launcher(name)
        entries[f"libexec/{name}"] = bundle.program(name)
        entries[f"libexec/loader/{name}"] = Entry(link=f"../../lib/{loader}")
    # `jangada node` and `jangada dev` look for the server beside /proc/self/exe, which is the loader.
    entries["lib/jangada-server"] = Entry(link="../bin/jangada-server")
    return entries


def shared_files(programs: pathlib.Path) -> dict[str, Entry]:
    texts = {f"jangada/{name}": (DEPLOY / name).read_text()
             for name in ("jangada.yaml", "prometheus-alerts.yml", "grafana-dashboard.json")}
    for file in (DEPLOY / "jangada.service", DEPLOY / "jangada-mirror.service", DEPLOY / "debian" / "first-node.yaml"):
        texts[f"jangada/{file.name}"] = file.read_text().replace("/usr/", f"{INSTALLED}/")
    for shell, name in (("bash", "bash-completion/completions/jangada"), ("zsh", "zsh/site-functions/_jangada")):
        texts[name] = output_of(programs / "jangada", "completion", shell)
    manual = [page for page in ROOT.glob("docs/**/*.md") if not page.is_relative_to(ROOT / "docs" / "examples")]
    for page in (ROOT / "README.md", ROOT / "ARCHITECTURE.md", *manual):
        texts[f"doc/jangada/{page.relative_to(ROOT)}"] = page.read_text()
    return {f"share/{name}": Entry(text.encode()) for name, text in texts.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", type=pathlib.Path, help="the folder of jangada and jangada-server")
    parser.add_argument("output", type=pathlib.Path, help="the folder to write the tarball into")
    options = parser.parse_args()
    programs = options.programs.resolve()
    top = "jangada-" + output_of(programs / "jangada-server", "--version").split()[0]
    bundle = Bundle(programs)
    entries = code(bundle) | shared_files(programs) | bundle.notices("share")
    content = archive({f"{top}/{path}": entry for path, entry in entries.items()})
    file = options.output / f"{top}-linux-{platform.machine()}.tar.gz"
    file.write_bytes(gzip.compress(content, compresslevel=4, mtime=0))


if __name__ == "__main__":
    main()
