#include "actors/apps/detection/features/contact_history.hpp"

#include <algorithm>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/base/url_text.hpp"
#include "actors/apps/detection/features/behaviour_history.hpp"
#include "actors/apps/detection/features/name_facts.hpp"

namespace troupe::detection {
namespace {

// The web with its proxies, and the services of mail, DNS, directories, chat and push that run in TLS.
constexpr auto usual_web_ports =
    std::to_array<std::uint16_t>({80,  443, 8080, 8443, 3128, 21,   25,   110,  143,  465,  587,
                                  636, 853, 990,  993,  995,  3389, 5061, 5222, 5223, 5228, 8883});
constexpr auto mail_and_ftp_ports = std::to_array<std::uint16_t>({21, 25, 465, 587});

bool is_web_record(const flow_record& record, fact_set facts) {
  return record.protocol == "http" || record.protocol == "tls" || record.protocol == "http2" ||
         !record.server_name.empty() || !record.url.empty() || facts.has(fact::bare_address) ||
         record.sent.opening.starts_with("\x16\x03");
}

// Without a SYN, a record is a piece of a connection whose beginning is unknown.
bool begins_exchange(const flow_record& record, const feature_row& row) {
  return record.kind == record_kind::flow && row[feature::sent_syn] == 1 &&
         row[feature::is_idle] == 0 && row[feature::is_housekeeping] != 1;
}

fact_set facts_of_names(const flow_record& record) {
  const std::string_view name =
      record.http_host.empty() ? record.server_name : url_parts(record.http_host).host;
  if (name.empty()) return {};
  return address::parse(name) ? fact_set{fact::bare_address} : facts_of_name(name);
}

fact_set facts_of_service(const flow_record& record, const feature_row& row, bool is_web) {
  const std::uint16_t port = record.key.target_port;
  const std::string_view opening = record.sent.opening;
  const bool is_mail_or_ftp = record.protocol == "smtp" || record.protocol == "ftp" ||
                              std::ranges::count(mail_and_ftp_ports, port) > 0;
  fact_set facts;
  facts.add(fact::mail_or_ftp, is_mail_or_ftp && row[feature::source_is_server] != 1);
  facts.add(fact::web_on_odd_port, is_web && std::ranges::count(usual_web_ports, port) == 0);
  if (record.kind != record_kind::flow) return facts;
  facts.add(fact::odd_port, !is_web && record.is_inspected && record.protocol.empty() &&
                                row[feature::is_login] != 1 && port >= min_unreserved_port);
  const bool is_other_protocol =
      opening.empty() ? record.protocol == "http" : !opening.starts_with('\x16');
  facts.add(fact::false_tls, port == 443 && is_other_protocol);
  return facts;
}

}  // namespace

bool contact_history::learn(flow_record& record) {
  if (record.dns) {
    const bool is_cut = record.kind == record_kind::context && record.dns->uncaptured_bytes > 0;
    if (record.dns->addresses.empty() && !is_cut) return false;
    const std::uint64_t client = table_key(record.key.source);
    clients_.touch(client, client).has_cut_answers |= is_cut;
    const fact_set facts = facts_of_name(record.dns->name);
    for (const address& peer : record.dns->addresses)
      answers_.touch(fold_key(client, peer), client, table_key(peer)) = facts;
    return false;
  }
  certificate* known = certificates_.find(record.certificate);
  if (known == nullptr) known = &certificates_.touch(record.certificate, 0);
  known->is_self_signed = true;
  if (!known->waiting) return false;
  record.key = *known->waiting;
  known->waiting.reset();
  record.kind = record_kind::names;
  record.protocol = "tls";
  return true;
}

bool contact_history::is_self_signed(const flow_record& record) {
  if (record.certificate == 0) return false;
  certificate& known = certificates_.touch(record.certificate, table_key(record.key.source),
                                           table_key(record.key.target));
  known.waiting = known.is_self_signed ? std::nullopt : std::optional(record.key);
  return known.is_self_signed;
}

fact_set contact_history::facts_of_peer(const flow_record& record, const feature_row& row,
                                        fact_set facts) {
  const bool is_web = is_web_record(record, facts);
  facts |= facts_of_service(record, row, is_web);
  // A name in the connection shows a look-up, even if it was encrypted or came before the recording.
  const bool is_nameless =
      facts.has(fact::bare_address) || (!is_web && record.kind == record_kind::flow);
  if (!is_nameless) return facts;
  const std::uint64_t source = table_key(record.key.source);
  if (const fact_set* of_name = answers_.find(fold_key(source, record.key.target)))
    return facts |= *of_name;
  const dns_client* client = clients_.find(source);
  facts.add(fact::unresolved_address, client != nullptr && !client->has_cut_answers);
  return facts;
}

fact_set contact_history::measure(const flow_record& record, const feature_row& row,
                                  bool is_rare_peer) {
  constexpr float max_scattered_peers = 10;  // File sharing has many odd peers.
  if (!is_rare_peer || record.key.transport != ip_tcp ||
      !has_outer_target(row[feature::is_inner], row[feature::is_inbound]))
    return {};
  fact_set facts = record.facts;
  facts |= facts_of_names(record);
  facts.add(fact::self_signed, is_self_signed(record));
  const bool is_exchange = record.kind == record_kind::names || begins_exchange(record, row);
  if (is_exchange && !(row[feature::source_scattered_peers] > max_scattered_peers))
    facts = facts_of_peer(record, row, facts);
  if (facts.empty()) return {};
  const flow_key& key = record.key;
  pair_facts& pair = pairs_.touch(table_key(key.source, key.target, key.target_port),
                                  table_key(key.source), table_key(key.target));
  const traffic_time distance = std::chrono::abs(record.start - pair.reported);
  if (distance > lifetime) pair.facts = {};
  if (facts.without(pair.facts).empty() && distance < report_interval) return {};
  pair.reported = record.start;
  return pair.facts |= facts;
}

void contact_history::forget(const host_filter& hosts) {
  pairs_.forget(hosts);
  clients_.forget(hosts);
  answers_.forget(hosts);
  certificates_.forget(hosts);
}

std::uint64_t contact_history::evicted() const {
  return pairs_.evicted() + clients_.evicted() + answers_.evicted() + certificates_.evicted();
}

}  // namespace troupe::detection
