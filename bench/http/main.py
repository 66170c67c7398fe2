"""Measures the HTTP server of a real node on loopback, and prints Markdown.

  rate          wrk with 1 to 256 connections, beside nginx, and whether Prometheus counts the same
  slow-clients  probes and discovery while 200 to 10,000 clients are silent or slow
  reload        1,000 times SIGHUP under load
  outage        how soon counters, objective, health and readiness show that all stages are open

Example: ./dev bench-http slow-clients --seconds 10 --clients 10000
"""
import argparse
import contextlib
import itertools
import json
import math
import resource
import signal
import statistics
import sys
import time

import slow_clients
from servers import Bench, call, wait_for, wrk_result

# The deadline is long, because 256 connections that never pause form a queue.
CACHED = "/v1/discover?deadline_ms=5000"
JSON = "application/json"


def row(*cells):
    print("| " + " | ".join(map(str, cells)) + " |", flush=True)


def heading(*cells):
    row(*cells)
    print("|---" * len(cells) + "|")


def rate(arguments):
    heading("request", "connections", "per second", "nginx", "p99 ms", "nginx", "failed", "Prometheus - wrk", "with none open")
    with Bench() as bench:
        nginx, query = bench.start_nginx(), bench.start_prometheus()

        def run_counted(*wrk_arguments):
            """Returns the result of wrk, and how many more responses Prometheus has counted."""
            responses = 'troupe_http_requests_total{endpoint=~"live|discover", status!="499"}'  # 499: the client had left
            before = query(responses)
            result = wrk_result(bench.start_wrk(bench.port, *wrk_arguments))
            return result, f"{query(responses) - before - result['requests']:.0f} of {result['requests']:,}"

        seconds = arguments.seconds or 10
        for name, path, accept in (("live", "/health/live", None), ("cached-json", CACHED, JSON),
                                   ("cached-protobuf", CACHED, "application/x-protobuf")):
            (bench.folder / name).write_bytes((bench.discover("?deadline_ms=5000", accept) if accept else call(bench.port, path))[1])
            for connections in (1, 16, 64, 256):
                ours, difference = run_counted(path, connections, seconds, accept)
                theirs = wrk_result(bench.start_wrk(nginx, f"/{name}", connections, seconds, accept))
                # wrk does not count the responses that are under way when it ends. In this run there are none.
                exact = run_counted(path, connections, 3, accept, int(ours["rate"]))[1]
                row(name, connections, f"{ours['rate']:,.0f}", f"{theirs['rate']:,.0f}", f"{ours['p99_ms']:.2f}",
                    f"{theirs['p99_ms']:.2f}", ours["failed"], difference, exact)


def probe_under_load(bench, seconds, live, metrics, connections):
    """Returns the goodput of four clients that ask for discoveries without pause. Appends what the probes see to the lists."""
    load = bench.start_wrk(bench.port, "/v1/discover?use_cache=false&fallback=none", 4, seconds, JSON)
    while load.poll() is None:
        began = time.perf_counter()
        assert call(bench.port, "/health/live")[0] == 200
        live.append(time.perf_counter() - began)
        if len(live) % 5 == 0:
            began = time.perf_counter()
            connections.append(bench.metric("troupe_http_connections"))
            metrics.append(time.perf_counter() - began)
        time.sleep(0.04)
    return wrk_result(load)["rate"]


@contextlib.contextmanager
def paused(*processes):
    for process in processes:
        process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        for process in processes:
            process.send_signal(signal.SIGCONT)


def p99_ms(times):
    return f"{1000 * statistics.quantiles(times, n=100, method='inclusive')[98]:.1f}"


