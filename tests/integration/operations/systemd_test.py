"""What a node reports to a service manager, whose socket the test provides. TROUPE names the program."""
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from free_port import free_port  # noqa: E402


class ServiceManager(unittest.TestCase):
    def start(self, prefix, *options):
        home = self.enterContext(tempfile.TemporaryDirectory())
        self.manager = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        self.manager.bind(prefix.replace("@", "\0") + f"{home}/notify")
        self.manager.settimeout(120)
        node = self.enterContext(subprocess.Popen([os.environ["TROUPE"], "node", "--set", "http.port=0", *options],
                                                  env={"HOME": home, "NOTIFY_SOCKET": f"{prefix}{home}/notify"}))
        self.addCleanup(node.kill)
        return node

    def reports_until(self, line):
        lines = []
        while line not in lines:
            lines += self.manager.recv(4096).decode().splitlines()
        return lines

    def test_a_node_reports_that_it_is_ready_that_it_lives_and_that_it_stops(self):
        node = self.start("")
        self.reports_until("READY=1")
        self.reports_until("WATCHDOG=1")
        node.terminate()
        self.reports_until("STOPPING=1")
        self.assertEqual(node.wait(), 0)

    def test_a_node_that_cannot_join_its_cluster_is_not_ready_and_says_why(self):
        self.start("@", "--set", "cluster.listen=127.0.0.1:0", "--set", f"cluster.join=127.0.0.1:{free_port()}")
        lines = self.reports_until("WATCHDOG=1")
        self.assertNotIn("READY=1", lines)
        self.assertRegex(lines[-1], "^STATUS=.*(cluster|join)")


if __name__ == "__main__":
    unittest.main()
