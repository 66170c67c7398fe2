"""command_test.py FOLDER_OF_PROGRAMS: `troupe-chaos check` on real programs."""
import os
import re
import select
import signal
import socket
import sys
import unittest
import urllib.request
from pathlib import Path

from project import SERVE, Project, eventually

PROGRAMS = sys.argv.pop(1)
SCENARIO = """load: {rate: 10/s, deadline: 4s}
time: {before: 0s, during: 5s, after: 2s}
expect: {good: 0%, p99: 1h}
"""
# A shell that stays the parent of the node, and has another child.
WRAPPED = ("sh", "-c", f"sleep 600 & {' '.join(SERVE)}; true")


class ProjectTest(unittest.TestCase):
    def setUp(self):
        self.project = Project(PROGRAMS)
        self.addCleanup(self.project.close)

    def expect(self, code, pattern, *arguments):
        actual, output = self.project.check(*arguments)
        self.assertEqual(actual, code, output)
        self.assertRegex(output, pattern)
        self.assertEqual("PASS" in output, code == 0, output)
        self.assertEqual(self.project.leftovers(), [])

    def play(self, code, pattern, text, *command):
        self.project.write("own.yaml", SCENARIO + text)
        self.expect(code, pattern, "--scenario", "own.yaml", "--", *command)


class BadInput(ProjectTest):
    def test_names_the_line_of_a_sample_that_is_rejected_or_no_json(self):
        for line, pattern in (("{}", "samples.jsonl:3: .* rejects this sample"), ("{", "samples.jsonl:3: .* is not JSON")):
            self.project.write("samples.jsonl", '{"seconds": 0}\n\n' + line)
            self.expect(2, pattern, "--", *SERVE)
            self.assertEqual(self.project.broken_rules(), {"check": {"inconclusive"}})

    def test_says_why_a_program_does_not_get_ready(self):
        self.expect(2, "on the PATH", "--", "./missing")
        self.expect(2, "not ready within 200ms", "--start-time", "200ms", "--", "sleep", "600")
        self.expect(2, "(?s)ended before it was ready.*other.py", "--", "troupe", "serve", "other.py:score")
        self.expect(2, "cannot set no.such", "--set", "no.such=1", "--", *SERVE)
        self.expect(2, "no such service; it has .*model", "--set", "services.other.workers=1", "--", *SERVE)
        self.expect(2, "stays alone", "--nodes", "2", "--", "checked_program")

    def test_rejects_a_program_with_two_nodes(self):
        self.project.write("samples.jsonl", "1\n")  # The first node may be tried before the second listens.
        self.expect(2, "more than one node", "--", "sh", "-c", "checked_program & checked_program")

    def test_ends_a_program_without_an_agent_and_keeps_it_from_its_store(self):
        self.project.write("node.yaml", "store: {file: real.sqlite}\n")
        self.expect(2, "has no fault agent", "--", "env", "-u", "TROUPE_CHAOS_AGENT", *SERVE, "--config", "node.yaml")

    def test_rejects_wrong_options(self):
        self.expect(2, "name the program", *SERVE)
        self.expect(2, "overload", "--only", "overlord", "--", *SERVE)
        self.expect(2, "leaves no fault", "--only", "overload", "--skip", "overload", "--", *SERVE)
        self.expect(2, "no time from", "--deadline", "5", "--", *SERVE)
        self.expect(2, "overwrite an input", "--report", "samples.jsonl", "--", *SERVE)
        self.expect(2, "cannot be written", "--junit", "missing/a.xml", "--", *SERVE)

    def test_is_inconclusive_if_a_fault_cannot_apply(self):
        self.expect(3, "(?s)has one worker.*--nodes 3", "--only", "sick_worker,killed_node", "--", *SERVE)
        self.play(3, "clock_jump needs a simulation", "faults: [{fault: clock_jump}]", *SERVE)

    def test_leaves_nothing_behind_however_the_harness_ends(self):
        for number, code in ((signal.SIGINT, 130), (signal.SIGKILL, -9)):
            harness = self.project.start("--", *WRAPPED)
            self.assertTrue(eventually(lambda: any("node_ready" in log.read_text()
                                                   for log in self.project.home.glob("*/n1.log"))))
            harness.send_signal(number)
            self.assertEqual("interrupted" in harness.communicate()[0], number == signal.SIGINT)
            self.assertEqual(harness.returncode, code)
            self.assertEqual(self.project.leftovers(), [])
            self.assertEqual(self.project.broken_rules()["check"], {"inconclusive"})


