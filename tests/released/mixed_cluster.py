"""Runs a cluster of nodes of the last release and of this tree on one store, as during an upgrade."""
import argparse
import contextlib
import json
import os
import tempfile
import time
from pathlib import Path

from programs import RELEASES, ROOT, Node, Programs, run, wait_for
from servers import webhook

CAPTURES = sorted((ROOT / "tests/captures").glob("*.pcap"))


def build_last_release(work, program):
    """Returns the folder of that program. A second call finds the build as it was left."""
    commit = RELEASES[0][1]
    source = work / commit
    if not source.exists():
        work.mkdir(parents=True, exist_ok=True)
        run("git", "-C", ROOT, "archive", "--output", work / "source.tar", f"--prefix={commit}/", commit)
        run("tar", "-xf", "source.tar", cwd=work)
    print(f"building commit {commit} in {source}", flush=True)
    run("cmake", "--preset", "release", "-DTROUPE_BUILD_TESTS=ON", "-DTROUPE_BUILD_BENCH=OFF",
        "-DTROUPE_WARNINGS_AS_ERRORS=OFF", "-DCMAKE_CXX_FLAGS_RELEASE=-O1 -DNDEBUG", cwd=source)
    run("cmake", "--build", "build/release", "--target", program, cwd=source, timeout=None)
    return source / "build/release/bin"


def workers_of(node):
    """Sends each capture, and returns the name of the node that has analysed it."""
    names = []
    for capture in CAPTURES:
        status, headers, text = node.discover(capture)
        assert status == 200 and json.loads(text)["results"][0]["result"]["format"]["types"], (capture, status, text[:500])
        names.append(headers["Troupe-Node"])
    return names


def order(node, path):
    status, _, text = node.request("POST", path)
    assert status == 200, (node.name, path, status, text)


def play(first, second):
    both = {first.name, second.name}
    wait_for(lambda: first.members_up() == second.members_up() == both, "each node sees both as up")
    wait_for(lambda: set(workers_of(first)) == both, "the first node forwards requests")
    wait_for(lambda: workers_of(first) == workers_of(second), "both nodes send equal input to the same node")
    for node in (first, second):
        order(node, "/v1/cache/invalidate")  # It fails unless the other node confirms it.
    order(first, "/v1/cluster/drain")
    wait_for(lambda: first.get("/v1/cluster")["drained"], "the first node is drained")
    wait_for(lambda: set(workers_of(second)) == {second.name}, "a node that drains gets no requests")
    order(first, "/v1/cluster/leave")
    assert first.process.wait(120) == 0, first.output()
    wait_for(lambda: second.members_up() == {second.name}, "the first node has left")
    assert set(workers_of(second)) == {second.name}


def roll_out(programs, nodes, version, reward, phase):
    """The old node gives the orders. Callers reward the active version with 0.5."""
    def command(*words):
        return programs.run("troupe", *words, "--node", nodes[0].url).stdout

    def has_ended():
        for node in nodes * 5:
            status, headers, text = node.request("POST", "/v1/discover?mode=fast&deadline_ms=30000&use_cache=false", capture)
            assert status == 200, text
            value = reward if f"classifier={version}" in headers["Troupe-Version"] else 0.5
            node.request("POST", f"/v1/rollouts/reward?service=classifier&request={headers['X-Request-Id']}&value={value}")
        return all(phase in node.request("GET", "/v1/rollouts")[2] for node in nodes)

    capture = (ROOT / "tests/captures/ntp.pcap").read_bytes()
    command("models", "add", "classifier", ROOT / "config/models/classifier.model", "--version", version)
    for node in nodes:
        wait_for(lambda: version in node.request("GET", "/v1/versions")[2], "each node knows the version")
    command("rollout", "start", "classifier", version, "--steps", "50:2s,100", "--rewards", "0,1", "--reward-wait", "2s",
            "--criteria", "errors=20%,latency=report,reward=30%")
    wait_for(has_ended, f"{version} is {phase} on all nodes")


def play_rollouts(binaries, home):
    programs = {name: Programs(folder, home) for name, folder in binaries.items()}
    (home / "secret").touch(0o600)
    (home / "secret").write_text("whsec_" + "A" * 32)
    keys = ["store.file=store.sqlite", "alerts.interval=1s", "alerts.group_wait=3s", "alerts.group_interval=1s",
            "alerts.channels.pager.type=webhook", "alerts.channels.pager.url_file=url",
            "alerts.channels.pager.secret_file=secret", "alerts.channels.pager.rules=rollback"]
    settings = [word for key in keys for word in ("--set", key)]
    with contextlib.ExitStack() as running:
        notifications = running.enter_context(webhook(home / "url", 200))
        nodes = [running.enter_context(Node(programs["old"], "old", "--cluster", "127.0.0.1:0", *settings))]
        seed = nodes[0].printed(r"--join (\S+)")
        nodes += [running.enter_context(Node(programs["new"], name, "--join", seed, *settings)) for name in ("b", "c")]
        wait_for(lambda: all(len(node.members_up()) == 3 for node in nodes), "each node sees all as up")
        roll_out(programs["old"], nodes, "2.0", 0.5, "promoted")
        assert not notifications, notifications
        roll_out(programs["old"], nodes, "3.0", 0, "rolled_back")
        wait_for(lambda: notifications, "the rollback is notified")
        time.sleep(10)  # A second one would come within group_interval and an evaluation.
        assert len(notifications) == 1, notifications
    print("ok     an old node and two new ones promote a version, roll another back, and notify once")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--new", type=Path, required=True, help="the folder with the programs of this tree")
    parser.add_argument("--work", type=Path, default=ROOT / "build/released",
                        help="a folder that keeps the build of the release")
    parser.add_argument("--old", type=Path, default=os.environ.get("TROUPE_RELEASED_BIN") or None,
                        help="the folder with the programs of the release (TROUPE_RELEASED_BIN); they are not built then")
    arguments = parser.parse_args()
    binaries = {"old": arguments.old or build_last_release(arguments.work.resolve(), "troupe"), "new": arguments.new}
    for first_name, second_name in (("old", "new"), ("new", "old")):
        with tempfile.TemporaryDirectory() as home:
            programs = {name: Programs(folder, home) for name, folder in binaries.items()}
            store = ("--set", "store.file=store.sqlite")
            with Node(programs[first_name], first_name, "--cluster", "127.0.0.1:0", *store) as first:
                with Node(programs[second_name], second_name, "--join", first.printed(r"--join (\S+)"), *store) as second:
                    play(first, second)
            for reader in programs.values():
                assert "intact" in reader.run("troupe", "audit", "verify", *store).stdout
                assert "cluster drain" in reader.run("troupe", "audit", "show", *store).stdout
        print(f"ok     the {second_name} node joins the {first_name} one, shares its work and takes it over")
    with tempfile.TemporaryDirectory() as home:
        play_rollouts(binaries, Path(home))


if __name__ == "__main__":
    main()
