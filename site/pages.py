"""Copies the README, and all that it links to, into a directory for MkDocs. Prints the navigation.

Usage: pages.py ROOT TARGET

The pages are written for the repository. So this script changes three things:
- It turns GitHub's Markdown into that of MkDocs, which needs other indentation in lists.
- It makes a page for each source file or directory that a page links to.
- It adds the scripts for diagrams to the pages that have one.
"""

import json
import posixpath
import re
import shutil
import sys
from collections.abc import Callable
from pathlib import Path

import mdformat

LINK = re.compile(r'(\]\(|<img src=")([^\s)"#:]+)(?=[#)"])')
CODE = re.compile(r"(?ms)(^ *```.*?^ *```|`[^`\n]*`)")
IMAGES = {".png", ".svg"}
LANGUAGES = {".go": "go", ".yml": "yaml", ".yaml": "yaml", ".json": "json", ".sql": "sql", ".html": "html", ".js": "js"}
DIAGRAM_SCRIPTS = ["mermaid.min.js", "diagrams.js"]  # otherwise the theme loads Mermaid from another server
SEARCH_WEIGHTS = {"docs/guide": 2, "docs/operations": 2, "docs/tables": 0.5}  # an explanation comes before a list
NOT_SEARCHED = "---\nsearch: {exclude: true}\n---\n\n"


class Site:
    def __init__(self, root: Path, target: Path):
        self.root, self.target = root, target
        self.pages: dict[str, str] = {}  # the path in the site, by the path in the repository

    def add(self, path: str) -> str:
        """Adds a file or directory of the repository, and returns its path in the site."""
        source = self.root / path
        if (source / "README.md").is_file():
            return self.add(posixpath.normpath(path + "/README.md"))
        if path in self.pages:
            return self.pages[path]
        if not source.exists():
            return path  # MkDocs reports the link
        if source.suffix in IMAGES:
            self.pages[path] = path
            shutil.copy(source, self.place(path))
        elif source.suffix == ".md":
            self.pages[path] = path
            self.place(path).write_text(self.page(path, source.read_text("utf-8")), "utf-8")
        else:
            name = path + "/README.md" if source.is_dir() else path + ".md"
            self.pages[path] = re.sub(r"(^|/)\.", r"\1_", name)  # MkDocs leaves out hidden files
            text = self.listing(path) if source.is_dir() else code_page(path, source)
            self.place(self.pages[path]).write_text(NOT_SEARCHED + text, "utf-8")
        return self.pages[path]

    def place(self, path: str) -> Path:
        file = self.target / path
        file.parent.mkdir(parents=True, exist_ok=True)
        return file

    def page(self, path: str, text: str) -> str:
        here = posixpath.dirname(path)

        def relink(link: re.Match[str]) -> str:
            return link[1] + posixpath.relpath(self.add(posixpath.normpath(posixpath.join(here, link[2]))), here or ".")

        text = outside_code(text, lambda prose: LINK.sub(relink, prose))
        text = mdformat.text(text, extensions={"gfm", "mkdocs"}, options={"number": True})
        text = outside_code(text, lambda prose: prose.replace("\\<", "&lt;"))  # MkDocs does not know this escape
        if "```mermaid" in text:
            for script in DIAGRAM_SCRIPTS:
                text += f'\n<script src="{posixpath.relpath(script, here or ".")}"></script>\n'
        is_manual = path == "README.md" or path.startswith("docs/") and not path.startswith(("docs/tables/results.md", "docs/contributing/"))
        if not is_manual:
            return NOT_SEARCHED + text
        return f"---\nsearch: {{boost: {SEARCH_WEIGHTS.get(here, 1)}}}\n---\n\n{text}"

    def listing(self, path: str) -> str:
        files = [f for f in sorted((self.root / path).iterdir()) if f.suffix in LANGUAGES or f.name == "Dockerfile"]
        links = [f"- [`{f.name}`]({posixpath.relpath(self.add(path + '/' + f.name), path)})\n" for f in files]
        return f"# `{path}`\n\n" + "".join(links)

    def navigation(self) -> list[dict[str, object]]:
        """Has a section for each heading of the manual's index, with the pages that stand below it."""
        sections: list[dict[str, object]] = [{"Home": "README.md"}, {"Contents": "docs/README.md"}]
        seen: set[str] = set()
        for part in (self.root / "docs/README.md").read_text("utf-8").split("\n## ")[1:]:
            paths = [self.add(posixpath.normpath("docs/" + link)) for _, link in LINK.findall(part)]
            pages = [p for p in dict.fromkeys(paths) if p not in seen]
            seen.update(pages)
            sections.append({re.split(r"[:\n]", part)[0]: pages})
        return sections


def outside_code(text: str, change: Callable[[str], str]) -> str:
    parts = CODE.split(text)
    parts[::2] = map(change, parts[::2])
    return "".join(parts)


def code_page(path: str, source: Path) -> str:
    fence = "`" * 8  # longer than any in the file
    return f"# `{path}`\n\n{fence}{LANGUAGES.get(source.suffix, 'text')}\n{source.read_text('utf-8')}\n{fence}\n"


if __name__ == "__main__":
    site = Site(Path(sys.argv[1]), Path(sys.argv[2]))
    site.add("README.md")
    print("nav:", json.dumps(site.navigation()))
