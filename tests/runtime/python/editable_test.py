"""Where a version finds the modules of a project that is installed as editable by a finder."""
import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest
import venv

import troupe
from played_node import TestCase

# The two kinds of finders that `pip install -e` leaves: for modules and packages, and for namespace packages.
FINDERS = """
import importlib.machinery, importlib.util, sys
class Modules:
    @staticmethod
    def find_spec(name, path=None, target=None):
        file = {"features": "app/libs/lib/__init__.py", "single": "app/libs/single.py", "lacking": "app/libs/lacking.py",
                "outside": "outside.py"}.get(name)
        return file and importlib.util.spec_from_file_location(name, f"{HOME}/{file}")
class Namespaces:
    def __init__(self, entry):
        if entry != "__editable__.shop.finder.__path_hook__":
            raise ImportError
    def find_spec(self, name, target=None):
        if name == "shop":
            spec = importlib.machinery.ModuleSpec(name, None, is_package=True)
            spec.submodule_search_locations = [f"{HOME}/app/libs/shop"]
            return spec
sys.meta_path.append(Modules)
sys.path_hooks.append(Namespaces)
sys.path.append("__editable__.shop.finder.__path_hook__")
"""
SHARED = {"features": "lib/__init__.py", "features.text": "lib/text.py", "features.deep": "lib/deep/__init__.py",
          "single": "single.py", "shop.prices": "shop/prices.py"}
OF_NODE = {"lacking": "lacking.py", "features.old": "lib/old.py", "features.deep.old": "lib/deep/old.py",
           "shop.old": "shop/old.py"}
OF_VERSION = {"features.new": "lib/new.py", "shop.new": "shop/new.py"}
EXPECTED = {**dict.fromkeys([*SHARED, *OF_VERSION], "version"), **dict.fromkeys(OF_NODE, "node"), "outside": "outside"}
REPORT = f"import importlib, json; print(json.dumps({{key: importlib.import_module(key).OWNER for key in {[*EXPECTED]}}}))"


class EditableInstalls(TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.project, self.version = self.home / "app", self.home / "app/runs/2.0"
        for folder, owner, files in (self.project, "node", OF_NODE), (self.version, "version", OF_VERSION):
            for name in *SHARED.values(), *files.values():
                self.write(folder / "libs" / name, f"OWNER = {owner!r}")
        self.write(self.home / "outside.py", "OWNER = 'outside'")
        venv.create(self.home / "venv", symlinks=True)
        site = next(self.home.glob("venv/lib/*/site-packages"))
        self.write(site / "finders.py", f"HOME = {str(self.home)!r}{FINDERS}")
        self.write(site / "finders.pth", "import finders\n")
        # A node lays out its copy of the package like this.
        package = shutil.copytree(pathlib.Path(troupe.__file__).parent, self.home / "package/troupe")
        self.write(self.home / "package/site/sitecustomize.py", (package / "child_site.py").read_text())

    def write(self, path, text):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def run_pinned(self, code, folder, **pins):
        """Returns what the code prints as JSON, and the log."""
        self.write(self.home / "pins.json", json.dumps({
            "root": str(self.version), "copies": str(self.home / "copies"), "data_locks": "", "environment": [],
            **pins}))
        start = "import sys; sys.path.insert(0, sys.argv[1]); from troupe.pins import pin; pin(sys.argv[2], []); "
        command = [self.home / "venv/bin/python", "-B", "-c", start + code, self.home / "package", self.home / "pins.json"]
        process = subprocess.run(command, cwd=folder, env={}, capture_output=True, text=True, timeout=60)
        self.assertEqual(process.returncode, 0, process.stderr)
        return json.loads(process.stdout), process.stderr

    def test_a_version_gets_the_modules_that_it_has_and_the_log_names_those_of_the_node(self):
        owners, log = self.run_pinned(REPORT, self.version, node_folder=str(self.project))
        self.assertEqual(owners, EXPECTED)
        self.assertEqual([line.partition(",")[0] for line in log.splitlines()],
                         [f"the version lacks {self.project}/libs/{name}" for name in OF_NODE.values()])

    def test_a_child_process_in_the_folder_of_a_version_gets_the_same_modules(self):
        code = f"import subprocess; subprocess.run([sys.executable, '-B', '-c', {REPORT!r}], cwd='/', check=True)"
        self.assertEqual(self.run_pinned(code, self.version, node_folder=str(self.project))[0], EXPECTED)

    def test_a_finder_that_only_asks_the_others_changes_nothing(self):
        self.write(next(self.home.glob("venv/lib/*/site-packages")) / "finders.py", f"""HOME = {str(self.home)!r}{FINDERS}
class Watcher:
    def find_spec(self, name, path=None, target=None):
        return next(filter(None, (each.find_spec(name, path) for each in sys.meta_path if each is not self)), None)
sys.meta_path.insert(0, Watcher())""")
        self.write(self.version / "beside.py", "")
        owners, log = self.run_pinned("import beside; " + REPORT, self.version, node_folder=str(self.project))
        self.assertEqual((owners, len(log.splitlines())), (EXPECTED, len(OF_NODE)))

    def test_the_first_version_keeps_the_modules_of_the_node(self):
        code = "import features; print(f'\"{features.OWNER}\"')"
        self.assertEqual(self.run_pinned(code, self.project, root=str(self.project)), ("node", ""))


if __name__ == "__main__":
    unittest.main()
