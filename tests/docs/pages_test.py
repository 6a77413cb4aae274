"""What the pages show exists: commands with their options, other pages with their headings, files of the checkout.

README.md and docs/examples are also run, by tests of their own.
"""

import functools
import pathlib
import re
import unittest

from tests.docs import shown_commands
from tests.docs.shown_commands import ROOT

PAGES = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")])
FOLDERS = {path.name for path in ROOT.iterdir() if path.is_dir() and path.name[0] != "."} - {"build"}
SOURCES = {".h", ".cc", ".py", ".sh", ".proto", ".txt", ".cmake", ".yaml", ".yml", ".service", ".toml", ".js", ".tpl"}
# Other tests run the C++ and Python of these pages. All other pages quote it from docs/examples.
RUN_FROM_THE_PAGE = {"cpp": {"grpc.md"}, "python": {"README.md", "grpc.md", "python.md", "queues.md", "tutorial.md"}}
LINK = re.compile(r"\]\(([^)\s]+)\)")
PATH = re.compile(r"[\w.-]+(?:/[\w.-]+)*/?")
PLACEHOLDER = re.compile(r"\b(?!README\b)[A-Z]{2,}\b")  # tests/sim/mutants/NAME.txt


def without_blocks(page: str) -> str:
    """The same lines, those of code blocks empty."""
    return re.sub(r"^ *```.*?^ *```$", lambda block: "\n" * block[0].count("\n"), page, flags=re.MULTILINE | re.DOTALL)


@functools.cache
def anchors(path: pathlib.Path) -> frozenset[str]:
    """Of the headings of a page, as GitHub makes them."""
    headings = re.findall(r"^#+ (.+)$", without_blocks(path.read_text()), re.MULTILINE)
    return frozenset(re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings)


def wrong_link(page: pathlib.Path, link: str) -> str:
    """What a link lacks; empty: it leads somewhere."""
    if re.match(r"[a-z]+:", link):
        return ""
    name, _, anchor = link.partition("#")
    target = (page.parent / name).resolve() if name else page
    if not target.exists() or not target.is_relative_to(ROOT):
        return f"{link} leads to no file of the checkout"
    if anchor and target.suffix == ".md" and anchor not in anchors(target):
        return f"{link} leads to no heading of {target.relative_to(ROOT)}"
    return ""


def wrong_path(code: str) -> str:
    """`server/broker/limits.h` or `server/broker/limits`, but not `leader/follower`; empty: it is there, or no path."""
    if not PATH.fullmatch(code) or "/" not in code or code.split("/")[0] not in FOLDERS:
        return ""
    pattern = PLACEHOLDER.sub("*", code.rstrip("/"))
    return "" if any(ROOT.glob(pattern)) or any(ROOT.glob(f"{pattern}.*")) else f"there is no {code}"


