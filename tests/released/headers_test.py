"""The public headers have a version that no release has, and their structs bind as they were released."""
import re
import unittest

from aggregates import output_of
from programs import HERE, RELEASES, ROOT

INCLUDE = ROOT / "runtime/include"


def numbers(version):
    return [int(number) for number in version.split(".")]


def binding_of(struct, *members):
    """A statement that prints the struct if a name is bound to another member. It only takes addresses."""
    names = ", ".join(members)
    is_same = " && ".join(f"&{member} == &bound_.{member}" for member in members)
    return (f"{{ auto& bound_ = storage_of<struct {struct}>(); auto& [{names}] = bound_; "
            f'if (!({is_same})) std::puts("{struct}"); }}')


class Version(unittest.TestCase):
    def test_the_version_is_above_that_of_each_release(self):
        header = (INCLUDE / "troupe/version.hpp").read_text()
        version = ".".join(re.findall(r"^#define TROUPE_VERSION_[A-Z]+ (\d+)$", header, re.MULTILINE))
        self.assertGreater(numbers(version), max(numbers(released) for released, _ in RELEASES), "raise it in version.hpp")

    def test_the_changelog_names_the_commit_of_each_release_that_has_a_folder(self):
        self.assertEqual({commit for _, commit in RELEASES}, {file.parent.name for file in HERE.glob("*/README.md")})
        headings = re.findall(r"^## ([\d.]+)", (ROOT / "CHANGELOG.md").read_text("utf-8"), re.MULTILINE)
        self.assertEqual([version for version, _ in RELEASES], sorted(headings, key=numbers, reverse=True))


class Bindings(unittest.TestCase):
    def test_each_public_aggregate_binds_the_members_with_which_it_was_released(self):
        """A struct that grows needs TROUPE_BINDS; see docs/reference/headers.md."""
        lines = sorted({line for file in HERE.glob("*/installed/aggregates.txt") for line in file.read_text().splitlines()})
        storage = "template <class T> T& storage_of() { alignas(T) static char bytes[sizeof(T)]; return (T&)bytes; }"
        self.assertEqual(output_of(INCLUDE, storage, [binding_of(*line.split()) for line in lines]), "")


if __name__ == "__main__":
    unittest.main()
