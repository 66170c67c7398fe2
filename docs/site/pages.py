"""Prepares the repository's Markdown for Sphinx.

The site has the README and all that its links reach. A link may lead to a source file or a folder, as it may in the
repository, so these get pages too.
"""
import os
import re
import shutil
from pathlib import Path
from urllib.parse import urlsplit

# Code is matched first, so that what looks like a link within it stays as it is.
CODE_OR_LINK = re.compile(r"^ *```(?s:.*?)^ *```|`[^`\n]*`|(!?)\[((?:`[^`\n]*`|[^][`])*)\]\(([^)\s]+)\)", re.M)
SHOWN_BY_BROWSERS = {".html", ".png", ".svg"}
LANGUAGES = {".cpp": "cpp", ".hpp": "cpp", ".py": "python", ".yaml": "yaml", ".proto": "proto", ".sh": "bash"}
# The pages of docs/ that list the pages for one kind of reader. docs/README.md links to each.
INDEXES = ("python-models.md", "traffic-analysis.md", "contributors.md")


def whole_index(docs: Path) -> str:
    """Returns docs/README.md with each further index, without its headings, behind the line that links to it."""
    lines = []
    for line in (docs / "README.md").read_text("utf-8").splitlines():
        lines.append(line)
        for name in INDEXES:
            if f"]({name})" in line:
                lines += [entry for entry in (docs / name).read_text("utf-8").splitlines() if not entry.startswith("#")]
    return "\n".join(lines) + "\n"


def sidebar_of(index: str) -> str:
    """Makes each section of the index a part of the sidebar. A page stands where a list first names it."""
    sidebar = ["```{toctree}\n:hidden:\n\ndocs/README\nC++ API reference <docs/reference/headers>\n```"]
    listed = {"docs/README", "docs/reference/headers"}
    for title, section in re.findall(r"^###? (.*)\n((?:(?!#).*\n)*)", index, re.M):
        linked = dict.fromkeys(os.path.normpath(f"docs/{page}") for page in re.findall(r"\]\(([^)#]+)\.md\)", section))
        pages = "\n".join(page for page in linked if page not in listed)
        listed.update(linked)
        sidebar.append(f"```{{toctree}}\n:hidden:\n:caption: {title}\n\n{pages}\n```")
    return "\n\n".join(sidebar) + "\n"


def is_binary(path: Path) -> bool:
    return path.is_file() and b"\0" in path.read_bytes()


class Pages:
    """Writes the pages to `source`, and the files that a browser shows as they are to `html`."""

    def __init__(self, root: Path, source: Path, html: Path) -> None:
        self.root, self.source, self.html = root, source, html
        self.reached = [root / "README.md"]

    def write(self) -> None:
        for path in self.reached:  # Links add to the list meanwhile.
            page = self.source / self.name_of(path)
            page.parent.mkdir(parents=True, exist_ok=True)
            page.write_text(self.text_of(path), "utf-8")

    def name_of(self, path: Path) -> Path:
        name = path.relative_to(self.root)
        if path.is_dir():
            return name / "index.md"
        if name == Path("README.md"):
            return Path("index.md")
        return name if name.suffix == ".md" else Path(f"{name}.md")

    def text_of(self, path: Path) -> str:
        # A page outside of the sidebar is an orphan to Sphinx. Search leaves out sources, which would crowd out the guides.
        name = path.relative_to(self.root)
        if path.is_dir():
            entries = "".join(f"- [`{entry.name}`]({entry.name})\n" for entry in sorted(path.iterdir())
                              if not entry.name.startswith((".", "__")))
            return f"---\norphan: true\nnosearch: true\n---\n# `{name}/`\n\n{self.with_links(path, entries)}"
        text = path.read_text("utf-8")
        if path.suffix != ".md":
            language = LANGUAGES.get(path.suffix, "text")
            return f"---\norphan: true\nnosearch: true\n---\n# `{name}`\n\n``````{language}\n{text}\n``````\n"
        sidebar = sidebar_of(whole_index(self.root / "docs")) if name == Path("README.md") else ""
        return f"---\norphan: true\n---\n{self.with_links(path.parent, text)}\n{sidebar}"

    def with_links(self, folder: Path, text: str) -> str:
        return CODE_OR_LINK.sub(lambda match: self.link(folder, *match.groups()) if match[3] else match[0], text)

    def link(self, folder: Path, image_mark: str, label: str, address: str) -> str:
        parts = urlsplit(address)
        if parts.scheme or not parts.path:
            return f"{image_mark}[{label}]({address})"
        target = (folder / parts.path).resolve()
        if not target.exists():
            raise FileNotFoundError(f"a page in {folder} has the dead link {address}")
        if target.suffix in SHOWN_BY_BROWSERS or is_binary(target):
            copy = (self.source if image_mark else self.html) / target.relative_to(self.root)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(target, copy)
            return f"![{label}]({address})" if image_mark else f'<a href="{address}">{label}</a>'
        if (target / "README.md").exists():
            target /= "README.md"
        if target not in self.reached:
            self.reached.append(target)
        page = os.path.relpath(self.root / self.name_of(target), folder)
        return f"[{label}]({page}#{parts.fragment})" if parts.fragment else f"[{label}]({page})"
