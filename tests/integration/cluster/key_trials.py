#!/usr/bin/env python3
"""Tries keyed services on three processes: in network namespaces, with TLS and PostgreSQL. It needs root.

  faults      clients retry through kills, pauses and one-sided partitions, and their history is linearizable
  failover    the same through a failover of PostgreSQL to a synchronous standby
  lag         each order of a shop is whole or absent after a failover to a standby that is 3 s behind
  restart     a rolling restart loses no key in memory
  upgrade     state and timers of the last release survive a rolling upgrade under load, and one with all nodes down
  rollback    the outboxes and the topic of a shop lose nothing in a rolling upgrade from it, and on the way back
  shop        its books agree after bursts, kills, a deploy and its rollback, and nothing stays pending
  kafka       stored keys count each record of a topic once, although members are killed

With --defaults, upgrade and rollback run on loopback without TLS, on the default store that all programs of 0.7.0 share.

`./dev check key_histories failover key_restarts key_counts shop` runs them all. After a failure the logs are kept."""
import argparse
import collections
import functools
import os
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time
import types

from default_bed import DefaultBed
from key_cluster import Clients, Cluster, Deposits
from main import Report
from shop_trials import lose_commits, run_shop, upgrade_and_roll_back
from testbed import DATABASE_ADDRESS, Host, Testbed, enter_own_namespaces, wait_for

ROOT = pathlib.Path(__file__).resolve().parents[3]
FAULTS = ["kill", "pause", "hears nobody", "is not heard", "one link", "no responses of the store"]
sys.path += [str(ROOT / "tests" / folder) for folder in ("released", "runtime/kafka", "engines/kafka_brokers")]


def three_hosts():
    return [Host(number) for number in (1, 2, 3)]


def listed(counts):
    return ", ".join(f"{name}: {count}" for name, count in counts.items())


def check_history(clients, report, is_unprotected=False):
    verdict = clients.verdict()
    report.check(verdict.startswith("not linearizable" if is_unprotected else "linearizable"), verdict)
    print("    ", listed(clients.totals))


def play_fault(cluster, fault):
    """About half of the faults last long enough for the keys to move."""
    index = random.randrange(3)
    victim = cluster.members[index]
    others = [host for host in cluster.hosts if host is not victim.host]
    if fault == "kill":
        victim.kill()
    elif fault == "pause":
        victim.process.send_signal(signal.SIGSTOP)
    elif fault == "is not heard":
        for host in others:
            host.drop_from([victim.host.address])
    elif fault == "no responses of the store":
        victim.host.drop_from([DATABASE_ADDRESS])
    else:
        victim.host.drop_from(host.address for host in random.sample(others, 1 if fault == "one link" else 2))
    time.sleep(random.uniform(0.2, 10))
    for host in cluster.hosts:
        host.drop()
    if fault == "kill":
        cluster.start(index)
    elif fault == "pause":
        victim.process.send_signal(signal.SIGCONT)


def faults(bed, arguments, report):
    cluster, played = Cluster(bed, three_hosts()), collections.Counter()
    cluster.start_all()
    end = time.monotonic() + 60 * arguments.minutes
    with Clients(cluster, sends_identities=not arguments.unprotected) as clients:
        while time.monotonic() < end:
            clients.wait_for_responses(random.randint(10, 100))
            fault = FAULTS[played.total() % len(FAULTS)]
            played[fault] += 1
            play_fault(cluster, fault)
    check_history(clients, report, arguments.unprotected)
    print("    ", listed(played))
    cluster.stop_all()


def failover(bed, arguments, report):
    url = bed.database.add_standby(is_synchronous=not arguments.unprotected)
    cluster = Cluster(bed, three_hosts(), lambda index: {"store.postgresql": url})
    cluster.start_all()
    with Clients(cluster) as clients:
        clients.wait_for_responses(100)
        bed.database.fail_over()
        cluster.members[0].kill()  # Its memory could hide a loss. The others must find the new primary.
        cluster.start(0)
        clients.wait_for_responses(100)
    check_history(clients, report, arguments.unprotected)
    witnesses = sum("went back in time" in member.probe("/health") for member in cluster.members.values())
    report.check(bool(witnesses) == arguments.unprotected, f"{witnesses} members report lost writes")
    cluster.stop_all()


