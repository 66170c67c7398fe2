#!/usr/bin/env python3
"""Tries clusters of real processes under load: in network namespaces, with TLS and PostgreSQL. It needs root.

  ./dev cluster faults --nodes 5 --rounds 100    SIGKILL, SIGSTOP, and three kinds of partition (12 minutes)
  ./dev cluster lossy --nodes 5 --minutes 30     5 % loss and pauses of 2 s must evict nobody
  ./dev cluster churn --joins 1000               nodes join and leave; the others must not leak or lose anything
  ./dev cluster soak --megabytes 1000            two nodes send each other small and large messages

The exit code is 1 if a line says FAIL. The logs are kept then."""
import argparse
import collections
import concurrent.futures
import math
import pathlib
import random
import shutil
import sys
import tempfile
import time

from testbed import DATABASE_ADDRESS, Host, Testbed, agree, enter_own_namespaces, wait_for, wait_until_served

FAULTS = ["kill", "stop", "symmetric", "one-way", "one-node"]


class Report:
    def __init__(self, has_time_limits):
        self.has_time_limits = has_time_limits
        self.has_failed = False

    def check(self, holds, text):
        self.has_failed |= not holds
        print("ok  " if holds else "FAIL", text, flush=True)

    def check_timing(self, holds, text):
        """For what depends on the speed of the machine."""
        if self.has_time_limits:
            self.check(holds, text)
        else:
            print("    ", text)

    def check_times(self, goal, seconds, limit):
        seconds = sorted(seconds)
        median, tail = (seconds[math.ceil(fraction * len(seconds)) - 1] for fraction in (0.5, 0.99))
        self.check_timing(seconds[-1] <= limit, f"{goal}: p50 {median:.2f} s, p99 {tail:.2f} s, max {seconds[-1]:.2f} s (limit {limit} s)")


def show_progress(done, total):
    if sys.stderr.isatty():
        print(f"{done} of {total}", end="\r", file=sys.stderr)


def inject(fault, minority, majority):
    def cut(senders, receivers, *more):
        for node in receivers:
            node.host.drop_from([*(sender.host.address for sender in senders), *more])

    if fault == "one-way":
        cut(*random.sample([minority, majority], 2))
    elif fault in ("symmetric", "one-node"):  # In the first, both sides still reach the database.
        cut(majority, minority, *([DATABASE_ADDRESS] if fault == "one-node" else []))
        cut(minority, majority)
    else:
        for node in minority:
            (node.kill if fault == "kill" else node.pause)()


