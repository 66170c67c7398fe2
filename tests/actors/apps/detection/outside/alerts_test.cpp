#include <gtest/gtest.h>
#include <troupe/support/text.hpp>

#include "actors/apps/detection/outside/alert_evidence.hpp"
#include "actors/apps/detection/pipeline.hpp"
#include "actors/apps/detection/records/record_file.hpp"
#include "actors/apps/detection/story_book.hpp"

namespace troupe::detection {
namespace {

constexpr const char* inner_host = "10.0.0.5";
constexpr const char* outer_host = "203.0.113.9";
constexpr const char* trojan_class = "A Network Trojan was detected";

/// An alert on a packet. The client's port is 50000.
std::string eve_alert(const std::string& sender, bool is_response, const std::string& category,
                      int priority, const std::string& more = R"("signature":"LOCAL x")") {
  return R"({"timestamp":"2026-01-05T08:00:00.000000+0000","event_type":"alert","proto":"TCP","src_ip":")" +
         sender + R"(","dest_ip":")" + (sender == inner_host ? outer_host : inner_host) +
         (is_response ? R"(","src_port":80,"dest_port":50000)"
                      : R"(","src_port":50000,"dest_port":80)") +
         R"(,"alert":{"signature_id":7,"category":")" + category + R"(","severity":)" +
         std::to_string(priority) + "," + more + "}}\n";
}

/// The incidents of a log, or else the hosts that have a story.
std::string outcome_of_log(const std::string& log) {
  std::string outcome;
  pipeline flows({.on_opened = [&](const incident& alert) {
    outcome.append(name_of(alert.kind)).append(" ").append(alert.source.text()).append(" ");
    outcome += alert.reasons.front().detector;
  }});
  record_file file([&](flow_record&& record) { flows.add(std::move(record)); });
  file.feed(as_bytes(log));
  for (const unused_input& unused : file.finish())
    EXPECT_FALSE(file.has_rejections()) << unused.reason;
  flows.finish();
  EXPECT_EQ(flows.counts().records, 0U);
  if (!outcome.empty()) return outcome;
  for (const story& each : flows.stories().hunt({}).hosts) outcome += "weak " + each.host.text();
  return outcome;
}

TEST(an_outside_alert, of_malware_is_about_the_inner_host_unless_a_stranger_only_knocks) {
  for (const std::string& line :
       {eve_alert(inner_host, false, trojan_class, 1), eve_alert(outer_host, true, trojan_class, 1),
        eve_alert(inner_host, true, trojan_class, 1)})
    EXPECT_EQ(outcome_of_log(line), "malware 10.0.0.5 suricata:7") << line;
  EXPECT_EQ(outcome_of_log(eve_alert(outer_host, false, trojan_class, 1)),
            "anomaly 203.0.113.9 suricata:7");
}

TEST(an_outside_alert, of_an_attack_is_about_the_attacker) {
  const std::string attack = "Web Application Attack";
  for (const std::string& line :
       {eve_alert(outer_host, false, attack, 1), eve_alert(inner_host, true, attack, 1),
        eve_alert(outer_host, true, attack, 1),
        eve_alert(inner_host, false, attack, 1, R"("source":{"ip":"203.0.113.9"})")})
    EXPECT_EQ(outcome_of_log(line), "anomaly 203.0.113.9 suricata:7") << line;
  EXPECT_EQ(outcome_of_log(eve_alert(inner_host, false, "Attempted Information Leak", 1)),
            "scan 10.0.0.5 suricata:7");
}

TEST(an_outside_alert, of_the_second_priority_alerts_alone_only_for_malware) {
  for (const char* category : {"Attempted Information Leak", "Attempted Denial of Service", ""}) {
    const std::string line = eve_alert(inner_host, false, category, 2);
    EXPECT_EQ(outcome_of_log(concat({line, line, line})), "weak 10.0.0.5") << category;
  }
  EXPECT_EQ(outcome_of_log(eve_alert(outer_host, true, "", 2)), "weak 203.0.113.9");
  EXPECT_EQ(outcome_of_log(eve_alert(inner_host, false, "Crypto Currency Mining", 2)),
            "malware 10.0.0.5 suricata:7");
}

