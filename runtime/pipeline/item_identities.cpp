#include "runtime/pipeline/item_identities.hpp"

#include <troupe/support/sha256.hpp>
#include <troupe/support/text.hpp>

#include <random>

namespace troupe::pipelines {
namespace {

// The seeds of a real node have only 32 bits. In a simulation, the id tells two starts on one node apart.
std::string new_identity_prefix(detail::service_host& host) {
  request_id id;
  trace_id trace;
  host.assign_ids(id, trace);
  std::string seed = concat({std::to_string(host.entropy()), " ", std::to_string(trace.high)});
  if (!host.parts().is_simulated) {
    std::random_device device;
    for (int word = 0; word < 4; ++word) seed += std::to_string(device());
  }
  return http::sha256_hex(seed).substr(0, 24) + '/';
}

}  // namespace

item_identities::item_identities(const detail::pipeline_definition& definition,
                                 const std::string& path, detail::service_host& host,
                                 bool has_dead_letters) {
  const auto add = [&](bool is_wanted, const std::string& scope, const std::string& stage) {
    scopes_.push_back(
        is_wanted ? concat({scope, " ", std::to_string(stage.size()), " ", stage, " "}) : "");
  };
  const bool for_all = definition.options.idempotency_keys;
  for (const detail::stage_definition& step : definition.stages) {
    const bool has_scope = !step.identity_scope.empty();
    const bool may_be_keyed = has_scope || detail::cluster_client_by_routing_key(step.client.get());
    add((for_all || may_be_keyed) && !step.join, has_scope ? step.identity_scope : path, step.name);
  }
  add(for_all, path, "sink");
  if (has_any_keys() || has_dead_letters) prefix_ = new_identity_prefix(host);
}

bool item_identities::has_any_keys() const {
  return std::ranges::any_of(scopes_, [](const std::string& scope) { return !scope.empty(); });
}

std::string item_identities::of_item(const std::string& from_source, request_id read) const {
  if (from_source.size() > max_idempotency_key_bytes) return http::sha256_hex(from_source);
  if (!from_source.empty() || prefix_.empty()) return from_source;
  return concat({prefix_, "read/", std::to_string(read.value)});
}

std::string item_identities::key_for(std::size_t stage, const std::string& piece,
                                     const std::string& item) const {
  return http::sha256_hex(concat({scopes_[stage], piece, " ", item}));
}

}  // namespace troupe::pipelines