class Faults(ProjectTest):
    def test_reach_a_worker_in_python_behind_a_wrapper(self):
        text = """never: [restart]
faults:
  - {fault: sick_worker, target: "*/preferred-worker", until: 3s}
  - {fault: poison_request, target: "*/model/*", from: 2s}
"""
        self.play(1, "got 500 internal", text, *WRAPPED)
        self.assertEqual(self.project.broken_rules(), {"own": {"never_restart"}})
        self.assertIn("<svg", (self.project.path / "troupe-check.html").read_text())

    def test_end_a_program_in_cpp_which_is_started_again(self):
        self.project.write("samples.jsonl", "50\n")
        text = "sometimes: [node_restart]\nfaults: [{fault: poison_request}]"
        self.play(0, "(?s)/v1/services/prices: 4 workers.*got no response", text, "checked_program")

    def test_fail_a_file_without_expectations_if_a_worker_never_comes_back(self):
        self.project.write("model.py", """import os, tempfile, time
used = os.path.join(tempfile.gettempdir(), "used")
assert not os.path.exists(used)
def score(request):
    open(used, "w").close()
    time.sleep(0.05)
""")
        fault = "faults: [{fault: segfault, target: '*/preferred-worker'}]"
        self.project.write("own.yaml", SCENARIO.split("expect")[0] + fault)
        self.expect(1, "full_recovery: only 1 of 2 workers", "--scenario", "own.yaml", "--", *SERVE, "--workers", "2")

    def test_take_the_store_from_keys(self):
        self.project.write("samples.jsonl", "1\n")
        self.play(0, "(?s)/sums/{key}.*got 50[34]", "faults: [{fault: store_stall}]", "checked_program", "keys")


class AdvisoryFaults(ProjectTest):
    def check_state(self, code, pattern, keys, *options, sample="1"):
        self.project.write("samples.jsonl", sample)
        self.expect(code, pattern, "--only", "stored_state", *options, "--", "checked_program", keys)

    def test_pass_keys_that_keep_their_state(self):
        self.check_state(0, "10 of 10 keys kept", "keys", "--read", "0", "--strict", "--nodes", "3")

    def test_warn_of_a_restore_that_forgets_and_fail_it_only_if_strict(self):
        self.check_state(0, "(?s)WARN  stored_state.* 0 of 10 keys kept", "forgetful", "--read", "0")
        self.assertEqual(self.project.broken_rules(), {"stored_state": set()})
        self.check_state(1, "gave 3 before the kill, and 0 after", "forgetful", "--read", "0", "--strict")
        self.assertEqual(self.project.broken_rules(), {"stored_state": {"state_kept"}})

    def test_say_that_state_was_not_checked_unless_a_read_could_show_its_loss(self):
        self.check_state(3, "(?s)SKIP.*state was not checked.*pass --read", "forgetful")
        self.check_state(3, "not checked: two responses", "forgetful", "--read", "1", "--strict")
        self.check_state(3, "not checked: the samples do not", "forgetful", "--read", "0", "--strict", sample="0")

    def test_reject_a_wrong_read(self):
        self.check_state(2, "neither a request in JSON nor a path", "keys", "--read", "{")
        self.check_state(2, "GET /sums/key-0 rejects this request with status 404", "keys", "--read", "/sums/{key}")

    def test_only_warn_of_a_program_that_does_not_start_for_them(self):
        self.project.write("once", "")
        self.expect(0, "(?s)WARN  burst.*ended before it was ready", "--only", "burst", "--",
                    "sh", "-c", f"rm once && exec {' '.join(SERVE)}")

    def test_fail_a_service_that_a_burst_breaks_for_good(self):
        self.project.write("broken_node", "")
        self.project.write("model.py", """import asyncio, os, pathlib
device, waiting = asyncio.Lock(), 0
broken, node = pathlib.Path("broken_node"), str(os.getppid())  # A new worker must not mend it.
async def score(request):
    global waiting
    waiting += 1
    if waiting > 40 or broken.read_text() == node:
        broken.write_text(node)
        raise RuntimeError("the device is broken")
    async with device:
        await asyncio.sleep(0.05)
    waiting -= 1
""")
        self.expect(1, "of the burst, .* of 200 succeeded", "--only", "burst", "--strict", "--deadline", "4s", "--",
                    *SERVE, "--concurrency", "64")
        self.assertEqual(self.project.broken_rules(), {"burst": {"full_recovery"}})

    def test_have_clients_that_keep_their_timeout_from_the_service(self):
        self.expect(0, "got their own timeout", "--only", "client_timeout", "--deadline", "1s", "--",
                    *SERVE, "--deadline", "4s")


