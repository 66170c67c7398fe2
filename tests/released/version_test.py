"""The sources have a version that no release has, and the changelog names each release."""
import re
import unittest

from programs import HERE, RELEASES, ROOT

INCLUDE = ROOT / "runtime/include"


def numbers(version):
    return [int(number) for number in version.split(".")]


class Version(unittest.TestCase):
    def test_the_version_is_above_that_of_each_release(self):
        header = (INCLUDE / "troupe/version.hpp").read_text()
        version = ".".join(re.findall(r"^#define TROUPE_VERSION_[A-Z]+ (\d+)$", header, re.MULTILINE))
        self.assertGreater(numbers(version), max(numbers(released) for released, _ in RELEASES), "raise it in version.hpp")

    def test_the_changelog_names_the_commit_of_each_release_that_has_a_folder(self):
        self.assertEqual({commit for _, commit in RELEASES}, {file.parent.name for file in HERE.glob("*/README.md")})
        headings = re.findall(r"^## ([\d.]+)", (ROOT / "CHANGELOG.md").read_text("utf-8"), re.MULTILINE)
        self.assertEqual([version for version, _ in RELEASES], sorted(headings, key=numbers, reverse=True))


if __name__ == "__main__":
    unittest.main()