def lag(bed, _arguments, report):
    lose_commits(bed, three_hosts(), report)


def restart(bed, arguments, report):
    cluster = Cluster(bed, three_hosts())
    cluster.start_all()
    carts = {f"cart-{number}": number + 1 for number in range(arguments.keys)}
    cluster.call_each("carts", carts)
    stops = [f"{cluster.replace(index, arguments.recovery):.1f} s" for index in range(3)]
    lost = cluster.count_differences("carts", carts)
    report.check(lost == 0, f"{lost} of {len(carts)} keys are lost; the stops took {', '.join(stops)}")
    cluster.stop_all()


def old_node_of(arguments):
    from mixed_cluster import build_last_release
    program = (arguments.old or build_last_release(ROOT / "build/released", "key_test_node")).resolve() / "key_test_node"
    if not program.is_file():
        sys.exit(f"{program} is missing: build that target of the last release, or leave out --old")
    return program


def upgrade_stopped(cluster, _report):
    cluster.stop_all()
    ended = time.monotonic()
    cluster.start_all()
    return ended


def upgrade_rolling(cluster, report):
    carts = cluster.call_each("carts", {f"cart-{number}": number + 1 for number in range(1000)})
    with Deposits(cluster, report), Clients(cluster, retries=False) as clients:
        for index in range(3):
            clients.wait_for_responses(60)
            cluster.replace(index)
        ended = time.monotonic()
        clients.wait_for_responses(60)
    check_history(clients, report)
    lost = cluster.count_differences("carts", carts)
    report.check(lost == 0, f"{lost} of {len(carts)} keys in memory are lost")
    return ended


def has_states(cluster, states_by_service):
    return not any(cluster.count_differences(service, states) for service, states in states_by_service.items())


def upgrade(bed, arguments, report):
    old_node = old_node_of(arguments)
    cluster = Cluster(bed, bed.hosts if arguments.defaults else three_hosts())
    for replace_nodes in upgrade_stopped, upgrade_rolling:  # Each returns a time at which no old node was left.
        print(replace_nodes.__name__)
        cluster.start_all(old_node)
        balances = cluster.call_each("accounts", {f"saved-{number}": number + 1 for number in range(200)})
        delays_ms = {f"reminder-{number}": 200 * (number + 1) for number in range(200)}
        began = time.monotonic()
        cluster.call_each("reminders", delays_ms)
        last_due = time.monotonic() + max(delays_ms.values()) / 1000
        elapsed_ms = 1000 * (replace_nodes(cluster, report) - began)
        time.sleep(max(0, last_due - time.monotonic()) + 10)  # A read would wake a key whose timer is forgotten.
        lost = cluster.count_differences("accounts", balances)
        report.check(lost == 0, f"{lost} of {len(balances)} stored states are lost")
        wrong = cluster.count_differences("reminders", dict.fromkeys(delays_ms, 1))
        inherited = sum(delay > elapsed_ms for delay in delays_ms.values())
        report.check(wrong == 0 and inherited > 0,
                     f"{wrong} of {len(delays_ms)} timers did not ring once; {inherited} were due after the last old node")
        if arguments.defaults:
            balances |= cluster.call_each("accounts", dict.fromkeys(Clients.KEYS, 0))
        cluster.stop_all()
        if arguments.defaults:
            stored = {"accounts": balances, "reminders": dict.fromkeys(delays_ms, 1)}
            bed.reopen(cluster, old_node, "empty", functools.partial(has_states, cluster, stored), report)
        bed.database.clear()


def rollback(bed, arguments, report):
    old_node = old_node_of(arguments)
    closed = upgrade_and_roll_back(bed, bed.hosts if arguments.defaults else three_hosts(), old_node, report)
    if arguments.defaults:
        bed.reopen(closed.cluster, old_node, "shop-1", lambda: set(closed.books()) == {sum(closed.orders)}, report)


def shop(bed, arguments, report):
    run_shop(bed, three_hosts(), arguments.minutes, report)