class Confinement(ProjectTest):
    def setUp(self):
        super().setUp()
        self.server = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(self.server.close)
        self.port = self.server.getsockname()[1]
        self.project.write("key", "a key that signs the webhooks of this test")
        self.project.write("node.yaml", f"""alerts:
  interval: 100ms
  group_wait: 0s
  rules: {{always: {{metric: process_resident_memory_bytes, threshold: 1, for: 0s, severity: critical}}}}
  channels: {{hook: {{type: webhook, url: "http://127.0.0.1:{self.port}/", secret_file: key}}}}
""")

    def is_called(self, seconds):
        return bool(select.select([self.server], [], [], seconds)[0])

    def test_is_not_for_an_ordinary_node_which_notifies_and_takes_no_fault(self):
        node = self.project.spawn(*SERVE, "--config", "node.yaml", "--port", "0", "--set", "log.file=log")
        url = re.search(r"http://\S+", node.stdout.readline())[0]
        self.assertTrue(self.is_called(120))
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url + "/openapi.json") as routes:
            self.assertNotIn(b"/v1/chaos/", routes.read())
        os.kill(node.pid, signal.SIGSTOP)  # Its threads come and go.
        os.waitpid(node.pid, os.WUNTRACED)
        self.assertNotIn("fault-agent\n", [name.read_text() for name in Path(f"/proc/{node.pid}").glob("task/*/comm")])

    def test_wins_over_files_flags_and_reloads(self):
        address = f"127.0.0.1:{self.port}"
        settings = (f"store.postgresql=host=127.0.0.1 port={self.port}", "store.file=real.sqlite", "store.outbox_file=box",
                    "http.token_file=token", "log.file=log", f"tracing.endpoint=http://{address}", "tracing.sampler=all")
        self.project.write("model.py", """import os, signal, time
def score(request):
    os.kill(os.getppid(), signal.SIGHUP)
    time.sleep(0.05)
""")
        self.play(0, "1 of 1 passed", "faults: [{fault: store_stall, delay: 10ms}]", *SERVE, "--config", "node.yaml",
                  "--port", str(self.port), "--join", address, *(word for text in settings for word in ("--set", text)))
        self.assertFalse(self.is_called(0))

    def test_keeps_a_node_from_starting_with_a_variable_of_no_harness(self):
        node = self.project.spawn("env", "TROUPE_CHAOS_AGENT=1", *SERVE, "--port", "0")
        self.assertIn("unset it", node.communicate()[0])
        self.assertEqual(node.returncode, 2)


if __name__ == "__main__":
    unittest.main()
