"""Nodes go on with what a cluster of 0.4 has left in its store, beside it, in its cache and in Kafka."""
import contextlib
import json
import unittest

import state_test
from programs import ROOT, Node, run, wait_for
from released_test import FOURTH
from servers import postgresql, psql

STATE = FOURTH / "state"
PYTHON_WITH_NUMPY = "/usr/bin/python3"
CLUSTER = "--cluster", "127.0.0.1:0"  # The name of a crash's note depends on it.


class WithState(state_test.WithState):
    state = STATE

    def configure(self, store):
        for file in STATE / "arrays.py", STATE / "weights.npy", FOURTH / "trees.txt", FOURTH / "listed.csv":
            self.copy(file)
        self.config = "--config", self.copy(STATE / "node.yaml"), "--set", store

    @contextlib.contextmanager
    def cluster(self, *options_of_hall):
        log = self.copy(FOURTH / "contacts.log")
        with Node(self.programs, "hall", *self.config, *CLUSTER, "--set", f"detection.logs=[{log.name}]",
                  *options_of_hall) as hall:
            with Node(self.programs, "yard", *self.config, *CLUSTER, "--join", hall.printed(r"--join (\S+)")) as yard:
                wait_for(lambda: hall.members_up() == yard.members_up() == {"hall", "yard"}, "each node sees both as up")
                yield hall, yard

    def wait_for_second_versions(self, node):
        wait_for(lambda: {service["active"] for service in node.get("/v1/services")["services"]} == {"2.0"},
                 "the versions from the registry are active")

    def findings(self):
        columns = "id", "project", "rule", "severity", "source", "count", "state"
        findings = json.loads(self.troupe("findings", "list", "--json", *self.config).stdout)
        return sorted([finding[name] for name in columns] for finding in findings)


def stories(node):
    return {host["host"]: host["signs"] for host in node.get("/v1/threats/hosts")["hosts"]}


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

    def test_the_note_of_a_crash_is_reported_and_then_removed(self):
        self.copy(STATE / "node.sqlite.xz")
        note, = map(self.copy, STATE.glob("node.sqlite.running-*"))
        self.configure("store.file=node.sqlite")
        with Node(self.programs, "yard", *self.config, *CLUSTER) as yard:
            self.assertIn("SIGSEGV", yard.printed("(restart_after_crash.*)"))
            yard.stop()
        self.assertFalse(note.exists())

    def check_postgresql(self, address):
        self.check("store.postgresql=" + address, lambda statement: psql(address, "-c", statement),
                   self.load("postgresql.json"))

    def check(self, store, execute, expected):
        self.configure(store)
        self.troupe("store", "migrate", *self.config)
        self.troupe("store", "check", *self.config)
        self.assertIn("intact", self.troupe("audit", "verify", *self.config).stdout)
        self.assertEqual(self.findings(), expected["findings"])
        holds = json.loads(self.troupe("privacy", "list", "--json", *self.config).stdout)["holds"]
        self.assert_kept(holds, expected["holds"])
        execute("UPDATE anomaly_series SET time_ms = 0")
        # A series that begins anew is saved after 100 readings. At this step, that is beyond the limit of `wait_for`.
        with self.cluster("--set", "anomalies.step=2s", "--set", "anomalies.save_every=1s") as (hall, yard):
            wait_for(lambda: execute("SELECT series FROM anomaly_series WHERE node = 'hall' AND time_ms > 0"),
                     "a series goes on from its stored state")
            # The store trusts a key, which makes signatures required for new versions.
            self.assert_kept(hall.get("/v1/models"), expected["models"] | {"requires_signatures": True})
            self.check_served_models(hall)
            self.check_served_models(yard)
            self.check_detection(hall, expected["stories"])
            hall.stop()
            self.assertNotRegex(hall.output(), "anomaly_state_unusable|_(partly|not)_restored")

    def check_served_models(self, node):
        self.wait_for_second_versions(node)
        trees = node.request("POST", "/v1/services/fraud", b"[[2000, 0.9]]", content_type="application/json")[2]
        self.assertEqual(json.loads(trees)["predictions"], [40])
        client = run(PYTHON_WITH_NUMPY, "-B", STATE / "arrays.py", node.url,
                     env={"PYTHONPATH": str(ROOT / "runtime/python")})
        self.assertEqual(client.stdout, "2.0 float32 [3.0, 10.0]\n")

    def check_detection(self, node, released_stories):
        """The node goes on behind the stored position in the log, so only the added line is an incident."""
        line = (FOURTH / "contacts.log").read_text().splitlines(True)[0]
        with (self.folder / "contacts.log").open("a") as log:
            log.write(line.replace('"10.0.0.1"', '"10.0.0.9"').replace("1767600001", "1767600009"))
        wait_for(lambda: "10.0.0.9" in str(node.get("/v1/threats")) and "10.0.0.9" in stories(node), "the line is read")
        self.assertEqual({incident["source"] for incident in node.get("/v1/threats")["incidents"]}, {"10.0.0.9"})
        self.assert_kept(stories(node), released_stories)


class Discovery(WithState):
    def test_a_cached_answer_with_a_digest_is_returned_unless_the_models_have_changed(self):
        self.check_cached_answer("digest")


class Kafka(state_test.Kafka):
    state = STATE


if __name__ == "__main__":
    unittest.main(verbosity=2)
