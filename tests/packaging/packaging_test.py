"""Configures users' projects against this tree and against an installed copy, with and without optional packages."""
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from user_builds import BUILD, DEVELOPMENT, ROOT

HERE = Path(__file__).resolve().parent

# What each component needs beside the packages of the runtime. Curl is always there, since prometheus-cpp needs it.
STORE = {"SQLite3", "SQLiteCpp", "PostgreSQL"}
CLUSTER = STORE | {"Protobuf", "xxhash"}
DISCOVERY = CLUSTER | {"Eigen3", "pcap", "re2", "hiredis", "zstd", "lzma", "RapidJSON"}
NEEDS = {"runtime": set(), "simulation": set(), "program": set(), "protobuf": {"Protobuf"}, "redis": {"hiredis"},
         "bridge": set(), "http_client": set(), "store": STORE, "jobs": STORE | {"cctz"}, "cluster": CLUSTER,
         "pseudonyms": STORE, "discovery": DISCOVERY, "detection": DISCOVERY | {"cctz", "psl"}}
OPTIONAL = NEEDS["detection"] | {"tcmalloc", "GTest"}


def run(*command):
    return subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def components_by_needs():
    """Components with the same needs are tried together, since each run of CMake takes seconds."""
    groups = {}
    for component, needs in NEEDS.items():
        groups.setdefault(frozenset(needs), []).append(component)
    return groups.items()


class Headers(unittest.TestCase):
    def test_each_public_header_is_listed_once(self):
        folder = ROOT / "runtime/include/troupe"
        present = {str(file.relative_to(folder)) for file in folder.rglob("*") if file.is_file()}
        listed = re.findall(r"`(\S+\.hpp)`", (ROOT / "docs/reference/headers.md").read_text().split("## Headers")[1])
        problems = [f'add `{name}` below "Headers"' for name in sorted(present - set(listed))]
        problems += [f"`{name}` is listed, but missing" for name in set(listed) - present]
        problems += [f"`{name}` is listed twice" for name in set(listed) if listed.count(name) > 1]
        self.assertFalse(problems, "docs/reference/headers.md:\n" + "\n".join(problems))


class Project(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.build = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))

    def configure(self, project, without, **variables):
        # The build folder is used again, so that CMake examines the compiler only once.
        variables |= {f"CMAKE_DISABLE_FIND_PACKAGE_{name}": name in without for name in OPTIONAL | {"CLI11", "CAF"}}
        return run("cmake", "-G", "Ninja", "-S", HERE / project, "-B", self.build,
                   *(f"-D{name}={value}" for name, value in variables.items()))

    def assert_works(self, process):
        self.assertEqual(process.returncode, 0, process.stdout)

    def assert_refused(self, process, text):
        self.assertNotEqual(process.returncode, 0, process.stdout)
        self.assertIn(text, " ".join(process.stdout.split()))


class Subproject(Project):
    def link(self, targets, without=()):
        return self.configure("subproject", without, FETCHCONTENT_SOURCE_DIR_TROUPE=ROOT, TROUPE_URL=ROOT,
                              LINKED=";".join(f"troupe::{name}" for name in targets))

    def test_only_the_runtime_is_compiled_and_the_settings_of_the_parent_stay(self):
        self.assert_works(self.link(["runtime"]))
        commands = run("ninja", "-C", self.build, "-t", "commands").stdout
        self.assertIn("runtime/service/CMakeFiles", commands)
        self.assertNotRegex(
            commands, r"-build/(tests|bench|chaos|actors/apps/discovery|runtime/(apps|modules|cluster|store|redis))/")
        self.assertNotRegex(commands, r" -Werror| -O\d|ccache")
        self.assertNotRegex(run("ninja", "-C", self.build, "-t", "targets", "all").stdout, r"_test: |\bbench_")
        cache = (self.build / "CMakeCache.txt").read_text()
        self.assertIn("\nCMAKE_BUILD_TYPE:STRING=\n", cache)
        self.assertNotRegex(cache, r"\n(CPACK_|CMAKE_INSTALL_LIBDIR)")
        self.assertFalse((self.build / "compile_commands.json").exists())
        self.assert_works(run("cmake", "--install", self.build, "--prefix", self.build / "prefix"))
        self.assertFalse((self.build / "prefix").exists())

    def test_every_installed_target_has_its_alias(self):
        exports = "".join(file.read_text() for file in BUILD.glob("CMakeFiles/Export/**/troupeTargets.cmake"))
        installed = re.findall(r"^add_library\(troupe::(\w+)", exports, re.MULTILINE)
        self.assertLessEqual(set(NEEDS), set(installed))
        self.assert_works(self.link(installed))

    def test_each_component_needs_only_its_own_packages(self):
        for needs, components in components_by_needs():
            with self.subTest(components):
                self.assert_works(self.link(components, OPTIONAL - needs))
        self.assert_works(self.link(["runtime"], OPTIONAL | {"CLI11"}))

    def test_a_missing_package_is_named(self):
        self.assert_refused(self.link(["store"], {"PostgreSQL", "pcap"}),
                            "troupe::store needs PostgreSQL, which CMake did not find. On Debian: apt-get install libpq-dev")


