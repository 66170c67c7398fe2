"""A node goes on with what a node of 0.3 has left in its store, in its cache and in Kafka."""
import contextlib
import ctypes
import hashlib
import json
import re
import sqlite3
import struct
import time
import unittest

from programs import Node, wait_for
from released_test import SECOND, THIRD, InFolder, formats_in
from saved_topics import ALERTS, DEAD_LETTERS, INPUT, Topics
from servers import postgresql, psql, webhook

STATE = THIRD / "state"


def known_part(value, released):
    """Leaves out the members that later releases have added to objects."""
    if isinstance(value, dict) and isinstance(released, dict):
        return {key: known_part(member, released[key]) for key, member in value.items() if key in released}
    if isinstance(value, list) and isinstance(released, list) and len(value) == len(released):
        return list(map(known_part, value, released))
    return value


def written_now(page):
    """Gives a page of saved answers the present time and no boot id, so that its entries have not expired."""
    header = page[:24] + bytes(24) + struct.pack("<q", time.time_ns())
    checksum = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    checksum.restype = ctypes.c_uint64
    return header + struct.pack("<Q", checksum(header, ctypes.c_size_t(len(header)))) + page[64:]


def total(node, series):
    return sum(map(float, re.findall(rf"^{series}.* (\S+)$", node.request("GET", "/metrics")[2], re.MULTILINE)))


class WithState(InFolder):
    state = STATE

    def load(self, name):
        return json.loads(self.copy(self.state / name).read_text())

    def assert_kept(self, value, released):
        self.assertEqual(known_part(value, released), released)

    def execute_in_sqlite(self, statement):
        with contextlib.closing(sqlite3.connect(self.folder / "node.sqlite")) as store, store:
            return "".join(row[0] for row in store.execute(statement))

    def check_cached_answer(self, name):
        page = (self.state / "answers.cache").read_bytes()
        self.assertIn(b"TRPE\6\0\0\0", page)
        (self.folder / "answers.cache").write_bytes(written_now(page))
        with Node(self.programs, "hall", "--warm-from", "answers.cache", "--set", "cache.warm_time=1m") as node:
            wait_for(lambda: total(node, r"\w+_warmed_total"), "the page is read")
            if total(node, r'\w+_warmed_total.*"another_model"'):
                self.skipTest("the answer was decoded, but belongs to other models")
            result = json.loads(node.discover(self.state / f"{name}.pcap", "accurate")[2])["results"][0]["result"]
        self.assertTrue(result["from_cache"])
        released = self.load(f"{name}.json.xz")["results"][0]["result"]
        for part in "statistics", "format", "parse", "classification", "validation":
            self.assert_kept(result[part], released[part])


