#include "actors/apps/detection/rules/rule_file.hpp"

#include <gtest/gtest.h>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <fstream>

#include "tests/support/paths.hpp"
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

std::string rule_outcome(std::string_view test, const flow_batch& flow = ruled_flow()) {
  const auto rules = parse_rules(rule_with(test));
  if (!rules) return rules.error().text;
  const findings found = (*rules)->evaluate(flow);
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

TEST(rule_file, a_pattern_sees_a_url_as_it_was_sent_and_decoded) {
  const flow_batch flow = ruled_flow("GET /a+b/%2e%2E/%252f?q=union+select%201%zz HTTP/1.1");
  for (const char* test :
       {"request contains /a+b/../", "payload contains union select 1%zz",
        "request contains %2e%2E", "request contains ..//", "request contains ../%2f",
        "request contains %2e and request not contains /../"})
    EXPECT_EQ(rule_outcome(test, flow), "yes") << test;
  EXPECT_EQ(rule_outcome("request contains a b", flow), "no");
  EXPECT_EQ(rule_outcome("request contains ..", ruled_flow("USER %2e%2e")), "no");
}

TEST(rule_file, a_protocol_is_also_the_transport) {
  for (const char* test :
       {"protocol == TCP", "protocol == 6", "protocol != udp", "protocol in udp, http"})
    EXPECT_EQ(rule_outcome(test), "yes") << test;
  for (const char* test : {"protocol == udp", "protocol != tcp", "protocol in icmp, ssh"})
    EXPECT_EQ(rule_outcome(test), "no") << test;
  flow_batch unnamed = ruled_flow();
  unnamed[0].record.protocol.clear();
  EXPECT_EQ(rule_outcome("protocol != udp", unnamed), "yes");
  EXPECT_EQ(rule_outcome("protocol not in udp, ssh", unnamed), "unknown");
}

TEST(rule_file, and_and_or_join_conditions_but_stay_part_of_a_text) {
  for (const char* test : {"domain contains example and target_port == 80",
                           "request contains 'GET' AND request contains 'admin'",
                           "domain matches ^www && protocol in ssh, http",
                           "target_port == 1 and sent_bytes > 1 or target_port == 80"})
    EXPECT_EQ(rule_outcome(test), "yes") << test;
  for (const char* test :
       {"domain contains example and target_port == 81",
        "request contains 'GET and target_port == 80'",
        "request not contains x and target_port == 81", "request contains GET and admin"})
    EXPECT_EQ(rule_outcome(test), "no") << test;
  for (const char* text :
       {"salt and pepper", "x or 1 == 1", "x and target_port == 81", "x and source == y"})
    EXPECT_EQ(rule_outcome(concat({"request contains ", text}), ruled_flow(text)), "yes") << text;
}

TEST(rule_file, a_range_may_have_a_dash_and_includes_its_ends) {
  for (const char* test :
       {"source in 10.1.2.3-10.1.2.9", "source in 10.0.0.0 - 10.1.2.3", "target_port in 70-80"})
    EXPECT_EQ(rule_outcome(test), "yes") << test;
  for (const char* test :
       {"source in 10.1.2.4-10.1.2.9", "source in 10.0.0.0..10.1.2.2", "sent_bytes in 1e-3"})
    EXPECT_EQ(rule_outcome(test), "no") << test;
}

TEST(rule_file, a_rule_that_cannot_fire_loads_with_a_warning) {
  for (const char* test : {"target_port > 65535",
                           "target_port == 80.5",
                           "sent_bytes < 0",
                           "failed == 2",
                           "byte_ratio > 1",
                           "[sent_bytes > 5, sent_bytes <= 5]",
                           "[target_port == 22, target_port == 23]",
                           "[source in $office, source not in 10.0.0.0/7]",
                           "[protocol == udp, is_tcp == 1]",
                           "[protocol == icmp, target_port == 8]",
                           "is_udp == 1 and sent_syn == 0",
                           "protocol == ssh and protocol == tls",
                           "{none: [failed == 0, failed == 1]}",
                           "[{any: [duration < 1, duration > 9]}, duration in 1..9]",
                           "protocol == https",
                           "protocol == htpp",
                           "protocol matches ^udp",
                           "domain == http://a.org/",
                           "domain contains *.org",
                           "request contains $office",
                           "protocol == 0",
                           "domain matches /bad/i",
                           "domain matches bad or evil",
                           R"(domain matches bad\\.org)",
                           R"(request contains "GET" or "POST")",
                           R"(request contains "a\r\nHost")",
                           R"(request contains \x00a)",
                           "request contains a|0d 0a|",
                           "request contains “a”",
                           "request contains a and target_prot == 53",
                           "request matches a and (target_port=53)",
                           "request contains a, failed == 1",
                           "request contains a and failed == yes"}) {
    const std::vector<std::string> warnings = (*parse_rules(rule_with(test)))->warnings;
    ASSERT_EQ(warnings.size(), 1U) << test;
    EXPECT_TRUE(warnings[0].starts_with("line 4: rule a: ") ||
                warnings[0].starts_with("line 5: rule a: "));
  }
}

TEST(rule_file, a_rule_that_can_just_fire_has_no_warning) {
  for (const char* test :
       {"target_port >= 65535", "sent_bytes <= 0", "byte_ratio >= 1",
        "[sent_bytes >= 5, sent_bytes <= 5]", "{any: [target_port == 22, target_port == 23]}",
        "[source in $office, source not in 10.0.0.0/9]",
        "[protocol == udp, protocol == dns, is_tcp == 0]", "[domain in a.org, domain == www.a.org]",
        "[{any: [duration < 1, failed == 1]}, duration > 1]",
        "request contains log in and sign in now", "request contains x or a=a", "protocol == 254",
        R"(domain matches ^[^ /]+\.org$)", R"(request matches a\r\n)", R"(request contains C:\new)",
        "request contains ' or '1'='1", "request contains 'a and b == c'"})
    EXPECT_EQ((*parse_rules(rule_with(test)))->warnings, std::vector<std::string>{}) << test;
}

TEST(rule_file, each_label_of_the_shipped_classifier_is_a_known_protocol) {
  const std::string card =
      *tables::read_text_file(source_path("config/models/classifier.md"), 1U << 20U, "a card");
  std::string labels = card.substr(card.find("## Labels\n") + 10);
  std::erase_if(labels, [](char c) { return c == '\n' || c == '.'; });
  labels.replace(labels.find("FTP_CONTROL"), 11, "ftp");
  EXPECT_EQ((*parse_rules(rule_with("protocol in " + labels)))->warnings,
            std::vector<std::string>{});
}

TEST(rule_file, an_error_or_a_warning_in_a_list_names_the_line_of_the_entry) {
  const auto with_list = [](std::string_view entry, std::string_view subject) {
    return parse_rules(concat(
        {"lists:\n  a:\n  - ", entry, "\n  - x/y\nrules: {name: b, when: ", subject, " in $a}"}));
  };
  EXPECT_TRUE(
      with_list("10.0.0.1", "source").error().text.starts_with("line 4: \"x/y\" is no address"));
  EXPECT_TRUE(with_list("22", "target_port").error().text.ends_with("; line 5 uses this list"));
  EXPECT_TRUE(with_list("a b", "domain").error().text.starts_with("line 3: "));
  EXPECT_TRUE((*with_list("a.org", "domain"))->warnings.at(0).starts_with("line 4: rule b: "));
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
       {"sent_byte > 1", "sent_bytes >", "sent_bytes > 1,5", "sent_bytes > 1 and is_tcp",
        "source in 10.0.0.9-10.0.0.1", "source in 10.0.0.1-fe80::1", "source > 1",
        "source in 10.0.0.0/33", "source in $home", "target_port in 9..1", "domain in *.org",
        "request matches (", "request contains_hex 4", "[]", "{port: 1}", "&loop {all: *loop}"})
    EXPECT_TRUE(rule_outcome(test).starts_with("line 5: ")) << test << rule_outcome(test);
  for (const char* line : {"  kind: worm", "  sure: maybe", "  when: is_tcp == 1", "disable: b",
                           "- {name: a, when: failed == 1}"})
    EXPECT_TRUE(rule_outcome(concat({"failed == 1\n", line})).starts_with("line 6: ")) << line;
}

TEST(rule_file, an_empty_file_a_second_document_and_a_later_version_are_errors) {
  for (const char* text : {"", "rules: []\n---\nrules: []", "version: 2"})
    EXPECT_FALSE(parse_rules(text)) << text;
  EXPECT_TRUE(parse_rules("rules:\n\t- name: a").error().text.ends_with("not with tabs"));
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
  std::ofstream(path) << rule_with("sent_bytes < 0");
  std::vector<std::string> warnings;
  std::vector<errc> reloads;
  const engine rules = *rules_engine(
      path, [&](const error& outcome) { reloads.push_back(outcome.code); },
      [&](std::string_view warning) { warnings.emplace_back(warning); });
  EXPECT_TRUE(warnings.at(0).starts_with(path + ": line 5: "));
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
