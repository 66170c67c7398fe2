"""The forms of the report, exit codes and files of controls."""
import json

from harness import TROUPE, Case, pcap

TURNS = [(1, b"220 ready\r\n"), (0, b"USER ann\r\n"), (1, b"331 go on\r\n"), (0, b"PASS opensesame\r\n")]
LOGIN = pcap([(21, TURNS)])
CONTROLS = "version: 1\ncontrols:\n  - {standard: <b>House, number: 1.10, checks: [cleartext_secret]}\n"


class Reports(Case):
    def test_a_point_has_its_packet_field_cwe_and_controls(self):
        point = self.assess("--controls", self.write("own", CONTROLS), self.write("a", LOGIN))[0]["assessment"]["points"][0]
        self.assertEqual(
            [point[key] for key in ("severity", "packets", "field", "cwe")], ["high", [6], "argument of PASS", 522]
        )
        self.assertLess(
            {("1.10", False), ("8.3.2", False), ("Art. 32(1)(b)", True)},
            {(each["number"], each["verified"]) for each in point["controls"]},
        )

    def test_each_form_has_the_notice_and_keeps_names_as_text(self):
        name = self.write("<b>\x1b.pcap", LOGIN).name
        self.write("own", CONTROLS)
        forms = {
            form: self.call(TROUPE, "assess", "--controls=own", "--fail-on=high", "--format", form, name, code=5).stdout
            for form in ("text", "json", "html", "sarif")
        }
        for text in forms.values():
            self.assertIn("no certificate", text)
            self.assertNotRegex(text, "\x1b|passed")
        self.assertNotIn("<b>", forms["html"])
        result = json.loads(forms["sarif"])["runs"][0]["results"][0]
        self.assertEqual((result["ruleId"], result["level"]), ("cleartext_secret", "error"))
        self.assertEqual(result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"], "%3Cb%3E%1B.pcap")

    def test_sarif_has_what_code_scanning_needs_and_a_point_keeps_its_fingerprint_in_the_next_capture(self):
        def scan(capture):
            return json.loads(self.call(TROUPE, "assess", "--format=sarif", self.write("a", capture).name).stdout)

        def fingerprints(log):
            return [each["partialFingerprints"]["primaryLocationLineHash"] for each in log["runs"][0]["results"]]

        log = scan(LOGIN)
        driver, results = log["runs"][0]["tool"]["driver"], log["runs"][0]["results"]
        self.assertIn("2.1.0", log["$schema"])
        self.assertIn(driver["semanticVersion"], self.call(TROUPE, "--version").stdout)
        rules = {each["id"]: each for each in driver["rules"] if each["fullDescription"]["text"]}
        self.assertEqual([rules[name]["properties"]["security-severity"] for name in ("cleartext_secret", "no_encryption")],
                         ["8.0", "5.5"])
        self.assertEqual(results[0]["locations"][0]["physicalLocation"]["region"],
                         {"startLine": 1, "startColumn": 1, "endLine": 1, "endColumn": 2})
        self.assertEqual(len(set(fingerprints(log))), len(results))
        later = scan(pcap([(21, [(1, b"220-hello\r\n"), *TURNS])] * 2))
        self.assertNotEqual(later["runs"][0]["results"][0]["properties"]["packets"], results[0]["properties"]["packets"])
        self.assertEqual(fingerprints(later)[0], fingerprints(log)[0])

    def test_a_pipeline_fails_at_its_threshold_and_for_what_was_not_read(self):
        self.write("a", pcap([(9100, [(0, b"good morning %d\n" % index) for index in range(300)])], tcp=False))
        for code, arguments in [
            (0, "high a"),
            (5, "medium a"),
            (1, "high a missing"),
            (3, "high missing"),
            (1, "high a --set ingest.group_budget_messages=100"),
        ]:
            self.call(TROUPE, "assess", "--fail-on", *arguments.split(), code=code)

    def test_the_first_line_of_a_log_is_masked(self):
        self.write(
            "log", "".join(f"12:00:{index} Tx: {(b'pwd=opensesame n=%d' % index).hex(' ')}\n" for index in range(10, 30))
        )
        for command in ("assess", "discover --assess --full", "discover --summary --format=json"):
            text = self.call(TROUPE, *command.split(), "log").stdout
            self.assertIn("a secret in clear text", text)
            self.assertNotRegex(text, "opensesame|6f 70 65")

    def test_a_flow_without_payload_is_not_assessed(self):
        (group,) = self.assess("--summary", self.write("a", pcap([(80, [])])))
        self.assertEqual({check["status"] for check in group["assessment"]["checks"].values()}, {"not assessed"})
        self.assertIn("nothing was assessed", group["summary"]["text"])

    def test_a_wrong_file_of_controls_is_rejected_with_its_line(self):
        for text, reason in [
            (CONTROLS.replace("_secret", ""), "line 3: .* is no check"),
            (CONTROLS.replace("number", "id"), "line 3: the key"),
            (CONTROLS.replace("n: 1", "n: 2"), "version: 1"),
            (CONTROLS * 2, "line 4: .* repeated"),
            ("", "line 1"),
            (CONTROLS + "---\n" + CONTROLS, "one document"),
        ]:
            self.assertRegex(self.call(TROUPE, "assess", "--controls", self.write("own", text), "a", code=2).stderr, reason)