def count_through_kills(cluster, brokers, kills, report):
    records, items = collections.Counter(), 0

    def produce():
        for partition in range(3):
            key = f"counter-{random.randrange(30)}"
            brokers.produce("deposits", [b"1"] * 10, partition, key.encode())
            records[key] += 10

    records["busy"] = 5000  # This backlog has more records than one key remembers.
    brokers.produce("deposits", [b"1"] * records["busy"], 0, b"busy")
    for _ in range(kills):
        index = random.randrange(3)
        victim = cluster.members[index]
        earlier_items = victim.items
        produce()
        wait_for(lambda: victim.items > earlier_items, "the member reads its partition")
        produce()
        time.sleep(random.uniform(0, random.choice([0.005, 0.05, 1])))  # amid the records, before a commit or after one
        victim.kill()
        items += victim.items
        cluster.start(index)
    wait_for(lambda: sum(brokers.committed("deposits", partition) for partition in range(3)) == records.total(),
             "all records are committed")
    counts = cluster.call_each("accounts", dict.fromkeys(records, 0))
    report.check(counts == records, f"{kills} kills: {len(counts)} keys have counted {sum(counts.values())} "
                                    f"of {records.total()} records")
    items += sum(member.items for member in cluster.members.values())
    report.check(items > records.total(), f"the sink got {items} items, since records were read again")


def kafka(bed, arguments, report):
    os.environ.update(KAFKA_JARS=str(ROOT / "build/kafka_brokers/jars"), TROUPE=str(bed.programs / "troupe"))
    from brokers import Brokers
    with Brokers(bed.folder) as brokers:
        brokers.create("deposits", 3)
        brokers.create("troupe-dead-letters")
        hosts = [types.SimpleNamespace(address=f"127.0.0.{number}", enter=[]) for number in (1, 2, 3)]
        # A static member of the group gets its partition back at once.
        cluster = Cluster(bed, hosts, lambda index: {"kafka.brokers": brokers.address, "cluster.lease_time": "2s",
                                                     "kafka.properties.group.instance.id": f"node-{index}"})
        cluster.start_all()
        wait_for(lambda: all(member.has_one_partition() for member in cluster.members.values()), "the group has formed")
        count_through_kills(cluster, brokers, arguments.kills, report)
        cluster.stop_all()


def main():
    trials = {trial.__name__: trial for trial in (faults, failover, lag, restart, upgrade, rollback, shop, kafka)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("trial", choices=trials)
    for name, default in {"minutes": 20, "keys": 150_000, "kills": 100, "seed": 1}.items():
        parser.add_argument(f"--{name}", type=int, default=default, help=f"({default})")
    parser.add_argument("--unprotected", action="store_true",
                        help="expect a violation: faults without idempotency keys, failover to an asynchronous standby")
    parser.add_argument("--defaults", action="store_true", help="upgrade or rollback on loopback, with the default store")
    parser.add_argument("--pipelined", action="store_true", help="the stored keys have `pipelined_commits`")
    parser.add_argument("--recovery", choices=["empty", "store"], default="empty", help="of the keys after the restart")
    parser.add_argument("--old", type=pathlib.Path, default=os.environ.get("TROUPE_RELEASED_BIN") or None,
                        help="the folder with key_test_node of the last release (TROUPE_RELEASED_BIN); else it is built")
    parser.add_argument("--program-folder", type=pathlib.Path, default=ROOT / "build/release/bin")
    arguments = parser.parse_args()
    if arguments.defaults and arguments.trial not in ("upgrade", "rollback"):
        parser.error("--defaults is only for upgrade and rollback")
    enter_own_namespaces()
    if arguments.pipelined:
        os.environ["PIPELINED_COMMITS"] = "1"
    random.seed(arguments.seed)
    folder = pathlib.Path(tempfile.mkdtemp(prefix="troupe-keys-"))
    folder.chmod(0o711)
    print(f"{arguments.trial}, seed {arguments.seed}; the logs are in {folder}", flush=True)
    report = Report(has_time_limits=False)
    bed = (DefaultBed if arguments.defaults else Testbed)(folder, arguments.program_folder.resolve())
    try:
        trials[arguments.trial](bed, arguments, report)
    finally:
        bed.database.stop()
    if not report.has_failed:
        shutil.rmtree(folder)
    return int(report.has_failed)


if __name__ == "__main__":
    sys.exit(main())
