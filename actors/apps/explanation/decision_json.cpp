#include "actors/apps/explanation/decision_json.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

namespace troupe::explanation {
namespace {

using json = nlohmann::ordered_json;

json json_of(const decision& explained);

json json_of(const std::string& text) { return clean_text(text); }

json json_of(double saliency) { return std::round(saliency * 1e4) / 1e4; }

json json_of(const contribution& part) {
  json out{{"name", clean_text(part.name)}, {"contribution", part.value}};
  if (!part.member.empty()) out["member"] = part.member;
  if (part.input) out["value"] = *part.input;
  return out;
}

json json_of(const path_step& step) {
  return {{"step", step.name}, {"passed", clean_text(step.passed)}};
}

json json_of(const salient_message& message);

template <class Item>
json json_of(const std::vector<Item>& items) {
  json out = json::array();
  for (const Item& item : items) out.push_back(json_of(item));
  return out;
}

json json_of(const salient_message& message) {
  json out{{"direction", to_string(message.dir)},
           {"offset", message.offset},
           {"hex", to_hex(message.bytes)},
           {"saliency", json_of(message.saliency)}};
  if (message.attention) out["attention"] = *message.attention;
  return out;
}

json json_of(const decision& explained) {
  return {{"subject", json_of(explained.subject)},
          {"model", json_of(explained.model)},
          {"answer", json_of(explained.answer)},
          {"reasons", json_of(explained.reasons)},
          {"confidence", explained.confidence},
          {"confidence_parts", json_of(explained.confidence_parts)},
          {"method", explained.method},
          {"output", json_of(explained.output)},
          {"expected", explained.expected},
          {"value", explained.value},
          {"features", json_of(explained.features)},
          {"path", json_of(explained.path)},
          {"messages", json_of(explained.messages)}};
}

}  // namespace

std::string to_json(const decision& explained) { return json_of(explained).dump(); }

std::string to_json(const group_explanation& explained) {
  json out{{"path", json_of(explained.path)},
           {"protocol", json_of(explained.protocol)},
           {"format", json_of(explained.format)},
           {"further_borders", explained.further_borders}};
  if (!explained.missing.empty()) out["missing"] = json_of(join(explained.missing, "; "));
  return out.dump();
}

}  // namespace troupe::explanation
