"""What the commands do with layers and key logs. tests/engines/carriers compares real programs with tshark."""
import json
import pathlib
import ssl
import struct
import unittest

from harness import InFolder, column, shell, troupe

PASSWORD = b"hunter2-of-unit"


def counted(text):
    return struct.pack(">H", len(text)) + text


def packet(first_byte, body):
    return bytes([first_byte, len(body)]) + body


CONNECT = packet(0x10, counted(b"MQTT") + b"\4\xc2\0\0" + counted(b"id") + counted(b"user") + counted(PASSWORD))
READINGS = [(b"t/b" if index % 3 else b"t/a", bytes([0xa7, index, 3 * index, 9])) for index in range(24)]
SESSION = [CONNECT, b"".join(packet(0x30, counted(topic) + payload) for topic, payload in READINGS)]


def write_capture(name, segments):
    """Each segment is a side and its bytes."""
    sequences, records = [0, 0], b""
    for number, (side, data) in enumerate([(0, b""), (1, b""), *segments]):
        hosts, ports = [b"\xc0\0\2\1", b"\xc0\0\2\2"], [50000, 9000]
        ip = struct.pack(">IIHH", 0x45000028 + len(data), 0, 0x4006, 0) + hosts[side] + hosts[1 - side] + struct.pack(
            ">HHIIHHI", ports[side], ports[1 - side], sequences[side], sequences[1 - side],
            0x5018 if data else 0x5002 + 16 * side, 999, 0) + data
        sequences[side] += len(data) or 1
        records += struct.pack("<IIII", 1767600000, 1000 * number, len(ip), len(ip)) + ip
    pathlib.Path(name).write_bytes(struct.pack("<IHHIIII", 0xa1b2c3d4, 2, 4, 0, 0, 65535, 101) + records)


def in_tls(writes):
    """Returns the segments of a client that sends these, and writes keys.log."""
    shell("openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout key.pem -out cert.pem")
    contexts = [ssl.create_default_context(cafile="cert.pem"), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)]
    contexts[0].keylog_filename, contexts[0].check_hostname = "keys.log", False
    contexts[1].load_cert_chain("cert.pem", "key.pem")
    incoming, outgoing, segments = [ssl.MemoryBIO(), ssl.MemoryBIO()], ssl.MemoryBIO(), []
    sides = [contexts[side].wrap_bio(incoming[side], outgoing, server_side=bool(side)) for side in (0, 1)]
    for side in (0, 1, 0):
        try:
            sides[side].do_handshake()
        except ssl.SSLWantReadError:
            pass
        segments.append((side, outgoing.read()))
        incoming[1 - side].write(segments[-1][1])
    for data in writes:
        sides[0].write(data)
        segments.append((0, outgoing.read()))
    return segments


