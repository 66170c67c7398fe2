"""What callers, signals and failed starts do to the workers of `troupe serve`. TROUPE names the program."""
import concurrent.futures
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request

MODEL = """
import asyncio, os, pathlib, subprocess, sys, time, troupe

assert not os.path.exists("broken")
while os.path.exists("slow"):
    time.sleep(0.02)

def handle(request):
    if os.path.exists(f"sick-{os.getpid()}"):
        raise RuntimeError("the device is lost")
    if request == "refuse":
        raise troupe.Error("bad_input", "no")
    if request == "pass on":
        troupe.context().call("absent", None)
    if request == "orphan":
        return int(os.popen("sleep 0.1 & echo $!").read())
    if request == "child":
        code = "held = b'x' * (200 << 20); print(flush=True); input()"
        handle.child = subprocess.Popen([sys.executable, "-c", code], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        handle.child.stdout.readline()
    if isinstance(request, dict):
        return os.path.exists(request["path"])
    if request == "hold":
        pathlib.Path("begun").touch()
        while not os.path.exists("released"):
            time.sleep(0.02)
    time.sleep(request if isinstance(request, float) else 0)
    return os.getpid()

async def in_thread(request):
    return await asyncio.to_thread(handle, request)
"""
PROBES = "/health/ready", "/v2/health/ready", "/v2/models/model/ready"


