"""The parts of a wheel's build that compile nothing. `./dev check wheel git_url` builds and installs wheels."""
import runpy
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]


class Wheel(unittest.TestCase):
    def test_the_tag_is_the_lowest_that_has_all_symbols(self):
        min_glibc = runpy.run_path(str(ROOT / "cmake/bundle/bundle.py"))["min_glibc"]
        for versions, minor in [("GLIBC_2.4 GLIBC_2.34 GLIBCXX_3.4.9", 34), ("GLIBC_2.35", 35),
                                ("GLIBC_2.2.5 GLIBCXX_3.4.30", 35),
                                ("GLIBC_ABI_DT_RELR", 36), ("GLIBC_2.38 CXXABI_1.3.15", 39), ("GLIBCXX_3.4.99", 50)]:
            headers = "".join(f"    0x0d696914 0x00 05 {name}\n" for name in versions.split())
            self.assertEqual(min_glibc(headers, 50), minor, versions)

    def failure_of(self, *options, environment=None):
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run([shutil.which("cmake"), "-S", ROOT, "-B", folder, "-GNinja", "-DSKBUILD=2", *options],
                                  env=environment, capture_output=True, text=True)
        self.assertEqual(done.returncode, 1)
        return done.stderr

    def test_without_a_compiler_one_line_installs_everything(self):
        self.assertRegex(self.failure_of(environment={"PATH": ""}),
                         r"\n +apt-get install g\+\+ .*libcaf-dev .*libgoogle-perftools-dev\n")

    def test_one_line_installs_the_missing_libraries(self):
        self.assertRegex(self.failure_of("-DCMAKE_DISABLE_FIND_PACKAGE_CAF=ON", "-DCMAKE_DISABLE_FIND_PACKAGE_re2=ON"),
                         r"\n +apt-get install libcaf-dev libre2-dev\n")


if __name__ == "__main__":
    unittest.main()
