"""Made-up flow records of the kinds that once gave a false alert, or none. public_flows_test.py has real ones."""
import contextlib
import csv
import gzip
import json
import os
import random
import socket
import string
import struct
import tempfile
import unittest
from pathlib import Path

from captures import alerts, troupe

START = 1738918800  # 2025-02-07 09:00
HOST, INNER_SERVER, OUTSIDER, PUBLIC_SERVER = "10.2.1.7", "10.2.0.9", "203.0.113.41", "192.0.2.25"
HISTORIES = {"SF": "ShADadFf", "S0": "S", "REJ": "Sr", "RSTO": "ShR"}
UNANSWERED = {"state": "S0", "sizes": (0, 0), "packets": (1, 0), "duration": 0}
REJECTED = {**UNANSWERED, "state": "REJ", "packets": (1, 1)}
RNG = random.Random()


def endpoints(second, source, target, port):
    return {"ts": round(START + second, 6), "uid": f"C{RNG.getrandbits(48):x}", "id.orig_h": source,
            "id.orig_p": RNG.randrange(32768, 61000), "id.resp_h": target, "id.resp_p": port}


def connection(second, source, target, port, state="SF", sizes=(760, 2100), packets=(8, 7), duration=0.2, service="-"):
    """A row of Zeek's conn.log."""
    row = {**endpoints(second, source, target, port), "proto": "tcp", "service": service, "duration": duration,
           "conn_state": state, "history": HISTORIES[state]}
    for side, size, count in zip(("orig", "resp"), sizes, packets):
        row |= {f"{side}_bytes": size, f"{side}_pkts": count, f"{side}_ip_bytes": size + 52 * count}
    return row


def question(second, source, name, server="10.2.0.53", **more):
    """A row of Zeek's dns.log."""
    return {**endpoints(second, source, server, 53), "proto": "udp", "query": name, "qtype": 1, "rcode": 0, **more}


def write(name, content):
    data = content if isinstance(content, bytes) else content.encode()
    Path(name).parent.mkdir(exist_ok=True)
    Path(name).write_bytes(gzip.compress(data) if name.endswith(".gz") else data)
    return name


def json_log(rows, name="records.json", prefix=""):
    return write(name, "".join(f"{prefix}{json.dumps(row)}\n" for row in rows))


def conn_log(rows, name="conn.log"):
    rows = sorted(rows, key=lambda row: row["ts"])
    lines = [["#path", "conn"], ["#fields", *rows[0]], *(map(str, row.values()) for row in rows)]
    return write(name, "#separator \\x09\n" + "".join("\t".join(line) + "\n" for line in lines))


def stranger():
    return f"198.{RNG.randint(18, 19)}.{RNG.randrange(256)}.{RNG.randint(1, 254)}", RNG.randrange(32768, 61000)


def netflow_5(pairs, gap_ms, flags=(0,), protocol=6, packets=1, sizes=(40,), duration_ms=0, sampling=0):
    """Each pair is a source and a target, both with their port. Its flags and its size of packets are drawn."""
    content = b""
    for first in range(0, len(pairs), 30):
        seconds = ((first + 30) * gap_ms + duration_ms) // 1000 + 2
        batch = pairs[first:first + 30]
        content += struct.pack(">HHII4xI2xH", 5, len(batch), 10**7 + 1000 * seconds, START + seconds, first, sampling)
        for index, ((source, source_port), (target, port)) in enumerate(batch, first):
            start = 10**7 + index * gap_ms
            content += struct.pack(">4s4s8x4IHHxBB9x", socket.inet_aton(source), socket.inet_aton(target), packets,
                                   packets * RNG.choice(sizes), start, start + duration_ms, source_port, port,
                                   RNG.choice(flags), protocol)
    return write("export.nf5", content)


