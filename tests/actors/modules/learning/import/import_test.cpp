#include <fmt/core.h>
#include <gtest/gtest.h>
#include <zlib.h>

#include "actors/modules/learning/import/finding_file.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/paths.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::learning {
namespace {

struct an_import : testing::Test {
  static constexpr unix_seconds noon = 1'709'640'000;
  std::vector<finding> found;
  finding_sink keep = [this](finding item) {
    found.push_back(std::move(item));
    return error{};
  };

  result<import_report> read(std::string_view text) { return read_findings(text, 77, keep); }

  import_report sample(const char* name) {
    return *read_finding_file(
        fmt::format("{}/tests/fuzz/seeds/fuzz_findings/{}", source_path(), name), 77, keep);
  }

  [[nodiscard]] std::string rules() const {
    std::string text;
    for (const finding& each : found)
      text += fmt::format("{} {};", each.rule, to_string(each.level));
    return text;
  }
};

TEST_F(an_import, takes_the_alerts_of_suricata_and_counts_its_other_events) {
  EXPECT_EQ(sample("eve").skipped, 2U);
  ASSERT_EQ(rules(), "1:1000001 high;1:1000002 critical;");
  EXPECT_EQ(found[0].source, "2001:db8::1");
  EXPECT_EQ(found[0].first_seen, noon);
  EXPECT_EQ(found[0].port, 22);
  EXPECT_FALSE(found[0].confidence);
  EXPECT_EQ(found[1].port, 0) << "that of a client";
  EXPECT_EQ(found[1].last_seen, 77);
}

TEST_F(an_import, follows_the_references_and_defaults_of_sarif) {
  EXPECT_EQ(sample("sarif").skipped, 3U);
  ASSERT_EQ(rules(), "unused high;injection critical;style/long low;other medium;");
  EXPECT_EQ(found[0].summary, "x in {0} is unused");
  EXPECT_EQ(found[0].location, "src/a.c:7");
  EXPECT_EQ(found[0].help, "https://example.org/unused");
  EXPECT_EQ(found[0].last_seen, noon);
  EXPECT_EQ(found[1].confidence, 0.75);
}

TEST_F(an_import, keeps_results_apart_that_a_tool_gave_one_fingerprint) {
  ASSERT_TRUE(read(R"({"runs": [{"results": [
    {"ruleId": "r", "message": {"text": "a"}, "fingerprints": {"v1": "same"}},
    {"ruleId": "r", "message": {"text": "b"}, "fingerprints": {"v1": "same"}}]}, {"results": [
    {"ruleId": "r", "message": {"text": "c"}, "fingerprints": {"v1": "same"}}]}]})"));
  EXPECT_NE(fingerprint(found.at(0)), fingerprint(found.at(1)));
  EXPECT_EQ(found.at(2).identity, "same");
  EXPECT_NE(fingerprint(found.at(0)), fingerprint(found.at(2))) << "not even the first keeps it";
  EXPECT_NE(fingerprint(found.at(1)), fingerprint(found.at(2)));
}

TEST_F(an_import, takes_a_fingerprint_inside_an_object_and_a_notice_of_zeek) {
  ASSERT_TRUE(
      read(R"({"runs": [{"results": [{"ruleId": "r", "fingerprints": {"v1": {"value": "f"}}}]}]}
    {"ts": 1709640000.5, "note": "Scan::Port_Scan", "msg": "m", "src": "10.0.0.1", "id.resp_p": 22})"));
  EXPECT_EQ(found.at(0).identity, "f");
  EXPECT_EQ(std::tie(found.at(1).rule, found.at(1).source, found.at(1).port, found.at(1).last_seen),
            std::tuple("Scan::Port_Scan", "10.0.0.1", 22, noon));
}

TEST_F(an_import, takes_the_notices_of_zeek_with_tabs_and_names_a_cut_row_and_another_log) {
  const import_report report = *read(
      "#separator \\x09\n#fields\tts\tnote\tmsg\tsrc\tdst\tp\n#types\ttime\n"
      "1709640000.500000\tA::B\tan open { [ \"\t10.0.0.1\t-\t22\n1\tA::Cut\n"
      "2\tA::C\t(empty)\t-\t-\t-\n#close\tx\n{\"rule\": \"r\"}\n#fields\tts\tuid\n1\tx\n");
  ASSERT_EQ(rules(), "A::B medium;A::C medium;r medium;");
  EXPECT_EQ(std::tie(found[0].source, found[0].target, found[0].port, found[0].last_seen),
            std::tuple("10.0.0.1", "", 22, noon));
  EXPECT_EQ(report.problems,
            (std::vector<std::string>{
                "line 5: it has 2 columns, and #fields names 6",
                "line 10: this log of Zeek has no column note; import its notice.log"}));
}

TEST_F(an_import, keeps_the_results_of_a_failed_run_and_says_that_it_failed) {
  const import_report report = *read(R"({"runs": [{"results": [{"ruleId": "r"}],
    "invocations": [{"executionSuccessful": true}, {"executionSuccessful": false}]}]})");
  EXPECT_EQ(report.findings, 1U);
  ASSERT_EQ(report.rejected, 1U);
  EXPECT_PRED2(contains, report.problems[0], "results may be missing");
}

