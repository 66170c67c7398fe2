"""`troupe demo` where things go wrong. No run has a terminal, a home folder or the rights of root."""
import contextlib
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

PROGRAMS = Path(os.environ["TROUPE_PROGRAMS"])
NOBODY = {"user": 65534, "group": 65534, "extra_groups": []} if os.getuid() == 0 else {}


class Demo(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="demo test ")))
        self.folder.chmod(0o755)
        self.files = self.folder / "tmp"
        self.files.mkdir()
        self.files.chmod(0o777)
        for name in ("troupe", "troupe-demo"):
            shutil.copy(PROGRAMS / name, self.folder)

    def start(self, *arguments, **variables):
        demo = self.enterContext(subprocess.Popen(
            [self.folder / "troupe", "demo", *arguments], env={"TMPDIR": str(self.files)} | variables, cwd="/", text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True, **NOBODY))
        self.addCleanup(demo.kill)
        return demo

    def processes(self):
        found = []
        for file in Path("/proc").glob("[0-9]*/cmdline"):
            with contextlib.suppress(OSError):
                if file.read_bytes().startswith(bytes(self.folder)):
                    found.append(file.parent.name)
        return found

    def finish(self, demo, *exit_codes):
        output = demo.communicate(timeout=300)[0]
        self.assertIn(demo.returncode, exit_codes, output)
        self.assertEqual((self.processes(), list(self.files.iterdir())), ([], []), output)
        return output

    def read_until(self, demo, text):
        self.assertTrue(any(text in line for line in demo.stdout), f"it never said '{text}'")

    def await_no_process(self):
        limit = time.monotonic() + 300  # Without a reader, the demo plays to its end.
        while self.processes() and time.monotonic() < limit:
            time.sleep(0.05)
        self.assertEqual(self.processes(), [])

    def test_it_passes_on_a_busy_machine_whose_usual_ports_are_taken(self):
        for port in (7000, 8080):
            with contextlib.suppress(OSError):  # Then it is in use already.
                self.enterContext(socket.create_server(("127.0.0.1", port)))
        for _ in range(2 * len(os.sched_getaffinity(0))):
            self.addCleanup(self.enterContext(subprocess.Popen([sys.executable, "-c", "while True: pass"])).kill)
        output = self.finish(self.start(TROUPE__HTTP__PORT="8080"), 0)
        self.assertEqual(len(re.findall(r"\d+ of \d+ orders succeeded", output)), 6, output)

    def test_it_fails_if_the_supervisor_does_not_bring_workers_back(self):
        output = self.finish(self.start("--set", "services.pricing.restarts.pause=10m"), 1)
        self.assertIn("made 0 restarts", output)
        self.assertIn("never steady again", output)

    def test_a_signal_during_the_start_leaves_nothing(self):
        for delay in (0, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1):
            for number, send in ((signal.SIGINT, os.killpg), (signal.SIGTERM, os.kill)):
                demo = self.start()
                time.sleep(delay)
                send(demo.pid, number)
                self.finish(demo, 128 + number, -number)

    def test_ctrl_c_leaves_nothing_while_a_node_is_cut_off(self):
        demo = self.start()
        self.read_until(demo, "is cut off")
        os.killpg(demo.pid, signal.SIGINT)
        self.assertIn("Stopped.", self.finish(demo, 130))

    def test_sigkill_leaves_no_process_and_under_load_no_file(self):
        for delay in (0.01, 0.05, 0.2):
            demo = self.start()
            time.sleep(delay)
            demo.kill()
            self.await_no_process()
        earlier = set(self.files.iterdir())
        demo = self.start()
        self.read_until(demo, "Watch them")
        demo.kill()
        self.await_no_process()
        self.assertEqual(set(self.files.iterdir()), earlier)

    def test_a_reader_that_goes_away_leaves_nothing(self):
        demo = self.start()
        self.read_until(demo, "Watch them")
        demo.stdout.close()
        self.await_no_process()
        self.assertEqual(list(self.files.iterdir()), [])

    def test_what_keeps_it_from_starting_is_named(self):
        self.assertIn("no.such", self.finish(self.start("--set", "no.such=1"), 2))
        self.assertIn("--fast", self.finish(self.start("--fast"), 2))
        self.assertIn("TMPDIR", self.finish(self.start(TMPDIR=str(self.folder / "missing")), 2))
        self.files.chmod(0o555)
        self.assertIn("TMPDIR", self.finish(self.start(), 2))
        (self.folder / "troupe-demo").unlink()
        self.assertRegex(self.finish(self.start(), 2), "troupe-demo: No such file.*Install")


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.default_int_handler)  # A background job would pass on that it is ignored.
    unittest.main(verbosity=2)
