"""Checks the links of all pages, and that the code in the tutorials is that of the examples."""
import re
import unittest
import urllib.parse
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
FOLDERS = "actors bench chaos cmake config docs messages runtime tests".split()
PAGES = [*ROOT.glob("*.md"), *(page for folder in FOLDERS for page in (ROOT / folder).rglob("*.md")
                               if "node_modules" not in page.parts and ROOT / "tests/released" not in page.parents)]


def prose_of(page):
    return re.sub(r"^ *```.*?^ *```", "", page.read_text("utf-8"), flags=re.M | re.S)


def anchors_of(page):
    headings = re.findall(r"^#+ (.*)", prose_of(page), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links_of(page):
    """Yields the file and the anchor of each link that stays in the repository."""
    for link in re.findall(r'''(?:\]\(|<img src=")([^)"\s]+)''', re.sub(r"`[^`\n]*`", "", prose_of(page))):
        parts = urllib.parse.urlsplit(link)
        if not parts.scheme:
            yield (page.parent / parts.path).resolve() if parts.path else page, parts.fragment


def lines_of(code):
    return "".join(f"\n{line.strip()}" for line in code.splitlines() if line.strip()) + "\n"


class Pages(unittest.TestCase):
    maxDiff = None

    def test_each_link_leads_to_a_file_and_to_a_heading_of_it(self):
        dead = [f"{page.relative_to(ROOT)}: {target}#{anchor}" for page in PAGES for target, anchor in links_of(page)
                if not target.exists() or (anchor and target.suffix == ".md" and anchor not in anchors_of(target))]
        self.assertEqual(dead, [])

    def test_an_index_lists_each_page(self):
        indexes = [ROOT / f"docs/{name}.md" for name in ("README", "python-models", "traffic-analysis", "contributors")]
        pages = {page for folder in (".", "tutorials", "guides", "reference", "design")
                 for page in (ROOT / "docs" / folder).glob("*.md")}
        self.assertEqual(pages - {target for index in indexes for target, _ in links_of(index)}, set())

    def test_the_reference_has_the_metrics_of_the_modules_and_no_others(self):
        """Modules define their metrics while they run, so the names are taken from their sources."""
        sources = "".join(file.read_text("utf-8") for folder in ("modules", "apps", "bridge")
                          for file in (ROOT / "runtime" / folder).rglob("*.?pp"))
        sources += (ROOT / "runtime/service/process/meter_table.cpp").read_text("utf-8")
        defined = set(re.findall(r'(?:counter|gauge|latency|Name|add|set)\(\s*"(troupe_\w+)"', sources))
        page = (ROOT / "docs/reference/metrics.md").read_text("utf-8")
        of_detection = "".join(guide.read_text("utf-8") for guide in ROOT.glob("docs/guides/detection*.md"))
        self.assertTrue(defined)
        self.assertEqual([name for name in defined if f"`{name}`" not in page + of_detection], [])
        listed = re.findall(r"^\| `(\w+)`", page.split("## Other modules")[1], re.M)
        self.assertEqual([name for name in listed if f'"{name}"' not in sources], [])

    def test_each_snippet_of_a_tutorial_stands_in_its_example(self):
        for name, folder in {"service": "teashop", "caf": "caf_shop"}.items():
            files = [*ROOT.glob(f"docs/examples/{folder}/*"), ROOT / "docs/examples/shop.proto"]
            example = lines_of("".join(file.read_text() for file in files))
            page = (ROOT / f"docs/tutorials/{name}.md").read_text("utf-8")
            snippets = re.findall(r"^```(?:cpp|yaml|proto)\n(.*?)^```", page, re.M | re.S)
            self.assertTrue(snippets)
            self.assertEqual([snippet for snippet in snippets if lines_of(snippet) not in example], [])

    def test_the_chat_room_of_the_guide_is_its_example(self):
        example = re.sub(r"^//.*", "", (ROOT / "docs/examples/chat.cpp").read_text(), flags=re.M)
        self.assertIn(lines_of(example), lines_of((ROOT / "docs/guides/actors.md").read_text("utf-8")))


unittest.main()
