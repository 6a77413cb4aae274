"""Seeded bugs for the simulator: tests/sim/mutants/*.txt in a copy of the tree, and how many seeds each survives.

    mutants.py check                    # does each find its place, with a switch of its own name, and its unit test?
    mutants.py tree FOLDER              # bring the mutated copy of the tree to FOLDER
    mutants.py patch NAME INTO FILE     # FILE (as the checkout names it), with this bug alone, below INTO
    mutants.py programs                 # the test programs that seeded bugs name
    mutants.py run --sim PROGRAM ...    # strike each until the simulator fails, and print the table

A seeded bug is a text file. First come sentences: what is wrong, and after "rule:" which rule that breaks. "survives:"
tells why the simulator cannot see it; without that a survivor is a failure. "worlds:" names the theme of the worlds in
which its place is often come to: it is tried on seeds of these alone. "needs no fault:" tells why it may fail a
world without faults. "unit test: PROGRAM Suite.Test" names the test that finds a bug which worlds seldom or never show:
it must pass without the bug and fail with it. Then the code as it is, and as the bug has it:

    replace:
      return votes > voters / 2;
    with:
      return votes > voters / 2 || Mutant("name-of-the-file");

The code is looked up in the whole product and must occur there once. Neither the file that it is in nor spaces and line
breaks matter, so a bug stays good when files move or are formatted anew. A bug may change several places, each with its
own "replace:" and "with:". scripts/sim.sh --mutants does all of this.

A line of the table says whether the bug passes seeds without faults ("calm ok"; one that fails them is too blunt to prove
anything), the processor time, the checker that found the bug, and after how many seeds. Of a survivor it says in how many
seeds its place was reached: in none means that a fault is missing, in many that a checker is. Each seed that found a bug
must pass without it. Exit 0: 95 of 100 are found, at most a fifth by a unit test alone, and each survivor says why.
"""

import argparse
import math
import os
import pathlib
import re
import shutil
import sys

if __package__:  # imported by its test
    from . import mutant_trials
else:
    import mutant_trials

ROOT = pathlib.Path(__file__).resolve().parents[2]
MUTANTS = ROOT / "tests/sim/mutants"
PRODUCT = ["base", "raft", "storage", "server"]  # where seeded bugs may be
# What a build of the simulator needs; everything else of a checkout stays out of the copy.
COPIED = ["CMakeLists.txt", "base", "client", "deploy", "docs", "include", "proto", "raft", "scripts", "server", "storage",
          "tests"]
SWITCH = '#define JANGADA_MUTATED 1\n#include "tests/sim/mutants/mutant.h"\n'


class Mutant:
    """One seeded bug: its name, what it says of itself, and what it replaces with what."""

    def __init__(self, path: pathlib.Path) -> None:
        self.name = path.stem
        text = path.read_text()
        head, *changes = re.split(r"^replace:\n", text, flags=re.M)
        self.what = head.split("\n", 1)[0]
        self.rule = self.said(head, "rule:")
        self.survives = self.said(head, "survives:")
        self.needs_no_fault = self.said(head, "needs no fault:")
        self.theme = self.said(head, "worlds:")
        self.unit_test = self.said(head, "unit test:").split()
        self.changes = [re.split(r"^with:\n", change, flags=re.M) for change in changes]
        self.switches = set(re.findall(r'Mutant\("([^"]+)"\)', text))

    @staticmethod
    def said(head: str, key: str) -> str:
        """What stands after the key, on its line and on the indented lines that follow."""
        found = re.search(rf"^{key}(.*(?:\n[ \t]+.*)*)", head, re.M)
        return " ".join(found.group(1).split()) if found else ""

    def mistake(self) -> str | None:
        """Why this file does not describe a bug, or None."""
        if not self.what or not self.rule or not self.changes:
            return "it must begin with a sentence and a line `rule:`, and replace something"
        if not all(len(change) == 2 and all(code.strip() for code in change) for change in self.changes):
            return "after each `replace:` comes code, then `with:` and other code"
        if len(self.unit_test) not in (0, 2):
            return "a unit test is named as `unit test: PROGRAM Suite.Test`"
        if self.switches != {self.name}:
            return f'what it changes must be behind Mutant("{self.name}") and nothing else'
        return None


def all_mutants(folder: pathlib.Path = MUTANTS) -> list[Mutant]:
    return [Mutant(path) for path in sorted(folder.glob("*.txt"))]


def without_spaces(code: str) -> str:
    return re.sub(r"\s", "", code)


class Product:
    """The sources of the product, into which seeded bugs are put one after the other."""

    def __init__(self, root: pathlib.Path = ROOT) -> None:
        self.root = root
        files = [path for top in PRODUCT for path in sorted((root / top).rglob("*")) if path.suffix in (".h", ".cc")]
        self.texts = {path.relative_to(root).as_posix(): path.read_text() for path in files}
        self.dense = {file: without_spaces(text) for file, text in self.texts.items()}
        self.changed: set[str] = set()

    def apply(self, mutants: list[Mutant]) -> list[str]:
        """Puts these bugs in; returns one sentence for each that does not find its place."""
        mistakes = []
        for mutant in mutants:
            mistake = mutant.mistake()
            for now, then in [] if mistake else mutant.changes:
                mistake = mistake or self.replace(now, then)
            if mistake:
                mistakes.append(f"{mutant.name}: {mistake}")
        return mistakes

    def replace(self, now: str, then: str) -> str | None:
        wanted = without_spaces(now)
        found = [file for file, dense in self.dense.items() for _ in range(dense.count(wanted))]
        if len(found) != 1:
            where = f"is in the product {len(found)} times ({', '.join(found)})" if found else \
                "is not in the product, or a bug before this one changes it"
            return f"this code {where}:\n{now.rstrip()}"
        file = found[0]
        pattern = r"\s*".join(map(re.escape, wanted))
        self.texts[file] = re.sub(pattern, lambda _: then.strip(), self.texts[file], count=1)
        self.dense[file] = without_spaces(self.texts[file])
        self.changed.add(file)
        return None

    def mutated(self, file: str) -> str:
        return SWITCH + self.texts[file]


