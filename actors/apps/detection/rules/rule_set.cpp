#include "actors/apps/detection/rules/rule_set.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>

#include "actors/apps/detection/base/url_text.hpp"

namespace troupe::detection {
namespace {

// A request of HTTP as its server reads it: decoded once, and twice for servers that do it again.
std::vector<std::string> decoded_forms(std::string_view request) {
  const std::size_t space = request.substr(0, 12).find(' ');
  if (space == std::string_view::npos || space < 3) return {};
  const std::string_view target = request.substr(space + 1);
  if (!target.starts_with('/') && !target.starts_with("http")) return {};
  if (request.find('%') == std::string_view::npos && request.find('+') == std::string_view::npos)
    return {};
  std::string text(request);
  const auto target_end =
      std::find(text.begin() + static_cast<std::ptrdiff_t>(space) + 1, text.end(), ' ');
  std::replace(std::find(text.begin(), target_end, '?'), target_end, '+', ' ');
  std::vector<std::string> forms;
  for (int round = 0; round < 2; ++round) {
    text = percent_decoded(text);
    if (text != (forms.empty() ? request : forms.back())) forms.push_back(text);
  }
  return forms;
}

// Details cost allocations, so they are collected in a second pass for a rule that has matched.
match_details details_of(const flow_rule& rule, rule_input input) {
  match_details details;
  input.details = &details;
  rule.test.evaluate(input);
  return details;
}

measured_flow flow_of_message(const traffic_group& group, const message& item) {
  measured_flow out;
  out.record.key.source_port = group.flows.at(item.flow).client_port;
  out.record.key.target_port = group.flows.at(item.flow).server_port;
  flow_side& side = item.dir == direction::client_to_server ? out.record.sent : out.record.received;
  side.opening = as_text(group.payload(item));
  if (group.l4 == transport::none) return out;
  out.record.key.transport = group.l4 == transport::tcp ? ip_tcp : ip_udp;
  out.features[feature::is_tcp] = group.l4 == transport::tcp ? 1 : 0;
  out.features[feature::is_udp] = group.l4 == transport::udp ? 1 : 0;
  return out;
}

}  // namespace

findings rule_set::evaluate(const flow_batch& batch) const {
  findings found;
  for (std::size_t index = 0; index < batch.size(); ++index) {
    bool is_decided = false;
    const std::vector<std::string> decoded = decoded_forms(batch[index].record.sent.opening);
    const rule_input input{.flow = batch[index], .decoded_requests = decoded};
    for (const flow_rule& rule : rules) {
      const truth value = rule.test.evaluate(input);
      is_decided = is_decided || value != truth::unknown;
      if (value != truth::yes) continue;
      match_details details = details_of(rule, input);
      evidence& reason = found.suspicions.emplace_back(rule.reason);
      reason.flow = index;
      reason.measurements = std::move(details.measurements);
      if (!details.text.empty())
        reason.summary += concat({": ", tables::quoted_cell(details.text)});
    }
    if (!is_decided) ++found.abstentions;
  }
  return found;
}

std::shared_ptr<const message_rules> message_rules_of(const rule_set_ptr& rules) {
  const auto check = [rules](const traffic_group& group, const message& item) {
    const measured_flow flow = flow_of_message(group, item);
    const std::vector<std::string> decoded = decoded_forms(flow.record.sent.opening);
    const rule_input input{.flow = flow, .has_addresses = false, .decoded_requests = decoded};
    std::vector<violation> broken;
    for (const flow_rule& rule : rules->rules) {
      if (!rule.test.reads_payload || rule.test.evaluate(input) != truth::yes) continue;
      broken.push_back({.offset = static_cast<std::uint32_t>(details_of(rule, input).offset),
                        .path = {},
                        .reason = concat({"rule ", rule.reason.detector, ": ",
                                          clean_text(rule.reason.summary)})});
    }
    return broken;
  };
  return std::make_shared<const message_rules>(message_rules{check, rules->fingerprint});
}

}  // namespace troupe::detection