class Installed(Project):
    def find(self, wanted, linked="runtime", without=()):
        return self.configure("installed", without, CMAKE_PREFIX_PATH=DEVELOPMENT, WANTED=wanted.replace(" ", ";"),
                              LINKED=";".join(f"troupe::{name}" for name in linked.split()))

    def test_each_component_needs_only_its_own_packages(self):
        for needs, components in components_by_needs():
            with self.subTest(components):
                names = " ".join(components)
                self.assert_works(self.find(f"COMPONENTS {names}", names, OPTIONAL - needs | {"CLI11", "RapidJSON"}))
        self.assert_works(self.find("0.2 COMPONENTS runtime", without=OPTIONAL | {"CLI11"}))
        self.assert_works(self.find("", without=OPTIONAL))

    def test_the_runtime_links_no_other_component(self):
        self.assert_works(self.find(""))
        command = run("ninja", "-C", self.build, "-t", "commands", "-s", "first_service").stdout
        self.assertIn("libtroupe_runtime.a", command)
        self.assertNotRegex(command, r"libtroupe_(discovery|store|cluster)\.a")

    def test_naming_one_component_defines_the_others_whose_packages_are_there(self):
        self.assert_works(self.find("COMPONENTS protobuf", "discovery"))
        self.assert_refused(self.find("COMPONENTS protobuf", "discovery", {"re2"}), "troupe::discovery needs re2, which")

    def test_a_missing_package_or_component_is_named(self):
        self.assert_refused(self.find("COMPONENTS cluster", without={"xxhash", "pcap"}),
                            "cluster needs xxhash, which CMake did not find. On Debian: apt-get install libxxhash-dev")
        self.assert_refused(self.find("COMPONENTS detection", without={"psl", "cctz"}), "install libpsl-dev libcctz-dev")
        self.assert_refused(self.find("COMPONENTS tracing_commands", without={"zstd"}), "install libzstd-dev")
        self.assert_refused(self.find("", without={"CAF"}), "troupe::runtime needs CAF 0.17")
        self.assert_refused(self.find("COMPONENTS shop"), "there is no component 'shop': use runtime, ")
        self.assert_works(self.find("OPTIONAL_COMPONENTS cluster", without={"xxhash"}))

    def test_a_version_accepts_every_later_release_and_no_earlier_one(self):
        text = next(DEVELOPMENT.rglob("troupeConfigVersion.cmake")).read_text()
        version = re.findall(r'set\(PACKAGE_VERSION "(.+)"\)', text)[0]
        package = Path(self.enterContext(tempfile.TemporaryDirectory()))  # Other tests read the installed copy.
        (package / "troupeConfig.cmake").touch()
        (package / "find.cmake").write_text(f'find_package(troupe ${{WANTED}} REQUIRED PATHS "{package}" NO_DEFAULT_PATH)')
        for release in "0.2.0", "0.3.0", "1.0.0", "2.1.3":
            (package / "troupeConfigVersion.cmake").write_text(text.replace(version, release))
            self.assert_works(run("cmake", "-DWANTED=0.2", "-P", package / "find.cmake"))
        self.assert_refused(run("cmake", "-DWANTED=2.2", "-P", package / "find.cmake"),
                            'compatible with requested version "2.2"')


if __name__ == "__main__":
    unittest.main()
