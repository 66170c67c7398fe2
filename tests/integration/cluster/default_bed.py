"""The testbed of `key_trials.py --defaults`: members on loopback, without TLS, that name no store."""
import contextlib
import os
import sqlite3
import tempfile
import types

from testbed import run, wait_for


class SharedFile:
    """The default store of all programs of 0.7.0, in a state folder of its own. It stands in for `Database`."""

    def __init__(self, home):
        self.home, self.path = home, home / "troupe/store.sqlite"
        home.mkdir(0o700)
        os.environ["XDG_STATE_HOME"] = str(home)

    def is_taken_over(self):
        """It reads the logs, since a connection to the file would prevent the takeover."""
        return any(b"store_taken_over" in log.read_bytes() for log in self.home.glob("*.log"))

    def check(self, report):
        """No member may run meanwhile."""
        stores = sorted(str(path.relative_to(self.home)) for path in self.home.rglob("store.sqlite"))
        report.check(stores == ["troupe/store.sqlite"], f"the members have used these stores: {stores}")
        with contextlib.closing(sqlite3.connect(f"{self.path.as_uri()}?mode=ro", uri=True)) as connection:
            (integrity,) = connection.execute("PRAGMA integrity_check").fetchone()
            (rows,) = connection.execute("SELECT count(*) FROM troupe_values").fetchone()
        report.check(integrity == "ok" and rows > 0, f"the shared file has {rows} values, and its integrity is {integrity}")

    def clear(self):
        """The former folder stays beside the new one, with its logs."""
        self.home.rename(tempfile.mkdtemp(prefix="earlier-", dir=self.home.parent))
        self.home.mkdir(0o700)

    def stop(self):
        """There is no server."""


class DefaultBed:
    def __init__(self, folder, programs):
        self.folder, self.programs = folder, programs
        self.database = SharedFile(self.folder / "state")
        self.hosts = [types.SimpleNamespace(endpoint=f"127.0.0.1:{7000 + index}", enter=[]) for index in range(3)]
        run("ip", "link", "set", "lo", "up")

    def settings_of(self, name, host, seeds):
        return {"node.name": name, "log.file": self.database.home / f"{name}.log",
                "cluster.listen": host.endpoint, "cluster.join": ",".join(seed.endpoint for seed in seeds)}

    def reopen(self, cluster, old_node, mode, is_whole, report):
        """Starts the stopped cluster with this tree, and then with the old release. Each has only the file to go by."""
        self.database.check(report)
        cluster.start(0, recovery=mode)  # Only a process that is alone with the file takes it over.
        wait_for(self.database.is_taken_over, "the new release takes the shared file over")
        for index in 1, 2:
            cluster.start(index, recovery=mode)
        cluster.wait_until_ready()
        report.check(is_whole(), "the new release finds all data in the shared file")
        later = cluster.call_each("accounts", {f"later-{number}": number + 1 for number in range(50)})
        cluster.stop_all()
        cluster.start_all(old_node, mode)
        report.check(is_whole(), "the old release finds all data in the file that the new one has taken over")
        lost = cluster.count_differences("accounts", later)
        report.check(lost == 0, f"it misses {lost} of {len(later)} states that were written after the takeover")
        cluster.stop_all()
        self.database.check(report)
