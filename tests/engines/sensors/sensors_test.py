"""One capture of our own goes through Suricata, softflowd and nfdump. None of its packets is ever sent."""

import json
import os
import socket
import struct
import subprocess
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

START = 1_700_000_000
FIN, SYN, RST, PSH, ACK = 1, 2, 4, 8, 16
SCANNER, SCANNED, FLOODED, CONTROLLER = '10.0.1.50', '10.0.1.9', '10.0.1.80', '203.0.113.77'
THREATS = {('scan', SCANNER), ('flood', FLOODED)}
RULES = ('alert http any any -> any any (msg:"LOCAL implant gets an order"; flow:to_client; http.response_body; '
         'content:"order=scan"; classtype:command-and-control; sid:1000001;)\n'
         'alert http any any -> any any (msg:"LOCAL a page"; http.uri; content:"/poll"; '
         'classtype:misc-activity; sid:1000002;)\n')


def frame(source, target, flags, numbers=(0, 0), payload=b''):
    tcp = struct.pack('>HHIIBBHI', source[1], target[1], *numbers, 0x50, flags, 8192, 0) + payload
    head = struct.pack('>HHHIBBH', 0x800, 0x4500, 20 + len(tcp), 0, 64, 6, 0)
    return b'\2\0\0\0\0\1\2\0\0\0\0\2' + head + socket.inet_aton(source[0]) + socket.inet_aton(target[0]) + tcp


def packets():
    """A host gets an order and scans. Later, 4,000 sources flood another."""
    client, server = (SCANNER, 50111), (CONTROLLER, 80)
    request = b'GET /poll HTTP/1.1\r\nHost: control.example\r\n\r\n'
    response = b'HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\norder=scan'
    numbers = {client: 1000, server: 5000}
    for step, (sender, flags, payload) in enumerate([
            (client, SYN, b''), (server, SYN | ACK, b''), (client, ACK, b''), (client, PSH | ACK, request),
            (server, PSH | ACK, response), (client, FIN | ACK, b''), (server, FIN | ACK, b''), (client, ACK, b'')]):
        receiver = server if sender == client else client
        yield step / 100, frame(sender, receiver, flags, (numbers[sender], numbers[receiver] if step else 0), payload)
        numbers[sender] += len(payload) + bool(flags & (SYN | FIN))
    for port in range(1, 201):
        yield 20 + port / 50, frame((SCANNER, 40000), (SCANNED, port), SYN)
        yield 20.002 + port / 50, frame((SCANNED, port), (SCANNER, 40000), RST | ACK, (0, 1))
    for index in range(4000):
        yield 40 + index / 1000, frame((f'198.18.{index // 250}.{index % 250 + 1}', 33000 + index), (FLOODED, 80), SYN)


class Sensors(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        with open(self.folder / 'own.pcap', 'wb') as capture:
            capture.write(struct.pack('<IHH4I', 0xa1b2c3d4, 2, 4, 0, 0, 65535, 1))
            for second, data in packets():
                capture.write(struct.pack('<4I', *divmod(round((START + second) * 1e6), 10**6), len(data), len(data)) + data)
        (self.folder / 'own.rules').write_text(RULES)
        self.suricata = ['--suricata', 'own.rules', '--suricata-config', os.environ['SURICATA_CONFIG']]

    def run_tool(self, *command, code=0):
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, code, f'{command}: {done.stdout}{done.stderr}')
        return done

    def troupe(self, *arguments):
        printed = self.run_tool(os.environ['TROUPE'], *arguments, '--format', 'jsonl').stdout
        return [json.loads(line) for line in printed.splitlines()]

    def threats(self, *arguments):
        return {(each['kind'], each['target' if each['kind'] == 'flood' else 'source'])
                for each in self.troupe('detect', *arguments)}

    def assert_alert_joins_story(self, *arguments):
        self.assertEqual(self.threats(*arguments), THREATS | {('malware', SCANNER)})
        story = json.dumps(self.troupe('hunt', '--host', SCANNER, *arguments)[0]['hosts'])
        self.assertRegex(story, 'LOCAL implant gets an order.*"scan"')

    def export_with_softflowd(self, port):
        self.run_tool('softflowd', '-r', 'own.pcap', '-d', '-v', '10', '-A', 'milli', '-n', f'127.0.0.1:{port}',
                      '-c', 'none', '-p', str(self.folder / 'softflowd.pid'))

    def test_the_capture_has_a_scan_and_a_flood(self):
        self.assertEqual(self.threats('own.pcap'), THREATS)

    def test_troupe_runs_suricata_on_it(self):
        self.assert_alert_joins_story('own.pcap', *self.suricata)

    def test_troupe_runs_suricata_on_each_capture_of_a_folder(self):
        (self.folder / 'taps').mkdir()
        for name in 'one.pcap', 'two.pcap':
            os.link(self.folder / 'own.pcap', self.folder / 'taps' / name)
        self.assert_alert_joins_story('taps', *self.suricata)

    def test_a_rule_that_suricata_rejects_is_reported(self):
        (self.folder / 'own.rules').write_text(RULES + 'alert tcp any any -> any any (nonsense; sid:7;)\n')
        done = self.run_tool(os.environ['TROUPE'], 'detect', 'own.pcap', *self.suricata, code=1)
        self.assertIn('nonsense', done.stderr)
        self.assertIn('LOCAL implant', done.stdout)

    def test_the_log_of_suricata_has_the_same(self):
        self.run_tool('suricata', '-c', os.environ['SURICATA_CONFIG'], '-r', 'own.pcap', '-S', 'own.rules', '-k', 'none',
                      '-l', '.', '--set', 'unix-command.enabled=no')
        self.assert_alert_joins_story('eve.json')

    def test_the_export_of_softflowd_and_the_table_of_nfdump_have_the_same(self):
        with socket.socket(type=socket.SOCK_DGRAM) as collector:
            collector.bind(('127.0.0.1', 0))
            collector.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
            collector.settimeout(2)
            port, messages = collector.getsockname()[1], []
            with ThreadPoolExecutor() as pool:
                exported = pool.submit(self.export_with_softflowd, port)
                while not exported.done() or messages[-1:] != [None]:
                    messages.append(received(collector))
                exported.result()
        messages = list(filter(None, messages))
        (self.folder / 'own.ipfix').write_bytes(b''.join(messages))
        self.assertEqual(self.threats('own.ipfix'), THREATS)
        self.collect_with_nfcapd(messages, port)
        (self.folder / 'own.csv').write_text(self.run_tool('nfdump', '-R', 'flows', '-o', 'csv').stdout)
        self.assertEqual(self.threats('own.csv'), THREATS)

    def collect_with_nfcapd(self, messages, port):
        (self.folder / 'flows').mkdir()
        with subprocess.Popen(['nfcapd', '-w', 'flows', '-b', '127.0.0.1', '-p', str(port)], cwd=self.folder,
                              stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as nfcapd:
            try:
                self.assertTrue(any('Startup' in line for line in nfcapd.stderr), 'nfcapd has not started')
                with socket.socket(type=socket.SOCK_DGRAM) as sender:
                    for message in messages:
                        sender.sendto(message, ('127.0.0.1', port))
                        time.sleep(0.005)  # UDP has no flow control.
                time.sleep(1)
            finally:
                nfcapd.terminate()


def received(collector):
    try:
        return collector.recv(65535)
    except TimeoutError:
        return None


if __name__ == '__main__':
    unittest.main()
