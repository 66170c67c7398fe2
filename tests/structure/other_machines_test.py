"""Runs ./dev and the CMake files as on other machines. Programs that would install or build only note their arguments."""
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TOOLS = "awk bash cat dirname echo env flock grep ln mkdir nproc realpath rm sed sort true uname xargs".split()


class InFolder(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, text):
        file = self.folder / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.unlink(missing_ok=True)
        file.write_text(text)
        file.chmod(0o755)


class Dev(InFolder):
    def setUp(self):
        super().setUp()
        for script in [ROOT / "dev", *ROOT.glob("bench/**/*.sh"), *ROOT.glob("tests/**/*.sh")]:
            self.write(script.relative_to(ROOT), script.read_text())
        for program in "cmake", "ctest":
            self.mock(program)
        self.write(".python-version", "3.15\n")
        self.mock("python3", "echo Python 3.15.0")
        self.mock("ninja", "echo 'bin/store_test: CXX_EXECUTABLE_LINKER'")
        self.mock("sudo", '"$@"')
        for tool in TOOLS:
            (self.folder / "bin" / tool).symlink_to(shutil.which(tool))
        for preset in "release", "quick":
            self.write(f"build/{preset}/bin/store_test", "#!/bin/sh\n")

    def mock(self, program, body=""):
        self.write(f"bin/{program}", f'#!/bin/sh\necho {program} "$@" >>{self.folder}/calls\n{body}\n')

    def dev(self, *arguments):
        self.write("calls", "")
        run = subprocess.run([self.folder / "dev", *arguments], env={"PATH": str(self.folder / "bin")}, capture_output=True,
                             text=True)
        self.calls, self.output = (self.folder / "calls").read_text(), run.stderr
        return run.returncode

    def test_without_dpkg_the_first_tier_runs_and_names_what_it_left_out(self):
        self.assertEqual(self.dev("test", "--repeat", "until-fail:2"), 0, self.output)
        self.assertRegex(self.calls, r"ninja .* troupe_tests_first\nctest .* --repeat until-fail:2 .*-L first\n")
        self.assertIn("./dev test --all", self.output.splitlines()[-1])

    def test_a_failed_test_fails_the_command(self):
        self.mock("ctest", "exit 8")
        self.assertEqual(self.dev("test"), 8)

    def test_names_and_labels_choose_among_all_tests(self):
        for arguments in ["--all"], ["-R", "x"], ["-V", "-L", "unit"], ["--label-exclude", "long"], ["--without-core"]:
            self.assertEqual(self.dev("test", *arguments), 0, self.output)
            self.assertIn("ctest", self.calls)
            self.assertNotIn("first", self.calls)

    def test_a_program_is_built_alone_and_an_unknown_one_gets_the_list(self):
        self.assertEqual(self.dev("test", "store"), 0, self.output)
        self.assertRegex(self.calls, r"-j \d+ store_test\n$")
        self.assertEqual(self.dev("test", "stor"), 1)
        self.assertIn("The programs: store_test", self.output)

    def test_tests_need_the_python_of_the_project_and_find_it_beside_an_older_one(self):
        self.mock("python3", "echo Python 3.11.2")
        self.assertEqual(self.dev("test"), 1)
        self.assertIn("needs Python 3.15", self.output)
        self.assertNotIn("ninja", self.calls)
        self.mock("python3.15")
        self.assertEqual(self.dev("test"), 0, self.output)
        self.assertRegex(self.calls, r"python3.15 -B \S+/skips.py")

    def test_clang_22_is_taken_if_it_has_its_linker(self):
        for version in 14, 19, 22:
            self.mock(f"clang++-{version}", f"echo {version}.1.0")
        self.assertEqual(self.dev("test", "--quick", "store"), 1)
        self.assertIn("needs clang and lld", self.output)
        self.mock("ld.lld")
        self.assertEqual(self.dev("test", "--quick", "store"), 0, self.output)
        self.assertIn("--preset quick -DCMAKE_CXX_COMPILER=clang++-22 ", self.calls)

    def test_another_kernel_is_named(self):
        self.mock("uname", "echo Darwin")
        (self.folder / "bin/nproc").unlink()
        self.assertEqual(self.dev("help"), 1)
        self.assertIn("for Linux only, not for Darwin", self.output)

    def lack(self, package):
        self.mock("dpkg-query", f'for name; do [ "$name" = {package} ] || echo "installed $name"; done')
        self.mock("apt-get", "echo lists")
        self.mock("apt-cache")

    def test_a_package_that_apt_does_not_know_names_the_supported_systems(self):
        self.lack("prometheus-cpp-dev")
        self.assertEqual(self.dev("test"), 0, self.output)
        self.assertIn("apt does not know prometheus-cpp-dev. The supported systems are Debian 12", self.output)
        self.assertNotIn(" install ", self.calls)

    def test_without_root_a_missing_server_stops_only_the_setup(self):
        self.lack("nginx-light")
        with (self.folder / "tests/support/steps.sh").open("a") as steps:
            steps.write("as_root() { false; }\n")
        self.assertEqual(self.dev("test", "-L", "unit"), 0, self.output)
        self.assertIn("As root: apt-get install --no-install-recommends nginx-light", self.output)
        self.assertEqual(self.dev("setup"), 1)


class CMake(InFolder):
    def megabytes(self, groups, limits):
        self.write("proc/self/cgroup", groups)
        for name, limit in limits.items():
            self.write(f"sys/fs/cgroup/{name}", f"{limit}\n")
        self.write("script.cmake", f'cmake_minimum_required(VERSION 3.22)\ninclude("{ROOT}/cmake/job_pool.cmake")\n'
                   f"set(memory 64000)\ntroupe_apply_memory_limits(memory {self.folder})\nmessage(${{memory}})\n")
        return int(subprocess.check_output(["cmake", "-P", self.folder / "script.cmake"], stderr=subprocess.STDOUT))

    def test_the_lowest_limit_of_a_control_group_and_its_parents_counts(self):
        self.assertEqual(self.megabytes("0::/a/b\n", {"a/b/memory.max": "max"}), 64000)
        self.assertEqual(self.megabytes("0::/a/b\n", {"a/memory.max": 8 * 10**9, "memory.max": 9 * 10**9}), 8000)
        self.assertEqual(self.megabytes("0::/\n", {}), 9000)

    def test_a_container_with_control_groups_of_version_1_has_its_limit_at_the_root(self):
        groups = "5:cpu:/x\n4:memory:/docker/1\n"
        self.assertEqual(self.megabytes(groups, {"memory/memory.limit_in_bytes": 2**63 - 4096}), 64000)
        self.assertEqual(self.megabytes(groups, {"memory/memory.limit_in_bytes": 5 * 10**9}), 5000)

    def test_another_version_of_caf_is_rejected(self):
        for header in "#define CAF_VERSION 10000\n", "#define CAF_VERSION 1800\n", "\n":
            self.write("caf/config.hpp", header)
            run = subprocess.run(["cmake", "-S", ROOT, "-B", self.folder / "build", "-G", "Ninja",
                                  f"-DCAF_INCLUDE_DIR={self.folder}"], capture_output=True, text=True)
            self.assertIn("Troupe needs CAF 0.17 (no other version)", run.stderr)


unittest.main()
