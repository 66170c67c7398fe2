#include "actors/detection/network/network_past.hpp"

#include <fmt/core.h>

#include <charconv>
#include <cmath>

#include "actors/detection/base/direction.hpp"

namespace troupe::detection {
namespace {

// Each lists the facts for both writing and reading.
void visit_facts(known_host& host, const auto& visit) {
  for (std::size_t index = 0; index < role_names.size(); ++index)
    visit(role_names[index], host.roles[index]);
  visit("past_hours", host.past_hours);
  visit("calm_hours", host.calm_hours);
  visit("source_usual_flows", host.source_usual_flows);
  visit("target_usual_flows", host.target_usual_flows);
  visit("target_usual_packets", host.target_usual_packets);
  visit("target_usual_idle_flows", host.target_usual_idle_flows);
  visit("target_usual_idle_packets", host.target_usual_idle_packets);
  visit("target_usual_probe_packets", host.target_usual_probe_packets);
  visit("source_peak_upload_bytes", host.source_peak_upload_bytes);
  visit("source_peak_admin_hosts", host.source_peak_admin_hosts);
}

void visit_facts(known_path& path, const auto& visit) {
  visit("last_seen", path.last_seen);
  visit("usual_failed_ports", path.usual_failed_ports);
  visit("usual_failed_hosts", path.usual_failed_hosts);
  visit("usual_steady_flows", path.usual_steady_flows);
  visit("earlier_steady_flows", path.earlier_steady_flows);
  visit("earlier_calm_hours", path.earlier_calm_hours);
  visit("usual_sessions", path.usual_sessions);
  visit("usual_rejected_logins", path.usual_rejected_logins);
}

std::string fact_text(float count) { return std::isfinite(count) ? fmt::format("{}", count) : ""; }
std::string fact_text(traffic_time time) {
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(time).count();
  return seconds > 0 ? std::to_string(seconds) : "";
}

template <class Number>
bool read_whole_text(std::string_view text, Number& out) {
  const auto parsed = std::from_chars(text.begin(), text.end(), out);
  return parsed.ec == std::errc{} && parsed.ptr == text.end();
}

bool read_fact(std::string_view text, float& count) {
  return read_whole_text(text, count) && std::isfinite(count) && count >= 0;
}
bool read_fact(std::string_view text, traffic_time& time) {
  std::int64_t seconds = 0;
  if (!read_whole_text(text, seconds) || seconds < 0 ||
      seconds > std::chrono::ceil<std::chrono::seconds>(max_traffic_time).count())
    return false;
  time = std::chrono::seconds(seconds);
  return true;
}

std::string facts_of(auto known) {
  std::string out;
  visit_facts(known, [&](std::string_view name, auto value) {
    if (const std::string text = fact_text(value); !text.empty())
      out += fmt::format("{}{}={}", out.empty() ? "" : " ", name, text);
  });
  return out;
}

template <class Known>
bool add_with_facts(std::vector<Known>& list, Known known, std::string_view facts) {
  bool is_intact = true;
  while (is_intact && !facts.empty()) {
    const std::string_view fact = facts.substr(0, facts.find(' '));
    facts.remove_prefix(std::min(facts.size(), fact.size() + 1));
    const std::size_t sign = fact.find('=');
    is_intact = sign != std::string_view::npos;
    visit_facts(known, [&](std::string_view name, auto& value) {
      if (is_intact && name == fact.substr(0, sign))
        is_intact = read_fact(fact.substr(sign + 1), value);
    });
  }
  if (is_intact) list.push_back(known);
  return is_intact;
}

}  // namespace

std::vector<past_row> network_past::rows() const {
  std::vector<past_row> out;
  out.reserve(paths.size() + hosts.size());
  for (const known_path& path : paths)
    out.push_back({.host = path.key.source.text(),
                   .peer = path.key.target.text(),
                   .service = fmt::format("{}/{}", path.key.transport, path.key.target_port),
                   .facts = facts_of(path)});
  for (const known_host& known : hosts)
    out.push_back({.host = known.host.text(), .facts = facts_of(known)});
  return out;
}

bool network_past::add(const past_row& row) {
  const std::optional<address> host = address::parse(row.host);
  if (!host) return false;
  if (row.peer.empty()) return add_with_facts(hosts, {.host = *host}, row.facts);
  const std::optional<address> peer = address::parse(row.peer);
  const std::string_view service = row.service;
  const std::size_t slash = service.find('/');
  if (!peer || slash == std::string_view::npos) return false;
  flow_key key{.source = *host, .target = *peer};
  return read_whole_text(service.substr(0, slash), key.transport) &&
         read_whole_text(service.substr(slash + 1), key.target_port) &&
         add_with_facts(paths, {.key = key}, row.facts);
}

}  // namespace troupe::detection
