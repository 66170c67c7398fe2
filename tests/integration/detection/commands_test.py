"""`troupe detect` and `troupe features` as a user calls them."""
import csv
import gzip
import json
import subprocess
import tempfile
import unittest
from pathlib import Path

from captures import CLIENT, ROOT, SERVER, TROUPE, alerts, ip, pcap, tcp, troupe

SCAN = [tcp(CLIENT, SERVER, 50000, port) for port in range(1, 25)]
NAMES = "ts id.orig_h id.orig_p id.resp_h id.resp_p proto conn_state orig_pkts resp_pkts".split()


def probes(hour, source):
    return [(10**9 + 3600 * hour + port, source, 50000, "10.0.0.2", port, "tcp", "S0", 1, 0) for port in range(1, 41)]


def log(*rows):
    return "".join("\t".join(map(str, row)) + "\n" for row in rows).encode()


class Commands(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.scan = self.save("scan.pcap.gz", gzip.compress(pcap(SCAN)))

    def save(self, name, content):
        (self.folder / name).write_bytes(content)
        return self.folder / name

    def test_the_report_shows_the_measurement_and_a_line_of_configuration_that_silences_it(self):
        report = troupe("detect", self.scan).stdout
        self.assertIn("source_failed_ports 24, limit 15", report)
        line = report.split("to silence")[1].splitlines()[0].strip()
        self.assertEqual(alerts(self.scan, "--config", self.save("quiet.yaml", line.encode())), [])
        self.assertEqual(len(alerts("--silence", "source=10.0.0.9", self.scan)), 1)

    def test_hunt_ranks_a_host_below_the_alert_and_tells_the_story_of_one(self):
        path = self.save("log", log(NAMES, *probes(0, "10.0.0.1"), *probes(0, "10.0.0.3")[:12]))
        hosts = json.loads(troupe("hunt", "--json", path).stdout)["hosts"]
        self.assertEqual([(each["host"], each["alert"]) for each in hosts], [("10.0.0.1", True), ("10.0.0.3", False)])
        self.assertEqual(hosts[0]["signs"][0]["incident"], alerts(path)[0]["id"])
        self.assertRegex(troupe("detect", path).stdout, r"(?s)story of each host.*10.0.0.1  score.*ranks 1 host with signs")
        self.assertRegex(troupe("hunt", path, "--below-alert").stdout, r"(?s)1 host with.*source_failed_ports 12, limit 15")
        self.assertRegex(troupe("hunt", path, "--host", "10.0.0.2").stdout, r"(?s)scan from 10.0.0.1.*scan from 10.0.0.3")
        self.assertIn("No sign of", troupe("hunt", path, "--host", "10.0.0.3", "--silence", "source=10.0.0.3").stdout)
        self.assertIn("one IP address", troupe("hunt", path, "--host", "printer", code=2).stderr)

    def test_eve_has_the_community_id_that_tshark_computes(self):
        pings = [ip(SERVER + 99, SERVER + i, 1, b"\x08" + bytes(7)) for i in range(25)]
        for packets in SCAN[:15], pings:
            path = self.save("probe.pcap", pcap(packets))
            ids = subprocess.run(["tshark", "-nr", path, "--enable-protocol", "communityid", "-Tfields", "-ecommunityid"],
                                 capture_output=True, text=True, check=True).stdout.split()
            [event] = alerts(path, form="eve")
            self.assertEqual((event["event_type"], event["community_id"]), ("alert", ids[-1]))
            self.assertRegex(event["timestamp"], r"^2023-11-14T22:13:20\.0\d4000\+0000$")

    def test_files_share_their_state_only_if_they_are_read_together(self):
        parts = self.save("a", pcap(SCAN[:12])), self.save("b", pcap(SCAN[12:]))
        self.assertEqual((len(alerts(*parts)), len(alerts("--together", *parts))), (0, 1))

    def test_the_classifier_names_a_login_protocol_on_any_port(self):
        banner = b"SSH-2.0-OpenSSH_9.2p1 Debian-2\r\n"
        packets = [packet for port in range(40000, 40015) for packet in (
            tcp(CLIENT, SERVER, port, 902), tcp(SERVER, CLIENT, 902, port, 0x12),
            tcp(CLIENT, SERVER, port, 902, 0x19, banner), tcp(SERVER, CLIENT, 902, port, 0x19, banner))]
        [alert] = alerts(self.save("ssh", pcap(packets)))
        self.assertEqual((alert["kind"], alert["examples"][0]["protocol"]), ("brute_force", "ssh"))

    def test_a_flood_of_fragments_without_beginnings_is_found(self):
        [alert] = alerts(self.save("parts", pcap(ip(SERVER + i, SERVER, 17, bytes(64), 185, i) for i in range(1, 300))))
        self.assertEqual((alert["kind"], alert["target"], alert["more_sources"]), ("flood", "10.0.0.2", True))

    def test_an_alert_comes_while_the_pipe_is_open(self):
        command = [TROUPE, "detect", "--format", "jsonl", "-"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as run:
            run.stdin.write(pcap(SCAN, gap_us=10**6))
            run.stdin.flush()
            self.assertEqual(json.loads(run.stdout.readline())["kind"], "scan")

    def test_bad_input_is_named_and_the_rest_is_used(self):
        self.assertIn("it is empty", troupe("detect", self.save("empty", b""), code=3).stderr)
        self.assertIn("1 incident", troupe("detect", self.save("cut", pcap(SCAN)[:-9]), code=1).stdout)
        self.assertIn("1 incident", troupe("detect", self.folder / "absent", self.scan, code=1).stdout)
        self.assertIn("kind=scam", troupe("detect", self.scan, "--silence", "kind=scam", code=2).stderr)
        self.assertIn("name files", troupe("detect", code=2).stderr)

    def test_a_log_in_another_form_is_rejected_with_the_remedy(self):
        rows = probes(0, "10.0.0.1")
        array = json.dumps([dict(zip(NAMES, row)) for row in rows], indent=1).encode()
        for text, remedy in (log(*rows), "#fields"), (array, "jq -c"):
            self.assertIn(remedy, troupe("detect", self.save("log", text), code=3).stderr)

    def test_a_file_that_is_too_deep_is_rejected_with_the_limit(self):
        rules = self.save("deep.yaml", b"rules: " + b"[" * 5000 + b"]" * 5000)
        self.assertRegex(troupe("detect", self.scan, "--rules", rules, code=2).stderr, r"more than \d+ levels")
        for depth, reason in (64, "without an indicator"), (65, "more than 64 levels"):
            listed = self.save("deep.json", b'{"a":' * depth + b"1" + b"}" * depth)
            self.assertIn(reason, troupe("detect", self.scan, "--indicators", listed, code=1).stderr)

    def test_a_list_has_its_column_in_both_forms_of_unicode(self):
        listed = self.save("list.csv", "cible\u0301,other\n192.0.2.7,192.0.2.8\n".encode())
        done = troupe("detect", self.scan, "--indicators", listed, "--indicator-column", "cibl\u00e9")
        self.assertNotIn("without this list", done.stderr)

    def test_a_log_may_end_its_lines_with_cr_alone(self):
        text = log(NAMES, *probes(0, "10.0.0.1")).replace(b"\n", b"\r")
        self.assertEqual(len(alerts(self.save("log", text))), 1)

    def test_two_sensors_that_are_hours_apart_raise_one_alert_for_each_scan(self):
        rows = [row for pair in zip(probes(0, "10.0.0.1"), probes(2, "10.0.0.3")) for row in pair]
        self.assertEqual(len(alerts(self.save("log", log(NAMES, *rows)))), 2)

    def test_an_incident_in_the_future_does_not_hide_a_scanner_that_returns(self):
        rows = probes(999, "10.0.0.3") + probes(0, "10.0.0.1") + probes(5, "10.0.0.1")
        self.assertEqual(len(alerts(self.save("log", log(NAMES, *rows)))), 3)

    def test_it_goes_on_without_a_model(self):
        done = troupe("detect", self.scan, "--set", "detection.ddos_model=absent")
        self.assertIn("without the model ddos", done.stderr)
        self.assertIn("1 incident", done.stdout)

    def test_features_are_a_table_with_empty_cells_for_the_unknown(self):
        rows = list(csv.DictReader(troupe("features", "--keys", self.scan).stdout.splitlines()))
        self.assertEqual([rows[-1][name] for name in ("target_port", "source_ports", "received_bytes", "dns_labels")],
                         ["24", "24", "0", ""])

    def test_the_page_of_features_is_current(self):
        self.assertEqual(troupe("features", "--list").stdout, (ROOT / "docs/reference/detection_features.md").read_text())


if __name__ == "__main__":
    unittest.main()
