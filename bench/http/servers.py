"""Starts a node, nginx, Prometheus and wrk on loopback. Everything ends with the `with` block of its `Bench`."""
import contextlib
import http.client
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import urllib.parse

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "tests/support"))
from free_port import free_port  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parents[2]
CAPTURE = ROOT / "tests/captures/modbus_poll.pcap"
CAPTURE_TYPE = "application/vnd.tcpdump.pcap"


def call(port, path, method="GET", body=None, headers=None):
    """Sends one request on a new connection, as a probe does. Returns its status and body."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.read()


def wait_for(condition, pause=0.02):
    limit = time.monotonic() + 60
    while time.monotonic() < limit:
        with contextlib.suppress(ConnectionRefusedError):
            if condition():
                return
        time.sleep(pause)
    raise TimeoutError("a server did not reach the expected state")


class Bench(contextlib.ExitStack):
    """A node with default settings, and the programs that are started beside it."""

    def __enter__(self):
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.log = self.folder / "troupe.log"
        self.config = self.write("troupe.yaml", "{}")
        self.node = self.start(ROOT / "build/release/bin/troupe", "node", "--config", self.config, "--set", "http.port=0",
                               "--set", f"log.file={self.log}", "--set", f"http.token_file={self.folder}/token")
        self.port = int(self.node.stdout.readline().rsplit(":", 1)[1])
        return self

    def write(self, name, text):
        (self.folder / name).write_text(text)
        return self.folder / name

    def start(self, *command):
        process = self.enter_context(subprocess.Popen([str(part) for part in command], stdout=subprocess.PIPE, text=True))
        self.callback(process.terminate)
        return process

    def discover(self, query="", accept="*/*"):
        return call(self.port, f"/v1/discover{query}", "POST", CAPTURE.read_bytes(), {"Content-Type": CAPTURE_TYPE, "Accept": accept})

    def metric(self, series):
        return float(re.search(rf"^{re.escape(series)} (\S+)$", call(self.port, "/metrics")[1].decode(), re.MULTILINE)[1])

    def start_nginx(self):
        """Serves the files of the folder with one worker, also in response to POST. Returns the port."""
        port = free_port()
        self.folder.chmod(0o755)
        folders = " ".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        config = self.write("nginx.conf", f"""daemon off; pid nginx.pid; events {{}}
            http {{ access_log off; keepalive_requests 1000000000; open_file_cache max=10; {folders}
                    server {{ listen 127.0.0.1:{port}; root .; error_page 405 =200 $uri; }} }}""")
        self.start("/usr/sbin/nginx", "-e", "stderr", "-p", self.folder, "-c", config)
        wait_for(lambda: call(port, "/nginx.conf"))
        return port

    def start_prometheus(self):
        """Returns a function that evaluates a query after the next scrape."""
        port = free_port()
        config = self.write("prometheus.yml", json.dumps({"scrape_configs": [
            {"job_name": "troupe", "scrape_interval": "500ms", "static_configs": [{"targets": [f"127.0.0.1:{self.port}"]}]}]}))
        self.start("prometheus", f"--config.file={config}", f"--storage.tsdb.path={self.folder}/data",
                   f"--web.listen-address=127.0.0.1:{port}", "--log.level=error")
        wait_for(lambda: call(port, "/-/ready")[0] == 200)

        def evaluate(query):
            body = call(port, f"/api/v1/query?query={urllib.parse.quote(query)}")[1]
            return sum(float(series["value"][1]) for series in json.loads(body)["data"]["result"])

        def after_scrape(query):
            now = time.time()
            wait_for(lambda: evaluate("timestamp(up)") > now, pause=0.1)
            return evaluate(query)
        return after_scrape

    def start_wrk(self, port, path, connections, seconds, accept=None, max_requests=None):
        """With `accept`, it posts the capture. The last line of its output is JSON, see `wrk_result`."""
        limit = f"sent = 0; function delay() sent = sent + 1; return sent > {max_requests} and 1e9 or 0 end"
        post = f"""wrk.method = "POST"; wrk.body = io.open("{CAPTURE}", "rb"):read("*a")
            wrk.headers["Content-Type"] = "{CAPTURE_TYPE}"; wrk.headers["Accept"] = "{accept}" """
        script = self.write("wrk.lua", (post if accept else "") + (limit if max_requests else "") + """
            function done(summary, latency)
              local errors = summary.errors
              print(string.format('{"requests": %d, "failed": %d, "rate": %f, "p99_ms": %f}', summary.requests,
                errors.connect + errors.read + errors.write + errors.status + errors.timeout,
                (summary.requests - errors.status) * 1e6 / summary.duration, latency:percentile(99) / 1e3))
            end""")
        return self.start("wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--timeout=10s", "-s", script, f"http://127.0.0.1:{port}{path}")


def wrk_result(process):
    """Waits for the end of wrk. The rate counts only successes."""
    return json.loads(process.communicate()[0].splitlines()[-1])