def slow(arguments):
    seconds = arguments.seconds or 60
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    heading("kind", "clients", "open on average", "live p99 ms", "metrics p99 ms", "goodput", "without them", "ratio", "KiB each")
    for count, kind in itertools.product(arguments.clients, arguments.kinds):
        with Bench() as bench, Bench() as undisturbed:
            memory = bench.metric("process_resident_memory_bytes")
            clients = bench.start(sys.executable, "-B", slow_clients.__file__, bench.port, kind, count, 2 * seconds)
            assert clients.stdout.readline()
            memory = bench.metric("process_resident_memory_bytes") - memory
            live, metrics, connections, rounds = [], [], [], []
            # The speed of a shared machine drifts by 20 % within a minute, so a node without slow clients takes turns.
            # What the paused processes miss meanwhile, they make up for in their own turn.
            for _ in range(math.ceil(seconds / 4)):
                goodput = probe_under_load(bench, 4, live, metrics, connections)
                with paused(bench.node, clients):
                    rounds.append((goodput, probe_under_load(undisturbed, 1, [], [], [])))
            assert clients.poll() is None, f"the slow clients have ended early, with code {clients.returncode}"
        goodput, alone = map(statistics.mean, zip(*rounds))
        row(kind, f"{count:,}", f"{statistics.mean(connections):,.0f}", p99_ms(live), p99_ms(metrics),
            f"{goodput:.0f}/s", f"{alone:.0f}/s", f"{goodput / alone:.0%}",
            f"{memory / count / 1024:.1f}")


def reload(_):
    with Bench() as bench:
        load = bench.start_wrk(bench.port, CACHED, 16, 300, JSON)
        for number in range(1000):
            # Each signal has been handled before the next is sent, so the kernel merges none.
            level = ("debug", "warn")[number % 2]
            bench.config.write_text(f"log: {{level: {level}}}\nobjectives: {{queue: {{threshold: {2000 + number}}}}}")
            bench.log.rename(bench.folder / "old.log")
            bench.node.send_signal(signal.SIGHUP)
            wait_for(lambda: bench.log.exists() and f"-> {level}" in bench.log.read_text(), pause=0.005)
        time.sleep(2)
        call(bench.port, "/last")
        wait_for(lambda: "path=/last" in bench.log.read_text())
        successes = bench.log.read_text().split("-> warn")[1].count("status=200")
        load.send_signal(signal.SIGINT)
        result = wrk_result(load)
    print(f"1000 reloads, each logged in a new file. {result['failed']} of {result['requests']} requests failed. "
          f"At the last level, warn, {successes} successes were logged in 2 s.")


def outage(_):
    with Bench() as bench:
        def get(path):
            return json.loads(call(bench.port, path)[1])
        token = {"Authorization": f"Bearer {(bench.folder / 'token').read_text().strip()}"}
        for breaker in get("/v1/breakers")["breakers"]:
            call(bench.port, f"/v1/breakers/order?dependency={breaker['dependency']}&order=force_open", "POST", headers=token)
        began = time.monotonic()
        assert {bench.discover()[0] for _ in range(100)} == {503}
        heading("sign", "seconds after the first request")
        for sign, condition in {
            "the counter of failed requests is 100": lambda: bench.metric('troupe_requests_total{outcome="failed"}') == 100,
            "/health/ready answers 503": lambda: call(bench.port, "/health/ready")[0] == 503,
            "/health says unhealthy": lambda: get("/health")["status"] == "unhealthy",
            "answered_in_time is at risk with 100 bad events": lambda: any(
                (each["name"], each["state"], each["bad"]) == ("answered_in_time", "at_risk", 100) for each in get("/v1/sla")["objectives"]),
        }.items():
            wait_for(condition)
            row(sign, f"{time.monotonic() - began:.2f}")


if __name__ == "__main__":
    PARTS = {"rate": rate, "slow-clients": slow, "reload": reload, "outage": outage}
    parser = argparse.ArgumentParser("./dev bench-http", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=PARTS)
    parser.add_argument("--seconds", type=int, help="of each row (rate: 10, slow-clients: 60)")
    parser.add_argument("--clients", type=int, nargs="+", default=[200, 2000, 10_000], help="how many slow clients")
    parser.add_argument("--kinds", nargs="+", choices=slow_clients.KINDS, default=slow_clients.KINDS, help="of slow clients")
    chosen = parser.parse_args()
    PARTS[chosen.part](chosen)
