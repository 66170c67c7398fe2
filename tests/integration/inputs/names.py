"""Names that the shipped model once got wrong, and own names."""
import pathlib
import unittest

import scapy.all as net

from harness import CAPTURES, InFolder, classify, column, troupe

HOSTS = net.IP(src="192.0.2.1", dst="192.0.2.2")
REQUESTS = [b"GET / HTTP/1.1\r\nHost: example.org\r\nConnection: keep-alive\r\nUser-Agent: Mozilla/5.0\r\n\r\n", b"GET / HTTP/1.0\r\n\r\n",
            b"CONNECT example.org:443 HTTP/1.1\r\nHost: example.org:443\r\n\r\n", b"OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n"]


def labels_of(packets):
    net.wrpcap("built.pcap", packets, linktype=101)
    return column(classify("built.pcap"), "label")


class Names(InFolder):
    def test_four_short_requests_in_one_capture_do_not_hide_one_another(self):
        for port in [80, 1080, 4222, 31000]:
            packets = [HOSTS / net.TCP(sport=50000 + index, dport=port, flags="PA") / request for index, request in enumerate(REQUESTS)]
            with self.subTest(port):
                labels = labels_of(packets)
                sure = {80: 4, 4222: 2}.get(port, 3)  # RTSP and SIP have OPTIONS too, and NATS on 4222 has CONNECT.
                self.assertEqual(labels[:sure], ["HTTP"] * sure)
                self.assertLessEqual(set(labels), {"HTTP", None})

    def test_a_query_without_recursion_is_llmnr_only_on_its_port(self):
        for port, label in [(53, "DNS"), (5300, "DNS"), (5355, "LLMNR"), (5353, "MDNS")]:
            self.assertEqual(labels_of([HOSTS / net.UDP(sport=50000, dport=port) / net.DNS(id=4711, rd=0, qd=net.DNSQR(qname="example.org"))]), [label])

    def test_headers_name_icmp_and_a_pipe_gets_whole_addresses_and_all_packets(self):
        address = "2001:db8:0:1234:5678:9abc:def0:1234"
        pings = [net.IPv6(src=address, dst=address[:-1]) / net.ICMPv6EchoRequest(seq=index) for index in range(20)]
        self.assertEqual(labels_of(pings + [HOSTS / net.ICMP()]), ["ICMPv6", "ICMP"])
        self.assertRegex(troupe("classify", "built.pcap").stdout, address + r".* ICMPv6 \(header\) +100 % +20 ")

    def test_json_and_xml_of_home_made_protocols_get_no_name(self):
        for text in ['{"id":1,"method":"set_power","params":["on"]}\r\n', '<?xml version="1.0"?><scale><kg>3</kg></scale>', "status\r\n"]:
            self.assertEqual(labels_of([HOSTS / net.TCP(sport=50000, dport=31000, flags="PA") / text]), [None], text)

    def test_unknown_flows_are_grouped(self):
        labels_of([HOSTS / net.UDP(sport=50000, dport=7000 + index) / (b"\xc3\x5a\x99\xe7" + bytes([index + 50] * 9)) for index in range(5)])
        self.assertIn("unknown group 1, 5 flows", troupe("classify", "built.pcap").stdout)

    def test_names_from_five_captures_are_recognised_in_five_others_and_nothing_else_changes(self):
        others = sorted(CAPTURES.glob("*.pcap"))
        before = classify(*others)
        for name in ["git", "rsync", "chronyc"]:
            captures = sorted(CAPTURES.glob(f"own_names/{name}/new/*.pcap"))
            self.assertEqual(set(column(classify(*captures), "label")), {None})
            self.assertEqual(troupe("train", "classifier", "--add", f"{name}={CAPTURES}/own_names/{name}/taught").returncode, 0)
            flows = classify(*captures)
            self.assertEqual(len(set(column(flows, "file"))), 5)
            self.assertEqual(set(column(flows, "label")), {name})
        self.assertEqual(classify(*others), before)

    def test_names_can_be_kept_elsewhere_and_removed(self):
        capture = CAPTURES / "own_names/git/new/1.pcap"
        troupe("train", "classifier", "--names", "mine", "--add", f"git={CAPTURES}/own_names/git/taught")
        self.assertEqual(column(classify(capture), "label"), [None])
        self.assertRegex(troupe("discover", "--names", "mine", capture).stdout, "git .* by own name")
        troupe("train", "classifier", "--names", "mine", "--remove", "git")
        self.assertEqual(column(classify("--names", "mine", capture), "label"), [None])

    def test_a_file_that_holds_no_names_is_not_overwritten(self):
        pathlib.Path("notes").write_text("important")
        self.assertIn("not a file of own names", troupe("train", "classifier", "--names", "notes", "--add", f"git={CAPTURES}/own_names/git/taught").stderr)
        self.assertEqual(pathlib.Path("notes").read_text(), "important")


if __name__ == "__main__":
    unittest.main()