TEST_F(an_import, takes_a_record_with_a_compact_date_and_members_of_its_own) {
  ASSERT_TRUE(read(R"({"rule": "a", "findings": [], "version": "2.4.1", "time": 20240305})"));
  EXPECT_EQ(found.at(0).last_seen, noon - 43'200);
}

TEST_F(an_import, knows_the_reports_of_troupe) {
  EXPECT_EQ(sample("troupe").rejected, 0U);
  ASSERT_EQ(rules(),
            "slow_query high;host_scan low;unusual_latency critical;no_encryption medium;"
            "format_relation low;unknown_protocol low;");
  EXPECT_EQ(found[0].summary, "a b\\x1b");
  EXPECT_EQ(found[0].location, "db.py:3");
  EXPECT_EQ(found[0].last_seen, noon);
  EXPECT_EQ(found[1].target, "");
  EXPECT_EQ(found[1].port, 22);
  ASSERT_TRUE(read(R"([{"rule": "listed", "first_seen_ms": 5000, "last_seen_ms": 9000}])"));
  EXPECT_EQ(found.back().last_seen - found.back().first_seen, 4);
}

TEST_F(an_import, loses_only_the_line_that_breaks_off_wherever_it_does) {
  const std::string line = R"({"rule": "a\"{", "x": [{"y": 1}, 2], "z": {}})";
  for (std::size_t size = 1; size < line.size(); ++size) {
    const import_report report =
        *read(fmt::format("{0}\r\n{1}\r\n{1}\n{0}", line.substr(0, size), line));
    EXPECT_EQ(report.findings, 2U) << size;
    EXPECT_PRED2(contains, report.problems.at(1), "line 4: the JSON breaks off");
  }
}

