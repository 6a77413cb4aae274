"""The commands that a page shows, and what is wrong with them by the programs' own --help.

A command is read from the shell blocks of a page and from `code` in its text. Only our own are judged: `jangada`,
`jangada-server` and what lies in scripts/. Nothing of them is run but --help.
"""

import functools
import os
import pathlib
import re
import shlex
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
BIN = pathlib.Path(os.environ.get("JANGADA_BIN", ROOT / "build" / "release" / "bin"))

FENCE = re.compile(r"^ *```(\w*)")
OURS = re.compile(r"(?:\S*/)?jangada(?:-server)?|(?:\./)?scripts/[\w.-]+")
# `  -o, --output FORM  What it does`, as CLI11, argparse and jangada print it.
OPTION = re.compile(r"^ +(?:(-\w|--[a-z][\w-]*(?=, --)),? ?)?(--[a-z][\w-]*)?(?:[ =]([^ ]\S*))?", re.MULTILINE)
PLACEHOLDER = re.compile(r"[A-Z][A-Z-]+|\[.*|\.\.\.")  # COMMAND, [options], ...
WITH_COMMANDS = ("cluster.sh", "measure.sh")  # scripts whose first word must be one that their help names
# Options that only the --help behind these words lists.
HELP_BEHIND = {"measure.sh": 1, "bench.sh": 2}


class Shown(NamedTuple):
    line: int
    words: list[str]

    def __str__(self) -> str:
        return shlex.join(self.words)


class Help(NamedTuple):
    text: str
    options: dict[str, bool]  # whether it takes a value
    commands: frozenset[str]


@functools.cache
def help_of(*command: str) -> Help:
    """What a program or script says of itself."""
    done = subprocess.run([*command, "--help"], capture_output=True, text=True, timeout=30, check=False,
                          env=dict(os.environ, JANGADA_BIN=str(BIN)))
    if done.returncode != 0:
        raise RuntimeError(f"{shlex.join(command)} --help fails: {done.stderr.strip()[-300:]}")
    options = {}
    for short, long, value in OPTION.findall(done.stdout):
        options.update({name: bool(value) for name in (short, long) if name})
    listed = re.search(r"^Commands:\n((?: .*\n)+)", done.stdout, re.MULTILINE)
    commands = re.findall(r"^  ([a-z][\w-]*)", listed[1], re.MULTILINE) if listed else []
    return Help(done.stdout, options, frozenset(commands))


# ---- what a page shows ----


def split(text: str) -> list[list[str]]:
    """The simple commands of a line of shell. Raises ValueError where a quotation is open."""
    lexer = shlex.shlex(text, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    commands: list[list[str]] = [[]]
    for word in lexer:
        if set(word) <= set("();<>|&"):
            commands.append([])
        elif commands[-1] or not re.match(r"sudo$|time$|\$$|\w+=", word):  # what may stand before a command
            commands[-1].append(word)
    return [words for words in commands if words]


def shell_lines(page: str) -> Iterator[tuple[int, str]]:
    """Whole commands of `sh` blocks, the `$` lines of `console` blocks, and other blocks' lines that are ours."""
    language, begun, open_text = None, 0, ""
    for number, line in enumerate(page.splitlines(), 1):
        if fence := FENCE.match(line):
            language = fence[1] if language is None else None
            open_text = ""
        elif language == "sh":
            begun = begun if open_text else number
            open_text += line
            if open_text.endswith("\\"):
                open_text = open_text[:-1]
                continue
            try:
                split(open_text)
            except ValueError:  # a quotation goes on in the next line
                open_text += "\n"
                continue
            yield begun, open_text
            open_text = ""
        elif language == "console":
            if line.lstrip().startswith("$ "):
                yield number, line.lstrip().removeprefix("$ ")
        elif language is not None and OURS.fullmatch(line.removeprefix("$ ").split(" ")[0]):
            yield number, line.removeprefix("$ ")


def code_in_text(page: str) -> Iterator[tuple[int, str]]:
    """`code` outside of blocks."""
    language = None
    for number, line in enumerate(page.splitlines(), 1):
        if fence := FENCE.match(line):
            language = fence[1] if language is None else None
        elif language is None:
            for code in re.findall(r"`([^`]+)`", line):
                yield number, code


def commands_of(page: str) -> list[Shown]:
    """Those of ours."""
    found = []
    for number, text in [*shell_lines(page), *code_in_text(page)]:
        try:
            commands = split(text)
        except ValueError:  # no shell
            continue
        found += [Shown(number, words) for words in commands if OURS.fullmatch(words[0])]
    return sorted(found)


# ---- what is wrong with it ----


def wrong_option(known: Help, word: str) -> bool:
    return word.startswith("-") and word.strip("-") != "" and word.split("=")[0] not in known.options


def judge_jangada(words: list[str]) -> str:
    """Commands may have commands; options of every command may stand before them."""
    path = [str(BIN / "jangada")]
    known = help_of(*path)
    rest = iter(words[1:])
    for word in rest:
        name = " ".join(["jangada", *path[1:]])
        if known.commands and (PLACEHOLDER.fullmatch(word) or word.startswith("__")):  # __manual is not for users
            return ""
        if wrong_option(known, word):
            return f"{name} has no option {word.split('=')[0]}"
        if word.startswith("-"):
            if known.options.get(word):
                next(rest, "")
        elif known.commands:
            if word not in known.commands:
                return f"{name} has no command {word}"
            path.append(word)
            known = help_of(*path)
    return ""


def judge_server(words: list[str]) -> str:
    known = help_of(str(BIN / "jangada-server"))
    for word, after in zip(words[1:], [*words[2:], ""], strict=False):
        if wrong_option(known, word):
            return f"jangada-server has no option {word}"
        key = after.split("=")[0]
        if word == "--set" and not PLACEHOLDER.fullmatch(key) and f"\n  {key} (" not in known.text:
            return f"jangada-server knows no {key} in its configuration"
    return ""


def judge_script(words: list[str]) -> str:
    script = ROOT / words[0]
    if not script.is_file():
        return f"there is no {words[0]}"
    if script.suffix != ".sh" or len(words) == 1:
        return ""
    texts = [help_of(str(script)).text]
    if script.name in WITH_COMMANDS and not re.search(rf"(?<!\S){re.escape(words[1])}\b", texts[0]):
        return f"{words[0]} has no command {words[1]}"
    for word in words[1:]:
        option = re.compile(rf"(?<![\w-]){re.escape(word.split('=')[0])}(?![\w-])")
        if not word.startswith("-") or option.search(texts[0]):
            continue
        if (behind := HELP_BEHIND.get(script.name)) and len(texts) == 1:
            texts.append(help_of(str(script), *words[1:1 + behind]).text)
        if not option.search(texts[-1]):
            return f"{words[0]} has no option {word}"
    return ""


def judge(words: list[str]) -> str:
    """A sentence about the first thing that does not exist; empty: all is well."""
    judges = {"jangada": judge_jangada, "jangada-server": judge_server}
    try:
        return judges.get(words[0].rpartition("/")[2], judge_script)(words)
    except RuntimeError as error:  # no help, no judgement
        return str(error)
