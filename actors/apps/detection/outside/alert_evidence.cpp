#include "actors/apps/detection/outside/alert_evidence.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>

#include "actors/apps/detection/base/direction.hpp"

namespace troupe::detection {
namespace {

constexpr float decoder_score = 0.1F;
constexpr float informational_score = 0.3F;
constexpr float doubtful_score = 0.6F;

struct alert_class {
  std::string_view words;  // a part of Suricata's category or of the type of Zeek's notice
  threat kind = threat::anomaly;
  float score = 1;
};

// The first that fits holds.
constexpr auto suricata_classes = std::to_array<alert_class>({
    {"protocol command decode", threat::anomaly, decoder_score},
    {"not suspicious", threat::anomaly, decoder_score},
    {"privacy violation", threat::anomaly, informational_score},
    {"inappropriate content", threat::anomaly, informational_score},
    {"external ip address", threat::anomaly, informational_score},
    {"potentially vulnerable", threat::anomaly, informational_score},
    {"non-standard protocol", threat::anomaly, informational_score},
    {"unusual port", threat::anomaly, informational_score},
    {"rpc query", threat::anomaly, informational_score},
    {"potentially bad", threat::anomaly, doubtful_score},
    {"misc attack", threat::anomaly, doubtful_score},
    {"unwanted program", threat::malware, doubtful_score},
    {"social engineering", threat::malware, doubtful_score},
    {"trojan", threat::malware},
    {"command and control", threat::malware},
    {"used for c2", threat::malware},
    {"targeted malicious", threat::malware},
    {"exploit kit", threat::malware},
    {"credential theft", threat::malware},
    {"currency mining", threat::malware},
    {"network scan", threat::scan},
    {"attempted information leak", threat::scan},
    {"login", threat::brute_force},
});

// Zeek gives a notice no priority. Most are about certificates, software and the sensor itself.
constexpr auto zeek_classes = std::to_array<alert_class>({
    {"victim", threat::anomaly, informational_score},
    {"scan::", threat::scan},
    {"password_guess", threat::brute_force},
    {"bruteforc", threat::brute_force},
    {"malware", threat::malware},
    {"intel::", threat::malware},
    {"_attack", threat::anomaly},
    {"signatures::", threat::anomaly, doubtful_score},
    {"attack::", threat::anomaly, doubtful_score},
});

bool has_words(std::string_view text, std::string_view words) {
  return tables::lower_case(text).find(words) != std::string::npos;
}

alert_class class_among(std::span<const alert_class> classes, std::string_view text, float score) {
  const std::string lower = tables::lower_case(text);
  const auto found = std::ranges::find_if(classes, [&](const alert_class& entry) {
    return lower.find(entry.words) != std::string::npos;
  });
  return found != classes.end() ? *found : alert_class{{}, threat::anomaly, score};
}

alert_class class_of_alert(const outside_alert& alert) {
  if (alert.engine == "zeek") return class_among(zeek_classes, alert.id, informational_score);
  // The rules for the events of Suricata's own decoders begin so.
  if (alert.text.starts_with("SURICATA ")) return {{}, threat::anomaly, decoder_score};
  alert_class found = class_among(suricata_classes, alert.category, 1);
  if (found.kind != threat::malware && has_words(alert.text, "brute"))
    found.kind = threat::brute_force;
  if (has_words(alert.category, "denial of service") && has_words(alert.text, "flood"))
    found.kind = threat::flood;
  if (alert.priority != 1 && alert.priority != 2)
    found.score =
        std::min(found.score, found.kind == threat::anomaly ? informational_score : doubtful_score);
  if (alert.is_informational) found.score = std::min(found.score, informational_score);
  return found;
}

// Publishers of rules leave these numbers to the user's own (sidallocation.org).
bool is_local_rule(const outside_alert& alert) {
  const std::uint32_t number = parse_number<std::uint32_t>(alert.id).value_or(0);
  return number >= 1'000'000 && number < 2'000'000;
}

// Remote administration uses the same calls as an attempt to gain privileges, and inner hosts do it all day.
bool may_be_administration(const outside_alert& alert, const alert_context& context) {
  return context.is_source_home && context.is_target_home && !is_local_rule(alert) &&
         has_words(alert.category, "privilege gain") &&
         (has_words(alert.category, "attempted") || has_words(alert.category, "unsuccessful"));
}

// Suricata's second priority is for single packets that ordinary clients send too, such as a rejected login.
// Zeek has counted before it writes a notice.
bool needs_support(const outside_alert& alert, threat kind, const alert_context& context) {
  if (alert.engine == "zeek" || kind == threat::malware) return false;
  return alert.priority != 1 || (kind == threat::anomaly && may_be_administration(alert, context));
}

bool is_about_responder(const flow_record& record, threat kind, const alert_context& context) {
  const outside_alert& alert = *record.alert;
  const bool is_inbound = context.is_target_home && !context.is_source_home;
  // Whoever knocks from outside with a trojan's greeting has infected nobody yet.
  if (kind == threat::malware) return is_inbound && alert.is_response;
  if (alert.attacker) return alert.attacker == record.key.target;
  // An outer server attacks its client by a response. An inner server's response only shows its client's deed.
  return kind == threat::anomaly && alert.is_response && context.is_source_home &&
         !context.is_target_home;
}

}  // namespace

evidence evaluate_alert(flow_record& record, const alert_context& context) {
  const outside_alert& alert = *record.alert;
  alert_class found = class_of_alert(alert);
  // A resolver only passes on the question of a client.
  if (context.is_source_resolver && record.key.target_port == dns_port)
    found.score = std::min(found.score, informational_score);
  const bool is_vote = found.score >= 1;
  const bool is_sure = is_vote && !needs_support(alert, found.kind, context);
  const bool is_outer_caller = context.is_target_home && !context.is_source_home;
  if (found.kind == threat::malware && is_outer_caller && !alert.is_response)
    found.kind = threat::anomaly;
  // A remark on a response is of use in the story of the inner host.
  if ((is_vote || !context.is_source_home) && is_about_responder(record, found.kind, context))
    record.key = opposite_of(record.key);
  const bool is_grave = alert.priority == 1 || found.kind == threat::malware;
  const severity vote_level = is_grave ? severity::high : severity::medium;
  evidence reason{.engine = engine_kind::outside,
                  .kind = found.kind,
                  .level = is_vote ? vote_level : severity::low,
                  .is_sure = is_sure,
                  .detector = alert.engine,
                  .summary = alert.text.empty() ? alert.id : alert.text,
                  .score = found.score};
  reason.detector.append(":").append(alert.id);
  std::ranges::replace(reason.detector, ' ', '_');
  if (!alert.category.empty()) reason.summary.append(" (").append(alert.category).append(")");
  return reason;
}

}  // namespace troupe::detection
