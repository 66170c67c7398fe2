"""Forms of lists of indicators that were once misread. Each makes the right hosts alert, also packed."""
import gzip
import json
import lzma
import unittest

from captures import alerts
from reported_flows_test import InFolder, connection, json_log, question, write

MISP = "uuid,event_id,category,type,value,comment,to_ids,date\n"


def misp(*rows):
    return MISP + "".join(f'u{index},3,Network activity,{kind},"{value}","",{to_ids},20250203\n'
                          for index, (kind, value, to_ids) in enumerate(rows))


def stix(number, pattern=None, **more):
    time = "2021-05-01T00:00:00.000Z"
    return {"type": "indicator", "spec_version": "2.1", "id": f"indicator--11111111-0000-4000-8000-{number:012}",
            "created": time, "modified": time, "valid_from": time, "pattern_type": "stix",
            "pattern": pattern or f"[ipv4-addr:value = '192.0.2.{number}']", **more}


# A list, and the hosts that alert. A number stands for 10.0.0.N. The hosts 1 to 5 contact 192.0.2.N, 6 asks for
# evil.example, and 7 for bank.example.
CASES = {
    "a link beside the address": ("ip,first_seen,malware,url\n192.0.2.1,2025-02-03,worm,https://feed.example/1\n", {1}),
    "two columns": ("C2 domain,IP address,Date\nevil.example,192.0.2.1,2025-02-03\n", {1, 6}),
    "a column for the prefix": ("network,prefix,name\n192.0.2.0,30,worm\n", {1, 2, 3}),
    "both ends of ranges": ("192.0.2.0,192.0.2.3\n198.51.100.64,198.51.100.95\n", {1, 2, 3}),
    "an imitated site": ("Imitated site,Phishing domain,Date\nbank.example,evil.example,2025-02-03\n", {6}),
    "networks in JSON": ('{"cidr":"192.0.2.4/30","sblid":"SBL9"}\n', {4, 5}),
    "an exception in a zone": ("evil.example CNAME .\nbank.example CNAME rpz-passthru.\n", {6}),
    "exceptions of Zeek": ("#fields\tindicator\tindicator_type\tmeta.source\tmeta.whitelist\n"
                           "192.0.2.0/30\tIntel::SUBNET\tlist\tF\n192.0.2.2\tIntel::ADDR\town\tT\n", {1, 3}),
    "joined values of MISP": (misp(("domain|ip", "evil.example|192.0.2.3", 1), ("ip-dst|port", "2001:db8::8|443", 1)),
                              {3, 6, "fd00::8"}),
    "values of MISP that are not for detection": (misp(("domain", "evil.example", 1), ("domain", "bank.example", 0),
                                                       ("ip-dst", "192.0.2.1", 1), ("ip-dst", "192.0.2.2", 0)), {1, 6}),
    "an event of MISP": (json.dumps({"Event": {"info": "phishing", "Attribute": [
        {"type": "domain", "to_ids": name == "evil", "value": f"{name}.example"} for name in ("evil", "bank")]}}), {6}),
    "STIX that is revoked, benign, expired, or about traffic": (json.dumps({"type": "bundle", "objects": [
        stix(1), stix(2), stix(2, modified="2021-06-01T00:00:00.000Z", revoked=True), stix(3, indicator_types=["benign"]),
        stix(4, valid_until="2021-07-01T00:00:00Z"),
        stix(5, "[(network-traffic:dst_ref.type = 'ipv4-addr' AND network-traffic:dst_ref.value = '192.0.2.5') "
                "AND network-traffic:dst_port = '443']"),
        stix(9, "[network-traffic:src_ref.value = '192.0.2.9' AND network-traffic:dst_port = 22]")]}), {1, 5, "192.0.2.9"}),
}


class Lists(InFolder):
    def test_each_makes_the_right_hosts_alert(self):
        recording = json_log([*(connection(host, f"10.0.0.{host}", f"192.0.2.{host}", 443) for host in range(1, 6)),
                              question(6, "10.0.0.6", "evil.example"), question(7, "10.0.0.7", "bank.example"),
                              connection(8, "fd00::8", "2001:db8::8", 443), connection(9, "192.0.2.9", "10.0.0.9", 22)])
        for name, (text, hosts) in CASES.items():
            for pack in (bytes, gzip.compress, lzma.compress):
                with self.subTest(name, pack=pack):
                    found = alerts(recording, "--indicators", write("list", pack(text.encode())))
                    self.assertEqual({alert["source"] for alert in found},
                                     {host if isinstance(host, str) else f"10.0.0.{host}" for host in hosts})


if __name__ == "__main__":
    unittest.main()