def sources_of_test_programs(root: pathlib.Path) -> list[tuple[str, pathlib.Path]]:
    """Each test program with each of its source files, as CMake lists them."""
    return [(program, lists.parent / source) for lists in (root / "tests").rglob("CMakeLists.txt")
            for program, rest in re.findall(r"^jangada_test(?:_without_tsan)?\((\w+)([^)]*)", lists.read_text(), re.M)
            for source in rest.split() if source.endswith("_test.cc")]


def missing_unit_tests(mutants: list[Mutant], root: pathlib.Path = ROOT) -> list[str]:
    """One sentence for each bug that names a test which its program lacks."""
    defined = {(program, f"{suite}.{name}") for program, path in sources_of_test_programs(root)
               for suite, name in re.findall(r"^TEST(?:_F)?\(\s*(\w+),\s*(\w+)\)", path.read_text(), re.M)}
    return [f"{mutant.name}: there is no test {mutant.unit_test[-1]} in {mutant.unit_test[0]}; "
            "name the one that has taken its place"
            for mutant in mutants if mutant.unit_test and tuple(mutant.unit_test) not in defined]


def check() -> int:
    mutants = all_mutants()
    mistakes = Product().apply(mutants) if mutants else [f"there is no seeded bug in {MUTANTS}"]
    mistakes += missing_unit_tests(mutants)
    for mistake in mistakes:
        print(mistake, file=sys.stderr)
    if not mistakes:
        print(f"{len(mutants)} seeded bugs find their places")
    return 1 if mistakes else 0


def wanted_files():
    """The files of the checkout that go into the copy, relative to its root."""
    for name in COPIED:
        top = ROOT / name
        for path in [top] if top.is_file() else sorted(top.rglob("*")):
            if path.is_file() and "__pycache__" not in path.parts:
                yield path.relative_to(ROOT)


def make_tree(folder: pathlib.Path) -> int:
    """Only files that differ are written, so that the build of the copy does again only what it must."""
    product = Product()
    mistakes = product.apply(all_mutants())
    if mistakes:
        print("\n".join(mistakes), file=sys.stderr)
        return 1
    kept = set()
    for file in wanted_files():
        kept.add(file)
        name = file.as_posix()
        content = product.mutated(name).encode() if name in product.changed else (ROOT / file).read_bytes()
        target = folder / file
        if not target.exists() or target.read_bytes() != content:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(content)
            shutil.copymode(ROOT / file, target)
    for path in [path for path in folder.rglob("*") if path.is_file()]:
        relative = path.relative_to(folder)
        if relative.parts[0] != "build" and relative not in kept:
            path.unlink()
    return 0


def patch_alone(name: str, into: pathlib.Path, file: str) -> int:
    product = Product()
    mistakes = product.apply([Mutant(MUTANTS / f"{name}.txt")])
    if not mistakes and file not in product.changed:
        mistakes = [f"{name} changes {', '.join(sorted(product.changed))}, not {file}"]
    if mistakes:
        print("\n".join(mistakes), file=sys.stderr)
        return 1
    (into / file).parent.mkdir(parents=True, exist_ok=True)
    (into / file).write_text(product.mutated(file))
    return 0


def run(arguments):
    mutants = all_mutants()
    if arguments.only:
        names = arguments.only.split(",")
        unknown = [name for name in names if name not in {mutant.name for mutant in mutants}]
        if unknown:
            print(f"there is no mutant {', '.join(unknown)}; tests/sim/mutants holds them", file=sys.stderr)
            return 2
        mutants = [mutant for mutant in mutants if mutant.name in names]
    return mutant_trials.run(mutants, arguments)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("check")
    commands.add_parser("programs")
    commands.add_parser("tree").add_argument("folder", type=pathlib.Path)
    alone = commands.add_parser("patch")
    alone.add_argument("name")
    alone.add_argument("into", type=pathlib.Path)
    alone.add_argument("file")
    trials = commands.add_parser("run")
    trials.add_argument("--sim", required=True, help="the mutated program")
    trials.add_argument("--only", help="these mutants, with commas between them")
    trials.add_argument("--jobs", type=int, default=os.cpu_count())
    trials.add_argument("--first-seed", type=int, default=1)
    trials.add_argument("--starts", type=int, default=32, help="a mutant begins at one of so many first seeds, by its name")
    trials.add_argument("--cpu-seconds", type=float, default=math.inf, help="for the whole list; by default no limit")
    trials.add_argument("--max-seeds", type=int, default=1_000_000, help="a mutant that lives so long survives")
    trials.add_argument("--calm-seeds", type=int, default=2, help="seeds without faults that each must pass")
    arguments = parser.parse_args()
    if arguments.command == "check":
        return check()
    if arguments.command == "programs":
        for program in sorted({mutant.unit_test[0] for mutant in all_mutants() if mutant.unit_test}):
            print(program)
        return 0
    if arguments.command == "tree":
        return make_tree(arguments.folder)
    if arguments.command == "patch":
        return patch_alone(arguments.name, arguments.into, arguments.file)
    return run(arguments)


if __name__ == "__main__":
    sys.exit(main())
