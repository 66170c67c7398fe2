"""What releases have stored still opens, and what was written for them still builds and runs."""
import contextlib
import gzip
import json
import lzma
import os
import re
import socket
import sqlite3
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from free_port import free_port
from programs import HERE, MAX_SECONDS, ROOT, Node, Programs, run, wait_for
from servers import postgresql, redis
from user_builds import BUILD, PREFIX, build

FIRST, SECOND, THIRD, FOURTH = HERE / "a11a076", HERE / "6f3ceb9", HERE / "8acc372", HERE / "00a7140"
FIFTH, SIXTH, SEVENTH = HERE / "5714fd0", HERE / "d250096", HERE / "19704dd"
EXAMPLES = ROOT / "docs/examples"
CAPTURES = ROOT / "tests/captures"
COLUMNS_OF_TABLES = """SELECT tables.name, group_concat('"' || columns.name || '"')
    FROM sqlite_master tables, pragma_table_info(tables.name) columns WHERE tables.type = 'table' GROUP BY 1"""
# It holds a step after its change of a table and before its commit. The filling spills that change into the log.
ENDLESS_MIGRATION = """CREATE TRIGGER endless AFTER INSERT ON troupe_module_migrations BEGIN
    INSERT INTO troupe_settings (name, value) VALUES ('filling', zeroblob(50000000));
    SELECT count(*) FROM (WITH RECURSIVE rows(n) AS (SELECT 1 UNION ALL SELECT n FROM rows) SELECT n FROM rows); END"""


