#include "actors/detection/rules/rule_file.hpp"

#include <gtest/gtest.h>
#include <troupe/support/text.hpp>

#include <fstream>

#include "tests/support/temporary_folder.hpp"

namespace troupe::detection {
namespace {

flow_batch ruled_flow(std::string_view request = "GET /admin\xff") {
  flow_batch batch(1);
  batch[0].record = {
      .key = {*address::parse("10.1.2.3"), *address::parse("2001:db8::1"), 4'000, 80, ip_tcp},
      .sent = {.opening = std::string(request)},
      .protocol = "http",
      .server_name = "WWW.example.org"};
  batch[0].features[feature::sent_bytes] = 100;
  return batch;
}

std::string rule_with(std::string_view test) {
  return concat(
      {"shipped: false\nlists: {office: [10.0.0.0/8, 10.0.0.9]}\nrules:\n- name: a\n  when: ",
       test});
}

std::string rule_outcome(std::string_view test) {
  const auto rules = parse_rules(rule_with(test));
  if (!rules) return rules.error().text;
  const findings found = (*rules)->evaluate(ruled_flow());
  if (found.abstentions > 0) return "unknown";
  return found.suspicions.empty() ? "no" : "yes";
}

TEST(rule_file, conditions_hold_up_to_their_exact_edges) {
  for (const char* test :
       {"sent_bytes >= 100", "sent_bytes <= 1e2", "sent_bytes != 99", "target_port in 22, 70..80",
        "source in $office", "target in 2001:db8::/127", "source not in 10.1.2.4/30",
        "protocol in ssh, HTTP", "domain in example.org", "request contains '/admin'",
        "payload contains_hex 6e ff", "request matches ^GET .*n\\xff$"})
    EXPECT_EQ(rule_outcome(test), "yes") << test;
  for (const char* test : {"sent_bytes > 100", "sent_bytes < 100", "target_port in 70..79, 81",
                           "target in 0.0.0.0/0", "domain in ample.org", "domain == example.org",
                           "request contains G.T", "request contains get"})
    EXPECT_EQ(rule_outcome(test), "no") << test;
}

TEST(rule_file, a_missing_input_decides_nothing) {
  for (const char* test : {"duration < 1", "duration != 1", "response not contains x",
                           "{none: duration > 1}", "[duration > 1, sent_bytes > 1]"})
    EXPECT_EQ(rule_outcome(test), "unknown") << test;
  EXPECT_EQ(rule_outcome("{any: [duration > 1, sent_bytes > 1]}"), "yes");
  EXPECT_EQ(rule_outcome("{all: [duration > 1, sent_bytes < 1]}"), "no");
}

TEST(rule_file, a_rule_that_does_not_parse_is_an_error_with_its_line) {
  for (const char* test :
       {"sent_byte > 1", "sent_bytes >", "sent_bytes > 1,5", "sent_bytes > 1 and is_tcp == 1",
        "source > 1", "source in 10.0.0.0/33", "source in $home", "target_port in 9..1",
        "domain in *.org", "request matches (", "request contains_hex 4", "[]", "{port: 1}",
        "&loop {all: *loop}"})
    EXPECT_TRUE(rule_outcome(test).starts_with("line 5: ")) << test << rule_outcome(test);
  for (const char* line : {"  kind: worm", "  sure: maybe", "  when: is_tcp == 1", "disable: b",
                           "- {name: a, when: failed == 1}"})
    EXPECT_TRUE(rule_outcome(concat({"failed == 1\n", line})).starts_with("line 6: ")) << line;
}

TEST(rule_file, an_empty_file_a_second_document_and_a_later_version_are_errors) {
  for (const char* text : {"", "rules: []\n---\nrules: []", "version: 2"})
    EXPECT_FALSE(parse_rules(text)) << text;
  EXPECT_TRUE(parse_rules("---\nrules: []\n...\n"));
}

TEST(rule_file, shipped_rules_apply_unless_they_are_disabled) {
  const std::vector<std::array<const char*, 2>> cases{
      {"jndi_lookup", "GET /?q=%24%7Bjndi:x}"},
      {"shell_function_header", "GET / HTTP/1.1\r\nCookie: () { :; }"},
      {"path_traversal", "GET /a/../%2e%2e/../b"}};
  for (const auto& [name, request] : cases) {
    EXPECT_EQ((*load_rules(""))->evaluate(ruled_flow(request)).suspicions.at(0).detector, name);
    EXPECT_TRUE((*parse_rules(concat({"disable: ", name})))
                    ->evaluate(ruled_flow(request))
                    .suspicions.empty());
  }
}

TEST(rule_file, a_changed_file_applies_at_once_and_a_broken_one_changes_nothing) {
  const test::temporary_folder folder;
  const std::string path = folder / "rules.yaml";
  std::ofstream(path) << rule_with("sent_bytes > 1000");
  std::vector<errc> reloads;
  const engine rules =
      *rules_engine(path, [&](const error& outcome) { reloads.push_back(outcome.code); });
  const auto batch = std::make_shared<const flow_batch>(ruled_flow());
  EXPECT_TRUE(rules.evaluate(batch)->suspicions.empty());
  for (const char* test : {"sent_bytes > 10", "sent_bytes >"}) {
    std::ofstream(path) << rule_with(test);
    EXPECT_EQ(rules.evaluate(batch)->suspicions.at(0).measurements.at(0).threshold, 10);
  }
  EXPECT_EQ(reloads, (std::vector{errc::none, errc::bad_config}));
}

}  // namespace
}  // namespace troupe::detection