def nfdump_table(rows):
    """A row has the second, the source and the target with their ports, the transport, the flags, packets and bytes."""
    lines = ["ts,te,td,sa,da,sp,dp,pr,flg,ipkt,ibyt"]
    for second, (source, source_port), (target, port), *rest in rows:
        time = f"2025-02-07 09:{second // 60:02}:{second % 60:02}"
        lines.append(",".join(map(str, [time, time, 0, source, target, source_port, port, *rest])))
    return write("flows.csv", "\n".join(lines) + "\n")


def incidents(path):
    """The kinds and hosts of those above low severity."""
    return {(each["kind"], each["target" if each["kind"] == "flood" else "source"])
            for each in alerts(path) if each["severity"] != "low"}


def flows(path):
    return list(csv.DictReader(troupe("features", path).stdout.splitlines()))


def first_suspect(path):
    return json.loads(troupe("hunt", path, "--json").stdout)["hosts"][0]


class InFolder(unittest.TestCase):
    def setUp(self):
        folder = os.environ["XDG_STATE_HOME"] = self.enterContext(tempfile.TemporaryDirectory())
        self.enterContext(contextlib.chdir(folder))
        RNG.seed(1)


class Threats(InFolder):
    def test_an_alert_of_suricata_is_an_incident_with_its_signature(self):
        time = "2025-02-07T09:0{}:00.000000+0000".format
        common = {"timestamp": time(0), "flow_id": 5, "src_ip": HOST, "src_port": 50200, "dest_ip": OUTSIDER,
                  "dest_port": 8443, "proto": "TCP"}
        path = json_log([
            {**common, "event_type": "alert", "alert": {
                "signature_id": 1000007, "signature": "OWN implant calls home", "severity": 1,
                "category": "Malware Command and Control Activity Detected"}},
            {**common, "event_type": "flow", "flow": {
                "pkts_toserver": 30, "pkts_toclient": 28, "bytes_toserver": 7000, "bytes_toclient": 3000,
                "start": time(0), "end": time(3), "alerted": True}}])
        self.assertEqual(incidents(path), {("malware", HOST)})
        self.assertIn("OWN implant calls home", alerts(path)[0]["summary"])

    def test_a_flood_is_found_in_one_of_a_thousand_packets(self):
        path = netflow_5([(stranger(), (PUBLIC_SERVER, 80)) for _ in range(3000)], 10, flags=[2], sampling=0x4000 + 1000)
        self.assertEqual(incidents(path), {("flood", PUBLIC_SERVER)})

    def test_a_reflection_is_found_in_one_direction(self):
        pairs = [((address, 123), (PUBLIC_SERVER, port)) for address, port in (stranger() for _ in range(2000))]
        path = netflow_5(pairs, 10, protocol=17, packets=400, sizes=[468], duration_ms=5000)
        self.assertEqual(incidents(path), {("flood", PUBLIC_SERVER)})

    def test_ports_that_a_firewall_denies_without_counters_are_a_scan(self):
        template = struct.pack(">18H", 0, 36, 260, 7, 8, 4, 7, 2, 12, 4, 11, 2, 4, 1, 233, 1, 323, 8)
        records = b"".join(struct.pack(">4sH4sHBBQ", socket.inet_aton(OUTSIDER), 41000, socket.inet_aton(PUBLIC_SERVER),
                                       port, 6, 3, 1000 * START + 20 * port) for port in range(1, 201))
        path = write("export.nf9", struct.pack(">HHII8x", 9, 201, 10**7, START + 5) + template
                     + struct.pack(">HH", 260, 4 + len(records)) + records)
        self.assertEqual(incidents(path), {("scan", OUTSIDER)})

    def test_a_scan_is_found_in_a_table_of_aws_and_in_each_wrapping_of_zeek(self):
        rows = [connection(port / 20, HOST, INNER_SERVER, port, **UNANSWERED) for port in range(1, 101)]
        stamp = {"@timestamp": "2025-02-07T09:00:00.000Z"}
        for path in [
            write("vpc.log", "version account-id interface-id srcaddr dstaddr srcport dstport protocol packets bytes "
                  "start end action log-status\n" + "".join(
                      f"2 123456789012 eni-01 {HOST} {INNER_SERVER} {row['id.orig_p']} {row['id.resp_p']} 6 1 52 "
                      f"{START} {START + 60} REJECT OK\n" for row in rows)
                  + f"2 123456789012 eni-01 - - - - - - - {START + 60} {START + 120} - NODATA\n"),
            json_log(({**stamp, "event": {"dataset": "zeek.connection", "duration": 0}, "network": {"transport": "tcp"},
                       "source": {"ip": HOST, "port": row["id.orig_p"], "packets": 1, "bytes": 52},
                       "destination": {"ip": INNER_SERVER, "port": row["id.resp_p"], "packets": 0, "bytes": 0},
                       "zeek": {"connection": {"state": "S0", "history": "S"}}} for row in rows), "ecs"),
            json_log(({**stamp, "message": json.dumps(row), "input": {"type": "log"}} for row in rows), "filebeat"),
            json_log(({"preview": False, "result": {key: str(row[key]) for key in row}} for row in rows), "splunk"),
            json_log(rows, "syslog", prefix="Feb  7 09:00:06 tap zeek_conn: "),
        ]:
            self.assertEqual((len(flows(path)), incidents(path)), (100, {("scan", HOST)}), path)

    def test_a_beacon_is_found_across_the_hourly_files_of_a_folder(self):
        for hour in range(3):
            conn_log((connection(3600 * hour + second + RNG.random(), HOST, OUTSIDER, 4711, sizes=(130, 70))
                      for second in range(0, 3600, 300)), f"logs/conn.{hour}.log.gz")
            json_log([{"ts": START + 3600 * hour, "name": "bad_TCP_checksum", "notice": False}], f"logs/weird.{hour}.log.gz")
        self.assertEqual(incidents("logs"), {("beacon", HOST)})

    def test_a_beacon_is_found_if_two_sensors_log_it(self):
        second, rows = 0, []
        for _ in range(300):
            second += RNG.uniform(30, 60)
            row = connection(second, HOST, OUTSIDER, 443, service="ssl")
            rows += [row, {**row, "ts": row["ts"] + 0.0004, "uid": row["uid"] + "b"}]
        self.assertEqual(incidents(conn_log(rows)), {("beacon", HOST)})

    def test_a_request_every_five_minutes_makes_a_suspect(self):
        path = conn_log(connection(300 * index + RNG.random() / 9, HOST, OUTSIDER, 443, service="ssl")
                        for index in range(288))
        self.assertEqual(first_suspect(path)["host"], HOST)

    def test_three_logins_at_each_of_many_hosts_are_guessing(self):
        path = conn_log(connection(1.5 * index + RNG.random(), HOST, f"10.2.4.{index % 100 + 1}", 22, sizes=(1200, 1700),
                                   packets=(13, 13), duration=2, service="ssh") for index in range(300))
        self.assertEqual(incidents(path), {("brute_force", HOST)})

    def test_a_sweep_is_a_scan_also_if_half_of_the_hosts_answer(self):
        outcomes = [UNANSWERED, {**UNANSWERED, "state": "RSTO", "packets": (2, 1)}]
        path = conn_log(connection(host / 50, HOST, f"10.2.5.{host}", 445, **outcomes[host % 2]) for host in range(1, 255))
        self.assertEqual(incidents(path), {("scan", HOST)})

    def test_a_tunnel_needs_no_common_domain(self):
        path = json_log(question(index / 2, HOST, "t7." + RNG.randbytes(75).hex(".", -30), OUTSIDER, qtype=16)
                        for index in range(200))
        self.assertEqual(incidents(path), {("tunnel", HOST)})

    def test_random_names_that_do_not_exist_are_malware(self):
        names = ["".join(RNG.choices(string.ascii_lowercase, k=RNG.randint(12, 16))) + ".example" for _ in range(400)]
        path = json_log(question(0.8 * index, HOST, name, rcode=3) for index, name in enumerate(names))
        self.assertEqual(incidents(path), {("malware", HOST)})

    def test_facts_of_the_web_tell_malware_from_an_installer_and_a_device(self):
        logs = {"conn": [], "dns": [], "http": [], "ssl": [], "x509": [
            {"ts": START, "fingerprint": "ab12", "certificate.subject": "CN=box", "certificate.issuer": "CN=box"}]}

        def visit(source, target, port, service, name=None, **facts):
            second = 20 * len(logs["conn"]) + RNG.uniform(1, 19)
            row = connection(second, source, target, port, service=service)
            logs["conn"].append(row)
            logs[service].append({key: row[key] for key in row if key.startswith(("ts", "uid", "id."))} | facts)
            if name:
                logs["dns"].append(question(second - 0.05, source, name, answers=[target]))

        download = {"method": "GET", "status_code": 200, "resp_mime_types": ["application/x-dosexec"]}
        for index in range(18):
            name = f"www.shop{index}.example"
            visit(f"10.2.1.{7 + index % 3}", f"198.51.100.{index + 1}", 443, "ssl", name, version="TLSv13", server_name=name)
        visit("10.2.1.8", "198.51.100.60", 80, "http", "tools.example", host="tools.example", uri="/install.exe",
              user_agent="Mozilla/5.0", **download)
        visit("10.2.1.30", "198.51.100.61", 80, "http", "meter.example", host="meter.example", uri="/kwh", method="POST")
        visit(HOST, OUTSIDER, 80, "http", host=OUTSIDER, uri="/banner.png", **download)
        for _ in range(5):
            visit(HOST, "203.0.113.42", 4480, "ssl", version="TLSv12", established=True, cert_chain_fps=["ab12"])
        visit(HOST, "203.0.113.43", 8093, "http", host="203.0.113.43:8093", uri="/b2/PC-7/", method="POST")
        for name, rows in logs.items():
            json_log(rows, f"logs/{name}.log")
        self.assertEqual([(each["kind"], each["source"]) for each in alerts("logs")], [("malware", HOST)])
        self.assertLessEqual(
            {"disguised_program", "bare_address", "no_user_agent", "web_on_odd_port", "self_signed", "unresolved_address"},
            {each["name"] for sign in first_suspect("logs")["signs"] for each in sign["measurements"]})


