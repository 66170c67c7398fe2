"""What the tests of limits and of saved files share: programs and a node, each within 1 GB and 5 s of processor time."""
import http.client
import os
import pathlib
import resource
import subprocess

from harness import ROOT, TROUPE, InFolder

CHAOS = os.environ.get("TROUPE_CHAOS", str(ROOT / "build/release/bin/troupe-chaos"))
IS_SANITIZED = bool(os.environ.get("TROUPE_SANITIZE"))  # Sanitizers reserve terabytes, and are slow.
MAX_SECONDS = 100 if IS_SANITIZED else 5


def cap_memory():
    if not IS_SANITIZED:
        resource.setrlimit(resource.RLIMIT_AS, (10**9, 10**9))


def cap_memory_and_time():
    cap_memory()
    resource.setrlimit(resource.RLIMIT_CPU, (MAX_SECONDS, MAX_SECONDS))


def environment():
    return {**os.environ, "HOME": os.getcwd(), "XDG_STATE_HOME": os.getcwd(), "TZ": "UTC"}


def capped(program, *arguments):
    """Returns the exit code, and both streams in one text."""
    done = subprocess.run([program, *map(str, arguments)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=300,
                          env=environment(), preexec_fn=cap_memory_and_time)
    return done.returncode, done.stdout.decode(errors="replace")


def write(name, content):
    pathlib.Path(name).write_bytes(content if isinstance(content, bytes) else content.encode())
    return name


class WithNode(InFolder):
    def start_node(self, *settings):
        options = [word for setting in ["http.port=0", "log.level=error", "node.scheduler_threads=2", *settings]
                   for word in ["--set", setting]]
        self.node = self.start(TROUPE, "node", *options, stdout=subprocess.PIPE, text=True, env=environment(),
                               preexec_fn=cap_memory)
        self.url = self.node.stdout.readline().split()[-1]

    def node_seconds(self):
        words = pathlib.Path(f"/proc/{self.node.pid}/stat").read_text().split()
        return (int(words[13]) + int(words[14])) / os.sysconf("SC_CLK_TCK")

    def call(self, path, body=None, content_type="application/json"):
        """Returns the status and the body."""
        before = self.node_seconds()
        connection = http.client.HTTPConnection(self.url.removeprefix("http://"), timeout=200)
        self.addCleanup(connection.close)
        connection.request("GET" if body is None else "POST", path, body, {"Content-Type": content_type})
        response = connection.getresponse()
        text = response.read().decode()
        self.assertLess(self.node_seconds() - before, MAX_SECONDS)
        return response.status, text
