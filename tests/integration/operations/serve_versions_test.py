"""What a version of a served model consists of, and how it is made. TROUPE names the program."""
import contextlib
import hashlib
import json
import os
import pathlib
import pickle
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request
import venv

CODE = """
import importlib, os, pathlib, sys
print("NAME", file=open(os.environ["HOME"] + "/loads", "a"), flush=True)

class Model:
    def __init__(self, model):
        path = pathlib.Path(model)
        self.data = (path / "deep/weights" if path.is_dir() else path).read_text()

    def __call__(self, request):
        return eval(request) if request else f"NAME {self.data}"
"""
INDEX = """
import os, sqlite3

class Model:
    def __init__(self, model):
        self.index = sqlite3.connect(model, isolation_level=None)

    def __call__(self, request):
        return eval(request) if request else self.index.execute("INSERT INTO entries VALUES (1)").lastrowid
"""
ROWS = """
import os, sqlite3

class Model:
    def __init__(self, model):
        self.rows = sqlite3.connect(model + "/i.db" if os.path.isdir(model) else model, isolation_level=None)

    def __call__(self, request):
        if request:
            self.rows.execute("INSERT INTO entries VALUES (?)", [request])
        return [name for name, in self.rows.execute("SELECT * FROM entries")]
"""
STREAM = """
import asyncio

async def Model(request, model):
    for index in range(100):
        yield "NAME" if index == 50 else index
        await asyncio.sleep(request)
"""
WITH_VERSIONS = "--versions", "code"


def sha256_of(files):
    lines = (f"{hashlib.sha256(text.encode()).hexdigest()}  {name}\n" for name, text in sorted(files.items()))
    return hashlib.sha256("".join(lines).encode()).hexdigest()


