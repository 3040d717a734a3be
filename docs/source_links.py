"""An mdBook preprocessor that replaces each link to a file outside the book with that file's path in the source tree."""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path
from typing import Any

DOCS = Path(__file__).resolve().parent
# Code is matched too, so that text in it is not taken for a link.
CODE_OR_LINK = re.compile(r"(`+).*?\1|\[(?P<text>[^\[\]]+)\]\((?P<file>\.\./[^)#]+)[^)]*\)", re.DOTALL)


def rewrite_page(page: Path, content: str) -> str:
    def replace(found: re.Match[str]) -> str:
        if found["file"] is None:
            return found[0]
        target = (page.parent / found["file"]).resolve()
        if target.is_relative_to(DOCS):
            return found[0]
        if not target.exists():
            sys.exit(f"{page}: the link to {found['file']} leads to no file")
        path = target.relative_to(DOCS.parent).as_posix()
        text = found["text"].strip("`/")
        if text == path or (text == target.name and target.is_file()):
            return f"`{path}` in the source tree"
        return f"{found['text']} (`{path}` in the source tree)"

    return CODE_OR_LINK.sub(replace, content)


def rewrite_chapters(items: list[Any]) -> None:
    for item in items:
        if isinstance(item, dict) and (chapter := item.get("Chapter")):
            if chapter["source_path"]:
                chapter["content"] = rewrite_page(DOCS / chapter["source_path"], chapter["content"])
            rewrite_chapters(chapter["sub_items"])


# mdBook first calls `supports RENDERER`, where the exit status 0 means yes.
if __name__ == "__main__" and sys.argv[1:2] != ["supports"]:
    _context, book = json.load(sys.stdin)
    rewrite_chapters(book["items"])
    json.dump(book, sys.stdout)
