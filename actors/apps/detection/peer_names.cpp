#include "actors/apps/detection/peer_names.hpp"

#include "actors/apps/detection/base/url_text.hpp"

namespace troupe::detection {

std::string_view target_name_in(const flow_record& record) {
  const std::string_view name =
      record.http_host.empty() ? record.server_name : url_parts(record.http_host).host;
  if (name.empty() || address::parse(name)) return {};
  return name.substr(0, peer_names::max_name_bytes);
}

void peer_names::keep(const address& client, const address& peer, std::string_view name) {
  if (name.empty()) return;
  entry& known = names_.touch(table_key(client, peer));
  known.client = client;
  known.peer = peer;
  known.name = name.substr(0, max_name_bytes);
}

void peer_names::learn(const flow_record& record) {
  keep(record.key.source, record.key.target, target_name_in(record));
  if (!record.dns) return;
  for (const address& peer : record.dns->addresses) keep(record.key.source, peer, record.dns->name);
}

std::string_view peer_names::of_target(const flow_record& record) {
  if (const std::string_view own = target_name_in(record); !own.empty()) return own;
  const entry* known = names_.find(table_key(record.key.source, record.key.target));
  return known == nullptr ? std::string_view() : known->name;
}

}  // namespace troupe::detection
