#include "actors/detection/features/domain_history.hpp"

#include <libpsl.h>
#include <troupe/tables/saved_text.hpp>

#include <cmath>

#include "actors/detection/base/direction.hpp"
#include "actors/detection/features/flow_features.hpp"
#include "actors/detection/features/name_shape.hpp"

namespace troupe::detection {
namespace {

// The list is the one that was built into libpsl, so no file of the machine changes a result. Its private section is
// left out: whoever owns an entry there could make each name of a tunnel a registered domain of its own.
bool is_public_suffix(std::string_view labels) {
  if (labels.find('\0') != std::string_view::npos) return false;
  const std::string name = tables::lower_case(labels);
  return psl_is_public_suffix2(psl_builtin(), name.c_str(), PSL_TYPE_ICANN) != 0;
}

// Returns what follows an address at the beginning of a name, or nothing. Block lists are asked so (RFC 5782).
std::string_view zone_behind_address(std::string_view name) {
  const bool is_v6 = name.size() > 64 && name[1] == '.' && name[63] == '.';
  for (int labels = is_v6 ? 32 : 4; labels > 0; --labels) {
    const std::size_t end = name.find_first_not_of(is_v6 ? "0123456789abcdef" : "0123456789");
    if (end == 0 || end > (is_v6 ? 1U : 3U) || name[end] != '.') return {};
    name.remove_prefix(end + 1);
  }
  return name;
}

}  // namespace

std::string_view registered_domain(std::string_view name) {
  const auto last_labels = [&](int count) {
    std::size_t begin = name.size();
    while (begin > 0 && (name[begin - 1] != '.' || --count > 0)) --begin;
    return name.substr(begin);
  };
  std::string_view domain = last_labels(2);
  // Most names end so, and no registry lies below these.
  if (name.ends_with(".com") || name.ends_with(".net") || name.ends_with(".org")) return domain;
  for (int count = 3; domain.size() < name.size() && is_public_suffix(domain); ++count)
    domain = last_labels(count);
  return domain;
}

domain_history::domain_state* domain_history::admit(std::uint64_t key, const address& source,
                                                    traffic_time time) {
  const std::uint64_t host = table_key(source);
  client_state& client = clients_.touch(host, host);
  client.hour.admit(time, [&](const domain_counts&) { ++client.past_hours; });
  domain_state& state = domains_.touch(key, host);
  if (!state.hour.has_begun()) state.usual_names.begin_after(client.past_hours);
  const auto learn = [&](const counts& past) { state.usual_names.learn(past.names); };
  return state.hour.admit(time, learn) ? &state : nullptr;
}

domain_history::domain_state* domain_history::add_question(const flow_record& record,
                                                           feature_row& row) {
  std::string name = tables::lower_case(record.dns->name);  // Resolvers vary the case of letters.
  if (name.ends_with('.')) name.pop_back();
  // A reverse name of IPv6 has 32 labels of one digit, and may have lost its ending.
  const bool is_reverse = name.ends_with(".arpa") || row[feature::dns_max_label] <= 3;
  if (is_reverse || record.key.target.is_group()) return nullptr;
  const bool is_cut = record.dns->uncaptured_bytes > 0;
  const std::string_view domain = is_cut ? std::string_view() : registered_domain(name);
  const std::hash<std::string_view> hash;
  const std::uint64_t key = is_cut ? table_key(record.key.source, record.key.target)
                                   : table_key(record.key.source, hash(domain));
  domain_state* const state = admit(key, record.key.source, record.start);
  if (state == nullptr) return nullptr;
  counts& hour = state->hour.counts;
  if (++hour.questions == 1 && !is_cut) add_domain(record, name, domain, row);
  hour.responses += indicator(row[feature::dns_failed] >= 0);
  hour.failures += indicator(row[feature::dns_failed] == 1);
  window_mark& mark = names_.touch(fold_key(key, hash(name)), table_key(record.key.source));
  if (mark.is_new_in(state->hour.start)) {
    ++hour.names;
    if (const std::string_view zone = zone_behind_address(name); !zone.empty()) {
      window_mark& known = names_.touch(fold_key(key, ~hash(zone)), table_key(record.key.source));
      hour.lookups += indicator(!known.is_new_in(state->hour.start));
    }
    hour.name_bytes += row[feature::dns_name_bytes] - static_cast<float>(domain.size());
    hour.typed_names += indicator(row[feature::dns_data_type] >= 0);
    hour.data_names += indicator(row[feature::dns_data_type] == 1);
  }
  return state;
}

void domain_history::add_domain(const flow_record& record, std::string_view name,
                                std::string_view domain, feature_row& row) {
  // Browsers ask for random names of one label, to find resolvers that invent answers.
  if (domain.find('.') == std::string_view::npos) return;
  const std::uint64_t host = table_key(record.key.source);
  domain_counts& hour = clients_.touch(host, host).hour.counts;
  row[feature::client_domains] = ++hour.all;
  if (looks_encoded(name, row)) row[feature::client_encoded_domains] = ++hour.encoded;
  constexpr std::uint8_t no_such_name = 3;
  if (record.dns->response_code != no_such_name || domain.ends_with(".local")) return;
  row[feature::client_missing_domains] = ++hour.absent;
  row[feature::client_random_domains] = hour.random += indicator(looks_random(domain));
}

// Queries so large that the name must be long count as distinct names.
domain_history::domain_state* domain_history::add_unseen_questions(const flow_record& record) {
  const bool is_from_log = std::isnan(record.sent.data_packets);
  if (record.key.target_port != dns_port || record.key.transport != ip_udp || !is_from_log)
    return nullptr;
  const float header_bytes =
      record.key.source.is_v4() ? 69 : 89;  // IP, UDP, DNS, and EDNS with a cookie
  constexpr float min_name_bytes = 80;
  const float name_bytes = quotient(record.sent.bytes, record.sent.packets) - header_bytes;
  if (!(name_bytes >= min_name_bytes && record.received.packets > 0)) return nullptr;
  domain_state* const state =
      admit(table_key(record.key.source, record.key.target), record.key.source, record.end);
  if (state == nullptr) return nullptr;
  counts& hour = state->hour.counts;
  hour.questions += record.sent.packets;
  hour.names += record.sent.packets;
  hour.name_bytes += name_bytes * record.sent.packets;
  return state;
}

void domain_history::measure(const flow_record& record, feature_row& row) {
  latest_ = record.dns ? add_question(record, row) : add_unseen_questions(record);
  if (latest_ == nullptr) return;
  const counts& hour = latest_->hour.counts;
  row[feature::domain_questions] = hour.questions;
  row[feature::domain_names] = hour.names;
  row[feature::domain_lookups] = hour.lookups;
  row[feature::domain_name_bytes] = quotient(hour.name_bytes, hour.names);
  row[feature::domain_data_ratio] = quotient(hour.data_names, hour.typed_names);
  row[feature::domain_failed_ratio] = quotient(hour.failures, hour.responses);
  row[feature::domain_usual_names] = latest_->usual_names.value();
}

void domain_history::mark_suspect() {
  if (latest_ != nullptr) latest_->hour.is_suspect = true;
}

void domain_history::forget(const host_filter& hosts) {
  latest_ = nullptr;
  clients_.forget(hosts);
  domains_.forget(hosts);
  names_.forget(hosts);
}

}  // namespace troupe::detection