class PagesTest(unittest.TestCase):
    def complaints(self, found: list[tuple[pathlib.Path, int, str]]) -> None:
        wrong = [f"{page.relative_to(ROOT)}:{line}: {what}" for page, line, what in found if what]
        if wrong:
            self.fail("\n".join(["the pages show what does not exist:", *wrong]))

    def test_commands_and_their_options_exist(self) -> None:
        found, seen = [], 0
        for page in PAGES:
            for shown in shown_commands.commands_of(page.read_text()):
                found.append((page, shown.line, shown_commands.judge(shown.words)))
                seen += 1
        self.complaints(found)
        self.assertGreater(seen, 100)

    def test_links_lead_to_files_and_headings(self) -> None:
        found = []
        for page in PAGES:
            for number, line in enumerate(without_blocks(page.read_text()).splitlines(), 1):
                found += [(page, number, wrong_link(page, link)) for link in LINK.findall(line)]
        self.complaints(found)
        self.assertGreater(len(found), 30)

    def test_paths_in_the_text_exist(self) -> None:
        self.complaints([(page, line, wrong_path(code)) for page in PAGES
                         for line, code in shown_commands.code_in_text(page.read_text())])

    def test_the_index_lists_every_page(self) -> None:
        index = ROOT / "docs" / "README.md"
        listed = {(index.parent / link).resolve() for link in LINK.findall(index.read_text())}
        self.assertEqual(set(PAGES) - listed, {ROOT / "README.md", index})
        self.assertIn("docs/README.md", LINK.findall((ROOT / "README.md").read_text()))

    def test_quoted_code_is_that_of_the_examples(self) -> None:
        examples = [" ".join(file.read_text().split()) for pattern in ("cpp/*.cc", "python/*.py", "*.sh")
                    for file in (ROOT / "docs" / "examples").glob(pattern)]
        found = []
        for page in PAGES:
            text = page.read_text()
            languages = {language for language, pages in RUN_FROM_THE_PAGE.items() if page.name not in pages}
            for block in re.finditer(r"(?ms)^```(\w+)\n(.*?)^```$", text):
                if block[1] in languages or (page.name, block[1]) == ("testing.md", "bash"):
                    quoted = any(" ".join(block[2].split()) in example for example in examples)
                    line = text.count("\n", 0, block.start()) + 1
                    found.append((page, line, "" if quoted else "no program of docs/examples has this code"))
        self.complaints(found)
        self.assertGreater(len(found), 8)

    def test_alerts_that_the_pages_name_exist(self) -> None:
        rules = re.findall(r"- alert: (\w+)", (ROOT / "deploy" / "prometheus-alerts.yml").read_text())
        named = {name for page in PAGES for name in re.findall(r"`(Jangada[A-Z]\w+)`", page.read_text())}
        self.assertEqual(named - {"JangadaError"} - set(rules), set())
        self.assertGreater(len(named), 10)

    def test_only_the_pages_on_upgrades_and_formats_name_feature_levels_and_releases(self) -> None:
        releases = re.findall(r"\| ([0-9a-f]{7}) \|", (ROOT / "docs/operate/upgrading.md").read_text())
        self.assertGreater(len(releases), 2)
        named = re.compile(rf"\blevel(?:\]\(\S+\))?\s+\d|{'|'.join(releases)}", re.IGNORECASE)
        pages = {page.name for page in PAGES if named.search(page.read_text())}
        self.assertEqual(pages, {"upgrading.md", "older-releases.md", "storage-format.md"})

    def test_the_image_is_named_by_this_version(self) -> None:
        version = re.findall(r"project\(jangada VERSION ([\d.]+)", (ROOT / "CMakeLists.txt").read_text())
        files = [*PAGES, ROOT / "Dockerfile", ROOT / "deploy" / "compose.yaml"]
        tags = {tag for file in files for tag in re.findall(r"localhost/jangada:([\d.]+)", file.read_text())}
        self.assertEqual(tags, set(version))

    def test_pages_that_the_sources_name_exist(self) -> None:
        found = []
        sources = {file for folder in FOLDERS - {"docs"} for file in (ROOT / folder).rglob("*")} | set(ROOT.iterdir())
        for source in sorted(sources - {pathlib.Path(__file__)}):
            if source.suffix not in SOURCES and source.name != "Dockerfile":
                continue
            text = source.read_text(errors="replace")
            for named in re.finditer(r"\bdocs/[\w/-]+\.md(#[\w-]+)?", text):
                line = text.count("\n", 0, named.start()) + 1
                found.append((source, line, wrong_link(ROOT / "README.md", named[0])))
        self.complaints(found)


class JudgeTest(unittest.TestCase):
    """The judges can say no."""

    def judged(self, page: str) -> list[str]:
        return [shown_commands.judge(shown.words) for shown in shown_commands.commands_of(page)]

    def test_what_exists_is_not_complained_of(self) -> None:
        self.assertEqual(self.judged("""```sh
jangada -b $NODES topic create events --partitions 6 \\
    --replicas 3 && sudo scripts/cluster.sh kill 1   # jangada nonsense
jangada-server
echo 'two
lines' | build/release/bin/jangada produce events --key-separator "$(printf '\\t')"
```
`jangada COMMAND --help`, `jangada-server --set grpc.listen=127.0.0.1:1`, `scripts/measure.sh failover --kills 1`
"""), [""] * 7)

    def test_each_mistake_is_named(self) -> None:
        for command, wrong in {
                "jangada topics list": "jangada has no command topics",
                "jangada topic drop x": "jangada topic has no command drop",
                "jangada topic create x --partition 3": "jangada topic create has no option --partition",
                "jangada-server --conf x": "jangada-server has no option --conf",
                "jangada-server --set grpc.port=1": "jangada-server knows no grpc.port in its configuration",
                "scripts/run.sh": "there is no scripts/run.sh",
                "scripts/cluster.sh begin": "scripts/cluster.sh has no command begin",
                "scripts/cluster.sh start --node 3": "scripts/cluster.sh has no option --node",
                "scripts/measure.sh failover --minute 3": "scripts/measure.sh has no option --minute",
        }.items():
            with self.subTest(command):
                self.assertEqual(self.judged(f"```sh\n{command}\n```\n"), [wrong])
                self.assertEqual(self.judged(f"Try `{command}`."), [wrong])
                self.assertEqual(self.judged(f"  ```console\n  $ true | {command}\n  done\n  ```\n"), [wrong])

    def test_links_and_paths_that_lead_nowhere_are_named(self) -> None:
        page = ROOT / "docs/operate/operating.md"
        self.assertEqual(wrong_link(page, "../../README.md"), "")
        self.assertEqual(wrong_link(page, "#restart"), "")
        self.assertIn("no file", wrong_link(page, "nowhere.md"))
        self.assertIn("no heading", wrong_link(page, "../../README.md#nowhere"))
        self.assertEqual(wrong_path("docs/operate/operating"), "")
        self.assertEqual(wrong_path("docs/operate/PAGE.md"), "")
        self.assertEqual(wrong_path("and/or"), "")
        self.assertEqual(wrong_path("docs/nowhere.md"), "there is no docs/nowhere.md")
