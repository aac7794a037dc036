"""Build the manual as a site with Zensical, or serve it: `./run docs build`, `./run docs`.

The pages are written for GitHub, which reads Markdown by other rules than Zensical, and shows any file of the
repository. So Zensical gets copies in .site/pages: of the index, and of everything to which links lead from there.
"""

import json
import posixpath
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from markdown_it.tree import SyntaxTreeNode

from tests.harness.manual.pages import find_headings

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
INDEX = DOCS / "README.md"
SETTINGS = DOCS / "site" / "zensical.yml"
THEME_FILES = (DOCS / "site" / "site.css", ROOT / "web" / "public" / "icon.svg")
OUTPUT = ROOT / ".site"

PICTURE_SUFFIXES = frozenset({".gif", ".jpeg", ".jpg", ".png", ".svg", ".webp"})
CONTENTS = re.compile(r"<!-- generated: contents -->.*?<!-- end -->\n", re.DOTALL)
"""The theme shows the contents of a page beside it."""
MARKDOWN = MarkdownIt("commonmark").enable(["table", "strikethrough"])

type Navigation = "dict[str, str | Navigation]"
"""The page or the group that each title stands for."""


def find_target(page: Path, link: str) -> Path | None:
    """Return the file or folder to which a link of `page` leads, or None if it leads to a heading of it or to a URL."""
    parts = urlsplit(link)
    if parts.scheme or parts.netloc or not parts.path:
        return None
    target = (page.parent / unquote(parts.path)).resolve()
    if not (target.exists() and target.is_relative_to(ROOT)):
        raise FileNotFoundError(f"{page.relative_to(ROOT)} links to {link}, which is not in the repository.")
    return target / "README.md" if (target / "README.md").is_file() else target


def name_copy(source: Path) -> str:
    """Return the path of a file's copy: guides/agent.md for a page, repository/examples/chat.py.md for a program."""
    name = source.relative_to(DOCS) if source.is_relative_to(DOCS) else "repository" / source.relative_to(ROOT)
    # Zensical leaves out hidden folders, such as .github.
    visible_name = name.as_posix().replace("/.", "/_")
    return visible_name if source.suffix in {".md", *PICTURE_SUFFIXES} else f"{visible_name}.md"


def format_code(code: str, language: str, title: str = "") -> str:
    fence = "`" * max([3, *(len(run) + 1 for run in re.findall("`+", code))])
    options = f' title="{title}"' if title else ""
    return f"{fence}{language or 'text'}{options}\n{code.rstrip()}\n{fence}"


def convert_page(page: Path) -> tuple[str, list[Path]]:
    """Return the copy of a page, and the files to which it links.

    Text becomes HTML by GitHub's rules. Headings and code stay Markdown, for the theme's contents and highlighting.
    """
    text = CONTENTS.sub("", page.read_text("utf-8"))
    tree, targets = SyntaxTreeNode(MARKDOWN.parse(text)), []
    for node in tree.walk():
        attribute = {"link": "href", "image": "src"}.get(node.type)
        if attribute and (target := find_target(page, link := str(node.attrs[attribute]))):
            targets.append(target)
            path = posixpath.relpath(name_copy(target), posixpath.dirname(name_copy(page)) or ".")
            node.attrs[attribute] = path + "".join(link.partition("#")[1:])

    headings = (node for node in tree.walk() if node.type == "heading")
    anchors = {node: heading.anchor for node, heading in zip(headings, find_headings(text), strict=True)}
    blocks = []
    for node in tree.children:
        if node.type == "heading":
            blocks.append(f"{'#' * int(node.tag[1])} {render(node.children[0])} {{#{anchors[node]}}}")
        elif node.type in ("fence", "code_block"):
            file = re.search(r"\bfile=(\S+)", node.info)
            blocks.append(format_code(node.content, node.info.partition(" ")[0], file[1] if file else ""))
        else:
            blocks.append(render(node))
    return "\n\n".join(blocks), targets


def render(node: SyntaxTreeNode) -> str:
    return str(MARKDOWN.renderer.render(node.to_tokens(), MARKDOWN.options, {}))


def show_source(source: Path) -> str:
    """Return a page with the text of a file, or with the names in a folder. The search leaves it out."""
    if source.is_dir():
        code = format_code("\n".join(sorted(path.name for path in source.glob("[!._]*"))), "text")
    else:
        code = format_code(source.read_text("utf-8"), source.suffix.removeprefix(".").replace("mjs", "js"))
    return f"---\nsearch:\n  exclude: true\n---\n\n# `{source.relative_to(ROOT)}`\n\n{code}\n"


