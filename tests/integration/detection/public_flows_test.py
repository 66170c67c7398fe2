"""Records of real sensors that were once misread. They belong to others; the argument is their folder."""
import json
import sys
import unittest
from pathlib import Path

from captures import troupe
from reported_flows_test import InFolder, flows, incidents

FOLDER = Path(sys.argv.pop(1)).resolve()
# The slices of Argus, the samples of sFlow and the 4,593 records of nfdump are joined to flows.
FLOWS = {"two-samplers/*": 12, "exports-in-capture/*": 51, "packet-samples/*.ipfix": 1, "packet-samples/*.sflow": 3,
         "flow-tables/argus*": 41, "flow-tables/nfdump*": 2398}


class PublicFlows(InFolder):
    def test_a_scan_is_found_in_the_order_in_which_suricata_writes(self):
        [path] = FOLDER.glob("eve-order/*")
        self.assertEqual(incidents(path), {("scan", "193.46.255.92")})

    def test_only_the_scanner_behind_a_translating_router_is_reported(self):
        self.assertEqual(incidents(FOLDER.parent / "logs4/translating-router/input.csv"), {("scan", "10.0.0.66")})

    def test_a_story_names_the_host_in_the_log_of_http(self):
        self.assertIn("updates.example.net", troupe("hunt", FOLDER.parent / "logs4/peer-without-name/logs").stdout)

    def test_each_export_gives_its_flows(self):
        for pattern, count in FLOWS.items():
            self.assertEqual({len(flows(path)) for path in FOLDER.glob(pattern)}, {count}, pattern)

    def test_each_sampler_has_its_own_rate(self):
        rows = flows(FOLDER / "two-samplers/input.nf9")
        self.assertEqual(sum(float(row[f"{side}_packets"] or 0) for row in rows for side in ("sent", "received")), 112_000)

    def test_findings_are_imported(self):
        for name, total in ("blackduck.sarif", 5), ("notice.log", 6):
            troupe("findings", "import", FOLDER / "import" / name)
            self.assertEqual(len(json.loads(troupe("findings", "list", "--json").stdout)), total)


if __name__ == "__main__":
    if not FOLDER.is_dir():
        print(f"skipped: {FOLDER} is not here")
        sys.exit(77)
    unittest.main()
