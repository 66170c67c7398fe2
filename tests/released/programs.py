"""Runs the programs of a build or of a release, in a folder that is also their home."""
import json
import os
import re
import subprocess
import time
import urllib.error
import urllib.request
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[1]
# The version and the commit of each release, the last one first.
RELEASES = re.findall(r"^## ([\d.]+) - .*\n\nCommit (\w+)", (ROOT / "CHANGELOG.md").read_text("utf-8"), re.MULTILINE)
PROMISED = "19704ddd"  # Programs that follow the user docs of this commit keep working.
MAX_SECONDS = 600  # It only keeps a test from hanging.


def run(*command, codes=(0,), **options):
    """Returns the finished process, and fails with its output if its exit code is none of `codes`."""
    options.setdefault("timeout", MAX_SECONDS)
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, errors="replace", **options)
    if done.returncode not in codes:
        raise AssertionError(f"exit code {done.returncode} of {' '.join(done.args)}\n{done.stdout}{done.stderr}")
    return done


def wait_for(condition, goal):
    limit = time.monotonic() + 120
    while not condition():
        if time.monotonic() > limit:
            raise AssertionError(f"this never happened: {goal}")
        time.sleep(0.05)


class Programs:
    def __init__(self, binaries, home):
        self.binaries, self.home = Path(binaries).resolve(), Path(home)
        homes = dict.fromkeys(("HOME", "XDG_STATE_HOME", "XDG_DATA_HOME"), str(home))
        self.options = {"cwd": home, "env": {k: v for k, v in os.environ.items() if not k.startswith("TROUPE_")} | homes}

    def run(self, program, *arguments, codes=(0,)):
        return run(self.binaries / program, *arguments, codes=codes, **self.options)


class Node:
    """`troupe node` on a free port, for a `with` statement."""

    def __init__(self, programs, name, *arguments):
        self.name, self.home, self.output_file = name, programs.home, programs.home / f"{name}.out"
        with self.output_file.open("w") as output:
            self.process = subprocess.Popen(
                [programs.binaries / "troupe", "node", "--set", "http.port=0", "--set", f"node.name={name}", *arguments],
                stdout=output, stderr=subprocess.STDOUT, **programs.options)

    def __enter__(self):
        try:
            self.url = self.printed(r"listens on (http://[\d.:]+)")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def output(self):
        return self.output_file.read_text(errors="replace")

    def printed(self, pattern):
        wait_for(lambda: re.search(pattern + r".*\n", self.output()) or self.process.poll() is not None, pattern)
        found = re.search(pattern, self.output())
        assert found, f"{self.name} has ended without {pattern}:\n{self.output()}"
        return found[1]

    def request(self, method, path, body=None, decodes=True, content_type="application/vnd.tcpdump.pcap"):
        """Returns the status, the headers and the text or the bytes."""
        headers = {"Content-Type": content_type} if body else {}
        token = self.home / "troupe/token"
        if token.exists():
            headers["Authorization"] = "Bearer " + token.read_text().strip()
        request = urllib.request.Request(self.url + path, body, headers, method=method)
        try:
            response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=MAX_SECONDS)
        except urllib.error.HTTPError as rejection:
            response = rejection
        with response:
            content = response.read()
            return response.status, response.headers, content.decode(errors="replace") if decodes else content

    def get(self, path):
        return json.loads(self.request("GET", path)[2])

    def discover(self, capture, mode="fast"):
        return self.request("POST", f"/v1/discover?mode={mode}&deadline_ms=30000", capture.read_bytes())

    def members_up(self):
        return {member["name"] for member in self.get("/v1/cluster")["members"] if member["state"] == "up"}

    def stop(self):
        self.process.terminate()
        assert self.process.wait(120) == 0, self.output()
