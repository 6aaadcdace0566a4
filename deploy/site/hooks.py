"""Adapts MkDocs to docs/, whose pages are also read as plain files and in a repository's web view.

- The pages are CommonMark, whose nested lists and code blocks Python-Markdown misreads. So MkDocs gets only their headings,
  for its table of contents, and markdown-it renders the text.
- The navigation follows the index, docs/README.md.
- A link to a missing page or heading fails the build. A link to a file outside docs/ becomes that file's path.
"""
import collections
import json
import logging
import posixpath
import re
import shutil
from pathlib import Path
from typing import Any, Iterator

from markdown_it import MarkdownIt
from markdown_it.token import Token

ROOT = Path(__file__).resolve().parents[2]
INDEX = "README.md"
ASSETS = {"icon.svg": ROOT / "src/api/ui/pages/icon.svg", "lunr.js": Path("/usr/share/javascript/lunr/lunr.min.js"),
          "lunr-licence.txt": Path("/usr/share/doc/libjs-lunr/copyright")}
UNSEARCHED = {"internals/protocol.html"}  # as long as all other pages together, and it mentions every term
LINK = re.compile(r"\[([^]]+)\]\(([^)#:]+\.md)\)")
COMMENT = re.compile(r"^<!--.*-->$", re.M)

log = logging.getLogger("mkdocs.hooks.kith")
parser = MarkdownIt("commonmark", {"html": False}).enable("table")
parsed: dict[str, list[Token]] = {}
anchors: dict[str, set[str]] = collections.defaultdict(set)
links: list[tuple[str, str, str]] = []  # the page, the file that it links to, and the anchor


def slugify(title: str, separator: str) -> str:
    """As GitHub does, so that a link works in both places."""
    return re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", separator)


def navigation() -> list[Any]:
    """A section for each heading of the index, and in it a group for each row of a table."""
    sections: list[Any] = []
    listed: set[str] = set()
    for part in (ROOT / "docs" / INDEX).read_text().split("\n## ")[1:]:
        title, *lines = part.splitlines()
        entries: list[Any] = []
        for line in lines:
            pages = [{name[0].upper() + name[1:] if not name.startswith(("kithd", "libkith", "nginx", "macOS")) else name: path}
                     for name, path in LINK.findall(line) if not path.startswith("../") and path not in listed]
            listed.update(path for page in pages for path in page.values())
            entries += [{line.split("|")[1].strip(): pages}] if pages and line.startswith("|") else pages
        sections.append({title: entries})
    return [{"Index": INDEX}, *sections]


def on_config(config: Any) -> None:
    config["nav"] = navigation()
    config["mdx_configs"]["toc"] = {"slugify": slugify}


def on_nav(nav: Any, files: Any, **_: Any) -> None:
    listed = {page.file.src_uri for page in nav.pages}
    for file in files.documentation_pages():
        if file.src_uri not in listed:
            log.warning("docs/%s is missing from docs/%s", file.src_uri, INDEX)


def headings(tokens: list[Token]) -> Iterator[tuple[Token, Token]]:
    return ((token, tokens[i + 1]) for i, token in enumerate(tokens) if token.type == "heading_open")


def on_page_markdown(markdown: str, page: Any, **_: Any) -> str:
    tokens = parsed[page.file.src_uri] = parser.parse(COMMENT.sub("", markdown))
    return "\n\n".join("#" * int(start.tag[1]) + " " + text.content for start, text in headings(tokens))


def flatten(entries: Any) -> Iterator[Any]:
    for entry in entries:
        yield entry
        yield from flatten(entry.children)


def resolve_link(token: Token, page: Any, files: Any) -> None:
    target, _, anchor = str(token.attrs["href"]).partition("#")
    if ":" in target:
        return
    source = page.file.src_uri
    path = posixpath.normpath(posixpath.join(posixpath.dirname(source), target)) if target else source
    if file := files.get_file_from_path(path):
        token.attrs["href"] = file.url_relative_to(page.file) + ("#" + anchor if anchor else "")
        links.append((source, path, anchor))
    elif path.startswith("../") and (ROOT / "docs" / path).exists():
        token.attrs = {"data-source": path.removeprefix("../")}
    else:
        log.warning("docs/%s links to %s, which does not exist", source, target)


def on_page_content(_html: str, page: Any, files: Any, **_: Any) -> str:
    tokens = parsed.pop(page.file.src_uri)
    for (start, _text), entry in zip(headings(tokens), flatten(page.toc), strict=True):
        start.attrs["id"] = entry.id
        anchors[page.file.src_uri].add(entry.id)
    for token in (child for block in tokens for child in block.children or () if child.type == "link_open"):
        resolve_link(token, page, files)
    return str(parser.renderer.render(tokens, parser.options, {}))


def write_search_script(site: Path) -> None:
    """A page at a file:// address can load a script, but no JSON. MkDocs lists each page whole, and then each of its sections."""
    directory = site / "search"
    sections, title = [], None
    for entry in json.loads((directory / "search_index.json").read_text())["docs"]:
        path, is_section, _ = entry["location"].partition("#")
        if not is_section:
            title = None
        elif path not in UNSEARCHED:
            title = title or entry["title"]
            text = re.sub(r" (?=[.,;:)](?: |$))", "", entry["text"])  # MkDocs adds a space after each link and code span
            sections.append({**entry, "page": title, "text": text})
    (site / "sections.js").write_text("window.manualSections = %s;\n" % json.dumps(sections, separators=(",", ":"), sort_keys=True))
    shutil.rmtree(directory)


def on_post_build(config: Any) -> None:
    site = Path(config["site_dir"])
    for source, path, anchor in links:
        if anchor and anchor not in anchors[path]:
            log.warning("docs/%s links to %s#%s, which has no such heading", source, path, anchor)
    write_search_script(site)
    for sitemap in site.glob("sitemap.xml*"):  # it has the date, and packages must be reproducible
        sitemap.unlink()
    for name, origin in ASSETS.items():
        shutil.copyfile(origin, site / name)