class Workers(unittest.TestCase):
    def serve(self, *arguments, launcher=(), handler="handle"):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "model.py").write_text(MODEL)
        self.pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(4))
        command = [*launcher, os.environ["TROUPE"], "serve", f"model.py:{handler}", "--port", "0",
                   "--python", sys.executable, "--deadline", "2m", "--set", "log.level=off", *arguments]
        self.node = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True, cwd=self.folder,
                                                       env={"HOME": self.folder, "TMPDIR": self.folder}))
        self.addCleanup(self.node.kill)
        self.url = self.node.stdout.readline().split()[-1]

    def send(self, path, body=None):
        request = urllib.request.Request(self.url + path, body, {"Content-Type": "application/json"} if body else {})
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as failure:
            with failure:
                return failure.code, None

    def call(self, request=None, query=""):
        return self.send("/v1/services/model" + query, json.dumps(request).encode())

    def wait_until(self, condition):
        end = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), end)
            time.sleep(0.05)

    def hold(self):
        response = self.pool.submit(self.call, "hold")
        self.wait_until((self.folder / "begun").exists)
        return response

    def order(self, line):
        return subprocess.run([os.environ["TROUPE"], *line.split(), "--node", self.url], check=True, text=True,
                              stdout=subprocess.PIPE, timeout=120, cwd=self.folder, env={"HOME": self.folder}).stdout

    def deploy(self, code, options):
        self.serve("--versions", self.enterContext(tempfile.TemporaryDirectory()), "--shadow",
                   "--run-in", self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / "next").mkdir()
        (self.folder / "next/model.py").write_text(code)
        self.order(f"deploy model next --version 2.0 {options}")

    def test_a_canary_whose_crashes_no_caller_sees_waits_and_the_metrics_have_its_version(self):
        self.deploy("import os\ncalls = []\ndef handle(request):\n"
                    "    calls.append(1)\n    return 1 if len(calls) < 40 else os._exit(1)",
                    "--steps 50:1h,100 --criteria latency=report")

        def is_waiting():
            self.assertEqual([self.call()[0] for _ in range(10)], [200] * 10)
            return "waiting" in self.order("rollout status")
        self.wait_until(is_waiting)
        self.assertRegex(self.order("rollout status"), r"workers of 2.0 have crashed \d+ times in \d+ calls, against 0")
        page = self.send("/metrics")[1]
        self.assertIn('troupe_worker_crashes_total{service="services/model",version="1.0"} 0\n', page)
        self.assertRegex(page, 'troupe_worker_crashes_total{service="services/model",version="2.0"} [1-9]')

    def test_the_memory_of_a_worker_includes_that_of_its_children(self):
        self.serve("--workers", "1")

        def memory():
            return float(re.search(r"^troupe_worker_resident_memory_bytes{.*} (.*)", self.send("/metrics")[1], re.M)[1])
        before = memory()
        self.assertEqual(self.call("child")[0], 200)
        self.wait_until(lambda: memory() > before + (200 << 20))

    def test_the_status_of_a_shadow_says_that_its_pairs_differ(self):
        self.deploy("def handle(request): return 'new'", "--shadow --criteria values=1%")
        self.wait_until(lambda: self.call() and "rolled back" in self.order("rollout status"))
        self.assertRegex(self.order("rollout status"), r"compared with \d+: \d+ of the pairs differ|shape .* is a")
        self.assertNotIn("no change is proven", self.order("rollout status"))

    def test_a_bad_request_is_an_error_of_its_version_but_no_failure(self):
        self.serve()
        self.assertEqual([self.call(request)[0] for request in ("refuse", "pass on")], [400, 503])
        lines = [f'troupe_version_{name}_total{{service="model",version="1.0"}} {count}\n'
                 for name, count in (("errors", 2), ("failures", 1))]
        self.wait_until(lambda: all(line in self.send("/metrics")[1] for line in lines))

    def test_a_short_deadline_ends_no_process(self):
        self.serve("--set", "services.model.hang_time=1ms")
        before = self.call()
        self.wait_until(lambda: self.call("hold", "?deadline_ms=300")[0] != 200 and (self.folder / "begun").exists())
        time.sleep(0.2)
        (self.folder / "released").touch()
        self.assertEqual(self.call(), before)

    def test_a_call_outlasts_sigterm_to_all_processes_and_the_built_in_drain_time(self):
        self.serve()
        pid = self.call()[1]
        response = self.hold()
        os.kill(int(pid), signal.SIGTERM)
        self.node.terminate()
        time.sleep(2.5)  # Without a drain, the server's last responses would have 2 s.
        (self.folder / "released").touch()
        self.assertEqual((response.result(), self.node.wait(60)), ((200, pid), 0))

    def test_process_1_reaps_orphans_and_ends_after_a_fatal_signal(self):
        launcher = "unshare", "--pid", "--mount-proc", "--kill-child"
        if subprocess.run([*launcher, "true"]).returncode != 0:
            self.skipTest("only root can make the namespace")
        self.serve(launcher=launcher)
        orphan = int(self.call("orphan")[1])
        self.wait_until(lambda: not json.loads(self.call({"path": f"/proc/{orphan}"})[1]))
        [init] = pathlib.Path(f"/proc/{self.node.pid}/task/{self.node.pid}/children").read_text().split()
        os.kill(int(init), signal.SIGABRT)
        self.assertEqual(self.node.wait(60), 128 + signal.SIGABRT)

    def test_a_drain_time_that_the_user_has_set_holds(self):
        self.serve("--set", "node.drain_time=0s")
        response = self.hold()
        self.node.terminate()
        self.assertEqual(response.result(20)[0], 503)

    def test_the_probes_fail_for_as_long_as_no_worker_can_start(self):
        self.serve()
        (self.folder / "broken").touch()
        os.kill(int(self.call()[1]), signal.SIGKILL)
        self.wait_until(lambda: {self.send(path)[0] for path in PROBES} == {503})
        self.assertIn("worker-1 cannot start", self.send("/health")[1])
        self.assertEqual(self.send("/health/live")[0], 200)
        (self.folder / "broken").unlink()
        self.wait_until(lambda: {self.send(path)[0] for path in PROBES} == {200})

    def test_the_only_process_is_replaced_without_a_restart_when_it_fails_all_requests(self):
        self.serve("--set", "services.model.restarts.max_restarts=0")
        sick = self.call()[1]
        (self.folder / f"sick-{sick}").touch()
        self.wait_until(lambda: self.call()[0] == 200)
        self.assertEqual({status for status, _ in self.pool.map(self.call, [0.01] * 8)}, {200})

    def test_a_long_request_of_a_process_that_seems_sick_keeps_no_caller_out(self):
        self.serve("--concurrency", "4", handler="in_thread")
        before = self.call()
        held = self.hold()
        for _ in range(12):
            self.assertEqual(self.call({})[0], 500)
            time.sleep(0.5)
        self.assertEqual(self.call(), before)
        (self.folder / "released").touch()
        self.assertEqual(held.result(), before)

    def test_refusals_and_errors_of_other_services_replace_no_process(self):
        self.serve()
        before = self.call()
        for _ in range(12):
            self.assertEqual((self.call("refuse")[0], self.call("pass on")[0]), (400, 503))
            time.sleep(0.5)
        self.assertEqual(self.call(), before)

    def test_an_ejected_process_is_replaced_without_a_restart_and_shows_in_health_until_then(self):
        self.serve("--workers", "2", "--set", "services.model.restarts.max_restarts=0")
        held = self.hold()
        healthy = self.call()[1]
        (self.folder / "released").touch()
        sick = held.result()[1]
        (self.folder / "slow").touch()
        (self.folder / f"sick-{sick}").touch()
        self.wait_until(lambda: list(self.pool.map(self.call, range(20))) and "is ejected" in self.send("/health")[1])
        self.wait_until(lambda: not os.path.exists(f"/proc/{sick}"))
        self.assertEqual(self.call(), (200, healthy))
        (self.folder / "slow").unlink()
        self.wait_until(lambda: "is ejected" not in self.send("/health")[1])
        self.wait_until(lambda: {pid for _, pid in self.pool.map(self.call, [0.05] * 4)} - {None, healthy})


if __name__ == "__main__":
    unittest.main(verbosity=2)