class Versions(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.content = self.home / ".local/state/troupe/store.sqlite.models"
        # TMPDIR is missing, as in a container with a read-only root.
        self.context = {"cwd": self.home, "text": True, "env": {"HOME": self.home, "TMPDIR": self.home / "absent"}}
        self.write({"model.py": CODE.replace("NAME", "old"), "weights": "1", "code/.keep": ""})
        self.node = None
        self.addCleanup(self.stop)

    def write(self, files):
        for name, text in files.items():
            (self.home / name).parent.mkdir(parents=True, exist_ok=True)
            (self.home / name).unlink(missing_ok=True)
            (self.home / name).write_text(text)

    def stop(self):
        if self.node:
            self.node.terminate()
            self.node.communicate(timeout=60)
            self.assertEqual(self.node.returncode, 0)

    def serve(self, *arguments, code="model.py", data="weights", versions=WITH_VERSIONS):
        self.stop()
        self.write({"loads": "", "log": ""})
        self.node = subprocess.Popen(
            [os.environ["TROUPE"], "serve", f"{code}:Model", "--model", data, *versions, "--port", "0",
             "--python", sys.executable, "--deadline", "1m", "--set", "log.file=log", "--set", "store.timeout=30s",
             "--name", "model", *arguments], stdout=subprocess.PIPE, **self.context)
        self.url = self.node.stdout.readline().split()[-1]

    def troupe(self, line, fails=False):
        run = subprocess.run([os.environ["TROUPE"], *line.split()], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                             timeout=120, **self.context)
        self.assertEqual(run.returncode != 0, fails, run.stdout)
        return run.stdout

    def order(self, line):
        return self.troupe(f"{line} --node {self.url}")

    def rejection(self, line):
        return self.troupe(f"{line} --node {self.url}", fails=True)

    def call(self, expression=None):
        request = urllib.request.Request(f"{self.url}/v1/services/model", json.dumps(expression).encode(),
                                         {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=90) as response:
            return json.load(response)

    def loads(self):
        return (self.home / "loads").read_text().split()

    def wait_until(self, condition):
        end = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), end, (self.home / "log").read_text())
            time.sleep(0.05)

    def kill_worker(self, pid=None):
        pid = pid or self.call("os.getpid()")
        os.kill(pid, signal.SIGKILL)
        self.wait_until(lambda: not os.path.exists(f"/proc/{pid}"))

    def deploy(self, folder, version):
        return self.order(f"deploy model {folder} --version {version} --skip-analysis")

    def read(self, *names):
        return self.call(f"[pathlib.Path(name).read_text() for name in {names}]")

    def test_a_version_with_a_folder_of_its_own_has_one_set_of_files_and_keeps_its_writes(self):
        self.write({"next/model.py": CODE, "next/weights": "2", "next/table": "new", "table": "old", "third": "3"})
        self.serve()
        self.assertNotIn("warning", self.deploy("next", "2.0"))
        facts = "[self.data, open('weights').read(), os.popen('/bin/cat weights table').read(), type(open) is type(len)]"
        self.assertEqual(self.call(facts), ["2", "2", "2new", True])
        self.call("os.system('echo kept > staged') or os.replace('staged', 'table')")
        self.order("models add model third --version 3.0")
        self.order("rollout activate model 3.0")
        self.assertEqual(self.call(facts), ["3", "3", "3new", True])
        self.deploy("next", "4.0")
        self.serve("--set", "rollouts.keep_previous=0s")
        folders = self.content.parent.glob("store.sqlite.runs/model/[0-9]*")
        self.assertEqual(sorted(path.name[:3] for path in folders), ["2.0", "4.0"])
        self.assertIn("table has changed since", self.order("rollout activate model 2.0"))
        self.assertEqual(self.read("table"), ["kept\n"])

    def test_a_folder_of_its_own_has_what_the_version_takes_from_the_first_one(self):
        self.write({"app/main.py": CODE, "app/data/deep/weights": "1", "next/main.py": CODE, "new/data/deep/weights": "2"})
        self.serve(code="app/main.py", data="app/data")
        self.deploy("new", "2.0")
        self.assertEqual((self.call(), self.read("app/data/deep/weights")), ("NAME 2", ["2"]))
        self.order("rollout rollback model")
        self.deploy("next", "3.0")
        self.assertEqual((self.call(), self.read("data/deep/weights")), ("NAME 1", ["1"]))
        self.write({"app/data/deep/weights": "7"})
        self.assertIn("weights was changed", self.rejection("deploy model next --version 4.0"))

    def test_a_restart_with_other_first_data_links_that_and_names_the_earlier_writes(self):
        self.write({"next/model.py": CODE, "data/deep/weights": "1"} | {f"data/{index}": "" for index in range(1001)})
        outside = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.serve()
        self.deploy("next", "2.0")
        self.call("os.mkdir('state')")
        for name in "a", "b":
            shutil.copytree(self.home / "data", outside / name / "data")
            (outside / name / "data/deep/weights").write_text(name)
            self.serve(data=outside / name / "data")
            self.assertEqual((self.call(), self.read("data/deep/weights")), (f"NAME {name}", [name]))
        self.assertIn("what it wrote then is in", self.order("rollout status"))

    def test_new_data_shares_the_files_that_the_first_code_names_also_after_the_project_has_moved(self):
        code = "import tools.units\nTABLE = './texts/table'" + CODE
        for release in "1", "2":
            self.write({f"releases/{release}/{name}": text for name, text in {
                "model.py": code, "weights": "1", "texts/table": release, "labels": "cat", "unnamed": "",
                "tools/units.py": "", "code/.keep": ""}.items()})
        self.write({"second": "2"})
        self.context["cwd"] = self.home / "releases/1"
        arguments = "--env", "LABELS=labels", "--set", f"log.file={self.home}/log"
        self.serve(*arguments)
        self.order(f"models add model {self.home}/second --version 2.0")
        self.assertIn("shares: labels, texts, tools with 1.0", self.order("rollout activate model 2.0"))
        self.assertEqual(self.read("texts/table", "labels", "weights"), ["1", "cat", "2"])
        self.assertFalse(self.call("os.path.exists('unnamed')"))
        self.call("os.mkdir('state')")
        self.context["cwd"] = self.home / "releases/2"
        self.serve(*arguments)
        self.assertEqual((self.read("texts/table"), self.call("os.path.isdir('state')")), (["2"], True))

    def test_a_whole_project_leaves_out_the_store_and_the_folders_of_its_versions(self):
        self.write({"new/weights": "2", "typo/weight": "2"})
        self.serve("--set", f"store.file={self.home}/own.db", "--set", "log.file=.log")
        self.deploy("new", "2.0")
        self.assertIn("deploy only weights", self.rejection("deploy model typo --version 3.0"))
        self.assertIn(f"leaves out {self.home}/own.db", self.deploy(".", "4.0"))
        self.assertEqual(list(self.home.glob("code/model/4.0/own.db*")), [])

    def test_deploy_names_the_files_and_modules_that_a_version_loses_although_no_code_names_them(self):
        self.write({"weights.threshold": "", "far/table": "", "tools/util.py": "", "README.md": "", "beside.py": ""})
        self.serve("--set", f"store.file={self.home}/own.db", "--set", "log.file=.log")
        later = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (later / "weights").write_text("2")
        self.assertRegex(self.deploy(later, "2.0"),
                         r"lacks: tools/util.py\s+loses: log, weights.threshold, far/table\n")
        with urllib.request.urlopen(f"{self.url}/v1/rollouts", timeout=30) as page:
            self.assertRegex(page.read().decode(), '"lacks": ?"tools/util.py",\\s*"loses": ?"files whose names an operator')
        self.write({"third/model.py": CODE, "third/extra": ""})
        self.assertIn("lacks: beside.py,", self.deploy("third", "3.0"))
        self.write({"fourth/model.py": CODE})
        self.assertIn("loses: extra\n", self.deploy("fourth", "4.0"))

    def create_database(self, name):
        self.write({"model.py": ROWS, "next/model.py": ROWS, name: ""})
        with contextlib.closing(sqlite3.connect(self.home / name)) as database:
            database.executescript("PRAGMA journal_mode=wal; CREATE TABLE entries (name)")

    def greeting(self):
        self.node.terminate()
        text = self.node.stdout.read()
        self.node.wait(60)
        return text

    def test_rows_in_the_log_of_the_first_database_are_a_change_of_the_data(self):
        for data, name in ("i.db", "i.db"), ("data", "data/i.db"):
            self.create_database(name)
            self.serve("--workers", "1", data=data)
            self.call("a")
            self.assertIn("i.db-wal has writes", self.rejection(f"deploy model next --version {data} --skip-analysis"))
            self.assertEqual(self.call(), ["a"])

    def test_a_reader_of_the_first_database_changes_no_folder_of_a_version(self):
        self.create_database("data/i.db")
        with contextlib.closing(sqlite3.connect(self.home / "data/i.db")) as reader:
            reader.execute("SELECT * FROM entries").fetchall()
            self.serve("--workers", "1", data="data")
            self.call()
            self.deploy("next", "2.0")
            self.call("b")
            self.stop()
        self.node = None
        self.serve("--workers", "1", data="data")
        self.assertEqual(self.call(), ["b"])

    def test_the_log_of_a_deployed_database_goes_with_the_data_and_not_with_the_code(self):
        for name in "i.db", "all/i.db", "empty/i.db":
            self.create_database(name)
        self.write({"all/model.py": ROWS})
        self.serve("--workers", "1", data="i.db")
        with contextlib.closing(sqlite3.connect(self.home / "all/i.db", isolation_level=None)) as writer:
            writer.execute("INSERT INTO entries VALUES ('a')")
            self.deploy("all", "2.0")
        self.deploy("next", "3.0")
        self.assertEqual(self.call(), ["a"])
        self.order("rollout activate model 2.0")
        self.deploy("empty", "4.0")
        self.assertEqual(self.call(), [])

    def test_the_start_says_what_its_options_hide_of_a_deployed_version(self):
        self.write({"next/model.py": CODE, "next/weights": "2"})
        self.serve()
        self.deploy("next", "2.0")
        self.serve("--version", "2.0")
        self.assertIn("in place of the other files that were deployed as 2.0", self.greeting())
        self.assertIn("that were deployed as 2.0", (self.home / "log").read_text())
        self.serve("--version", "2.0", code="next/model.py", data="next/weights")
        self.assertNotIn("other files", self.greeting())
        self.serve(versions=())
        self.assertIn("--versions FOLDER", self.greeting())

    def test_the_start_says_that_its_version_hides_other_data_in_the_registry(self):
        self.write({"second": "2"})
        self.serve()
        self.order("models add model second --version 2.0")
        self.serve("--version", "2.0")
        self.assertIn("in place of the other files", self.greeting())

    def test_a_node_that_has_rolled_back_alone_starts_no_rollout(self):
        self.write({"data/weights": "2", "next/model.py": CODE})
        self.serve()
        self.deploy("data", "2.0")
        self.order("rollout rollback model --local")
        for line in "deploy model next --version 3.0", "rollout activate model 3.0":
            self.assertIn("troupe rollout rollback model", self.rejection(line))
        self.order("rollout rollback model")
        self.deploy("next", "3.0")
        self.assertEqual(self.call(), "NAME 1")

    def test_the_status_names_a_lost_folder_and_a_version_without_workers(self):
        self.write({"next/model.py": CODE})
        self.serve("--run-in", "runs", "--workers", "1")
        self.deploy("next", "2.0")
        pid = self.call("os.getpid()")
        shutil.rmtree(self.home / "runs")
        self.wait_until(lambda: "its working directory" in (self.home / "log").read_text())
        self.kill_worker(pid)
        self.wait_until(lambda: "is down" in self.order("rollout status"))
        self.assertRegex(self.order("rollout status"), r"(?s)2\.0 +primary[^\n]* failed.*restart the node")

    def test_in_a_folder_of_its_own_only_a_file_that_looks_like_data_is_doubtful(self):
        self.write({"data/deep/weights": "1", "next/model.py": CODE, "next/app/tool.sh": "", "next/config.json": ""})
        self.serve(data="data")
        self.assertNotIn("warning", self.deploy("next", "2.0"))
        self.write({"next/date/deep/weights": "2"})
        self.assertIn("if date/deep/weights is new data", self.deploy("next", "3.0"))

    def test_a_wrong_option_is_named_before_it_has_an_effect(self):
        self.write({"next/model.py": CODE})
        self.serve()
        for steps in "5x", "500":
            self.rejection(f"deploy model next --steps {steps}")
        self.assertEqual(list(self.home.glob("code/model/*")), [])
        self.assertIn("serve --shadow", self.rejection("deploy model next --shadow"))
        self.assertIn("model.py is no folder", self.troupe("serve model.py:Model --port 0 --run-in model.py", fails=True))
        for words in "--inherit", "--set serving.services.model.inherit=true":
            self.assertIn("was removed, so delete it", self.troupe(f"serve model.py:Model --port 0 {words}", fails=True))

    def test_a_canary_fails_by_the_status_of_its_replies(self):
        self.serve()
        self.expect_rollback("return troupe.Reply('no', status=404)")
        self.expect_rollback("yield troupe.Reply('no', status=404)")
        self.expect_rollback("yield troupe.Reply(status=404, content_type='text/plain'); yield from 'abc'")

    def expect_rollback(self, body):
        self.write({"next/model.py": f"import troupe\ndef Model(request, model): {body}"})
        self.order("deploy model next --steps 50,100 --criteria latency=report")

        def is_rolled_back():
            for _ in range(50):
                with contextlib.suppress(urllib.error.HTTPError):
                    self.call()
            return "rolled back" in self.order("rollout status")
        self.wait_until(is_rolled_back)

    def open_stream(self, pause):
        request = urllib.request.Request(f"{self.url}/v1/services/model", b"%d" % pause,
                                         {"Content-Type": "application/json"})
        return urllib.request.urlopen(request, timeout=90)

    def compared_copies(self):
        with self.open_stream(pause=0) as response:
            response.read()
        return json.loads(self.order("rollout status --json"))["services"][0]["rollout"]["copies"]

    def test_a_shadow_keeps_the_chunks_of_no_more_than_64_streams_at_a_time(self):
        self.write({"model.py": STREAM, "next/model.py": STREAM.replace("NAME", "new")})
        self.serve("--concurrency", "100", "--shadow")
        self.order("deploy model next --shadow")
        with contextlib.ExitStack() as open_streams:
            for _ in range(62):
                open_streams.enter_context(self.open_stream(pause=60))
            self.wait_until(lambda: self.compared_copies()["different"] > 0)
            for _ in range(2):
                open_streams.enter_context(self.open_stream(pause=60))
            self.wait_until(lambda: self.compared_copies()["same"] > 0)

    def test_an_absolute_search_path_into_the_project_leads_into_the_folder_of_the_version(self):
        self.write({"src/rules.py": "print(N := 1)", "next/src/rules.py": "print(N := 2)", "next/model.py": CODE,
                    "gone.py": ""})
        self.serve("--env", f"PYTHONPATH={self.home}:{self.home}/src")
        self.deploy("next", "2.0")
        self.assertEqual(self.call("[__import__('rules').N, os.popen(sys.executable + ' -m rules').read()]"), [2, "2\n"])
        self.assertIsNone(self.call("importlib.util.find_spec('gone')"))

    def test_plain_serve_replaces_no_open_and_its_children_get_the_same_sources(self):
        self.write({"late.py": "print(1)", "extra/sitecustomize.py": "print('own')",
                    "model.py": '"""See train.py"""  # and "test.py"' + CODE})
        self.serve("--env", "PYTHONPATH=extra", versions=())
        self.write({"late.py": "print(22)"})
        self.assertEqual(self.call("[os.popen(sys.executable + ' -m late 2>&1').read(), type(open) is type(len)]"),
                         ["own\n1\n", True])
        for text in "1", "22":
            self.call(f"pathlib.Path('job.py').write_text('print({text})')")
            self.assertEqual(self.call("os.popen(sys.executable + ' -m job').read().split()"), ["own", text])

    def test_deploy_names_what_it_leaves_out_and_what_git_ignores(self):
        left_out = ".env", "__pycache__/model.pyc", "Thumbs.db"
        self.write({f"next/{name}": "" for name in (*left_out, "secret")} | {"next/model.py": CODE, ".gitignore": "secret"})
        (self.home / "next/empty").mkdir()
        subprocess.run(["git", "init", "-q"], check=True, **self.context)
        self.serve()
        output = self.deploy("next", "2.0")
        for name in (*left_out, "empty"):
            self.assertIn(f"leaves out {self.home}/next/{name.partition('/')[0]}", output)
        self.assertIn("secret, which git ignores", output)

    def test_by_default_a_request_in_json_has_at_most_a_mebi_of_values(self):
        self.write({"model.py": "def Model(request, model): return len(request)"})
        self.serve()
        self.assertEqual(self.call([0] * 2 ** 20), 2 ** 20)
        with self.assertRaises(urllib.error.HTTPError) as failure:
            self.call([0] * (2 ** 20 + 1))
        self.assertEqual(failure.exception.code, 413)

    def test_the_start_names_the_version_that_answers_and_litter_changes_nothing(self):
        self.write({"next/model.py": CODE, "next/weights": "2"})
        self.serve()
        self.deploy("next", "2.0")
        self.write({"code/model/2.0/.DS_Store": ""})
        self.serve("--version", "3.0")
        self.assertEqual(self.call(), "NAME 2")
        self.node.terminate()
        self.assertRegex(self.node.stdout.read(), "serves model 2.0 .*\n.*rollout activate model 3.0")
        self.node.wait(60)
        self.write({"code/model/2.0/weights": "7"})
        self.serve()
        self.assertEqual(self.call(), "old 1")
        self.assertRegex(self.order("rollout status"), r"1\.0 +previous +100 %")
        self.node.terminate()
        self.assertRegex(self.node.stdout.read(), "serves model 1.0 .*\n.*in place of 2.0: weights was changed")
        self.node.wait(60)

    def test_a_node_rolls_back_while_its_store_takes_no_order(self):
        self.write({"next/model.py": CODE, "next/weights": "2"})
        self.serve()
        self.deploy("next", "2.0")
        with contextlib.closing(sqlite3.connect(self.content.with_name("store.sqlite"), timeout=60)) as store:
            store.execute("BEGIN EXCLUSIVE")
            self.assertIn("on this node alone", self.order("rollout rollback model --local"))
            self.assertEqual(self.call(), "old 1")
        self.wait_until(lambda: "local rollback" in self.order("rollout history"))

    def test_a_local_rollback_outlasts_a_restart_until_the_store_has_one_too(self):
        self.write({"next/model.py": CODE, "next/weights": "2"})
        self.serve()
        self.deploy("next", "2.0")
        self.assertNotIn("restarts", self.order("rollout rollback model --local"))
        self.serve()
        self.assertEqual(self.call(), "old 1")
        self.assertIn("on this node alone", self.order("rollout status"))
        file, = self.content.parent.glob("store.sqlite.rollbacks-*")
        saved = file.read_text()
        self.order("rollout rollback model")
        self.wait_until(lambda: not file.exists())
        self.order("rollout activate model 2.0")
        # A node that was down meanwhile still has its file, which may also be damaged.
        for text, is_damaged in (saved, False), (saved[:-9], True):
            self.stop()
            self.node = None
            file.write_text(text)
            self.serve()
            self.assertEqual(self.call(), "NAME 2")
            self.assertEqual("local_rollbacks_not_read" in (self.home / "log").read_text(), is_damaged)

    def test_a_local_rollback_outlasts_a_restart_with_the_bad_version_while_the_store_is_down(self):
        self.write({"good/model.py": CODE.replace("NAME", "good"), "good/weights": "2",
                    "bad/model.py": CODE.replace("NAME", "bad"), "bad/weights": "3"})
        self.serve()
        self.deploy("good", "2.0")
        self.deploy("bad", "3.0")
        self.order("rollout rollback model --local")
        self.stop()
        self.node = None
        with contextlib.closing(sqlite3.connect(self.content.with_name("store.sqlite"), timeout=60)) as store:
            store.execute("PRAGMA locking_mode = EXCLUSIVE")
            store.execute("BEGIN EXCLUSIVE")
            self.serve("--version", "3.0", "--set", "store.timeout=200ms", code="bad/model.py", data="bad/weights")
            self.assertIn("on this node alone", self.order("rollout rollback model --local"))
            self.assertEqual(self.call(), "good 2")

    def test_a_revocation_stops_the_version_that_has_inherited_the_data_and_outlasts_a_restore(self):
        self.write({"second": "2", "third/model.py": CODE.replace("NAME", "new")})
        self.serve()
        self.troupe("models keygen")
        self.order("models trust models.pub")
        self.order("models add model second --version 2.0 --key models.key")
        self.order("rollout activate model 2.0")
        self.deploy("third", "3.0")
        self.assertEqual(self.call(), "new 2")
        self.troupe("store backup backup")
        self.order("models lowest model 3.0")
        self.order("models revoke " + (self.home / "models.pub").read_text().splitlines()[0].split()[-1])
        self.wait_until(lambda: self.call() == "old 1")
        self.wait_until(lambda: "it inherits from 2.0" in self.order("rollout status"))
        self.stop()
        self.node = None
        report = self.troupe("store restore backup")
        self.assertIn("Revocations of keys since the backup: 1 kept.", report)
        self.assertIn("The restore has undone `models lowest model 3.0`.", report)
        self.serve()
        self.assertEqual(self.call(), "old 1")

    def execute(self, statement, *values):
        with contextlib.closing(sqlite3.connect(self.content.with_name("store.sqlite"), timeout=60)) as store, store:
            return store.execute(statement, values).rowcount

    def test_a_node_without_its_store_rolls_back_to_an_heir_or_the_command_fails(self):
        self.write({"data/weights": "2", "third/model.py": CODE.replace("NAME", "new"), "fourth/model.py": CODE})
        self.serve("--set", "rollouts.keep_previous=0s")
        for folder, version in ("data", "2.0"), ("third", "3.0"), ("fourth", "4.0"):
            self.deploy(folder, version)
        self.serve("--set", "rollouts.keep_previous=0s")
        tables = "troupe_settings", "model_versions"
        for table in tables:
            self.execute(f"ALTER TABLE {table} RENAME TO lost_{table}")
        self.order("rollout rollback model --local")
        self.assertEqual(self.call(), "new 2")
        for table in tables:
            self.execute(f"ALTER TABLE lost_{table} RENAME TO {table}")
        self.write({"code/model/3.0/model.py": ""})
        self.serve("--set", "rollouts.keep_previous=0s")
        self.assertIn("has not rolled back", self.rejection("rollout rollback model --local"))
        self.assertEqual(self.call(), "NAME 2")
        self.rejection("rollout activate model 9.9")
        self.assertIn("local_rollback", self.order("rollout status --json"))
        self.write({"fifth/model.py": CODE.replace("NAME", "repaired")})
        self.deploy("fifth", "5.0")
        self.assertEqual(self.call(), "repaired 2")

    def test_an_heir_keeps_its_data_if_its_record_counts_litter_and_warns_after_an_edit(self):
        heir = {".DS_Store": "", "model.py": CODE.replace("NAME", "new"), "model.py~": "draft"}
        data = {".DS_Store": "", "deep/weights": "2"}
        self.write({f"code/model/2.0/weights/{name}": text for name, text in data.items()})
        self.write({f"code/model/3.0/{name}": text for name, text in heir.items()})
        self.serve()
        for version in "2.0", "3.0":
            self.order(f"rollout activate model {version}")
        record = {"format": 1, "own_sha256": sha256_of(heir), "origin": "2.0", "sha256": sha256_of(data)}
        self.assertEqual(self.execute("UPDATE troupe_settings SET value = ? WHERE name LIKE '%inherits.model.3.0'",
                                      json.dumps(record).encode()), 1)
        self.serve()
        self.assertEqual(self.call(), "new 2")
        self.assertNotIn("changed since", self.order("rollout status"))
        self.write({"code/model/3.0/model.py": CODE})
        self.serve()
        self.assertEqual(self.call(), "NAME 2")
        self.assertIn("changed since it inherited from 2.0", self.order("rollout status"))

    def is_ready(self):
        with contextlib.suppress(urllib.error.HTTPError), urllib.request.urlopen(f"{self.url}/health/ready", timeout=90):
            return True
        return False

    def test_a_node_that_cannot_read_postgresql_is_ready_only_after_the_ready_time(self):
        store = "--set", f"store.postgresql=host={self.home}/absent dbname=troupe", "--set", "store.timeout=1s"
        self.serve(*store, "--set", "rollouts.ready_time=1h")
        self.assertFalse(self.is_ready())
        self.serve(*store, "--set", "rollouts.ready_time=1s")
        self.wait_until(self.is_ready)

    def test_a_folder_of_its_own_has_the_hidden_files_of_the_first_data(self):
        self.write({"next/model.py": CODE, "data/deep/weights": "1", "data/deep/.zarray": "{}", "data/.git/HEAD": ""})
        self.serve(data="data")
        self.deploy("next", "2.0")
        self.assertEqual((self.read("data/deep/.zarray"), self.call("os.listdir('data')")), (["{}"], ["deep"]))

    def test_a_deployed_tree_has_all_its_modules(self):
        for tree, value in (".", "1"), ("next", "2"):
            self.write({f"{tree}/app/main.py": "from app.util import VALUE" + CODE, f"{tree}/app/__init__.py": "",
                        f"{tree}/app/util.py": f"VALUE = {value}", f"{tree}/app/weights": value, f"{tree}/prompt.md": value})
        self.serve(code="app/main.py", data="app/weights")
        self.assertIn("No module named 'app'", self.rejection("deploy model next/app --skip-analysis"))
        self.deploy("next", "2.0")
        facts = "[VALUE, self.data, open('prompt.md').read()]"
        self.assertEqual(self.call(facts), [2, "2", "2"])
        self.serve("--set", "rollouts.keep_previous=0s", code="app.main", data="app/weights")
        self.assertEqual(self.call(facts), [2, "2", "2"])
        self.assertEqual(self.call("sys.path.append('app') or __import__('util').VALUE"), 2)

    def test_a_partial_deploy_gets_no_older_file_in_silence(self):
        self.write({"util.py": "", "prompt.md": "1", "next/util.py": "", "next/prompt.md": "2",
                    "next/model.py": "import util" + CODE})
        self.serve()
        self.deploy("next", "2.0")
        (self.home / "next/prompt.md").unlink()
        self.assertIn("loses: prompt.md", self.deploy("next", "3.0"))
        (self.home / "next/util.py").unlink()
        self.assertIn("No module named 'util'", self.rejection("deploy model next --skip-analysis"))
        self.write({"data/weights": "4", "data/README.md": ""})
        self.deploy("data", "4.0")
        self.assertEqual((self.call(), self.read("weights")), ("NAME 4", ["4"]))

    def test_a_first_version_that_has_changed_since_it_was_replaced_has_a_warning(self):
        self.write({"first/model.py": CODE, "first/weights/deep/weights": "1",
                    "second/model.py": CODE.replace("NAME", "new"), "second/weights/deep/weights": "2"})
        first = {"code": "first/model.py", "data": "first/weights"}
        self.serve(**first)
        self.assertNotIn("warning", self.deploy("second", "2.0"))
        self.serve(**first)
        self.assertEqual(self.call(), "new 2")
        self.assertNotIn("warning", self.order("rollout status"))
        self.write({"first/model.py": CODE.replace("NAME", "new")})
        self.serve(**first)
        for line in "rollout status", "rollout rollback model":
            self.assertIn("changed since it was replaced", self.order(line))
        self.wait_until(lambda: "changed since it was replaced" in (self.home / "log").read_text())

    def test_a_module_that_the_handler_writes_or_reloads_has_its_present_text(self):
        self.write({"generated.py": "VALUE = 1", "rules.py": "VALUE = 1", "moved.py": "VALUE = 1",
                    "model.py": "TARGET = 'generated.py'" + CODE})
        self.serve(versions=())
        self.call("open(TARGET, 'w').write('VALUE = 2')")
        self.call("os.replace(pathlib.Path('staged').write_text('VALUE = 4') and 'staged', 'moved.py')")
        self.assertEqual(self.call("[__import__('moved').VALUE, type(open) is type(len)]"), [4, True])
        self.assertEqual(self.call("[__import__('generated').VALUE, __import__('rules').VALUE]"), [2, 1])
        self.write({"rules.py": "VALUE = 3"})
        self.assertEqual(self.call("importlib.reload(sys.modules['rules']).VALUE"), 3)

    def test_an_edit_reaches_no_worker_of_a_running_version(self):
        self.write({"late.py": "VALUE = 1", "loose/part.py": "VALUE = 1"})
        self.serve()
        self.assertEqual(self.call("__import__('loose.part').part.VALUE"), 1)
        self.write({"model.py": "broken(", "late.py": "VALUE = 22", "loose/part.py": "VALUE = 22"})
        self.kill_worker()
        self.assertEqual(self.call(), "old 1")
        self.assertEqual(self.call("[__import__('late').VALUE, __import__('loose.part').part.VALUE, __file__]"),
                         [1, 1, str(self.home / "model.py")])

    def test_a_restarted_worker_adds_to_the_database_of_the_user(self):
        self.write({"model.py": INDEX})
        for name, versions in ("plain.db", ()), ("versioned.db", WITH_VERSIONS):
            with self.subTest(name), contextlib.closing(sqlite3.connect(self.home / name)) as index:
                index.execute("CREATE TABLE entries (x)")
                self.serve(data=name, versions=versions)
                self.assertEqual([self.call(), self.call()], [1, 2])
                self.kill_worker()
                self.assertEqual(self.call(), 3)
                self.assertEqual(index.execute("SELECT COUNT(*) FROM entries").fetchall(), [(3,)])

    def test_a_version_loads_from_its_folder_although_the_first_data_can_no_longer_be_listed(self):
        self.write({"data/deep/weights": "1", "next/model.py": CODE.replace("NAME", "new"), "last/model.py": CODE})
        self.serve("--set", "rollouts.keep_previous=0s", data="data")
        self.deploy("next", "2.0")
        self.call("pathlib.Path('own').write_text('keeps the folder')")
        self.deploy("last", "3.0")
        self.serve("--set", "rollouts.keep_previous=0s", data="data")
        self.write({f"data/cache/{number}": "x" for number in range(1001)})
        self.order("rollout rollback model")
        self.assertEqual(self.call(), "new 1")

    def test_a_restarted_worker_reads_what_a_handler_has_written_into_its_folder_of_data(self):
        self.write({"data/deep/weights": "1"})
        self.serve(data="data")
        self.call("pathlib.Path('data/deep/weights').write_text('22')")
        self.kill_worker()
        self.assertEqual(self.call(), "old 22")

    def health(self):
        with urllib.request.urlopen(f"{self.url}/health", timeout=90) as response:
            return response.read().decode()

    def check_mixed_data_is_reported(self, data, file):
        self.write({"model.py": CODE.replace("read_text()", "read_text(); print(os.getpid(), file=open('pids', 'a'))")})
        self.serve("--workers", "2", data=data, versions=())

        def wait_for_loads(count):
            self.wait_until(lambda: len((self.home / "pids").read_text().split()) == count)
            return map(int, (self.home / "pids").read_text().split())

        first, second = wait_for_loads(2)
        self.write({file: "22"})
        self.assertNotIn("different data", self.health() + self.order("rollout status"))
        self.kill_worker(first)
        wait_for_loads(3)
        self.assertIn("services/model/data", self.health())
        self.assertIn("different data", self.order("rollout status"))
        self.kill_worker(second)
        wait_for_loads(4)
        self.assertNotIn("different data", self.health() + self.order("rollout status"))
        self.assertEqual(self.call(), "NAME 22")

    def test_the_health_and_the_status_say_for_as_long_as_workers_have_different_data(self):
        self.check_mixed_data_is_reported("weights", "weights")
        self.assertIn("newer data than the id says", self.order("rollout status"))

    def test_different_data_is_also_reported_if_it_is_too_large_for_the_id(self):
        self.write({"big/deep/weights": "1", "big/table": ""})
        os.truncate(self.home / "big/table", 257 << 20)
        self.check_mixed_data_is_reported("big", "big/deep/weights")

    def test_reload_replaces_the_workers_unless_the_edit_is_broken(self):
        self.serve("--reload")
        pid = self.call("os.getpid()")
        self.write({"model.py": "broken("})
        self.wait_until(lambda: "workers_not_reloaded" in (self.home / "log").read_text())
        self.assertEqual(self.call(), "old 1")
        for files, response in ({"model.py": CODE.replace("NAME", "new")}, "new 1"), ({"weights": "22"}, "new 22"):
            self.write(files)
            self.wait_until(lambda: self.call() == response)
        self.wait_until(lambda: not os.path.exists(f"/proc/{pid}"))

    def test_data_keeps_the_code_that_was_active_when_it_was_added(self):
        self.write({f"code/model/{version}/model.py": CODE.replace("NAME", name)
                    for version, name in (("2.0", "mended"), ("5.0", "later"))} | {"third": "3", "fourth": "4"})
        self.serve()
        self.order("rollout activate model 2.0")
        self.assertNotIn("warning", self.order("models add model third --version 3.0"))
        self.order("models add model fourth --version 4.0")
        # Earlier releases have stored no record, and have given such a version the first code.
        self.assertEqual(self.execute("DELETE FROM troupe_settings WHERE name LIKE '%inherits.model.4.0'"), 1)
        self.order("rollout activate model 5.0")
        self.assertIn("brings back the older code of 2.0", self.order("models add model third --version 3.0"))
        self.assertIn("choose another", self.rejection("models add model third --version 5.0"))
        self.serve()
        for version, response in ("3.0", "mended 3"), ("4.0", "old 4"), ("5.0", "later 1"):
            self.order(f"rollout activate model {version}")
            self.assertEqual(self.call(), response)

    def test_the_first_trusted_key_makes_new_versions_need_a_signature_and_the_others_still_load(self):
        self.write({"second": "2", "third": "3", "big/deep/weights": "4"})
        self.serve()
        self.order("models add model second --version 2.0")
        self.troupe("models keygen")
        self.order("models trust models.pub")
        for data in "third", "big":
            self.assertIn("has no signature", self.rejection(f"models add model {data} --version 3.0"))
        self.order("models add model third --version 3.0 --key models.key")
        self.serve()
        self.order("rollout activate model 2.0")
        self.assertEqual(self.call(), "old 2")

    def test_a_request_that_has_ended_its_worker_runs_again_unless_the_handler_is_not_idempotent(self):
        self.write({"next/model.py": CODE})
        crash = "print(file=open(os.environ['HOME'] + '/runs', 'a'), flush=True) or os._exit(1)"

        def runs_of_a_crash():
            self.write({"runs": ""})
            with self.assertRaises(urllib.error.HTTPError):
                self.call(crash)
            return len((self.home / "runs").read_text())
        for arguments, runs in ((), 2), (("--not-idempotent",), 1):
            self.serve(*arguments)
            self.assertEqual(runs_of_a_crash(), runs)
            self.deploy("next", f"2.{runs}")
            self.assertEqual(runs_of_a_crash(), runs)
            self.order("rollout activate model 1.0")

    def test_what_a_version_lacks_comes_from_the_active_one(self):
        self.write({"code/model/2.0/model.py": CODE.replace("NAME", "new"), "third": "3",
                    "code/model/4.0/model.py": CODE.replace("NAME", "newest")})
        self.serve()
        self.order("rollout activate model 2.0")
        self.assertEqual(self.loads(), ["old", "new"])
        self.order("models add model third --version 3.0")
        for version, response in ("3.0", "new 3"), ("4.0", "newest 3"):
            self.order(f"rollout activate model {version}")
            self.assertEqual(self.call(), response)
        self.assertIn("4.0 uses the data of 3.0", self.rejection("models remove model 3.0"))
        self.serve("--set", "rollouts.keep_previous=0s")
        self.assertEqual((self.call(), self.loads()), ("newest 3", ["newest"]))
        self.order("rollout rollback model")
        self.assertEqual(self.call(), "new 3")
        shutil.rmtree(self.home / "code/model")
        self.serve("--set", "rollouts.keep_previous=0s")
        self.assertEqual(self.call(), "old 1")

    def test_deploy_makes_a_version_with_its_own_files_and_python_or_names_the_defect(self):
        self.write({"next/model.py": CODE.replace("NAME", "new"), "next/weights/deep/weights": "2",
                    "next/texts/own": "new", "texts/own": "old", "texts/common": "old"})
        venv.create(self.home / "env", symlinks=True)
        package = next((self.home / "env").glob("lib/*/site-packages")) / "tables-1.0.dist-info"
        package.mkdir()
        self.serve()
        self.assertIn("absent/python", self.rejection("deploy model next --python absent/python"))
        self.assertIn("with 1 packages", self.order("deploy model next --version 2.0 --python env/bin/python"))
        self.order("rollout promote model")
        self.assertEqual(self.call("[open('texts/own').read(), os.listdir('texts'), sys.prefix]"),
                         ["new", ["own"], str(self.home / "env")])
        self.assertIn("has another version 2.0", self.rejection("deploy model next --version 2.0"))
        (self.home / "next/link").symlink_to(self.home / "weights")
        self.assertIn("leads out of the folder", self.rejection("deploy model next"))
        shutil.copytree(self.home / "code/model/2.0", self.home / "code/model/half", ignore=lambda *_: ["own"])
        self.assertIn("texts/own is missing", self.rejection("rollout activate model half"))
        shutil.copytree(self.home / "code/model/2.0", self.home / "code/model/later")
        package.rmdir()
        self.assertIn("lacks tables-1.0", self.rejection("rollout activate model later"))
        self.assertEqual(self.call(), "new 2")

    def test_a_folder_that_has_never_started_can_be_mended_under_its_name(self):
        self.write({"code/model/2.0/model.py": "import helper\n" + CODE.replace("NAME", "new")})
        self.serve()
        self.assertIn("No module named 'helper'", self.rejection("rollout activate model 2.0"))
        self.write({"code/model/2.0/helper.py": ""})
        self.wait_until(lambda: "stored" in self.order("rollout status"))
        self.order("rollout activate model 2.0")
        self.assertEqual(self.call(), "new 1")

    def test_a_folder_of_data_is_signed_kept_outside_of_the_database_and_cleaned_up(self):
        self.write({"big/deep/weights": "2", "big/table": "row\n" * 600_000, "big/empty": ""})
        self.serve("--set", "models.require_signatures=true", "--set", "http.body_limit_bytes=1MiB")
        self.assertIn("has no signature", self.rejection("models add model big --version 2.0"))
        self.troupe("models keygen")
        self.order("models trust models.pub")
        self.troupe("models sign model big --version 2.0 --key models.key")
        self.order("models add model big --version 2.0")
        stored, = self.content.iterdir()
        self.write({stored / "deep/weights": "7"})
        self.assertIn("deep/weights was changed or damaged", self.rejection("models verify"))
        self.order("models add model big --version 2.0")
        self.order("rollout activate model 2.0")
        self.assertEqual(self.call(), "old 2")
        self.assertIn("lacks the files in models.folder", self.troupe("store backup backup"))
        self.assertLess((self.home / "backup").stat().st_size, 1_000_000)

        (self.home / "big/empty").write_bytes(pickle.dumps([]))
        self.assertIn("is a pickle", self.rejection("models add model big --version 3.0 --key models.key"))
        (self.home / "big/empty").unlink()
        self.order("models add model big --version 3.0 --key models.key")
        self.order("models remove model 3.0")
        self.assertEqual(list(self.content.iterdir()), [stored])

        self.write({stored / "deep/weights": "7"})
        self.kill_worker()
        self.assertEqual(self.call(), "old 2")


if __name__ == "__main__":
    unittest.main()
