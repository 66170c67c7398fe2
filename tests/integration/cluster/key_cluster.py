"""Three processes of key_test_node, and clients that record their history."""
import collections
import concurrent.futures
import contextlib
import itertools
import queue
import random
import re
import signal
import subprocess
import threading
import time

from testbed import run, wait_for


class Member:
    def __init__(self, host, command, settings):
        self.host, self.http_port = host, settings["http.port"]
        self.open_calls, self.numbers, self.items = {}, itertools.count(), 0
        self.lock = threading.Lock()
        self.process = subprocess.Popen([*host.enter, *command, *(f"{key}={value}" for key, value in settings.items())],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            if line == "item\n":
                self.items += 1
            else:
                number, state, text = line.rstrip("\n").split(" ", 2)
                key, responses = self.open_calls.pop(int(number))
                responses.put((key, state == "done", text))

    def call(self, service, amounts, deadline_ms, identity="-"):
        """Sends each key its amount, all at once. Returns the outcomes by key, and the reasons of the failures."""
        return self.call_all(service, {key: (key, amount, identity) for key, amount in amounts.items()}, deadline_ms)

    def call_all(self, service, calls, deadline_ms):
        """The same for calls with any names. Each is a key, an amount and an identity."""
        responses, outcomes, reasons = queue.SimpleQueue(), {}, []
        with self.lock, contextlib.suppress(BrokenPipeError):
            if self.process.stdin.closed:
                return {}, ["the process has ended"]
            for (name, (key, amount, identity)), number in zip(calls.items(), self.numbers):
                self.open_calls[number] = name, responses
                self.process.stdin.write(f"{number} {service} {key} {amount} {deadline_ms} {identity}\n")
            self.process.stdin.flush()
        for _ in calls:
            try:
                key, is_done, text = responses.get(timeout=deadline_ms / 1000 + 0.5)
            except queue.Empty:
                return outcomes, [*reasons, "the process does not respond"]
            if is_done:
                outcomes[key] = text
            else:
                reasons.append(text)
        return outcomes, reasons

    def probe(self, path):
        """Returns the body, which is empty after an error. It pauses first, since it is polled."""
        time.sleep(0.2)
        assert self.process.poll() is None, "a member has ended by itself"
        command = ["curl", "-sf", "--noproxy", "*", "-m", "5", f"http://127.0.0.1:{self.http_port}{path}"]
        return subprocess.run([*self.host.enter, *command], stdout=subprocess.PIPE, text=True, check=False).stdout

    def is_ready(self):
        return bool(self.probe("/health/ready"))

    def has_one_partition(self):
        return re.search(r"^troupe_kafka_partitions\S* 1$", self.probe("/metrics"), re.MULTILINE)

    def stop(self, expected_code=0):
        """Returns how long that took."""
        began = time.monotonic()
        with self.lock, contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()
        assert self.process.wait(600) == expected_code, f"a member has ended with {self.process.returncode}"
        self.reader.join()
        return time.monotonic() - began

    def kill(self):
        self.process.kill()
        self.stop(-signal.SIGKILL)


class Cluster:
    def __init__(self, bed, hosts, settings_of=lambda index: {}):
        self.program, self.hosts = bed.programs / "key_test_node", hosts
        self.settings = [bed.settings_of(f"node-{index}", host, hosts) | {"http.enabled": "true", "http.port": 8080 + index}
                         | settings_of(index) for index, host in enumerate(hosts)]
        self.members = {}

    def start(self, index, program=None, recovery="empty"):
        self.members[index] = Member(self.hosts[index], [program or self.program, recovery], self.settings[index])

    def start_all(self, program=None, recovery="empty"):
        for index in range(len(self.hosts)):
            self.start(index, program, recovery)
        self.wait_until_ready()

    def wait_until_ready(self):
        for member in self.members.values():
            wait_for(member.is_ready, "each member is ready")

    def stop_all(self):
        for member in self.members.values():
            member.stop()

    def replace(self, index, recovery="empty", program=None):
        """One step of a rolling restart. Returns how long the stop took."""
        seconds = self.members[index].stop()
        self.start(index, program, recovery)
        wait_for(self.members[index].is_ready, "the new member is ready")
        return seconds

    def call_each(self, service, amounts):
        """Returns the numbers that the keys respond with. Only reads are repeated."""
        entries, numbers = iter(amounts.items()), {}
        while batch := dict(itertools.islice(entries, 200)):
            limit = time.monotonic() + 120
            while batch:
                outcomes, reasons = random.choice(self.members).call(service, batch, 30_000)
                numbers.update((key, int(text)) for key, text in outcomes.items())
                batch = {key: amount for key, amount in batch.items() if key not in outcomes}
                assert not any(batch.values()) and time.monotonic() < limit, collections.Counter(reasons)
                time.sleep(0.2 if batch else 0)
        return numbers

    def count_differences(self, service, expected):
        return len(self.call_each(service, dict.fromkeys(expected, 0)).items() - expected.items())


class Deposits:
    """While it is entered, a client adds to entities in memory, and repeats nothing. At its end all of them are read.

    Each deposit has an octal digit of its key's balance to itself, so one with an unknown outcome cannot hide a loss."""
    KEYS, DIGITS = 10, 20

    def __init__(self, cluster, report):
        self.cluster, self.report = cluster, report
        self.confirmed, self.ending = [], threading.Event()

    def __enter__(self):
        self.task = concurrent.futures.ThreadPoolExecutor(1).submit(self.work, random.Random(random.random()))
        return self

    def __exit__(self, failure, *_):
        self.ending.set()
        if failure:
            return
        self.task.result()
        balances = self.cluster.call_each("carts", {key: 0 for key, _ in self.confirmed})
        effects = [balances[key] // amount % 8 for key, amount in self.confirmed]
        # A repetition is no failure, since members of 0.7.0 repeat a call whose node is lost.
        lost, repeated = effects.count(0), sum(count > 1 for count in effects)
        self.report.check(bool(effects) and lost == 0,
                          f"{lost} of {len(effects)} confirmed changes in memory are lost; {repeated} were repeated")

    def work(self, rng):
        for turn in itertools.count():
            if self.ending.wait(0.2):
                return
            generation, digit = divmod(turn, self.DIGITS)
            amounts = {f"basket-{generation}-{number}": 8 ** digit for number in range(self.KEYS)}
            outcomes, _ = rng.choice(self.cluster.members).call("carts", amounts, 2000)
            self.confirmed += [(key, amounts[key]) for key, text in outcomes.items() if text.isdigit()]


class Clients:
    """While it is entered, eight clients deposit, withdraw and read. At its end all accounts are read."""
    COUNT = 8
    KEYS = [f"account-{number}" for number in range(12)]

    def __init__(self, cluster, retries=True, sends_identities=True):
        self.cluster, self.retries, self.sends_identities = cluster, retries, sends_identities
        self.history, self.totals = [], collections.Counter()
        self.lock, self.ending = threading.Lock(), threading.Event()
        self.pool = concurrent.futures.ThreadPoolExecutor(self.COUNT)

    def __enter__(self):
        self.tasks = [self.pool.submit(self.work, random.Random(random.random())) for _ in range(self.COUNT)]
        return self

    def __exit__(self, failure, *_):
        self.ending.set()
        if failure:
            return
        for task in self.tasks:
            task.result()
        for key in self.KEYS:
            self.book(key, 0, random)

    def work(self, rng):
        while not self.ending.wait(rng.uniform(0, 0.6)):
            self.book(rng.choice(self.KEYS), rng.randint(-5, 4), rng)

    def record(self, total, event=""):
        with self.lock:
            self.history.append(event)
            self.totals[total] += 1
            return self.totals[total] - 1

    def book(self, key, amount, rng):
        call = self.record("operations", f"begin {key} {amount}\n")
        limit = time.monotonic() + 120
        while True:
            deadline_ms = rng.randint(1, 10) if self.retries and rng.random() < 0.1 else 2000  # It may end amid the commit.
            member = rng.choice(self.cluster.members)
            outcomes, reasons = member.call("accounts", {key: amount}, deadline_ms, call if self.sends_identities else "-")
            if outcomes:
                self.record("responses" if outcomes[key].isdigit() else "refusals", f"end {call} {outcomes[key]}\n")
                return
            self.record("failed attempts")
            if amount and not self.retries and reasons != ["the process has ended"]:
                self.record("unknown outcomes")
                return
            assert time.monotonic() < limit, f"{key} has not responded for two minutes: {reasons}"
            time.sleep(0.1)

    def wait_for_responses(self, count):
        goal = self.totals["responses"] + count
        wait_for(lambda: self.totals["responses"] >= goal, "the clients are served")

    def verdict(self):
        return run(self.cluster.program, "check", input="".join(self.history)).strip()