def play_round(bed, nodes, fault):
    """Returns how long it took until the fault was noticed, the nodes were down, all was served, and all agreed again."""
    random.shuffle(nodes)
    size = 1 if fault == "one-node" else random.randint(1, (len(nodes) - 1) // 2)
    minority, majority = nodes[:size], nodes[size:]

    def all_see(*states):
        return all(node.states[lost.name] in states for node in majority for lost in minority)

    began = time.monotonic()
    inject(fault, minority, majority)
    noticed = wait_for(lambda: all_see("suspect", "down"), "the fault is noticed")
    declared = wait_for(lambda: all_see("down"), "the nodes are declared down")
    served = wait_until_served(majority, noticed)
    if fault not in ("kill", "stop"):
        wait_for(lambda: all(node.is_partitioned for node in minority), "the minority says that it is partitioned")
    healed = time.monotonic()
    for node in nodes:
        node.host.drop()
    for index, node in enumerate(minority):
        if fault == "kill":
            nodes[index] = bed.start(node.name, node.host, [other.host for other in nodes])
        elif fault == "stop":
            node.resume()
    agreed = wait_for(lambda: agree(nodes), "the nodes agree")
    wait_until_served(nodes, agreed)
    return size, noticed - began, declared - began, served - began, agreed - healed


def evictions_in(bed):
    return len(set().union(*(node.seen_down for node in bed.all_nodes)))


def faults(bed, arguments, report):
    nodes = bed.start_cluster(arguments.nodes, delay_ms=5)
    plan = [FAULTS[index % len(FAULTS)] for index in range(arguments.rounds)]
    random.shuffle(plan)
    rounds = []
    for fault in plan:
        show_progress(len(rounds), len(plan))
        time.sleep(random.random())
        rounds.append(play_round(bed, nodes, fault))
    lost, *times = zip(*rounds)
    goals = {"noticed": 2, "declared down": 5, "all served elsewhere": 10, "one view after healing": 5}
    for (goal, limit), seconds in zip(goals.items(), times):
        report.check_times(goal, seconds, limit)
    report.check_timing(evictions_in(bed) == sum(lost), f"{evictions_in(bed)} evictions for {sum(lost)} nodes that were lost")
    return nodes


def lossy(bed, arguments, report):
    nodes = bed.start_cluster(arguments.nodes, delay_ms=5)
    for node in nodes:
        node.host.drop("numgen random mod 100 < 5")
    began = time.monotonic()
    while time.monotonic() - began < 60 * arguments.minutes:
        show_progress(int(time.monotonic() - began) // 60, arguments.minutes)
        node = random.choice(nodes)
        node.pause()
        time.sleep(2)
        node.resume()
        time.sleep(random.uniform(0.5, 8))
    report.check(evictions_in(bed) == 0, f"{evictions_in(bed)} evictions, with {sum(len(node.pauses) for node in nodes)} pauses "
                                         f"and {sum(node.host.dropped_packets() for node in nodes)} lost packets")
    return nodes


def churn(bed, arguments, report):
    nodes = bed.start_cluster(3)
    hosts = [Host(number) for number in (11, 12)]
    for node in nodes:
        node.errors.clear()
        node.counts.clear()

    def visit(number):
        show_progress(number, arguments.joins)
        host = hosts.pop()
        guest = bed.start(f"guest-{number}", host, [random.choice(nodes).host])
        wait_for(lambda: all(node.states.get(guest.name) == "up" for node in nodes), "the guest has joined")
        time.sleep(random.uniform(0, 0.2))
        seconds = guest.stop()
        hosts.append(host)
        return seconds

    def usage_after(numbers):
        with concurrent.futures.ThreadPoolExecutor(len(hosts)) as pool:
            stops.extend(pool.map(visit, numbers))
        wait_until_served(nodes, wait_for(lambda: agree(nodes), "the nodes agree"))
        return [min(values) for values in zip(*(nodes[0].ask("usage") for _ in range(20)))]

    # The first quarter fills the list of those that have left, which has a limit.
    stops, first = [], arguments.joins // 4
    before, after = usage_after(range(first)), usage_after(range(first, arguments.joins))
    # The pool of the store may open three more connections.
    for name, earlier, later, tolerance in zip(["actors", "file descriptors", "bytes of heap"], before, after, [0, 3, 256 << 10]):
        check = report.check_timing if "heap" in name else report.check  # Windows of metrics fill in the first minutes.
        check(later <= earlier + tolerance, f"{name}: {earlier} after {first} joins, {later} after {arguments.joins}")
    report.check_times("a guest stops under load", stops, 10)
    errors = sum((node.errors for node in nodes), collections.Counter())
    report.check_timing(not errors, f"failed calls of the nodes that stay: {dict(errors) or 0}")
    report.check_timing(repeated_counts(bed, "in-memory") == 0, f"changes that keys in memory have lost: {repeated_counts(bed, 'in-memory')}")
    return nodes


def soak(bed, arguments, report):
    nodes = bed.start_cluster(2)
    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        outcomes = pool.map(lambda node, peer: node.ask("soak", peer.name, arguments.megabytes * 10**6), nodes, nodes[::-1])
        for node, (messages, errors) in zip(nodes, outcomes):
            report.check(errors == 0, f"{node.name} sent {arguments.megabytes} MB in {messages} messages and got them back, "
                                      f"in {time.monotonic() - began:.0f} s: {errors} errors")
    lost_links = sum((bed.folder / f"{node.name}.log").read_text().count("link_lost") for node in nodes)
    report.check_timing(lost_links == 0, f"{lost_links} links were lost")
    return nodes


def repeated_counts(bed, service):
    counts = [count for node in bed.all_nodes for count in node.counts if count[0] == service]
    return len(counts) - len(set(counts))


def check_invariants(bed, report):
    nodes = bed.all_nodes
    totals = sum((node.totals for node in nodes), collections.Counter())
    errors = sum((node.errors for node in nodes), collections.Counter())
    unanswered = sum(len(node.open_calls) for node in nodes)
    report.check(totals["crash"] == 0, f"{totals['crash']} of {len(nodes)} processes ended by themselves")
    report.check(unanswered + totals["second reply"] == 0,
                 f"{totals['call']} calls: {unanswered} without a reply, {totals['second reply']} with two")
    print("     replies that were errors:", ", ".join(f"{count} {kind}" for kind, count in sorted(errors.items())))
    lateness, moment, reply = max(node.latest_reply for node in nodes)
    report.check_timing(lateness <= 0.1, f"the latest reply came {1000 * lateness:.0f} ms after its deadline (limit 100 ms): "
                                         f"{reply}, at {moment:.2f} s of the monotonic clock")
    report.check(repeated_counts(bed, "in-store") == 0, f"changes that keys in the store have lost: {repeated_counts(bed, 'in-store')}")
    writes, changes, violations = bed.database.check_writers()
    report.check(writes > 0 and violations == 0, f"{writes} writes, {changes} changes of the owner: {violations} writes by a former owner; "
                                                 f"the database fenced off the singleton {totals['fenced']} times")


def main():
    trials = {trial.__name__: trial for trial in (faults, lossy, churn, soak)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("trial", choices=trials)
    for name, default in {"nodes": 3, "rounds": 100, "minutes": 30, "joins": 1000, "megabytes": 1000, "seed": 1}.items():
        parser.add_argument(f"--{name}", type=int, default=default, help=f"({default})")
    parser.add_argument("--no-time-limits", action="store_true", help="print what depends on speed without judging it")
    parser.add_argument("--program-folder", type=pathlib.Path, default=pathlib.Path(__file__).parents[3] / "build/release/bin")
    arguments = parser.parse_args()
    enter_own_namespaces()
    random.seed(arguments.seed)
    folder = pathlib.Path(tempfile.mkdtemp(prefix="troupe-cluster-"))
    folder.chmod(0o711)
    print(f"{arguments.trial}, seed {arguments.seed}; the logs are in {folder}", flush=True)
    report = Report(not arguments.no_time_limits)
    bed = Testbed(folder, arguments.program_folder.resolve())
    try:
        nodes = trials[arguments.trial](bed, arguments, report)
        report.check_times("a node stops under load", [node.stop() for node in nodes], 10)
        check_invariants(bed, report)
    finally:
        bed.database.stop()
    if not report.has_failed:
        shutil.rmtree(folder)
    return int(report.has_failed)


if __name__ == "__main__":
    sys.exit(main())
