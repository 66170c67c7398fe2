#!/usr/bin/env python3
"""Shows on small trees that measures.py finds what it counts, and nothing else."""
import pathlib
import tempfile
import unittest

import measures


class Measures(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)

    def read(self, files):
        for path, text in files.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(text, encoding="utf-8")
        return measures.read_tree(self.root)

    def test_folders_that_include_each_other_are_a_cycle_also_through_a_third(self):
        sources = self.read({"runtime/a/x.hpp": '#include "runtime/b/x.hpp"\n',
                             "runtime/b/x.hpp": '#include "runtime/c/x.hpp"\n', "runtime/c/x.hpp": ""})
        self.assertEqual(measures.folder_cycles(sources), [])
        sources = self.read({"runtime/c/x.hpp": '#include "runtime/a/x.hpp"\n'})
        self.assertEqual(measures.folder_cycles(sources), [["runtime/a", "runtime/b", "runtime/c"]])

    def test_functions_and_members_of_a_class_are_counted_without_constructors_and_operators(self):
        sources = self.read({"runtime/x.hpp": "class x {\n public:\n  x();\n  ~x();\n  x& operator=(const x&);\n"
                                              "  void f();\n  int g() { return a_; }\n private:\n  int a_;\n  int b_;\n};\n"})
        self.assertEqual(measures.class_sizes(self.root, sources), {"x": (2, 2)})


if __name__ == "__main__":
    unittest.main()
