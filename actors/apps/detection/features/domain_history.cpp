#include "actors/apps/detection/features/domain_history.hpp"

#include <fmt/core.h>
#include <troupe/tables/saved_text.hpp>

#include <libpsl.h>

#include <cmath>
#include <unordered_map>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/features/flow_features.hpp"
#include "actors/apps/detection/features/name_shape.hpp"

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

domain_history::domain_state& domain_history::touch(const domain_id& id) {
  domain_state& state =
      domains_.touch(id.key(), table_key(id.client), table_key(id.resolver.value_or(id.client)));
  state.id = id;
  return state;
}

bool domain_history::note_name(const domain_state& state, std::uint64_t hash) {
  const std::uint64_t domain_key = state.id.key();
  const auto short_hash = static_cast<std::uint32_t>(hash);
  name_state& name = names_.touch(fold_key(domain_key, short_hash), table_key(state.id.client));
  name.domain_key = domain_key;
  name.hash = short_hash;
  return name.mark.is_new_in(state.hour.start);
}

domain_history::domain_state* domain_history::admit(const domain_id& id, traffic_time time) {
  const std::uint64_t host = table_key(id.client);
  client_state& client = clients_.touch(host, host);
  client.hour.admit(time, [&](const domain_counts&) { ++client.past_hours; });
  domain_state& state = touch(id);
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
  const domain_id id = is_cut ? domain_id{record.key.source, record.key.target}
                              : domain_id{record.key.source, std::nullopt, stable_hash(domain)};
  domain_state* const state = admit(id, record.start);
  if (state == nullptr) return nullptr;
  counts& hour = state->hour.counts;
  if (++hour.questions == 1 && !is_cut) add_domain(record, name, domain, row);
  hour.responses += one_if(row[feature::dns_failed] >= 0);
  hour.failures += one_if(row[feature::dns_failed] == 1);
  if (note_name(*state, stable_hash(name))) {
    ++hour.names;
    if (const std::string_view zone = zone_behind_address(name); !zone.empty())
      hour.lookups += one_if(!note_name(*state, ~stable_hash(zone)));
    hour.name_bytes += row[feature::dns_name_bytes] - static_cast<float>(domain.size());
    hour.typed_names += one_if(row[feature::dns_data_type] >= 0);
    hour.data_names += one_if(row[feature::dns_data_type] == 1);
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
  row[feature::client_random_domains] = hour.random += one_if(looks_random(domain));
}

// A query so large that it may carry data counts as a distinct name for what is usual.
domain_history::domain_state* domain_history::add_unseen_questions(const flow_record& record) {
  const bool is_from_log = std::isnan(record.sent.data_packets);
  if (record.key.target_port != dns_port || record.key.transport != ip_udp || !is_from_log)
    return nullptr;
  const float header_bytes =
      record.key.source.is_v4() ? 69 : 89;  // IP, UDP, DNS, and EDNS with a cookie
  constexpr float min_name_bytes = 80;
  const float name_bytes = quotient(record.sent.bytes, record.sent.packets) - header_bytes;
  if (!(name_bytes >= min_name_bytes && record.received.packets > 0)) return nullptr;
  domain_state* const state = admit({record.key.source, record.key.target}, record.end);
  if (state == nullptr) return nullptr;
  counts& hour = state->hour.counts;
  hour.questions += record.sent.packets;
  hour.names += record.sent.packets;
  hour.name_bytes += name_bytes * record.sent.packets;
  return state;
}

void domain_history::measure(const flow_record& record, feature_row& row, std::uint64_t serial) {
  latest_ = record.dns ? add_question(record, row) : add_unseen_questions(record);
  if (latest_ == nullptr) return;
  latest_->serial = serial;
  const counts& hour = latest_->hour.counts;
  row[feature::domain_questions] = hour.questions;
  row[feature::domain_usual_names] = latest_->usual_names.value();
  if (!record.dns) return;  // It shows no names, so nothing may be said of them.
  row[feature::domain_names] = hour.names;
  row[feature::domain_lookups] = hour.lookups;
  row[feature::domain_name_bytes] = quotient(hour.name_bytes, hour.names);
  row[feature::domain_data_ratio] = quotient(hour.data_names, hour.typed_names);
  row[feature::domain_failed_ratio] = quotient(hour.failures, hour.responses);
}

void domain_history::keep(const address& client, past_facts& facts) {
  const std::uint64_t host = table_key(client);
  client_state* state = clients_.find(host);
  if (!facts.has("dns_hours", state != nullptr)) return;
  if (state == nullptr) state = &clients_.touch(host, host);
  facts("dns_hours", state->past_hours);
  domain_counts& hour = state->hour.counts;
  state->hour.keep(facts, "dns_hour", hour.all, hour.encoded, hour.absent, hour.random);
}

void domain_history::domain_state::keep(past_facts& facts,
                                        std::vector<std::uint64_t>& name_hashes) {
  usual_names.keep(facts, "usual_names");
  counts& sums = hour.counts;
  hour.keep(facts, "hour", sums.questions, sums.names, sums.name_bytes, sums.typed_names,
            sums.data_names, sums.responses, sums.failures, sums.lookups);
  if (facts.has("names", !name_hashes.empty()) && !facts.is_replayed()) facts("names", name_hashes);
}

void domain_history::past(std::uint64_t serial,
                          const std::function<void(const address&, past_row)>& add) {
  std::unordered_map<std::uint64_t, std::vector<std::uint64_t>> name_hashes;  // by domain
  names_.for_each([&](const name_state& name) {
    const domain_state* state = domains_.find(name.domain_key);
    if (state != nullptr && state->serial > serial && state->hour.start == name.mark.start)
      name_hashes[name.domain_key].push_back(name.hash);
  });
  domains_.for_each([&](const domain_state& state) {
    if (state.serial <= serial) return;
    const domain_id& id = state.id;
    past_facts facts;
    domain_state(state).keep(facts, name_hashes[id.key()]);
    add(id.client, {.host = id.client.text(),
                    .peer = id.resolver ? id.resolver->text() : "",
                    .service = fmt::format("{}{:x}", past_row::domain_prefix, id.domain_hash),
                    .facts = facts.text()});
  });
}

bool domain_history::restore(const address& client, const past_row& row, past_facts& facts) {
  domain_id id{.client = client, .resolver = address::parse(row.peer)};
  const std::string_view hash =
      std::string_view(row.service).substr(past_row::domain_prefix.size());
  if (id.resolver.has_value() == row.peer.empty() || !read_whole_number(hash, id.domain_hash, 16))
    return false;
  latest_ = nullptr;
  domain_state& state = touch(id);
  std::vector<std::uint64_t> name_hashes;
  state.keep(facts, name_hashes);
  for (const std::uint64_t each : name_hashes) note_name(state, each);
  return facts.is_intact();
}

void domain_history::mark_suspect() {
  if (latest_ != nullptr) latest_->hour.is_suspect = true;
}

std::vector<address> domain_history::known_hosts() const {
  std::vector<address> out;
  domains_.for_each([&](const domain_state& state) {
    out.push_back(state.id.client);
    if (state.id.resolver) out.push_back(*state.id.resolver);
  });
  return out;
}

void domain_history::forget(const host_filter& hosts) {
  latest_ = nullptr;
  clients_.forget(hosts);
  domains_.forget(hosts);
  names_.forget(hosts);
}

}  // namespace troupe::detection
