#include "runtime/apps/detection/input/incident_json.hpp"

#include <fmt/core.h>
#include <openssl/sha.h>
#include <nlohmann/json.hpp>

#include <set>

#include <troupe/support/clean_text.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>
#include <troupe/support/utc_time.hpp>
#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/explanation/decision_json.hpp"
#include "messages/codecs/base64.hpp"
#include "runtime/apps/detection/input/incident_explainer.hpp"

namespace troupe::detection {
namespace {

std::int64_t whole_microseconds(traffic_time time) {
  return std::chrono::round<std::chrono::microseconds>(time).count();
}
double epoch_seconds(traffic_time time) {
  return static_cast<double>(whole_microseconds(time)) / 1e6;
}

// JSON writes NaN as null.
double four_decimals(float value) { return std::round(static_cast<double>(value) * 1e4) / 1e4; }

nlohmann::ordered_json evidence_object(const evidence& reason) {
  auto measurements = nlohmann::ordered_json::array();
  for (const measurement& each : reason.measurements)
    measurements.push_back({{"name", clean_text(each.name)},
                            {"value", four_decimals(each.value)},
                            {"threshold", four_decimals(each.threshold)},
                            {"usual", four_decimals(each.usual)}});
  return {{"engine", name_of(reason.engine)},      {"detector", clean_text(reason.detector)},
          {"summary", clean_text(reason.summary)}, {"measurements", measurements},
          {"kind", name_of(reason.kind)},          {"score", four_decimals(reason.score)}};
}

nlohmann::ordered_json sign_object(const sign& each) {
  nlohmann::ordered_json object{{"first_seen", epoch_seconds(each.first_seen)},
                                {"last_seen", epoch_seconds(each.last_seen)},
                                {"host", each.host().text()},
                                {"source", each.flow.key.source.text()},
                                {"target", each.flow.key.target.text()},
                                {"target_port", each.flow.key.target_port},
                                {"more_peers", each.has_more_peers},
                                {"points", four_decimals(each.points)},
                                {"incident", nullptr},
                                {"target_name", nullptr}};
  if (!each.target_name.empty()) object["target_name"] = clean_text(each.target_name);
  if (!each.incident_id.empty()) object["incident"] = each.incident_id;
  object.update(evidence_object(each.reason));
  return object;
}

nlohmann::ordered_json story_objects(const std::vector<story>& stories) {
  auto objects = nlohmann::ordered_json::array();
  for (const story& host_story : stories) {
    nlohmann::ordered_json object{{"host", host_story.host.text()}};
    if (host_story.peer) object["peer"] = host_story.peer->text();
    object["score"] = four_decimals(host_story.score);
    object["alert"] = host_story.has_alert;
    object["summary"] = clean_text(summary_of(host_story));
    for (const sign& each : host_story.signs) object["signs"].push_back(sign_object(each));
    objects.push_back(std::move(object));
  }
  return objects;
}

nlohmann::ordered_json incident_object(const incident& alert, std::string_view input) {
  std::set<std::string_view> engines;
  for (const evidence& reason : alert.reasons) engines.insert(name_of(reason.engine));
  nlohmann::ordered_json object{{"version", 1},
                                {"id", alert.id},
                                {"file", clean_text(input)},
                                {"kind", name_of(alert.kind)},
                                {"severity", name_of(alert.level)},
                                {"source", alert.source.text()},
                                {"target", alert.target.text()},
                                {"more_sources", alert.has_more_sources},
                                {"more_targets", alert.has_more_targets},
                                {"first_seen", epoch_seconds(alert.first_seen)},
                                {"last_seen", epoch_seconds(alert.last_seen)},
                                {"flows", alert.flows},
                                {"summary", clean_text(alert.reasons.front().summary)},
                                {"engines", engines},
                                {"silence", alert.silence}};
  for (const evidence& reason : alert.reasons)
    object["evidence"].push_back(evidence_object(reason));
  for (const example_flow& flow : alert.examples)
    object["examples"].push_back({{"start", epoch_seconds(flow.start)},
                                  {"transport", transport_name(flow.key.transport)},
                                  {"source", flow.key.source.text()},
                                  {"source_port", flow.key.source_port},
                                  {"target", flow.key.target.text()},
                                  {"target_port", flow.key.target_port},
                                  {"protocol", clean_text(flow.protocol)},
                                  {"community_id", community_id(flow.key)}});
  return object;
}

nlohmann::ordered_json explained_object(const incident& alert, std::string_view input) {
  nlohmann::ordered_json object = incident_object(alert, input);
  for (std::size_t index = 0; index < alert.reasons.size(); ++index) {
    const evidence& reason = alert.reasons[index];
    if (reason.engine != engine_kind::models) continue;
    object["evidence"][index]["explanation"] = nlohmann::ordered_json::parse(
        reason.explain
            ? to_json(explanation::explain_suspicion(alert, reason))
            : R"({"missing": "the model's inputs were not kept; set detection.explain"})");
  }
  const explanation::vote_explanation voted = explanation::explain_vote(alert);
  for (const std::string& sentence : voted.reasons)
    object["explanation"]["reasons"].push_back(clean_text(sentence));
  for (const explanation::path_step& step : voted.path)
    object["explanation"]["path"].push_back(
        {{"step", clean_text(step.name)}, {"passed", clean_text(step.passed)}});
  return object;
}

// The number is in the range that is set aside for local rules.
std::uint64_t signature_id_of(std::string_view detector) {
  std::uint64_t hash = 0;
  for (const char letter : detector) hash = mix(hash, static_cast<std::uint8_t>(letter));
  return 1'000'000 + hash % 1'000'000;
}

std::string eve_line_with(const incident& alert, nlohmann::ordered_json details) {
  const example_flow& flow = alert.examples.front();
  const evidence& reason = alert.reasons.front();
  std::string time = utc_text(alert.first_seen);
  std::ranges::replace(time, ' ', 'T');
  nlohmann::ordered_json event{
      {"timestamp",
       fmt::format("{}.{:06}+0000", time, whole_microseconds(alert.first_seen) % 1'000'000)},
      {"event_type", "alert"},
      {"src_ip", flow.key.source.text()},
      {"dest_ip", flow.key.target.text()},
      {"proto", transport_name(flow.key.transport)},
      {"community_id", community_id(flow.key)}};
  if (is_icmp_flow(flow.key)) {
    event["icmp_type"] = flow.key.source_port;
    event["icmp_code"] = icmp_counterpart(flow.key) ? 0 : flow.key.target_port;
  } else {
    event["src_port"] = flow.key.source_port;
    event["dest_port"] = flow.key.target_port;
  }
  if (!flow.protocol.empty()) event["app_proto"] = clean_text(flow.protocol);
  event["alert"] = {
      {"action", "allowed"},
      {"gid", 1},
      {"signature_id", signature_id_of(reason.detector)},
      {"rev", 1},
      {"signature", fmt::format("TROUPE {} {}", name_of(alert.kind), clean_text(reason.detector))},
      {"category", name_of(alert.kind)},
      {"severity", std::max(1, 3 - static_cast<int>(alert.level))}};
  event["troupe"] = std::move(details);
  return event.dump();
}

}  // namespace

std::string to_json_line(const incident& alert, std::string_view input) {
  return incident_object(alert, input).dump();
}

std::string to_eve_line(const incident& alert, std::string_view input) {
  return eve_line_with(alert, incident_object(alert, input));
}

std::string incident_line(const incident& alert, std::string_view input, line_form form) {
  auto object = form.explains ? explained_object(alert, input) : incident_object(alert, input);
  return form.is_eve ? eve_line_with(alert, std::move(object)) : object.dump();
}

std::string hunt_line(const hunt_result& found, std::string_view input) {
  return nlohmann::ordered_json{{"version", 1},
                                {"file", clean_text(input)},
                                {"host_count", found.host_count},
                                {"hosts", story_objects(found.hosts)},
                                {"pairs", story_objects(found.pairs)}}
      .dump();
}

std::string community_id(flow_key flow) {
  const bool is_icmp = is_icmp_flow(flow);
  const bool is_one_way = is_icmp && !icmp_counterpart(flow);
  if (is_icmp) flow.target_port = icmp_counterpart(flow).value_or(flow.target_port);
  if (!is_one_way &&
      std::tie(flow.target, flow.target_port) < std::tie(flow.source, flow.source_port))
    flow = opposite_of(flow);
  std::vector<std::uint8_t> bytes;
  const auto add_word = [&](unsigned word) {
    bytes.push_back(static_cast<std::uint8_t>(word >> 8U));
    bytes.push_back(static_cast<std::uint8_t>(word));
  };
  add_word(0);
  std::ranges::copy(flow.source.raw(), std::back_inserter(bytes));
  std::ranges::copy(flow.target.raw(), std::back_inserter(bytes));
  add_word(flow.transport * 256U);
  constexpr std::uint8_t ip_sctp = 132;
  if (is_icmp || flow.transport == ip_tcp || flow.transport == ip_udp ||
      flow.transport == ip_sctp) {
    add_word(flow.source_port);
    add_word(flow.target_port);
  }
  std::array<std::uint8_t, SHA_DIGEST_LENGTH> digest{};
  ::SHA1(bytes.data(), bytes.size(), digest.data());
  return concat({"1:", codecs::encode_base64(as_text(digest))});
}

std::string utc_text(traffic_time time) {
  return format_utc(whole_microseconds(time) / 1'000'000, "%F %T");
}

std::string transport_name(std::uint8_t number) {
  switch (number) {
    case ip_tcp: return "TCP";
    case ip_udp: return "UDP";
    case ip_icmp: return "ICMP";
    case ip_icmp6: return "IPv6-ICMP";
    default: return std::to_string(number);
  }
}

}  // namespace troupe::detection
