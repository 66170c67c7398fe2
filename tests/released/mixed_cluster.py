"""Runs a cluster of one node of the last release and one of this tree on one store, as during an upgrade."""
import argparse
import json
import os
import tempfile
from pathlib import Path

from programs import ROOT, Node, Programs, run, wait_for

RELEASE = "8acc372"
CAPTURES = sorted((ROOT / "tests/captures").glob("*.pcap"))


def build_release(work):
    """Returns the folder of the programs. A second call finds the build as it was left."""
    source = work / RELEASE
    if not source.exists():
        work.mkdir(parents=True, exist_ok=True)
        run("git", "-C", ROOT, "archive", "--output", work / "source.tar", f"--prefix={RELEASE}/", RELEASE)
        run("tar", "-xf", "source.tar", cwd=work)
    print(f"building commit {RELEASE} in {source}", flush=True)
    run("cmake", "--preset", "release", "-DTROUPE_BUILD_TESTS=OFF", "-DTROUPE_BUILD_BENCH=OFF",
        "-DTROUPE_WARNINGS_AS_ERRORS=OFF", "-DCMAKE_CXX_FLAGS_RELEASE=-O1 -DNDEBUG", cwd=source)
    run("cmake", "--build", "build/release", "--target", "troupe", cwd=source, timeout=None)
    return source / "build/release/bin"


def members_up(node):
    return {member["name"] for member in node.get("/v1/cluster")["members"] if member["state"] == "up"}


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
    wait_for(lambda: members_up(first) == members_up(second) == both, "each node sees both as up")
    wait_for(lambda: set(workers_of(first)) == both, "the first node forwards requests")
    wait_for(lambda: workers_of(first) == workers_of(second), "both nodes send equal input to the same node")
    for node in (first, second):
        order(node, "/v1/cache/invalidate")  # It fails unless the other node confirms it.
    order(first, "/v1/cluster/drain")
    wait_for(lambda: first.get("/v1/cluster")["drained"], "the first node is drained")
    wait_for(lambda: set(workers_of(second)) == {second.name}, "a node that drains gets no requests")
    order(first, "/v1/cluster/leave")
    assert first.process.wait(120) == 0, first.output()
    wait_for(lambda: members_up(second) == {second.name}, "the first node has left")
    assert set(workers_of(second)) == {second.name}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--new", type=Path, required=True, help="the folder with the programs of this tree")
    parser.add_argument("--work", type=Path, default=ROOT / "build/released",
                        help="a folder that keeps the build of the release")
    parser.add_argument("--old", type=Path, default=os.environ.get("TROUPE_RELEASED_BIN") or None,
                        help="the folder with the programs of the release (TROUPE_RELEASED_BIN); they are not built then")
    arguments = parser.parse_args()
    binaries = {"old": arguments.old or build_release(arguments.work.resolve()), "new": arguments.new}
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


if __name__ == "__main__":
    main()