class Layers(InFolder):
    def setUp(self):
        super().setUp()
        write_capture("plain.pcap", [(0, data) for data in SESSION])
        write_capture("tls.pcap", in_tls(SESSION))

    def output(self, *arguments):
        done = troupe(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_messages_of_several_topics_in_one_packet_keep_their_order(self):
        rows = list(map(json.loads, self.output("messages", "tls.pcap", "--tls-keys", "keys.log").splitlines()))
        self.assertEqual([(row["group"], row["hex"]) for row in rows if "MQTT" in row["group"]],
                         [("TCP/9000 / TLS / MQTT " + topic.decode(), payload.hex()) for topic, payload in READINGS])
        outer = self.output("messages", "tls.pcap")
        self.assertEqual(rows[:outer.count("\n")], list(map(json.loads, outer.splitlines())))
        self.assertEqual(self.output("messages", "plain.pcap", "--group", "TCP/9000 / MQTT t/a").count("\n"), 8)
        self.assertEqual(troupe("messages", "plain.pcap", "--group", "TCP/1").returncode, 2)

    def test_json_has_the_path_and_what_stayed_encrypted(self):
        def groups(*arguments):
            return column(json.loads(self.output("discover", "--json", "tls.pcap", *arguments))["results"], "group")

        [closed] = groups()
        self.assertRegex(closed["encrypted"], "^encrypted.*SSLKEYLOGFILE.*--tls-keys")
        self.assertEqual({(*group.get("path", []), group.get("carrier"), group.get("decrypted"), group.get("encrypted"))
                          for group in groups("--tls-keys", "keys.log")},
                         {("TLS", None, None), ("TCP/9000", "TLS", "MQTT", True, None),
                          *[("TCP/9000", "TLS", f"MQTT t/{name}", None, True, None) for name in "ab"]})

    def test_decrypted_tls_takes_one_line_even_if_it_has_only_pages(self):
        page = b"PUT /a HTTP/1.1\r\nContent-Type: text/html\r\nContent-Length: 9\r\n\r\n<p>on</p>"
        write_capture("page.pcap", in_tls([page] * 4))
        report = self.output("discover", "page.pcap", "--tls-keys", "keys.log")
        self.assertIn("TCP/9000 / TLS / HTTP page", report)
        self.assertRegex(report, r"(?m)^TCP/9000  .*: TLS, opened$")

    def test_assess_does_not_call_decrypted_traffic_clear_text(self):
        self.assertEqual(troupe("assess", "plain.pcap", "--fail-on", "high").returncode, 5)
        report = self.output("assess", "tls.pcap", "--tls-keys", "keys.log", "--fail-on", "low")
        self.assertIn("TCP/9000 / TLS / MQTT t/a", report)

    def test_a_password_that_a_topic_or_a_payload_repeats_is_masked(self):
        echoes = [packet(0x30, counted(b"v1/" + PASSWORD) + bytes([65 + index]) + PASSWORD) for index in range(8)]
        write_capture("echo.pcap", [(0, data) for data in [CONNECT, *echoes]])
        self.assertIn(PASSWORD.decode(), self.output("discover", "--json", "echo.pcap"))
        for command in [["discover", "--assess", "--full"], ["discover", "--assess", "--json"], ["assess"]]:
            done = troupe(*command, "echo.pcap")
            self.assertIn("MQTT v1/****", done.stdout)
            self.assertNotIn(PASSWORD.decode(), done.stdout + done.stderr)

    def test_no_output_and_no_file_has_a_part_of_the_key_log(self):
        lines = [line.split() for line in pathlib.Path("keys.log").read_text().splitlines() if line[0] != "#"]
        pathlib.Path("cut.log").write_text("\n".join(" ".join(line)[:-2 * (line[0][0] == "C") or None] for line in lines))
        written = b""
        for keys in ["keys.log", "cut.log"]:
            for command in [["messages"], ["checksum"], ["discover", "--json"], ["assess", "--format", "sarif"],
                            ["discover", "--full", "--assess", "--project", "kept", "--set", "log.level=debug"]]:
                done = troupe(*command, "tls.pcap", "--tls-keys", keys)
                self.assertIn(done.returncode, (0, 1), done.stderr)
                written += (done.stdout + done.stderr).encode()
        written += b"".join(path.read_bytes() for path in pathlib.Path().glob("*/**/*") if path.is_file())
        for _, _, secret in lines:
            self.assertNotIn(secret[:16].encode(), written)
            self.assertNotIn(bytes.fromhex(secret[:16]), written)

    def test_a_key_log_may_be_saved_in_any_way_but_must_be_one(self):
        wanted = self.output("messages", "tls.pcap", "--tls-keys", "keys.log")
        pathlib.Path("windows.log").write_text(pathlib.Path("keys.log").read_text(), "utf-8-sig", newline="\r\n")
        shell("gzip windows.log")
        self.assertEqual(self.output("messages", "tls.pcap", "--tls-keys", "windows.log.gz"), wanted)
        for path, reason in [("key.pem", "not a private key"), ("missing.log", "missing.log")]:
            done = troupe("discover", "tls.pcap", "--tls-keys", path)
            self.assertEqual((done.returncode, done.stdout), (2, ""))
            self.assertIn(reason, done.stderr)

    def test_an_export_and_a_stored_format_are_for_an_inner_group_only_if_they_name_it(self):
        self.assertIn("plain_tcp_9000\n", self.output("discover", "plain.pcap", "--format", "ksy"))
        self.assertIsInstance(json.loads(self.output("discover", "plain.pcap", "--format", "score")), dict)
        lua = self.output("discover", "plain.pcap", "--format", "lua", "--group", "TCP/9000 / MQTT t/b")
        self.assertNotIn("tcp.port", lua)
        self.output("discover", "plain.pcap", "--json", "--group", "TCP/9000", "-o", "outer.json")
        refined = json.loads(self.output("discover", "plain.pcap", "--json", "--refine", "outer.json"))
        self.assertEqual(column(column(refined["results"], "group"), "name"), ["TCP/9000"])


if __name__ == "__main__":
    unittest.main()
