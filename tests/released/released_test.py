"""What releases have stored still opens."""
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
from programs import HERE, ROOT, Node, Programs, run, wait_for
from servers import postgresql, redis
from user_builds import BUILD, build

FIRST, SECOND, THIRD, FOURTH = HERE / "a11a076", HERE / "6f3ceb9", HERE / "8acc372", HERE / "00a7140"
FIFTH, SIXTH, SEVENTH = HERE / "5714fd0", HERE / "d250096", HERE / "19704dd"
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

    def two_ports(self):
        """Returns the first of two in a row, which the check of 0.2 needs. Both are reserved in the way of `free_port`."""
        while True:
            first = free_port()
            with contextlib.suppress(OSError, OverflowError):
                reservation = self.enterContext(socket.socket())
                reservation.bind(("127.0.0.1", first + 1))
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
    def check(self, release, **variables):
        variables["CHECK_PORT"] = str(self.two_ports())
        options = self.programs.options | {"env": self.programs.options["env"] | variables}
        self.assertRegex(run(release / "check", BUILD / "bin", **options).stdout, r"(?m)^(\d+) of \1 open")

    def test_the_files_of_0_2_pass_its_own_check(self):
        self.check(SECOND)

    def test_the_files_of_0_3_pass_its_own_check(self):
        self.check(THIRD)

    def test_the_files_of_0_4_pass_its_own_check(self):
        self.check(FOURTH)

    @unittest.skipUnless(Path("/usr/bin/python3").resolve().name == "python3.11",
                         "the deployed version of 0.5 has recorded Python 3.11")
    def test_the_files_of_0_5_pass_its_own_check(self):
        self.check(FIFTH, PATH="/usr/bin:" + os.environ["PATH"])

    def test_the_files_of_0_6_pass_its_own_check(self):
        self.check(SIXTH)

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
                    self.assertIn("an earlier release saved this replay", played.stderr)

    def test_the_labelled_messages_of_0_1_train_a_grammar(self):
        self.troupe("train", "grammar", "--made-up", "10", "--output", "own.model", FIRST / "labelled")
        self.assertTrue((self.folder / "own.model").read_text().startswith("troupe grammar model"))


class Sources(InFolder):
    """Programs open what no command reads. They are built against one installed copy."""

    def build(self, project, *targets):
        return Programs(build(project, *targets), self.folder)

    def drive(self, release, program):
        """Returns a line for each thing that the program has found in its store. The script fails unless all are right."""
        built = self.build(release / "programs", program)
        built.options["env"]["CHECK_PORT"] = str(free_port())
        return run(sys.executable, release / "programs/drive.py", built.binaries / program, **built.options).stdout

    def test_the_store_and_the_outbox_of_0_2_are_read_through_the_library(self):
        for name in ("filled.sqlite", "filled.outbox"):
            self.copy(SECOND / name)
        self.assertIn("ok     settings", self.build(SECOND / "programs", "stored_files").run("stored_files").stdout)

    def test_the_program_of_0_5_goes_on_with_all_that_waits_in_its_store(self):
        self.assertIn("ok     listed keys", self.drive(FIFTH, "ledger"))

    def test_the_program_of_0_6_goes_on_with_the_backlog_and_the_dead_letters_in_its_store(self):
        self.assertIn("ok     nothing is left", self.drive(SIXTH, "accounts"))

    def test_the_program_of_0_7_goes_on_with_its_stores_in_sqlite_and_postgresql(self):
        output = self.drive(SEVENTH, "tills")
        for store in ("SQLite", "PostgreSQL"):
            self.assertIn(f"ok     {store}: no dead letter, and no send is left", output)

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


if __name__ == "__main__":
    unittest.main(verbosity=2)
