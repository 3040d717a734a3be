#!/usr/bin/env python3
"""Builds the manual into target/book. Needs mdBook 0.5 on the PATH.

Fails on a warning of mdBook, a page that SUMMARY.md lacks, or a broken link or anchor. Links to other sites are not checked.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

DOCS = Path(__file__).resolve().parent
BOOK = (DOCS.parent / "target" / "book").resolve()


class Page(HTMLParser):
    """The anchors and links of a built page."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: set[str] = set()
        self.feed(path.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src") and tag != "base":
                self.links.add(value)


def unlisted_pages() -> Iterator[str]:
    for source in sorted(DOCS.rglob("*.md")):
        page = source.relative_to(DOCS)
        built = page.with_name("index.html") if page.name == "README.md" else page.with_suffix(".html")
        if page.name != "SUMMARY.md" and not (BOOK / built).exists():
            yield f"{page}: SUMMARY.md does not list this page"


def broken_links() -> Iterator[str]:
    # print.html repeats all other pages.
    pages = {path: Page(path) for path in sorted(BOOK.rglob("*.html")) if path != BOOK / "print.html"}
    for path, page in pages.items():
        for link in sorted(page.links):
            url = urlsplit(link)
            if url.scheme or url.netloc:
                continue
            target = (path.parent / unquote(url.path)).resolve() if url.path else path
            if not (target.is_relative_to(BOOK) and target.is_file()):
                yield f"{path.relative_to(BOOK)}: the link to {link} leads to no file of the book"
            elif url.fragment and target in pages and unquote(url.fragment) not in pages[target].anchors:
                yield f"{path.relative_to(BOOK)}: the link to {link} leads to no heading"


def main() -> None:
    if not shutil.which("mdbook"):
        sys.exit("mdbook is not on the PATH. Install mdBook 0.5 from conda-forge, or with `cargo install mdbook`.")
    build = subprocess.run(["mdbook", "build"], cwd=DOCS, env=os.environ | {"MDBOOK_LOG": "warn"}, stderr=subprocess.PIPE, text=True, check=False)
    if build.returncode != 0:
        sys.exit(f"{build.stderr}mdbook exited with {build.returncode}")
    if problems := [*build.stderr.splitlines(), *unlisted_pages(), *broken_links()]:
        sys.exit("\n".join(problems))
    print(f"The manual is at {BOOK / 'index.html'}")


if __name__ == "__main__":
    main()
