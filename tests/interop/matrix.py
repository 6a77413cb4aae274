"""The matrix of docs/reference/kafka-clients.md: client and version by feature, as the last runs found it."""

import re

WORKS = "yes"
NOT_A_FEATURE = "n/a"  # the client has no such feature
SKIPPED = "skipped"    # in place of a version: it could not be installed, and its column is empty
BEGIN = "<!-- interop matrix: written by scripts/interop.sh -->"
END = "<!-- end of the interop matrix -->"
# Programs that share few features with the libraries. Each group gets a table of its own, with only its own features.
APART = (("kafka-connect", "kafka-streams"), ("kafka-tools",))


def read(page, features):
    """{client: {"version": ..., "results": {feature: cell}}} of the page as it is."""
    found = re.search(re.escape(BEGIN) + r"\n(.*?)" + re.escape(END), page, re.DOTALL)
    if not found:
        raise ValueError(f"the page lacks {BEGIN!r}")
    by_title = {title: name for name, title in features.items()}
    matrix, shown = {}, set()
    for table in filter(None, found.group(1).split("\n\n")):
        # Cells may be empty, the first of the head is.
        head, _, *rows = ([cell.strip() for cell in line.strip().removeprefix("|").removesuffix("|").split("|")]
                          for line in table.splitlines())
        rows = {by_title[row[0]]: row for row in rows if row[0] in by_title}
        shown.update(rows)
        for place, title in enumerate(head[1:], 1):
            client, version = title.rsplit(" ", 1)
            matrix[client] = {"version": version, "results": {feature: row[place] for feature, row in rows.items()}}
    for column in matrix.values():
        column["results"] = dict.fromkeys(shown, NOT_A_FEATURE) | column["results"]
    return matrix


def render_table(columns, features):
    clients = sorted(columns)
    lines = ["| | " + " | ".join(f"{name} {columns[name]['version']}" for name in clients) + " |",
             "| --- |" + " --- |" * len(clients)]
    for feature, title in features.items():
        results = [columns[name]["results"].get(feature, "") for name in clients]
        if set(results) != {NOT_A_FEATURE}:
            cells = [result if result in (WORKS, NOT_A_FEATURE, "") else "no" for result in results]
            lines.append(f"| {title} | " + " | ".join(cells) + " |")
    return "\n".join(lines) + "\n"


def render(columns, features):
    groups = [set(columns).difference(*APART), *(set(columns).intersection(group) for group in APART)]
    return "\n".join(render_table({name: columns[name] for name in group}, features) for group in groups if group)


def write(path, columns, features):
    """Replaces the columns of the clients that ran."""
    page = path.read_text()
    merged = dict(read(page, features), **columns)
    before, _, rest = page.partition(BEGIN)
    _, _, after = rest.partition(END)
    path.write_text(f"{before}{BEGIN}\n{render(merged, features)}{END}{after}")