TEST_F(an_import, takes_the_dates_and_numbers_of_spreadsheets) {
  for (const char* time : {"05.03.2024 12:00", "5 Mar 2024 12:00", "45356,5", "1709640000,25"}) {
    ASSERT_TRUE(read(fmt::format(
        R"({{"rule": "a", "time": "{}", "confidence": "0,75", "count": "1.400"}})", time)))
        << time;
    EXPECT_EQ(found.back().last_seen, noon) << time;
    EXPECT_EQ(found.back().confidence, 0.75);
    EXPECT_EQ(found.back().count, 1400);
  }
  ASSERT_TRUE(read(R"({"rule": "a", "last_seen": 45356.5})"));  // as of a capture without a clock
  EXPECT_EQ(found.back().last_seen, 45'356);
}

TEST_F(an_import, takes_a_notice_log_that_a_spreadsheet_has_saved) {
  ASSERT_TRUE(read("#fields\tts\tnote\tmsg\r1709640000,5\tScan::Port\t\"22, 23\"\t\r"));
  EXPECT_EQ(found.at(0).last_seen, noon);
  EXPECT_EQ(found.at(0).summary, "22, 23");
}

TEST_F(an_import, takes_a_date_with_two_readings_only_with_its_order) {
  const std::string_view text = R"([{"rule": "a", "time": "3/5/2024 12:00"}])";
  EXPECT_PRED2(contains, read(text).error().text, "--date-order");
  ASSERT_TRUE(read_findings(text, 77, keep, tables::date_order::month_first));
  EXPECT_EQ(found.at(0).last_seen, noon);
}

TEST_F(an_import, decides_the_order_of_dates_by_the_whole_file) {
  const std::string open = "{\"rule\": \"a\", \"time\": \"3/5/2024 12:00\"}\n";
  const auto dated = [](const char* date) {
    return fmt::format(R"({{"rule": "b", "time": "{}"}})"
                       "\n",
                       date);
  };
  std::string far = open;
  for (int line = 0; line < 30'000; ++line) far += "{\"rule\": \"b\"}\n";
  EXPECT_EQ(read(far + dated("3/13/2024"))->rejected, 0U);
  EXPECT_EQ(found.at(0).last_seen, noon);
  found.clear();
  EXPECT_EQ(read(dated("13/3/2024") + open)->rejected, 0U);
  EXPECT_EQ(found.at(1).last_seen, noon + 59 * unix_seconds{86'400});
  for (const std::string& others : {dated("13/3/2024") + dated("3/13/2024"), dated("13.03.2024")})
    EXPECT_PRED2(contains, read(open + others)->problems.at(0), "--date-order");
}

TEST_F(an_import, takes_a_point_for_thousands_only_in_a_file_with_decimal_commas) {
  const auto count_of = [&](const char* count, const char* other) {
    found.clear();
    const auto report =
        read(fmt::format(R"([{{"rule": "a", "count": "{}"}}, {{"rule": "b", {}}}])", count, other));
    return report && report->rejected == 0 ? found.at(0).count : -1;
  };
  EXPECT_EQ(count_of("2.000", R"("count": 3)"), 2);
  EXPECT_EQ(count_of("2.000", R"("confidence": "0.5")"), 2);
  EXPECT_EQ(count_of("2.000", R"("confidence": "0,5")"), 2000);
  EXPECT_EQ(count_of("2.000", R"("count": "1.400")"), 2000);
  EXPECT_EQ(count_of("2,000", R"("confidence": "0.5")"), 2000);
  EXPECT_EQ(count_of("2,000", R"("count": 3)"), -1);
  EXPECT_EQ(count_of("1.400", R"("confidence": "0.5")"), -1);
}

TEST_F(an_import, takes_a_time_for_a_day_number_only_in_quotes_and_says_so) {
  EXPECT_PRED2(contains, read(R"({"rule": "a", "time": 45000})")->notes.at(0), "read as seconds");
  EXPECT_EQ(found.back().last_seen, 45'000);
  EXPECT_PRED2(contains, read(R"({"rule": "a", "time": "45356.5"})")->notes.at(0),
               "read as a spreadsheet's");
  EXPECT_EQ(found.back().last_seen, noon);
}

TEST_F(an_import, keeps_the_quotes_in_the_texts_of_zeek) {
  for (const char* text : {"#fields\tts\tnote\tmsg\n1.500000\tA::B\t\"a\" or \"b\"\n",
                           "#fields\tts\tnote\tmsg\n1.5\tA::B\t\"\"\"a\"\" or \"\"b\"\"\"\t\n",
                           "#separator \\x09;;;\n#fields;ts;note;msg\n;;;\n"
                           "1,5;A::B;\"\"\"a\"\" or \"\"b\"\"\";\n"}) {
    EXPECT_EQ(read(text)->rejected, 0U) << text;
    EXPECT_EQ(found.back().summary, R"("a" or "b")") << text;
  }
}

TEST_F(an_import, names_what_is_wrong) {
  const auto expect = [&](std::string_view text, const char* message) {
    EXPECT_PRED2(contains, read(text).error().text, message);
  };
  expect(R"({"rule": "a", "confidence": 80})",
         R"("confidence" is "80", but must be a number from 0 to 1)");
  expect(R"([{"rule": "a", "severity": 1}])", R"(line 1, item 1: "severity")");
  expect(R"({"rule": "a", "time": "03/05/2024"})", "a time such as");
  expect(R"({"rule": "a", "count": 1e999})", "too large");
  expect(R"({"rule": Infinity})", R"("rule" is a number that is too large)");
  expect(R"({"rule": "a", "version": 2})", "newer release");
  expect(R"({"version": "1.0.0", "runs": []})", "2.1.0");
  expect(R"({"rule": "a", "time": 20240230})", "a time such as");
  expect(R"({"rule": "a", "repeat_key": "x"})", "a key of your own");
  expect(R"({"name": "a"})", R"(no "rule")");
  expect("\nrule,severity", "line 2: no JSON");
  expect({"a\0\0\0", 4}, "no text");
  expect(std::string(201, '['), "depth");
}

TEST_F(an_import, notes_each_member_once_that_is_nearly_a_known_one) {
  for (const char* name :
       {"Severity", "severty", "sevrity", "sources", "firstSeen", "@timestamp", "prot"}) {
    const auto report = read(
        fmt::format("{{\"rule\": 1}}\n[{0}, {0}]", fmt::format(R"({{"rule": 2, "{}": 1}})", name)));
    ASSERT_EQ(report->notes.size(), 1U) << name;
    EXPECT_PRED2(contains, report->notes[0], fmt::format("line 2: the member \"{}\"", name));
  }
  EXPECT_PRED2(contains, read(R"({"Rule": "a"})").error().text, "did you mean \"rule\"?");
  EXPECT_TRUE(read(R"({"rule": "a", "role": 1, "type": 1, "score": 1, "port": 1, "Port": 2})")
                  ->notes.empty());
}

TEST_F(an_import, takes_an_array_apart_whatever_its_texts_contain) {
  EXPECT_EQ(read("[ ]")->findings, 0U);
  const auto report = read(R"([ {"rule": "a\\"} , 7, {"rule": "],\"{", "x": [1, {}]}
    ])");
  EXPECT_EQ(rules(), R"(a\ medium;],"{ medium;)");
  EXPECT_PRED2(contains, report->problems.at(0), "item 2");
}

TEST_F(an_import, reads_utf8_with_its_mark_and_says_how_to_convert_other_text) {
  std::string wide = "\xff\xfe";
  for (const char c : std::string_view("[\r\n{\"rule\":\"\xe4\"}\r\n]")) wide += {c, 0};
  EXPECT_PRED2(contains, read(wide).error().text, "iconv -f UTF-16");
  const auto report = read("\xef\xbb\xbf{\"rule\":\"ä\"}\n{\"rule\":\n\"\xe4\"}");
  EXPECT_EQ(rules(), "ä medium;");
  EXPECT_PRED2(contains, report->problems.at(0), "line 3 is not UTF-8");
}

TEST_F(an_import, reports_a_broken_value_once_and_goes_on_behind_it) {
  const std::vector<std::pair<const char*, const char*>> cases{
      {"{\n \"rule\": \"x\"\n \"y\": [\n{}\n ]\n}", "line 3: no JSON near"},
      {"[\n{\"rule\": \"x\"},\n{rule: 1},\n{\"rule\": \"y\"}\n]", "line 3: no JSON near"},
      {"[\n {\"rule\": \"x\"}\n {\"rule\": \"y\"}\n]", "since a comma or ] is missing"},
      {"{\"rule\": \"x\" \"y\": 1}", "line 1: no JSON near"}};
  for (const auto& [broken, problem] : cases) {
    found.clear();
    const auto report =
        read(fmt::format("{}\n{{\"rule\": \"a\"}}\n[\n{{\"rule\": \"b\"}}]", broken));
    EXPECT_EQ(rules(), "a medium;b medium;") << broken;
    ASSERT_EQ(report->rejected, 1U) << broken;
    EXPECT_PRED2(contains, report->problems[0], problem);
  }
  EXPECT_PRED2(contains, read("[\n{\"rule\": \"x\"},\n{\"rule\": \"y\"}\n").error().text,
               "line 3: the JSON breaks off");
}

TEST_F(an_import, takes_comments_a_last_comma_and_nan_for_a_missing_value) {
  EXPECT_EQ(read("// mine\n[{\"rule\": \"a\", \"source\": NaN}, # last\n]")->rejected, 0U);
  EXPECT_EQ(found.at(0).source, "");
}

TEST_F(an_import, reports_a_packed_file_that_is_cut_off) {
  const test::temporary_folder folder;
  const std::string path = folder / "lines.gz";
  gzFile file = gzopen(path.c_str(), "wb");
  for (int line = 0; line < 9000; ++line) gzprintf(file, "{\"rule\": %d}\n", line);
  gzclose(file);
  EXPECT_EQ(read_finding_file(path, 1, keep)->findings, 9000U);
  std::filesystem::resize_file(path, std::filesystem::file_size(path) / 2);
  EXPECT_PRED2(contains, read_finding_file(path, 1, keep)->problems.at(0), "cut off");
  EXPECT_GT(found.size(), 13'000U);
}

TEST_F(an_import, ends_at_the_first_error_of_its_sink) {
  int calls = 0;
  keep = [&](const finding&) { return error{errc::unavailable, std::to_string(++calls)}; };
  EXPECT_EQ(read(R"([{"rule": "a"}, {"rule": "b"}])").error().text, "1");
}

}  // namespace
}  // namespace troupe::learning