TEST(an_outside_alert, of_the_second_priority_is_a_whole_vote) {
  flow_record record{
      .alert = std::make_shared<outside_alert>(outside_alert{.engine = "suricata", .priority = 2})};
  const evidence reason = evaluate_alert(record, {});
  EXPECT_EQ(reason.score, 1);
  EXPECT_EQ(reason.level, severity::medium);
}

constexpr const char* attempt_class = "Attempted User Privilege Gain";

std::string inner_alert(int number, const char* category = attempt_class, int priority = 1,
                        const char* target = "10.0.0.6") {
  std::string line = eve_alert(inner_host, false, category, priority);
  line.replace(line.find(outer_host), std::string_view(outer_host).size(), target);
  return line.replace(line.find(":7,") + 1, 1, std::to_string(number));
}

TEST(an_attempt_between_inner_hosts,
     needs_a_second_signature_of_the_first_priority_on_the_same_pair) {
  const std::string first = inner_alert(7);
  for (const std::string& second :
       {first, inner_alert(8, attempt_class, 2), inner_alert(8, attempt_class, 1, "10.0.0.7")})
    EXPECT_EQ(outcome_of_log(first + second), "weak 10.0.0.5") << second;
  EXPECT_EQ(outcome_of_log(first + inner_alert(8, "Unsuccessful User Privilege Gain")),
            "anomaly 10.0.0.5 suricata:7");
}

TEST(an_attempt_between_inner_hosts, alerts_alone_by_a_local_rule) {
  for (const int number : {999'999, 2'000'000})
    EXPECT_EQ(outcome_of_log(inner_alert(number)), "weak 10.0.0.5");
  for (const int number : {1'000'000, 1'999'999})
    EXPECT_EQ(outcome_of_log(inner_alert(number)),
              "anomaly 10.0.0.5 suricata:" + std::to_string(number));
}

TEST(an_outside_alert, of_the_first_priority_alerts_alone_unless_it_is_such_an_attempt) {
  for (const std::string& line :
       {inner_alert(7, "Successful User Privilege Gain"), inner_alert(7, "Web Application Attack"),
        inner_alert(7, ""), inner_alert(7, attempt_class, 1, outer_host)})
    EXPECT_EQ(outcome_of_log(line), "anomaly 10.0.0.5 suricata:7") << line;
  EXPECT_EQ(outcome_of_log(inner_alert(7, trojan_class)), "malware 10.0.0.5 suricata:7");
}

TEST(an_outside_alert, that_only_informs_is_weak_however_often_it_comes) {
  for (const std::string& line :
       {eve_alert(inner_host, false, "Misc activity", 3),
        eve_alert(outer_host, true, "Potential Corporate Privacy Violation", 1),
        eve_alert(inner_host, false, "", 1, R"("signature":"SURICATA STREAM x")"),
        eve_alert(inner_host, false, trojan_class, 1,
                  R"("metadata":{"signature_severity":["Informational"]})")})
    EXPECT_EQ(outcome_of_log(concat({line, line, line})), "weak 10.0.0.5") << line;
}

TEST(an_outside_alert, of_troupe_itself_is_ignored) {
  EXPECT_EQ(
      outcome_of_log(eve_alert(inner_host, false, "scan", 1, R"("signature":"TROUPE scan x")")),
      "");
}

TEST(a_notice_of_zeek, is_about_its_source_also_without_a_connection) {
  const std::string head = "#fields\tts\tid.orig_h\tid.resp_h\tproto\tnote\tmsg\tsrc\tdst\n";
  EXPECT_EQ(outcome_of_log(head + "5\t-\t-\t-\tSSH::Password_Guessing\tx\t10.0.0.5\t-\n"),
            "brute_force 10.0.0.5 zeek:SSH::Password_Guessing");
  EXPECT_EQ(
      outcome_of_log(head + "5\t10.0.0.5\t192.0.2.1\ttcp\tSSL::Invalid_Server_Cert\tx\t-\t-\n"),
      "weak 10.0.0.5");
  EXPECT_EQ(outcome_of_log(head + "5\t-\t-\t-\tCaptureLoss::Too_Much_Loss\tx\t-\t-\n"), "");
}

}  // namespace
}  // namespace troupe::detection