class OrdinaryTraffic(InFolder):
    def assert_quiet(self, path, count):
        self.assertEqual((len(flows(path)), alerts(path)), (count, []))

    def test_sampled_packets_of_the_web_are_no_flood_and_no_scan(self):
        web = {"flags": [0x10, 0x10, 0x10, 0x18], "sizes": [52, 52, 420]}
        self.assert_quiet(netflow_5([(stranger(), (PUBLIC_SERVER, 443)) for _ in range(1500)], 20, **web), 1500)
        pairs = [((PUBLIC_SERVER, port), (address, 443)) for address, port in (stranger() for _ in range(200))]
        self.assert_quiet(netflow_5(pairs, 8000, **web), 200)

    def test_a_monitor_of_inner_hosts_is_no_beacon(self):
        self.assert_quiet(conn_log(
            connection(60 * minute + 7 * host + RNG.random() / 100, HOST, f"10.2.2.{host}", 9100, packets=(9, 14),
                       sizes=(240, RNG.randrange(14000, 14400)), service="http")
            for minute in range(150) for host in range(1, 5)), 600)

    def test_retries_at_an_inner_server_are_no_malware(self):
        self.assert_quiet(conn_log(connection(10 * index + RNG.random() / 10, HOST, INNER_SERVER, 5044, **REJECTED)
                                   for index in range(120)), 120)

    def test_questions_to_a_block_list_are_no_tunnel(self):
        names = [".".join(stranger()[0].split(".")[::-1]) + ".list.spam.example" for _ in range(400)]
        self.assert_quiet(json_log(question(8 * index + RNG.random(), HOST, name, rcode=3)
                                   for index, name in enumerate(names)), 400)

    def test_known_clients_that_retry_are_an_outage_and_no_flood(self):
        clients = [f"10.2.3.{host}" for host in range(1, 151)]
        path = conn_log([
            *(connection(RNG.uniform(0, 300), client, INNER_SERVER, 443, service="ssl") for client in clients * 5),
            *(connection(RNG.uniform(300, 330), client, INNER_SERVER, 443, **REJECTED) for client in clients * 6)])
        self.assertEqual([(each["kind"], each["severity"]) for each in alerts(path)], [("outage", "low")])

    def test_the_search_of_windows_for_update_peers_is_at_most_of_low_severity(self):
        rows = [connection(RNG.uniform(0, 1600), HOST, f"10.2.{RNG.randint(1, 9)}.{RNG.randint(9, 250)}", 7680, state="S0",
                           sizes=(0, 0), packets=(3, 0), duration=3) for _ in range(35)]
        path = conn_log(rows + [connection(600 + 150 * peer, HOST, f"10.2.1.{peer}", 7680, sizes=(600, 10**6),
                                           packets=(300, 800)) for peer in range(1, 7)])
        self.assertEqual((len(flows(path)), incidents(path)), (41, set()))


