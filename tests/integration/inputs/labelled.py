"""Inputs and names on the labelled data, which is outside of the repository."""
import json
import sys
import unittest

from harness import CAPTURES, ROOT, InFolder, classify, column, read, shell, troupe

DATA = ROOT.parent / "shared/data"
LABELLED = sorted(DATA.glob("classification*/pcap/*"))


def labels_by_flow(paths):
    return {(flow["file"], flow["l4"], flow["endpoint_a"], flow["endpoint_b"]): flow["label"] for flow in classify(*paths)}


class Labelled(InFolder):
    def test_posted_logs_give_their_labelled_messages(self):
        for name, has_times in [("odd-polynomial/as-posted.txt", False), ("text-commands/as-posted.txt", False),
                                ("tracker-log/as-posted.log", True), ("thermometer-btsnoop/btsnoop_hci.log", True)]:
            path = DATA / "field" / name
            truth = [json.loads(line) for line in path.with_name("messages.jsonl").read_text().splitlines()]
            found = read(path).messages
            for key in ["hex", "direction"]:
                self.assertEqual(column(found, key), column(truth, key), name)
            for message, labelled in zip(found, truth):  # The log has whole seconds.
                self.assertAlmostEqual(message["t"] - found[0]["t"], labelled["t"] if has_times else 0, delta=1)

    def test_lines_that_are_whole_messages_stay_as_they_are(self):
        paths = list(DATA.glob("field/*/input.hex"))
        self.assertTrue(paths)
        for path in paths:
            self.assertEqual(column(read(path).messages, "hex"),
                             [bytes.fromhex(line).hex() for line in path.read_text().splitlines()], path)

    def test_flows_keep_their_names_if_packets_are_cut_to_160_bytes(self):
        for path in LABELLED:
            shell(f"editcap -s 160 {path} {path.name}")
        named = {flow: label for flow, label in labels_by_flow(LABELLED).items() if label}
        cut = labels_by_flow(path.name for path in LABELLED)
        lost = [flow for flow, label in named.items() if cut.get(flow) != label]
        print(f"{len(lost)} of {len(named)} names are lost or changed", file=sys.stderr)
        self.assertLess(len(lost), 0.02 * len(named))

    def test_own_names_change_no_other_flow(self):
        before = labels_by_flow(LABELLED)
        self.assertEqual(len({flow[0] for flow in before}), len(LABELLED))
        for name in ["git", "rsync", "chronyc"]:
            self.assertEqual(troupe("train", "classifier", "--add", f"{name}={CAPTURES}/own_names/{name}/taught").returncode, 0)
        self.assertEqual(labels_by_flow(LABELLED).items() - before.items(), set())

    def test_logs_of_undocumented_devices_get_no_name(self):
        self.assertEqual(set(column(classify(*DATA.glob("field/*/messages.jsonl")), "label")), {None})


if __name__ == "__main__":
    if not LABELLED:
        print(f"skipped: {DATA} is not here")
        sys.exit(77)
    unittest.main()
