"""Checks what the scripts in docs/site give to Sphinx and Doxygen. It needs neither."""
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path.append(str(ROOT / "docs/site"))
from headers import marked  # noqa: E402
from pages import Pages, sidebar_of, whole_index  # noqa: E402
from peers_chart import Rate, chart, tables_of  # noqa: E402


class Chart(unittest.TestCase):
    def test_bars_are_in_proportion_to_their_rates(self):
        tables = tables_of("| one thread | chain |\n| --- | --- |\n| Troupe | 1,000/s (5%) |\n| Pekko | 4,000/s (7%) |\n")
        self.assertEqual(tables, {"one thread": {"chain": {"Troupe": Rate(1000, "5%"), "Pekko": Rate(4000, "7%")}}})
        self.assertRegex(chart(tables), r'(?s)width="20\.0".*width="80\.0"')

    def test_a_cell_that_is_no_rate_is_named(self):
        with self.assertRaisesRegex(ValueError, "'fast' is no rate"):
            tables_of("| one thread | chain |\n| --- | --- |\n| Troupe | fast |\n")


class Headers(unittest.TestCase):
    def test_each_kind_of_comment_is_marked(self):
        for header, expected in [
            ("#pragma once\n\n// Of the file.\n\nint x;", "/// Of the file.\n\n\nint x;"),
            ("#pragma once\n\n#include <a>\n\n// Of the file.\nint x;", "/// Of the file.\n\n#include <a>\n\nint x;"),
            ("#pragma once\n\n/// Of x.\nint x;", "\n/// Of x.\nint x;"),
            ("int x = 1'000;  // a <b> `<c>`", "\nint x = 1000;  ///< a \\<b\\> `<c>`"),
            ('auto url = "http://a";', '\nauto url = "http://a";'),
            ("//   a<b>();\n//\n//   c();\n", "/// @code\n///   a<b>();\n///\n///   c();\n/// @endcode\n"),
            ("/// - An item\n///   goes on.", "\n/// - An item goes on."),
            ("template <>\nstruct std::a<b> : c {};\nstruct y {\n};", "\n\nstruct y {\n};"),
            ("namespace detail {\nint x;\n}  // namespace detail\nint y;", "\n\nint y;"),
        ]:
            self.assertEqual(marked(header), f"/// @file\n{expected}\n")


class Site(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.pages = Pages(ROOT, self.folder / "source", self.folder / "html")

    def test_each_page_of_the_manual_is_in_the_site(self):
        self.pages.write()
        self.assertEqual([page for page in (ROOT / "docs").rglob("*.md")
                          if not (self.folder / "source" / page.relative_to(ROOT)).exists()], [])

    def test_links_lead_to_the_pages_of_sources_and_folders_and_code_stays(self):
        text = "[`a`](../dev) [b](decisions/) [c](../README.md#speed) [d](design/gallery.html) `[e](f)`\n```\n[g](h)\n```"
        self.assertEqual(self.pages.with_links(ROOT / "docs", text),
                         "[`a`](../dev.md) [b](decisions/index.md) [c](../index.md#speed) "
                         '<a href="design/gallery.html">d</a> `[e](f)`\n```\n[g](h)\n```')
        self.assertTrue((self.folder / "html/docs/design/gallery.html").exists())

    def test_a_binary_file_is_copied_and_gets_no_page(self):
        capture = "tests/captures/modbus_rtu.pcap"
        self.assertEqual(self.pages.with_links(ROOT, f"[a]({capture})"), f'<a href="{capture}">a</a>')
        self.assertEqual((self.folder / "html" / capture).read_bytes(), (ROOT / capture).read_bytes())

    def test_a_dead_link_is_named(self):
        with self.assertRaisesRegex(FileNotFoundError, "dead link nothing.md"):
            self.pages.with_links(ROOT, "[a](nothing.md)")

    def test_the_sidebar_has_all_pages_of_the_manual(self):
        entries = sidebar_of(whole_index(ROOT / "docs")).replace("<", "\n").replace(">", "").splitlines()
        pages = [str(page.relative_to(ROOT).with_suffix(""))
                 for folder in (".", "tutorials", "guides", "reference", "design")
                 for page in (ROOT / "docs" / folder).glob("*.md")]
        self.assertEqual([page for page in pages if entries.count(page) != 1], [])

    def test_the_pages_of_a_further_index_stand_in_the_section_that_links_to_it(self):
        (self.folder / "README.md").write_text("# All\n## First\n[c](contributors.md)\n## Second\n[b](b.md)\n")
        (self.folder / "contributors.md").write_text("# Index\n## Part\n- [a](a.md)\n")
        sidebar = sidebar_of(whole_index(self.folder))
        self.assertRegex(sidebar, r"(?s)First\n\ndocs/contributors\ndocs/a\n`.*Second\n\ndocs/b\n`")

    def test_the_sidebar_has_each_page_once(self):
        sidebar = sidebar_of("# All\n[a](a.md)\n## First\n- [a](a.md), [b](../B.md)\n### Second\n- [a](a.md), [c](c.md)\n")
        self.assertRegex(sidebar, r"(?s)First\n\ndocs/a\nB\n`.*Second\n\ndocs/c\n`")


unittest.main()