class BehindARouter(InFolder):
    ROUTER, SCANNER = "192.0.2.1", "10.2.1.66"
    FIRST_FLAGS, ALL_FLAGS, NO_FLAGS = ("......S.", "...A..S."), ("...AP.SF", "...AP.SF"), ("........", "........")
    LOOKUP = [(0, (HOST, 40000), (INNER_SERVER, 53), "UDP", "........", 1, 70),
              (0, (INNER_SERVER, 53), (HOST, 40000), "UDP", "........", 1, 100)]

    def browsing(self, flags, outer, port_shift=0, transport="TCP", sizes=(140, 900)):
        """The replies of 100 servers go to the address `outer`."""
        rows = []
        for index in range(100):
            server, port = (f"198.51.100.{index + 1}", 443), 50000 + index
            rows += [(3 * index, (HOST, port), server, transport, flags[0], 30, 30 * sizes[0] + index),
                     (3 * index, server, (outer, port + port_shift), transport, flags[1], 40, 40 * sizes[1] + index)]
        return self.LOOKUP + rows

    def scan(self, transport, flags):
        return [(100 + index, (self.SCANNER, 41000), (f"203.0.113.{index + 1}", 5060), transport, flags, 1, 60)
                for index in range(80)]

    def suspects(self, path):
        return [each["host"] for each in json.loads(troupe("hunt", path, "--json").stdout)["hosts"]]

    def test_replies_to_the_outer_address_are_joined_with_their_requests(self):
        for flags, transport in (self.FIRST_FLAGS, "TCP"), (self.ALL_FLAGS, "TCP"), (self.NO_FLAGS, "UDP"):
            path = nfdump_table(self.browsing(flags, self.ROUTER, transport=transport) + self.scan("UDP", "........"))
            self.assertEqual(sum(row["received_packets"] == "40" for row in flows(path)), 100)
            self.assertEqual((len(flows(path)), incidents(path), self.suspects(path)),
                             (181, {("scan", self.SCANNER)}, [self.SCANNER]))
            self.assertIn("across address translation: 100", troupe("detect", path).stderr)

    def test_an_exporter_that_shows_both_sides_of_the_router_keeps_its_exact_pairs(self):
        inside = self.browsing(self.ALL_FLAGS, HOST)[2:]
        outside = [tuple((self.ROUTER, cell[1]) if isinstance(cell, tuple) and cell[0] == HOST else cell for cell in row)
                   for row in inside]
        # The request of one side and the reply of the other come first.
        late = [(row[0] + 1, *row[1:]) for row in inside[1::2] + outside[::2]]
        path = nfdump_table(inside[::2] + outside[1::2] + late)
        self.assertEqual([float(row["sent_packets"]) + float(row["received_packets"]) for row in flows(path)], [70] * 200)

    def test_a_missing_reply_is_no_failure_if_the_ports_are_translated_too(self):
        for flags, transport, sizes in [(self.FIRST_FLAGS, "TCP", (140, 900)), (self.FIRST_FLAGS, "TCP", (56, 1400)),
                                        (self.NO_FLAGS, "TCP", (140, 900)), (self.NO_FLAGS, "UDP", (140, 900))]:
            path = nfdump_table(self.browsing(flags, self.ROUTER, 1000, transport, sizes) + self.scan("TCP", "......S."))
            self.assertEqual((incidents(path), self.suspects(path)), ({("scan", self.SCANNER)}, [self.SCANNER]), flags)

    def test_a_few_matched_replies_among_many_unmatched_ones_prove_nothing(self):
        rows = self.browsing(self.ALL_FLAGS, self.ROUTER, 1000)
        rows += [(0, (HOST, 123), (OUTSIDER, 123), "UDP", "........", 1, 76),
                 (0, (OUTSIDER, 123), (self.ROUTER, 123), "UDP", "........", 1, 76)]
        path = nfdump_table(rows + self.scan("UDP", "........"))
        self.assertEqual(incidents(path), set())
        self.assertIn("where replies cannot be matched", troupe("detect", path).stderr)

    def test_an_upload_with_the_flags_of_its_first_packet_is_no_flood_but_syns_with_data_are(self):
        upload = [(200, (HOST, 45000), (OUTSIDER, 443), "TCP", "......S.", 9000, 9000 * 1400),
                  (200, (OUTSIDER, 443), (HOST, 45000), "TCP", "...A..S.", 4000, 4000 * 52)]
        self.assertEqual(incidents(nfdump_table(self.browsing(self.FIRST_FLAGS, HOST) + upload)), set())
        self.assertEqual(incidents(nfdump_table(self.browsing(self.ALL_FLAGS, HOST) + upload)), {("flood", OUTSIDER)})


