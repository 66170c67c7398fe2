"""Projects of one user that serve models of the same name. TROUPE names the program."""
import contextlib
import gzip
import json
import os
import pathlib
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import unittest
import urllib.error
import urllib.request

TESTS = pathlib.Path(__file__).resolve().parents[2]
CODE = """
class Model:
    def __init__(self, model=None):
        self.weights = open(model).read() if model else None

    def __call__(self, request):
        return self.weights
"""
PYTHON = ("model.py:Model", "--model", "weights.txt")
QUIET = ("--port", "0", "--set", "log.level=error")


def call(url, query=""):
    request = urllib.request.Request(f"{url}/v1/services/model{query}", b"[]", {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=30) as response:
        return json.load(response)


class Projects(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.store = self.home / ".local/state/troupe/store.sqlite"
        self.environment = {"PATH": f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": self.home}
        self.write_project("churn")
        self.write_project("prices")

    def write_project(self, folder):
        (self.home / folder).mkdir(parents=True)
        (self.home / folder / "model.py").write_text(CODE)
        (self.home / folder / "weights.txt").write_text(folder)

    @contextlib.contextmanager
    def start(self, folder, arguments, **streams):
        with subprocess.Popen([os.environ["TROUPE"], "serve", *(arguments or PYTHON), *QUIET], cwd=self.home / folder,
                              env=self.environment, text=True, stdout=subprocess.PIPE, **streams) as process:
            try:
                yield process
            finally:
                process.terminate()
                process.wait(60)

    @contextlib.contextmanager
    def serve(self, folder, *arguments):
        with self.start(folder, arguments) as process:
            yield process.stdout.readline().split()[-1]

    def weights(self, folder, *arguments):
        with self.serve(folder, *arguments) as url:
            return call(url)

    def rejection(self, folder, *arguments):
        with self.start(folder, arguments, stderr=subprocess.PIPE) as process:
            self.assertEqual(process.stdout.readline(), "", "it has started")
            reason = process.stderr.read()
            self.assertEqual(process.wait(60), 2, reason)
            return reason

    def order(self, url, *arguments):
        return subprocess.run([os.environ["TROUPE"], *arguments, "--node", url], cwd=self.home, env=self.environment,
                              text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60)

    def add(self, url, content="churn 2", version="2.0"):
        (self.home / "new.txt").write_text(content)
        return self.order(url, "models", "add", "model", "new.txt", "--version", version)

    def activate(self, url, content="churn 2", version="2.0"):
        for run in (self.add(url, content, version), self.order(url, "rollout", "activate", "model", version),
                    self.order(url, "rollout", "watch", "model")):
            self.assertEqual(run.returncode, 0, run.stdout)

    def test_a_second_project_is_rejected_and_each_advice_works(self):
        with self.serve("churn") as url:
            self.activate(url)
        reason = self.rejection("prices")
        for part in (f"another project, in {self.home}/churn", f"{self.home}/prices", f"store.file={self.store}"):
            self.assertIn(part, reason)
        self.assertEqual(self.weights("prices", *PYTHON, "--set", "store.file=store.sqlite"), "prices")
        self.assertEqual(self.weights("prices", *PYTHON, "--set", f"store.file={self.store}"), "churn 2")
        with self.serve("prices", *PYTHON, "--name", "prices") as url:
            self.assertIn("http://", url)
        self.assertEqual(self.weights("churn"), "churn 2")
        (self.home / "churn/other.py").write_text(CODE)
        (self.home / "churn/other.txt").write_text("other")
        self.assertIn("another project", self.rejection("churn", "other.py:Model", "--model", "other.txt", "--name=model"))

    def test_a_deployed_project_leaves_out_its_tokens_and_says_so(self):
        self.environment["XDG_STATE_HOME"] = self.home / "churn/state"
        (self.home / "code").mkdir()
        with self.serve("churn", *PYTHON, "--versions", "../code") as url:
            shutil.copy(self.home / "churn/state/troupe/token", self.home / "churn/saved.txt")
            subprocess.run([os.environ["TROUPE"], "token", "operator", "ci", "-o", self.home / "churn/ci.token"],
                           env=self.environment, capture_output=True, check=True)
            (self.home / "churn/settings").write_text("TOKEN=" + (self.home / "churn/ci.token").read_text())
            run = self.order(url, "deploy", "model", "churn", "--version", "2.0")
        self.assertEqual(run.returncode, 0, run.stdout)
        for name in "state/troupe/token", "saved.txt", "ci.token":
            self.assertRegex(run.stdout, f"it leaves out .*churn/{name}\n")
        self.assertEqual({path.name for path in (self.home / "code/model/2.0").rglob("*") if path.is_file()},
                         {"model.py", "weights.txt", "settings", "troupe-files"})
        self.assertRegex(run.stdout, "it takes .*churn/settings, which has a token")

    def test_the_watch_of_a_canary_without_calls_ends_at_its_timeout(self):
        (self.home / "code").mkdir()
        with self.serve("churn", *PYTHON, "--versions", "../code") as url:
            self.assertEqual(self.order(url, "deploy", "model", "prices").returncode, 0)
            for wrong in "0s", "10":
                self.assertEqual(self.order(url, "rollout", "watch", "--timeout", wrong).returncode, 2)
            run = self.order(url, "rollout", "watch", "--timeout", "1ms")
        self.assertIn("has not ended within 1ms, and goes on", run.stdout)
        self.assertEqual(run.returncode, 3)

    def test_a_call_that_asks_for_more_than_the_deadline_learns_what_to_raise(self):
        (self.home / "churn/slow.py").write_text("import asyncio\nasync def predict(_):\n    await asyncio.sleep(60)\n")
        with self.serve("churn", "slow.py:predict", "--name", "model", "--deadline", "200ms") as url:
            for milliseconds, has_hint in (201, True), (200, False):
                with self.assertRaises(urllib.error.HTTPError) as raised:
                    call(url, f"?deadline_ms={milliseconds}")
                with raised.exception as response:
                    self.assertEqual((response.code, b"services.model.deadline" in response.read()), (504, has_hint))

    def test_a_copy_with_equal_weights_is_another_project(self):
        with self.serve("churn") as url:
            self.activate(url)
        shutil.copytree(self.home / "churn", self.home / "copy")
        self.assertIn("another project", self.rejection("copy"))

    def test_the_rollouts_of_deployed_versions_belong_to_their_folder_of_code(self):
        arguments = *PYTHON, "--versions", "code"
        for project in "churn", "prices":
            self.write_project(f"{project}/code/model/2.0")
        with self.serve("churn", *arguments) as url:
            self.assertEqual(self.order(url, "rollout", "activate", "model", "2.0").returncode, 0)
        self.assertIn("another project", self.rejection("prices", *arguments))
        shutil.move(self.home / "churn", self.home / "moved")
        self.assertEqual(self.weights("moved", *arguments), "churn/code/model/2.0")

    def test_a_project_can_change_its_folder_of_code_but_its_copy_is_another_project(self):
        self.write_project("churn/code/model/2.0")
        with self.serve("churn", *PYTHON, "--versions", "code") as url:
            self.assertEqual(self.order(url, "rollout", "activate", "model", "2.0").returncode, 0)
        shutil.copytree(self.home / "churn/code", self.home / "churn/code2")
        self.assertEqual(self.weights("churn", *PYTHON, "--versions", "code2"), "churn/code/model/2.0")
        shutil.copytree(self.home / "churn", self.home / "copy")
        self.assertIn("another project", self.rejection("copy", *PYTHON, "--versions", "code2"))

    def test_a_project_keeps_its_version_when_it_is_released_moved_or_edited(self):
        for folder in ("releases/41", "releases/42", "releases/prices"):
            self.write_project(folder)
        with self.serve("releases/41") as url:
            self.activate(url)
        self.assertEqual(self.weights("releases/42"), "churn 2")
        shutil.move(self.home / "releases/42", self.home / "moved")
        (self.home / "moved/model.py").write_text(CODE + "# edited\n")
        self.assertEqual(self.weights("moved"), "churn 2")
        (self.home / "moved/weights.txt").write_text("edited")
        self.assertEqual(self.weights(".", "moved/model.py:Model", "--model", "moved/weights.txt"), "churn 2")
        self.assertIn("another project", self.rejection("releases/prices"))

    def test_a_running_project_gets_no_versions_until_the_owner_has_removed_its_own(self):
        with self.serve("prices") as prices:
            with self.serve("churn") as churn:
                self.assertEqual(self.add(churn).returncode, 0)
                self.order(churn, "rollout", "activate", "model", "2.0")
                self.assertIn("another project", self.order(churn, "rollout", "watch", "model").stdout)
                self.assertEqual((call(churn), call(prices)), ("churn", "prices"))
                self.assertIn("another project", self.add(prices, "prices 3", "3.0").stdout)
                self.assertEqual(self.weights("prices"), "prices")
                self.assertEqual(self.order(churn, "models", "remove", "model", "2.0").returncode, 0)
            self.activate(prices, "prices 3", "3.0")
            self.assertEqual(call(prices), "prices 3")

    def test_the_members_of_a_cluster_are_one_project(self):
        seed = (*PYTHON, "--cluster", "127.0.0.1:0")
        with self.start("churn", seed) as first:
            address = next(line for line in first.stdout if "--join" in line).split()[-1]
            with self.serve("prices", *PYTHON, "--join", address) as url:
                self.activate(url)
        self.assertEqual(self.weights("churn", *seed), "churn 2")
        self.write_project("third")
        self.assertIn("another project", self.rejection("third", *seed))
        self.assertIn("another project", self.rejection("third", *PYTHON, "--join", address))

    def test_a_module_without_data_is_known_by_its_code(self):
        with self.serve("churn", "model:Model") as url:
            self.activate(url)
        (self.home / "prices/model.py").write_text(CODE + "# of prices\n")
        self.assertIn("another project", self.rejection("prices", "model:Model"))
        shutil.move(self.home / "churn", self.home / "moved")
        self.assertEqual(self.weights("moved", "model:Model"), "churn 2")

    def test_the_trees_of_a_second_project_are_rejected(self):
        trees = (TESTS / "fuzz/seeds/fuzz_trees/lightgbm.txt").read_text()
        (self.home / "churn/model.txt").write_text(trees)
        (self.home / "prices/model.txt").write_text(trees.replace("-4 1 4", "-5 1 5"))
        with self.serve(".", "churn/model.txt") as url:
            self.activate(url, trees.replace("-4 1 4", "-6 1 6"))
        self.assertIn("another project", self.rejection(".", "prices/model.txt"))

    def test_a_store_of_0_4_0_keeps_its_active_version_for_the_first_project(self):
        # Release 0.4.0 wrote it with `serve("churn")` and `activate`.
        self.store.parent.mkdir(parents=True)
        self.store.write_bytes(gzip.decompress(pathlib.Path(__file__).with_name("served_by_0.4.0.sqlite.gz").read_bytes()))
        self.assertEqual(self.weights("churn"), "churn 2")
        self.assertIn("another project", self.rejection("prices"))

    def test_an_owner_that_cannot_be_read_is_named(self):
        with self.serve("churn") as url:
            self.activate(url)
        for record, reason in ((b'{"format": 2}', "a newer release"), (b"{", "cannot read troupe.serving.owner.model")):
            with contextlib.closing(sqlite3.connect(self.store)) as database, database:
                database.execute("UPDATE troupe_settings SET value = ? WHERE name = 'troupe.serving.owner.model'", [record])
            self.assertIn(reason, self.rejection("churn"))


if __name__ == "__main__":
    unittest.main()