class Stores(WithState):
    def test_sqlite_opens_whole(self):
        self.copy(STATE / "node.sqlite.xz")
        self.check("store.file=node.sqlite", self.execute_in_sqlite, self.load("sqlite.json"))

    def test_postgresql_opens_whole(self):
        with postgresql(self.copy(STATE / "postgresql.sql.xz")) as address:
            self.check_postgresql(address)

    def test_a_backup_of_postgresql_is_restored_whole(self):
        backup = self.copy(STATE / "postgresql.backup.xz")
        with postgresql() as address:
            self.troupe("store", "restore", backup, "--set", "store.postgresql=" + address)
            self.check_postgresql(address)

    def check_postgresql(self, address):
        self.check("store.postgresql=" + address, lambda statement: psql(address, "-c", statement),
                   self.load("postgresql.json"))

    def check(self, store, execute, expected):
        self.copy(STATE / "made-up-key.txt").chmod(0o600)
        self.config = ("--config", self.copy(STATE / "node.yaml"), "--set", store)
        silences = self.postpone_expiry(execute)
        self.troupe("store", "migrate", *self.config)
        self.troupe("store", "check", *self.config)
        self.assertIn("intact", self.troupe("audit", "verify", *self.config).stdout)
        with webhook(self.folder / "hook-url", 200) as notifications:
            with Node(self.programs, "hall", *self.config, "--set", "detection.netflow=0",
                      "--set", "retraining.key_file=retraining.key") as node:
                for path, response in expected["responses"].items():
                    self.assert_kept(node.get(path), response)
                self.assertRegex(self.troupe("models", "verify", "--node", node.url).stdout, r"(?s)ddos.*forest")
                wait_for(lambda: notifications, "the waiting notification is sent")
                self.assert_kept(notifications[0], expected["notification"])
                self.check_silences(node, silences)
                self.check_forest(node, expected["forest"])
                self.check_training_example(node)
                node.stop()  # An erasure would wait for a node that was killed.
        self.check_findings()
        self.check_pseudonyms(expected["pseudonyms"])

    def postpone_expiry(self, execute):
        """Silences and notifications expire, so their times are moved in the copy. Returns the silences."""
        now_ms = time.time_ns() // 1_000_000
        execute(f"UPDATE alert_outbox SET time_ms = {now_ms}")
        silences = json.loads(execute("SELECT record FROM alert_ledger"))["silences"]
        for hours, silence in enumerate(silences, 1):
            silence["until_ms"] = now_ms + hours * 3_600_000
            execute(f"UPDATE alert_ledger SET record = replace(record, '{silence.pop('until')}', '{silence['until_ms']}')")
        return silences

    def check_silences(self, node, silences):
        wait_for(lambda: node.get("/v1/alerts")["silences"], "the silences are read")
        report = node.get("/v1/alerts")
        self.assert_kept(report["silences"], silences)
        self.assertEqual([alert["muted_by"] for alert in report["alerts"] if alert["rule"] == "large_process"],
                         ["silence " + silences[0]["id"]])

    def check_forest(self, node, digest):
        wait_for(lambda: node.request("GET", "/v1/threats/forest")[0] == 200, "the forest is read")
        self.assertEqual(hashlib.sha256(node.request("GET", "/v1/threats/forest", decodes=False)[2]).hexdigest(), digest)
        self.assertNotIn("fitted anew", node.request("GET", "/health")[2])

    def check_training_example(self, node):
        """The store trusts a key, so the job needs one too."""
        self.troupe("models", "keygen", "retraining")
        self.troupe("models", "trust", "retraining.pub", "--node", node.url)
        output = " ".join(self.troupe("jobs", "run", "retraining", "--node", node.url).stdout.split())
        self.assertIn("taught 1", output)
        version = re.search(r"configured\+feedback\.\w+", output)[0]
        self.troupe("models", "export", "classifier", version, "taught", "--node", node.url)
        self.assertIn("Meter", self.troupe("classify", "--names", "taught/names.model", SECOND / "device.pcap").stdout)

    def findings(self, *options):
        return json.loads(self.troupe("findings", "list", "--json", *options, *self.config).stdout)

    def check_findings(self):
        columns = "id", "project", "rule", "severity", "source", "count", "state"
        rows = sorted([finding[name] for name in columns] for finding in self.findings() if finding["project"] != "masked")
        self.assertEqual(rows, json.loads((THIRD / "expected.json").read_text())["store: findings"])

    def check_pseudonyms(self, pseudonyms):
        for address, pseudonym in pseudonyms.items():
            self.assertEqual(self.troupe("privacy", "pseudonym", address, *self.config).stdout.strip(), pseudonym)
            self.assertIn("A scan by ip-", self.troupe("privacy", "export", address, *self.config).stdout)
        self.troupe("findings", "import", STATE / "addresses.jsonl", "--again", "--project", "masked", *self.config)
        self.assert_kept(self.findings("--project", "masked"), [{"source": pseudonyms["192.0.2.7"], "count": 2}])
        hold, = json.loads(self.troupe("privacy", "list", "--json", *self.config).stdout)["holds"]
        self.troupe("privacy", "release", hold["id"], *self.config)
        self.troupe("privacy", "erase", "192.0.2.7", "--reason", "ticket 2", *self.config)
        self.assertNotIn(pseudonyms["192.0.2.7"], str(self.findings()))


class Discovery(WithState):
    def test_a_format_of_version_3_keeps_its_identity_and_its_checksum(self):
        stored = self.copy(STATE / "nibbles.json.xz")
        self.assertEqual(formats_in(stored.read_text())[0]["file_version"], 3)
        refined = self.discover("--refine", stored, STATE / "nibbles.pcap").stdout
        self.assertIn("sum of nibbles", refined)
        (self.folder / "refined.json").write_text(refined)
        self.assertIn("the same", self.troupe("diff", stored, "refined.json").stdout)

    def test_a_cached_answer_of_version_6_is_returned_unless_the_models_have_changed(self):
        self.check_cached_answer("nibbles")


class Kafka(WithState):
    def test_a_node_replays_from_the_commit_finishes_a_scan_and_repeats_no_output(self):
        saved = self.load("kafka.json.xz")
        end = len(saved[INPUT]) + len(saved["later"])
        with Topics() as topics:
            topics.restore(saved)
            topics.append(INPUT, saved["later"])
            with Node(self.programs, "hall", *topics.node_arguments()) as node:
                wait_for(lambda: str(end) in topics.commit()["metadata"].split(), "all records are processed")
                wait_for(lambda: total(node, "troupe_kafka_records_total") == end - saved["commit"]["offset"],
                         "exactly the records behind the commit are counted")
            self.assertEqual([record.key for record in topics.records(ALERTS)], [b"10.1.0.1", b"10.1.0.2"])
            self.assertEqual(len(topics.records(DEAD_LETTERS)), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