class InFolder(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.programs = Programs(BUILD / "bin", self.folder)

    def three_ports(self):
        """Returns the first of three in a row, which programs of 0.2 need. All are reserved in the way of `free_port`."""
        while True:
            first = free_port()
            with contextlib.suppress(OSError, OverflowError):
                for port in first + 1, first + 2:
                    reservation = self.enterContext(socket.socket())
                    reservation.bind(("127.0.0.1", port))
                    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                return first

    def copy(self, file):
        """Unpacks it if it is compressed."""
        unpack = {".xz": lzma.decompress, ".gz": gzip.decompress}.get(file.suffix)
        copy = self.folder / (file.stem if unpack else file.name)
        copy.write_bytes(unpack(file.read_bytes()) if unpack else file.read_bytes())
        return copy

    def troupe(self, *arguments, codes=(0,)):
        return self.programs.run("troupe", *arguments, codes=codes)

    def discover(self, *arguments):
        return self.troupe("discover", "--deadline", "30s", "--format", "json", *arguments)


def has_written(store_file):
    return Path(f"{store_file}-wal").stat().st_size > 10_000_000


def formats_in(text):
    return [group["result"]["format"] for group in json.loads(text)["results"]]


class Files(InFolder):
    def check(self, release, failures=(), **variables):
        variables["CHECK_PORT"] = str(self.three_ports())
        options = self.programs.options | {"env": self.programs.options["env"] | variables}
        output = run(release / "check", BUILD / "bin", codes=(1 if failures else 0,), **options).stdout
        if failures:
            self.assertEqual(re.findall(r"^FAILED (.*)", output, re.M), failures)
        else:
            self.assertRegex(output, r"(\d+) of \1 open")

    def test_the_files_and_names_of_0_2_pass_its_own_check(self):
        self.check(SECOND)

    def test_the_files_and_names_of_0_3_pass_its_own_check(self):
        self.check(THIRD)

    def test_the_files_and_names_of_0_4_pass_its_own_check(self):
        self.check(FOURTH)

    @unittest.skipUnless(Path("/usr/bin/python3").resolve().name == "python3.11",
                         "the deployed version of 0.5 has recorded Python 3.11")
    def test_the_files_and_names_of_0_5_pass_its_own_check(self):
        self.check(FIFTH, PATH="/usr/bin:" + os.environ["PATH"])

    def test_the_files_and_names_of_0_6_pass_its_own_check(self):
        """The stored id of a version covers its interpreter and packages. With another Python than the one that it has
        recorded, the node warns of the change, and that part of the check fails."""
        programs = Path(os.environ.get("PYENV_ROOT", Path.home() / ".pyenv"), "versions/3.11.7/bin")
        if programs.is_dir():
            self.check(SIXTH, PATH=f"{programs}:{os.environ['PATH']}")
        else:
            self.check(SIXTH, failures=["log: nothing is left out"])

    def test_the_files_of_0_7_pass_its_own_check(self):
        self.check(SEVENTH)

    def test_a_kill_during_the_migration_of_0_5_or_0_6_loses_no_row(self):
        for release in FIFTH, SIXTH:
            file = self.copy(release / "store.sqlite.gz")
            setting = "--set", f"store.file={file}"
            with self.subTest(release.name), contextlib.closing(sqlite3.connect(file, isolation_level=None)) as store:
                queries = [f"SELECT {columns} FROM {table}" for table, columns in store.execute(COLUMNS_OF_TABLES)]
                before = {query: set(store.execute(query)) for query in queries}
                store.execute(ENDLESS_MIGRATION)
                migration = BUILD / "bin/troupe", "store", "migrate", *setting
                with subprocess.Popen(migration, **self.programs.options) as first:
                    try:
                        wait_for(lambda: has_written(file), "the migration has begun")
                    finally:
                        first.kill()
                store.execute("DROP TRIGGER endless")
                self.troupe("store", "migrate", *setting)
                self.troupe("store", "check", *setting)
                self.assertEqual(store.execute("SELECT id FROM alert_ledger").fetchall(), [(1,)])
                self.assertEqual([query for query, rows in before.items() if rows - set(store.execute(query))], [])

    def test_each_log_event_since_0_4_is_still_named_in_the_sources(self):
        """No run can cause all events, so this only notices one that was renamed or removed."""
        sources = (file for folder in ("messages", "actors", "runtime") for file in (ROOT / folder).rglob("*")
                   if file.suffix in (".cpp", ".hpp", ".py"))
        names = {name for file in sources for name in re.findall(r'"(\w+)"', file.read_text("utf-8"))}
        for release in FOURTH, FIFTH, SIXTH:
            self.assertEqual(set((release / "state/log_events.txt").read_text().split()) - names, set())

    def test_each_element_and_each_checksum_has_the_identity_that_0_2_gave_it(self):
        stored = self.copy(SECOND / "all_elements.json.xz")
        formats = formats_in(stored.read_text())
        self.assertTrue(all(each["identity"] for each in formats))
        self.assertEqual(self.troupe("diff", stored, stored).stdout.count(": the same"), len(formats))

    def test_each_checksum_of_0_1_gets_the_parameters_of_its_algorithm(self):
        algorithms = {"sum8": "SUM-8", "xor8": "XOR", "internet": "Internet checksum", "fletcher16": "Fletcher-16",
                      "adler32": "Adler-32", "crc16_ccitt": "CRC-16/CCITT-FALSE", "crc16_modbus": "CRC-16/MODBUS",
                      "crc32": "CRC-32/ISO-HDLC"}
        for old, new in algorithms.items():
            with self.subTest(old):
                stored, messages = (self.copy(FIRST / "formats" / f"{old}.{ending}") for ending in ("json", "hex"))
                self.assertRegex(stored.read_text(), f'"algorithm": *"{old}"')
                refined = self.discover("--refine", stored, messages).stdout
                self.assertEqual(set(re.findall(r'"sums":\s*\{[^}]*"name":\s*"([^"]+)"', refined)), {new})
                (self.folder / "refined.json").write_text(refined)
                self.assertIn("the same", self.troupe("diff", stored, "refined.json").stdout)

    def test_a_format_of_0_1_whose_checksum_was_edited_is_still_rejected(self):
        edited = self.folder / "edited.json"
        edited.write_text((FIRST / "formats/crc16_modbus.json").read_text().replace('"crc16_modbus"', '"crc16_ccitt"'))
        self.assertIn("identity does not fit", self.troupe("diff", edited, edited, codes=(3,)).stderr)

    def test_the_models_of_0_2_are_used(self):
        grammar, classifier = (self.copy(SECOND / f"{kind}.model.xz") for kind in ("grammar", "classifier"))
        own = self.discover("--set", f"models.grammar={grammar}", "--set", f"models.classifier={classifier}",
                            CAPTURES / "ntp.pcap")
        self.assertNotIn("train it again", own.stderr)
        self.assertIn("small classifier", own.stdout)
        self.assertNotEqual(formats_in(own.stdout), formats_in(self.discover(CAPTURES / "ntp.pcap").stdout))

    def test_the_shipped_models_take_the_place_of_those_of_0_1_with_a_warning(self):
        (self.folder / "models").mkdir()
        for kind in ("grammar", "classifier"):  # This is a configuration folder as 0.1 has installed it.
            self.copy(FIRST / f"{kind}.model.xz").rename(self.folder / "models" / f"{kind}.model")
        self.copy(FIRST / "default.yaml")
        self.programs.options["env"]["TROUPE_CONFIG_DIR"] = str(self.folder)
        with Node(self.programs, "old-models") as node:
            status, _, text = node.discover(CAPTURES / "ntp.pcap")
            self.assertEqual((status, '"NTP"' in text), (200, True), text)
            for log in (node.output(), self.discover(CAPTURES / "ntp.pcap").stderr):
                for kind in ("grammar", "classifier"):
                    self.assertRegex(log, f"{kind}.model is a model of release 0.1.0.*"
                                          f"train it again with `troupe train {kind}")

    def test_replays_are_played(self):
        for release in (FIRST, SECOND):
            replays = sorted(release.glob("replay*.yaml"))
            self.assertTrue(replays)
            for replay in replays:
                with self.subTest(replay):
                    played = self.programs.run("troupe-chaos", "simulate", replay)
                    self.assertIn("PASS", played.stdout)
                    if release == FIRST:
                        self.assertIn("an earlier release saved this replay", played.stderr)

    def test_the_ridge_of_0_1_is_accepted(self):
        self.troupe("train", "grammar", "--ridge", "3", "--made-up", "10", "--output", "own.model", FIRST / "labelled")
        self.assertTrue((self.folder / "own.model").read_text().startswith("troupe grammar model"))

    def test_each_name_of_0_1_exists(self):
        with Node(self.programs, "names", "--warm-from", SECOND / "answers.cache") as node:
            self.assertEqual(node.discover(CAPTURES / "ntp.pcap")[0], 200)
            present = {
                "commands": self.programs.commands("troupe") | self.programs.commands("troupe-chaos"),
                "config_keys": self.programs.config_keys(), "metrics": node.metrics(),
                "routes": {f"{method.upper()} {path}" for path, methods in node.get("/openapi.json")["paths"].items()
                           for method in methods}}
        for kind, names in present.items():
            missing = set((FIRST / "surface" / f"{kind}.txt").read_text().splitlines()) - names
            self.assertEqual(missing, set(), kind)


def equals_example(project, name):
    """Whether docs/examples has this file and all that it includes from its folder. A schema may have further messages."""
    if not (EXAMPLES / name).exists():
        return False
    released, example = (project / name).read_text(), (EXAMPLES / name).read_text()
    if name.endswith(".proto"):
        return example.startswith(released)
    included = (Path(name).parent / each.replace(".pb.h", ".proto") for each in re.findall(r'#include "(.+)"', released))
    return released == example and all(equals_example(project, str(each)) for each in included)


class Sources(InFolder):
    """The programs are built against one installed copy."""

    def build(self, project, *targets):
        return Programs(build(project, *targets), self.folder)

    def build_each(self, project, names):
        """Returns the programs by name. A copy that still equals its example is taken from the build of docs/examples."""
        shared = [name for name in names if equals_example(project, name + ".cpp")]
        own = [name for name in names if name not in shared]
        return dict.fromkeys(own, self.build(project, *own)) | dict.fromkeys(shared, self.build(EXAMPLES, *shared))

    def test_the_embedding_program_of_0_1_runs(self):
        self.assertRegex(self.build(FIRST / "embed", "embed").run("embed").stdout, r"protocol: Modbus\nmessage types: [1-9]")

    def test_the_programs_of_0_2_run(self):
        calls = {"tour": ("done", "device.pcap", self.three_ports()), "stored_files": ("done", "read"),
                 "first_service": ("two teas cost 5",), "nested_calls": ("coffee is sold out",),
                 "caf_actors": ("sum after the restart: 6",), "module": ("troupe has 6 letters",),
                 "pricing_test": ("PASSED",), "discovery": ("UDP/9999: ", "device.pcap"), "cluster": ()}
        for name in ("device.pcap", "filled.sqlite", "filled.outbox"):
            self.copy(SECOND / name)
        for name, built in self.build_each(SECOND / "programs", calls).items():
            with self.subTest(name):
                if name == "cluster":
                    self.call_cluster(built)
                else:
                    self.assertIn(calls[name][0], built.run(name, *calls[name][1:]).stdout)

    def test_the_programs_of_0_3_run(self):
        built = self.build_each(THIRD / "programs", ("tour", "jobs", "orders", "orders_test"))
        for text, name, *arguments in (("done", "tour"), ("PASSED", "orders_test"),
                                       ("succeeded: the first report", "jobs", "jobs.sqlite"),
                                       ("succeeded: another report", "jobs", "jobs.sqlite")):
            with self.subTest(name):
                self.assertIn(text, built[name].run(name, *arguments).stdout)

    def test_the_module_of_0_3_runs(self):
        project = THIRD / "programs"
        is_shared = all(equals_example(project, f"stock/{file.name}") for file in (project / "stock").iterdir())
        built = self.build((EXAMPLES if is_shared else project) / "stock")
        self.assertIn("PASSED", built.run("stock_test").stdout)
        self.assertIn("Sells what is in stock", built.run("shop", "--help").stdout)

    def test_the_program_of_0_4_runs(self):
        built = self.build(FOURTH / "programs", "tour")
        built.options["env"]["CHECK_PORT"] = "0"
        self.assertIn("done", built.run("tour", FOURTH / "trees.txt").stdout)

    def test_the_program_of_0_5_goes_on_with_all_that_waits_in_its_store(self):
        built = self.build(FIFTH / "programs", "ledger")
        built.options["env"]["CHECK_PORT"] = str(free_port())
        driven = run(sys.executable, FIFTH / "programs/drive.py", built.binaries / "ledger", **built.options)
        self.assertIn("ok     routes and metrics", driven.stdout)

    def test_the_program_of_0_6_goes_on_with_the_backlog_and_the_dead_letters_in_its_store(self):
        built = self.build(SIXTH / "programs", "accounts")
        built.options["env"]["CHECK_PORT"] = str(free_port())
        driven = run(sys.executable, SIXTH / "programs/drive.py", built.binaries / "accounts", **built.options)
        self.assertIn("ok     metrics and health", driven.stdout)

    def test_the_program_of_0_7_goes_on_with_its_stores_in_sqlite_and_postgresql(self):
        built = self.build(SEVENTH / "programs", "tills")
        built.options["env"]["CHECK_PORT"] = str(free_port())
        driven = run(sys.executable, SEVENTH / "programs/drive.py", built.binaries / "tills", **built.options)
        self.assertRegex(driven.stdout, "ok     PostgreSQL")

    def test_the_actors_of_0_6_chat(self):
        built = self.build(EXAMPLES if equals_example(SIXTH / "programs", "chat.cpp") else SIXTH / "programs", "chat")
        self.assertEqual(built.run("chat").stdout, "Hello\nBob has left\nAnyone?\n1 is listening\n")

    def test_the_files_that_were_added_since_0_4_are_still_installed(self):
        lists = (release / "programs/installed.txt" for release in (FOURTH, FIFTH, SIXTH))
        files = [file for each in lists for file in each.read_text().split()]
        self.assertEqual([file for file in files if not (PREFIX / file).exists()], [])

    def call_cluster(self, built):
        with subprocess.Popen([built.binaries / "cluster", "serve", "127.0.0.1:0"], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True, **built.options) as server:
            address = server.stdout.readline().split()[-1]
            self.assertIn("asks 5, and alice owes 5", built.run("cluster", "call", address).stdout)
            server.communicate("\n", MAX_SECONDS)

    def test_keyed_services_go_on_with_the_state_that_0_2_has_stored_in_sqlite(self):
        built = self.build(SECOND / "state", "state")
        self.assertEqual(built.run("state", "read", "sqlite", self.copy(SECOND / "state/state.sqlite")).stdout, "done\n")

    def test_a_postgresql_database_of_0_2_is_migrated_with_all_its_content(self):
        built = self.build(SECOND / "state", "state")
        address = self.enterContext(postgresql(SECOND / "state/postgresql.sql"))
        self.troupe("store", "migrate", "--set", "store.postgresql=" + address)
        self.assertEqual(built.run("state", "read", "postgresql", address).stdout, "done\n")

    def state_of_0_3(self, *arguments):
        self.assertEqual(self.build(THIRD / "state").run("state", *arguments).stdout, "done\n")

    def test_the_timers_of_keys_that_0_3_has_stored_in_sqlite_fire(self):
        self.state_of_0_3("read", "sqlite", self.copy(THIRD / "state/node.sqlite.xz"))

    def test_the_timers_of_keys_that_0_3_has_stored_in_postgresql_fire(self):
        with postgresql(self.copy(THIRD / "state/postgresql.sql.xz")) as address:
            self.state_of_0_3("read", "postgresql", address)

    def test_a_response_that_0_3_has_cached_in_redis_is_returned(self):
        with redis(self.copy(THIRD / "state/redis.rdb"), free_port()) as port:
            self.state_of_0_3("read", "redis", port)

    def test_a_program_of_0_3_calls_a_service_over_the_bridge(self):
        self.state_of_0_3("call", "bridge", free_port())


if __name__ == "__main__":
    unittest.main(verbosity=2)
