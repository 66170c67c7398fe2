"""bank_processes.py PROGRAM [SECONDS]: docs/examples/bank.cpp on three processes with PostgreSQL, with kills and pauses."""
import collections
import contextlib
import itertools
import json
import random
import re
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "released"))
from programs import wait_for  # noqa: E402
from servers import postgresql  # noqa: E402

ACCOUNTS = "abcdefghijkl"


class Branch:
    """One node, across its restarts."""

    def __init__(self, program, home, address, seeds, database):
        self.command = [program, home.with_suffix(".yaml")]
        self.command[1].write_text(json.dumps({
            "node": {"name": home.name}, "log": {"level": "error"}, "cluster": {"listen": address, "join": ",".join(seeds)},
            "store": {"postgresql": database, "file": str(home)}}))
        self.start()

    def start(self):
        self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)

    def kill(self):
        self.process.kill()
        assert self.process.wait() == -signal.SIGKILL, f"a node has ended by itself with {self.process.returncode}"

    def ask(self, line):
        """Returns an empty text if the node is down."""
        process = self.process
        try:
            process.stdin.write(f"{line}\n".encode())
        except BrokenPipeError:
            return ""
        return process.stdout.readline().decode()


class Customers:
    """A transfer without a decision is repeated with the same id, at any branch."""

    def __init__(self):
        self.ids, self.open, self.entries, self.failures = itertools.count(), collections.deque(), [], []
        self.closing = threading.Event()

    def submit(self, branch, transfer):
        payer, payee, amount, number = transfer
        response = branch.ask(f"{payer} {payee} {amount} {number}")
        if response.startswith("ok"):
            self.entries.extend([(payer, f"{number}:-{amount}"), (payee, f"{number}:{amount}")])
        elif response != "error not covered\n":
            self.failures.append(response)
            self.open.append(transfer)

    def visit(self, branch):
        while not self.closing.wait(0.02):
            try:
                transfer = self.open.popleft()
            except IndexError:
                transfer = (*random.sample(ACCOUNTS, 2), random.randint(1, 200), next(self.ids))
            self.submit(branch, transfer)

    def repeat_open(self, branch):
        if self.open:
            self.submit(branch, self.open.popleft())
        return not self.open

    def books_agree(self, branch):
        states = {name: branch.ask(name) for name in ACCOUNTS}
        found = collections.Counter((name, entry) for name in ACCOUNTS
                                    for entry in re.findall(r'statement: "(.*?)"', states[name]))
        expected = collections.Counter(self.entries)
        assert not found - expected, f"booked too often: {found - expected}"
        total = sum(map(int, re.findall(r"balance: (-?\d+)", "".join(states.values()))))
        return found == expected and total == 1000 * len(ACCOUNTS)


def disturb(branches, seconds):
    """The long faults make the keys move. Returns the number of each kind."""
    faults, end = collections.Counter(), time.monotonic() + seconds
    for kind, length in itertools.cycle((("kills", 0), ("pauses", 6), ("kills", 4), ("kills", 0), ("pauses", 1.5))):
        time.sleep(random.uniform(2, 4))
        if time.monotonic() > end:
            return dict(faults)
        branch = random.choice(branches)
        faults[kind] += 1
        if kind == "kills":
            branch.kill()
            time.sleep(length)
            branch.start()
        else:
            branch.process.send_signal(signal.SIGSTOP)
            time.sleep(length)
            branch.process.send_signal(signal.SIGCONT)


def free_addresses(count):
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{bound.getsockname()[1]}" for bound in sockets]


def main(program, seconds=60):
    customers, seeds, branches = Customers(), free_addresses(3), []
    with postgresql() as database, tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(3) as threads, \
            contextlib.ExitStack() as stack:
        stack.callback(customers.closing.set)
        for number, address in enumerate(seeds, 1):
            branches.append(Branch(program, Path(folder) / f"n{number}", address, seeds, database))
            stack.callback(branches[-1].kill)
        wait_for(lambda: all(map(customers.books_agree, branches)), "all nodes serve")
        visits = [threads.submit(customers.visit, branch) for branch in branches]
        faults = disturb(branches, float(seconds))
        customers.closing.set()
        for visit in visits:
            visit.result(60)
        wait_for(lambda: customers.repeat_open(branches[0]), "each transfer gets a decision")
        wait_for(lambda: all(map(customers.books_agree, branches)), "each transfer has happened, and the total is unchanged")
    assert len(customers.entries) > 2 * float(seconds), "too few transfers have succeeded to show anything"
    print(f"{len(customers.entries) // 2} transfers have happened once, with {len(customers.failures)} repeats and {faults}")


if __name__ == "__main__":
    main(*sys.argv[1:])