class Stories(InFolder):
    def test_a_story_names_its_peer_and_says_malware_only_with_an_alert(self):
        row = connection(0, HOST, OUTSIDER, 80, service="http")
        request = {key: row[key] for key in row if key.startswith(("ts", "uid", "id."))} | {
            "method": "GET", "host": "tools.example", "uri": "/install.exe", "user_agent": "Mozilla/5.0",
            "status_code": 200, "resp_mime_types": ["application/x-dosexec"]}
        json_log([row], "logs/conn.log")
        json_log([request], "logs/http.log")
        text = troupe("hunt", "logs").stdout
        self.assertIn(f"traffic to {OUTSIDER} (tools.example)", text)
        self.assertNotIn("malware", text)
        self.assertEqual(first_suspect("logs")["signs"][0]["target_name"], "tools.example")
        listed = troupe("hunt", "logs", "--indicators", write("list.txt", "tools.example\n")).stdout
        self.assertIn(f"malware to {OUTSIDER} (tools.example)", listed)

    def test_an_alert_on_records_without_names_cites_none(self):
        path = nfdump_table(row for index in range(400) for row in (
            (index, (HOST, 40000 + index), (INNER_SERVER, 53), "UDP", "........", 1, 220),
            (index, (INNER_SERVER, 53), (HOST, 40000 + index), "UDP", "........", 1, 300)))
        [alert] = alerts(path)
        self.assertEqual([(each["detector"], "name" in each["summary"]) for each in alert["evidence"]],
                         [("large_questions", False)])


if __name__ == "__main__":
    unittest.main()