def list_index_links() -> Iterator[tuple[list[str], SyntaxTreeNode]]:
    """Yield the links of the index, each with the titles of its groups.

    A heading begins a group. In a table, the first cell of a row names a group within that. If this cell has links
    itself, only they count, and the title of their column names the group.
    """

    def find_links(node: SyntaxTreeNode) -> list[SyntaxTreeNode]:
        return [each for each in node.walk() if each.type == "link"]

    groups: list[str] = []
    for block in SyntaxTreeNode(MARKDOWN.parse(INDEX.read_text("utf-8"))).children:
        if block.type == "heading" and block.tag != "h1":
            groups = [*groups[: int(block.tag[1]) - 2], read_title(block)]
        elif block.type == "table":
            header, *rows = (node for node in block.walk() if node.type == "tr")
            for row in rows:
                links = find_links(row.children[0])
                group = read_title((header if links else row).children[0])
                yield from (([*groups, group], link) for link in links or find_links(row))
        else:
            yield from ((groups, link) for link in find_links(block))


def read_title(node: SyntaxTreeNode) -> str:
    title = "".join(
        each.content or " " for each in node.walk() if each.type in ("text", "code_inline", "softbreak")
    ).strip()
    return title[:1].upper() + title[1:]


def create_navigation() -> Navigation:
    """Return the pages as the index groups them. A page that it names twice goes where the groups are deepest."""
    entries = [
        (name_copy(target), groups, read_title(link))
        for groups, link in list_index_links()
        if (target := find_target(INDEX, str(link.attrs["href"])))
    ]
    navigation: Navigation = {"Contents": name_copy(INDEX)}
    for entry in entries:
        page, groups, title = entry
        if entry is max((other for other in entries if other[0] == page), key=lambda other: len(other[1])):
            group = navigation
            for name in groups:
                inner_group = group.setdefault(name, {})
                assert isinstance(inner_group, dict), f"{INDEX} has a page and a group with the title {name}"
                group = inner_group
            group[title] = page
    return navigation


def format_navigation(navigation: Navigation) -> list[object]:
    return [{title: each if isinstance(each, str) else format_navigation(each)} for title, each in navigation.items()]


def write_settings() -> None:
    navigation = json.dumps(format_navigation(create_navigation()))
    (OUTPUT / SETTINGS.name).write_text(f"{SETTINGS.read_text('utf-8')}\nnav: {navigation}\n", "utf-8")


def write_copies() -> None:
    """Bring the copies up to date. Those that are current stay untouched, since Zensical's server watches them."""
    pages = OUTPUT / "pages"
    copies = {pages / file.name: file.read_bytes() for file in THEME_FILES}
    waiting = [INDEX]
    while waiting:
        source = waiting.pop()
        if (copy := pages / name_copy(source)) in copies:
            continue
        if source.suffix == ".md":
            text, targets = convert_page(source)
            copies[copy] = text.encode()
            waiting += targets
        else:
            copies[copy] = source.read_bytes() if source.suffix in PICTURE_SUFFIXES else show_source(source).encode()

    for path in list(pages.rglob("*")):
        if path.is_file() and path not in copies:
            path.unlink()
    for path, content in copies.items():
        if not path.exists() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)


def serve(command: Sequence[str]) -> int:
    """Run Zensical's server, and renew the copies whenever a file in docs/ changes. Return its exit code.

    The settings stay as they are: a change makes that server start again, which fails because its port is in use.
    """
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with subprocess.Popen(command) as server:
        try:
            last_change = 0.0
            while server.poll() is None:
                time.sleep(1)
                try:
                    if (change := max(path.stat().st_mtime for path in DOCS.rglob("*"))) != last_change:
                        last_change = change
                        write_copies()
                except FileNotFoundError as error:  # The writer may be halfway through a change.
                    print(error, file=sys.stderr)
            return server.returncode
        except KeyboardInterrupt:
            return 0
        finally:
            server.terminate()


def main(arguments: Sequence[str]) -> int:
    try:
        write_copies()
        write_settings()
    except FileNotFoundError as error:
        sys.exit(str(error))
    zensical, settings = [sys.executable, "-m", "zensical"], ["--config-file", str(OUTPUT / SETTINGS.name)]
    if not arguments or arguments[0] != "build":
        return serve([*zensical, "serve", *settings, *arguments])
    if (exit_code := subprocess.call([*zensical, *arguments, *settings, "--clean", "--strict"])) == 0:
        print(f"The site is in {OUTPUT / 'html'}.")
    return exit_code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
