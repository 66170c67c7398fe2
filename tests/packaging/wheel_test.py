"""The parts of a wheel's build that need no build of their own. `./dev check wheel git_url` builds and installs wheels."""
import platform
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from user_builds import BUILD, ROOT

sys.path.insert(0, str(ROOT / "cmake/bundle"))
from bundle import GCC_RUNTIME, libraries_of, libraries_to_copy  # noqa: E402
from symbol_versions import min_glibc, objdump, use_older_versions  # noqa: E402

USES_HYPOT = """#include <cmath>
#include <cstdio>
int main(int count, char**) { std::printf("%g", std::cbrt(std::hypot(3 * count, 4) * 25)); }
"""
# Like hypot, it has the version GLIBC_2.35, but it has no older one.
NEEDS_GLIBC_2_35 = """double (*volatile larger)(double, double) = fmaximum;
"""


@unittest.skipUnless(platform.libc_ver() == ("glibc", "2.36"), "the packages are built on Debian 12")
class OlderSystems(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def compile(self, source):
        program = self.folder / "program"
        subprocess.run(["g++", "-xc++", "-", "-o", program], input=source, text=True, check=True)
        return program

    def test_a_program_runs_with_the_older_versions(self):
        program = self.compile(USES_HYPOT)
        self.assertEqual(min_glibc(objdump("-p", program)), 35)
        use_older_versions(program)
        self.assertEqual(min_glibc(objdump("-p", program)), 34)
        self.assertEqual(subprocess.check_output(program), b"5")

    def test_a_version_stays_if_another_function_needs_it(self):
        program = self.compile(USES_HYPOT + NEEDS_GLIBC_2_35)
        use_older_versions(program)
        self.assertEqual(min_glibc(objdump("-p", program)), 35)

    def test_the_programs_and_their_libraries_need_no_more_than_rhel_9_has(self):
        programs = [BUILD / "bin" / name for name in ("troupe", "troupe-chaos", "troupe-demo")]
        of_gcc = [library for library in libraries_of(programs) if library.name in GCC_RUNTIME]
        self.assertEqual(len(of_gcc), len(GCC_RUNTIME))
        for file in *programs, *of_gcc, *libraries_to_copy(programs):
            copy = Path(shutil.copy(file, self.folder / "copy"))
            use_older_versions(copy)
            self.assertLessEqual(min_glibc(objdump("-p", copy)), 34,
                                 f"`objdump -T {file}` shows a symbol that is newer than GLIBC_2.34")


class Wheel(unittest.TestCase):
    def test_the_tag_is_the_lowest_that_has_all_symbols(self):
        for versions, minor in [("GLIBC_2.4 GLIBC_2.34 GLIBCXX_3.4.9", 34), ("GLIBC_2.35", 35),
                                ("GLIBC_2.3.4 GLIBCXX_3.4.35", 3), ("GLIBC_ABI_DT_RELR", 36), ("GLIBC_2.38", 38)]:
            headers = "".join(f"    0x0d696914 0x00 05 {name}\n" for name in versions.split())
            self.assertEqual(min_glibc(headers), minor, versions)

    def failure_of(self, *options, environment=None):
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run([shutil.which("cmake"), "-S", ROOT, "-B", folder, "-GNinja", "-DSKBUILD=2", *options],
                                  env=environment, capture_output=True, text=True)
        self.assertEqual(done.returncode, 1)
        return done.stderr

    def test_without_a_compiler_one_line_installs_all_libraries(self):
        self.assertRegex(self.failure_of(environment={"PATH": ""}),
                         r"\n +apt-get install .*libcaf-dev .*libgoogle-perftools-dev\n")

    def test_one_line_installs_the_missing_libraries(self):
        self.assertRegex(self.failure_of("-DCMAKE_DISABLE_FIND_PACKAGE_CAF=ON", "-DCMAKE_DISABLE_FIND_PACKAGE_re2=ON"),
                         r"\n +apt-get install libcaf-dev libre2-dev\n")


if __name__ == "__main__":
    unittest.main()
