"""free_port_test.py HOLDER: the same rules for the ports of C++, Python and JavaScript."""
import socket
import subprocess
import sys
import unittest
from pathlib import Path


class Rules:
    def setUp(self):
        holder = self.enterContext(subprocess.Popen(self.command, cwd=Path(__file__).parent,
                                                    stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.address = "127.0.0.1", int(holder.stdout.readline())

    def test_a_port_is_reserved_and_refuses_connections_before_and_after_a_server(self):
        for _ in range(2):
            with socket.socket() as other:
                self.assertRaisesRegex(OSError, "in use", other.bind, self.address)
            self.assertRaises(ConnectionRefusedError, socket.create_connection, self.address)
            with socket.create_server(self.address):
                socket.create_connection(self.address).close()

    def test_a_server_that_asks_for_any_port_does_not_get_it(self):
        with socket.socket() as other:
            other.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            ip_local_port_range = 51  # Leaves Linux no other port to choose, see ip(7).
            try:
                other.setsockopt(socket.IPPROTO_IP, ip_local_port_range, 2 * self.address[1].to_bytes(2, sys.byteorder))
            except OSError as error:
                self.skipTest(f"IP_LOCAL_PORT_RANGE needs Linux 6.3: {error}")
            self.assertRaisesRegex(OSError, "in use", other.bind, ("127.0.0.1", 0))


class Cpp(Rules, unittest.TestCase):
    command = [Path(sys.argv.pop(1)).resolve()]


class JavaScript(Rules, unittest.TestCase):
    command = ["node", "--input-type=module", "-e",
               "import { freePort } from './free_port.mjs'; console.log(`${await freePort()}`); process.stdin.resume();"]


class Python(Rules, unittest.TestCase):
    command = [sys.executable, "-Buc", "import sys, free_port; print(free_port.free_port()); sys.stdin.read()"]

    def test_a_server_with_only_so_reuseport_can_listen(self):
        with socket.socket() as server:
            server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
            server.bind(self.address)
            server.listen()


if __name__ == "__main__":
    unittest.main(verbosity=2)
