"""Hosts in network namespaces on one bridge, a PostgreSQL server, and the nodes that run on the hosts."""
import collections
import glob
import math
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import threading
import time

DATABASE_ADDRESS = "10.77.0.254"
CALL_SECONDS = 1  # These two are as in test_node.cpp.
TARGETS = 32


def run(*command, **more):
    return subprocess.run([str(word) for word in command], check=True, stdout=subprocess.PIPE, text=True, **more).stdout


def wait_for(condition, goal):
    """Returns the time at which the condition was first seen to hold. The limit only keeps a trial from hanging."""
    limit = time.monotonic() + 120
    while not condition():
        if time.monotonic() > limit:
            raise TimeoutError(f"this never happened: {goal}")
        time.sleep(0.01)
    return time.monotonic()


def enter_own_namespaces():
    """Starts this program again with a network and processes of its own, so that all of them end with it."""
    if os.getpid() == 1:
        return
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"]
    if subprocess.run([*unshare, "ip", "tuntap", "add", "dev", "probe", "mode", "tap"], check=False).returncode != 0:
        print("skipped: only root can make the network namespaces and tap devices")
        sys.exit(77)
    os.execvp("unshare", [*unshare, sys.executable, "-B", *sys.argv])


class Host:
    def __init__(self, number, delay_ms=0):
        self.address = f"10.77.0.{number}"
        self.holder = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.holder.stdout.readline()
        self.enter = ["nsenter", "--net", "--target", str(self.holder.pid)]
        outer, inner = f"outer{number}", f"inner{number}"
        if delay_ms:
            self.wire = subprocess.Popen(f"dpipe vde_plug tap://{outer} = wirefilter -d {delay_ms} = vde_plug tap://{inner}".split(),
                                         stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            wait_for(lambda: all(name in run("ip", "link") for name in (outer, inner)), "the wire has both ends")
        else:
            run("ip", "link", "add", "name", outer, "type", "veth", "peer", "name", inner)
        run("ip", "link", "set", inner, "netns", self.holder.pid)
        run("ip", "link", "set", outer, "master", "switch", "up")
        run(*self.enter, "ip", "-batch", "-", input=f"link set lo up\naddress add {self.address}/24 dev {inner}\nlink set {inner} up\n")

    def drop(self, *matches):
        """Drops the arriving packets that match. A sender would notice a rule of its own."""
        rules = "".join(f"{match} counter drop; " for match in matches)
        run(*self.enter, "nft", "-f", "-", input=f"flush ruleset\ntable ip faults {{ chain input {{ type filter hook input priority 0; {rules}}}; }}\n")

    def drop_from(self, addresses):
        self.drop(*(f"ip saddr {address}" for address in addresses))

    def dropped_packets(self):
        return int(run(*self.enter, "nft", "list", "ruleset").split("packets")[1].split()[0])


class Database:
    URL = f"postgresql://troupe@{DATABASE_ADDRESS}/postgres"

    def __init__(self, folder):
        self.programs = pathlib.Path(max(glob.glob("/usr/lib/postgresql/*/bin")))
        folder.mkdir()
        shutil.chown(folder, "nobody")
        run(self.programs / "initdb", "--no-sync", "--auth=trust", "--no-locale", "-U", "troupe", folder, user="nobody", cwd=folder)
        (folder / "pg_hba.conf").write_text("host all,replication all 10.77.0.0/24 trust\n")
        self.folder, self.standby = folder, folder.with_name("standby")
        self.start(folder, 5432)

    def control(self, folder, *words):
        run(self.programs / "pg_ctl", "-D", folder, "-l", folder / "log", *words, user="nobody", cwd=folder)

    def start(self, folder, port):
        self.control(folder, "-o", f"-h {DATABASE_ADDRESS} -p {port} -k ''", "start")

    def add_standby(self, is_synchronous):
        """Returns the URL of both servers."""
        self.standby.mkdir(0o700)
        shutil.chown(self.standby, "nobody")
        run(self.programs / "pg_basebackup", "-RN", "-c", "fast", "-d", self.URL, "-D", ".", user="nobody", cwd=self.standby)
        self.start(self.standby, 5433)
        if is_synchronous:
            self.query("ALTER SYSTEM SET synchronous_standby_names = '*'")
            self.control(self.folder, "reload")
        state = "sync" if is_synchronous else "async"
        wait_for(lambda: self.query("SELECT sync_state FROM pg_stat_replication") == state, "the standby follows")
        return f"postgresql://troupe@{DATABASE_ADDRESS}:5432,{DATABASE_ADDRESS}:5433/postgres"

    def fail_over(self, lag_seconds=4):
        """The standby never gets the last seconds of the primary. By default they are more than `store.timeout`."""
        self.control(self.standby, "stop")
        time.sleep(lag_seconds)
        self.control(self.folder, "-m", "immediate", "stop")
        self.folder = self.standby
        self.start(self.folder, 5433)
        self.control(self.folder, "promote")

    def record_writes(self, troupe):
        """A trigger records each write that the database accepts."""
        run(troupe, "store", "migrate", "--set", f"store.postgresql={self.URL}")
        self.query("""
            CREATE TABLE history (position BIGSERIAL, lease TEXT, value BYTEA, fencing BIGINT, time TIMESTAMPTZ);
            CREATE FUNCTION record() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
              INSERT INTO history VALUES (DEFAULT, NEW.lease, NEW.value, NEW.fencing, clock_timestamp()); RETURN NEW; END $$;
            CREATE TRIGGER record AFTER INSERT OR UPDATE ON troupe_values FOR EACH ROW EXECUTE FUNCTION record()""")

    def query(self, statement):
        return run(self.programs / "psql", "-XAtq", "-c", statement, self.URL).strip()

    def clear(self):
        self.query("SET client_min_messages = warning; DROP SCHEMA public CASCADE; CREATE SCHEMA public")

    def check_writers(self):
        """Returns the number of writes, of changes of the owner, and of writes that a former or second owner has made."""
        return [int(number) for number in self.query("""
            SELECT count(*), count(*) FILTER (WHERE fencing > earlier_fencing), count(*) FILTER (WHERE fencing < earlier_fencing
              OR (lease = 'singleton' AND fencing = earlier_fencing AND value != earlier_value))
            FROM (SELECT *, lag(fencing) OVER by_time AS earlier_fencing, lag(value) OVER by_time AS earlier_value
                  FROM history WINDOW by_time AS (PARTITION BY lease ORDER BY time, position)) AS writes""").split("|")]

    def stop(self):
        self.control(self.folder, "-m", "fast", "stop")


class Node:
    """One process of cluster_test_node, and what it has printed."""

    def __init__(self, name, host, command):
        self.name, self.host = name, host
        self.states, self.incarnations, self.is_partitioned = {}, {}, False
        self.seen_down = set()
        self.open_calls = {}
        self.succeeded = {}  # For each service and key, this has the beginning of the last call that succeeded.
        self.counts = []
        self.totals = collections.Counter()
        self.errors = collections.Counter()
        self.latest_reply = (0, 0, "")  # It has the seconds after the deadline, the time, and what it was.
        self.pauses = []
        self.reports = {}
        self.process = subprocess.Popen([*host.enter, *command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            kind, moment, *words = line.split()
            self.totals[kind] += 1
            if kind == "call":
                self.open_calls[words[0]] = (float(moment), (words[1], words[2]))
            elif kind == "reply":
                self.read_reply(float(moment), *words)
            elif kind == "view":
                members = [word.split("=") for word in words[1:]]
                self.is_partitioned = words[0] == "partitioned"
                self.incarnations = {name: number for name, state, number in members if state == "up"}
                self.states = {name: state for name, state, _ in members}
                self.seen_down |= {(name, number) for name, state, number in members if state == "down"}
            else:
                self.reports[kind] = [int(word) for word in words]
        self.process.stdout.close()

    def deadline_of(self, began):
        """A process that is stopped cannot answer itself, so its pauses do not count."""
        deadline = began + CALL_SECONDS
        for start, end in self.pauses:
            if start < deadline + 0.1 and end > began:
                deadline += end - start
        return deadline

    def read_reply(self, moment, call, code, *words):
        if call not in self.open_calls:
            self.totals["second reply"] += 1
            return
        began, target = self.open_calls.pop(call)
        self.latest_reply = max(self.latest_reply, (moment - self.deadline_of(began), moment, f"{self.name}, {target[0]}, {code}"))
        if code != "ok":
            self.errors[f"{target[0]} {code}"] += 1
            return
        self.succeeded[target] = max(began, self.succeeded.get(target, 0))
        if target[0].startswith("in-"):
            self.counts.append((*target, int(words[0])))

    def has_all_served_since(self, moment):
        return sum(began > moment for began in list(self.succeeded.values())) == TARGETS

    def ask(self, kind, *words):
        self.reports.pop(kind, None)
        print(kind, *words, file=self.process.stdin)
        while kind not in self.reports and self.process.poll() is None:
            time.sleep(0.01)
        return self.reports[kind]

    def pause(self):
        self.pauses.append((time.monotonic(), math.inf))
        self.process.send_signal(signal.SIGSTOP)

    def resume(self):
        self.process.send_signal(signal.SIGCONT)
        self.pauses[-1] = (self.pauses[-1][0], time.monotonic())

    def kill(self):
        """Calls that still had time end with their caller."""
        moment = time.monotonic()
        self.process.kill()
        self.stop(expected_code=-signal.SIGKILL)
        self.open_calls = {call: entry for call, entry in self.open_calls.items() if self.deadline_of(entry[0]) + 1 < moment}

    def stop(self, expected_code=0):
        """Returns how long that took."""
        began = time.monotonic()
        self.process.stdin.close()
        self.totals["crash"] += self.process.wait(60) != expected_code
        self.reader.join()
        return time.monotonic() - began


class Testbed:
    def __init__(self, folder, programs):
        self.folder, self.programs = folder, programs
        os.environ["XDG_STATE_HOME"] = str(folder)
        run("ip", "-batch", "-", input="link set lo up\nlink add name switch address 02:00:00:00:00:01 type bridge\n"
                                       f"address add {DATABASE_ADDRESS}/24 dev switch\nlink set switch up\n")
        self.database = Database(folder / "database")
        self.all_nodes = []

    def settings_of(self, name, host, seeds):
        run(self.programs / "troupe", "cluster", "certs", name, "--to", self.folder)
        return {
            "node.name": name, "log.file": self.folder / f"{name}.log", "log.waiting_lines": 256,
            "cluster.listen": f"{host.address}:7000", "cluster.join": ",".join(f"{seed.address}:7000" for seed in seeds),
            "cluster.certificate_file": self.folder / f"{name}.pem", "cluster.key_file": self.folder / f"{name}.key",
            "cluster.ca_file": self.folder / "ca.pem", "store.postgresql": Database.URL, "store.file": self.folder / name}

    def start(self, name, host, seeds):
        settings = self.settings_of(name, host, seeds)
        node = Node(name, host, [self.programs / "cluster_test_node", *(f"{key}={value}" for key, value in settings.items())])
        self.all_nodes.append(node)
        return node

    def start_cluster(self, size, delay_ms=0):
        """The packets of the last host take `delay_ms` in each direction."""
        self.database.record_writes(self.programs / "troupe")
        hosts = [Host(number, delay_ms if number == size else 0) for number in range(1, size + 1)]
        nodes = [self.start(f"node-{number}", host, hosts) for number, host in enumerate(hosts, 1)]
        wait_until_served(nodes, wait_for(lambda: agree(nodes), "the nodes agree"))
        return nodes


def agree(nodes):
    first = nodes[0].incarnations
    return set(first) == {node.name for node in nodes} and all(node.incarnations == first and not node.is_partitioned for node in nodes)


def wait_until_served(nodes, since):
    return wait_for(lambda: all(node.has_all_served_since(since) for node in nodes), "each service and key is served")
