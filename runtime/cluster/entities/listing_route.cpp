#include "runtime/cluster/entities/listing_route.hpp"

#include <troupe/support/number_text.hpp>

#include <nlohmann/json.hpp>

#include <set>

#include "actors/cluster/entities/key_lease.hpp"
#include "runtime/http/http_rules.hpp"

namespace troupe::cluster {
namespace {

constexpr std::uint32_t max_keys_on_page = 1000;
constexpr duration max_key_page_time = std::chrono::seconds(4);

constexpr const char* key_page_schema = R"({
  "type": "object", "required": ["keys", "next"],
  "properties": {
    "keys": {"type": "array", "items": {"type": "string"}},
    "next": {"type": ["string", "null"], "description": "The `after` of the next page."}}})";

struct key_page_request {
  std::string service;
  std::string after;
  std::uint32_t limit;
  http_responder respond;

  void fail(const error& reason) const {
    respond(error_response({reason.code,
                            concat({"the keys of '", service, "' cannot be listed: ", reason.text}),
                            reason.retry_after}));
  }
  void respond_with(std::vector<std::string> keys) const {
    if (keys.size() > limit) keys.resize(limit);
    for (std::string& key : keys) key = lease_of(service, key).substr(service.size() + 1);
    nlohmann::json page{{"keys", keys}, {"next", nullptr}};
    if (keys.size() == limit) page["next"] = keys.back();
    respond({.body = concat({page.dump(), "\n"})});
  }
};

// The order is that of the table's index, and so depends on the collation of the database.
void page_from_store(const cluster_hub& hub, const key_page_request& page) {
  using names = std::vector<std::string>;
  const auto select = [database = hub.store(), page] {
    return database.select<std::string>(
        R"(
        SELECT lease FROM troupe_values
        WHERE substr(lease, 1, length(CAST($1 AS TEXT))) = $1 AND lease > $2 AND key = 'state'
        ORDER BY lease LIMIT $3)",
        {lease_of(page.service, ""), lease_of(page.service, page.after), std::int64_t{page.limit}});
  };
  hub.threads().store.run<names>(max_key_page_time, select, [page](result<names> leases) {
    if (!leases) return page.fail(leases.error());
    for (std::string& name : *leases) name = key_of(page.service, name);
    page.respond_with(*std::move(leases));
  });
}

void page_from_members(cluster_state& state, const std::vector<std::string>& members,
                       const key_page_request& page) {
  struct collected_keys {
    std::size_t missing_replies;
    std::set<std::string> keys = {};  // A key that moves may be at two members.
  };
  const auto collected = std::make_shared<collected_keys>(collected_keys{members.size()});
  for (const std::string& name : members) {
    const auto collect = [collected, page, name](const wire::Reply& reply) {
      if (const error problem = error_in(reply)) {
        return page.fail({errc::unavailable,
                          concat({"the member ", name, " has not sent its part: ", problem.text})});
      }
      collected->keys.insert(reply.keys().begin(), reply.keys().end());
      if (--collected->missing_replies == 0)
        page.respond_with({collected->keys.begin(), collected->keys.end()});
    };
    wire::Call call = order_call(wire::Order::LIST_KEYS, page.service, page.after);
    call.set_target(name);
    call.mutable_order()->set_limit(page.limit);
    state.outgoing().start({.call = std::move(call),
                            .deadline = state.context().now + max_key_page_time,
                            .done = collect});
  }
}

void find_key_page(const cluster_hub& hub, cluster_state& state, const key_page_request& page) {
  service_directory directory(state.members());
  const service_placement* placement = directory.find(page.service);
  std::vector<provider> holders;
  if (placement != nullptr) holders = placement->providers;
  std::erase_if(holders, [](const provider& holder) { return !is_keyed(*holder.offer); });
  if (holders.empty()) return page.fail({errc::bad_input, "no member has such a keyed service"});
  if (std::ranges::all_of(holders, stores_keys)) {
    const std::string& own_store = state.members().self().record.store_id();
    if (!own_store.empty() && own_store == state.members().store_id())
      return page_from_store(hub, page);
    return page.fail({errc::unavailable,
                      "this node has not used their store; ask a member that runs the service"});
  }
  std::vector<std::string> members;
  for (const provider& holder : holders) {
    const std::string& name = holder.node->record.name();
    if (stores_keys(holder)) {
      return page.fail(
          {errc::unavailable,
           concat(
               {name, " stores them and others do not; wait until all have the same `recovery`"})});
    }
    members.push_back(name);
  }
  page_from_members(state, members, page);
}

void handle_key_page(const std::shared_ptr<cluster_hub>& hub, const http_request& request,
                     const http_responder& respond) {
  const auto after = http::percent_decoded(request.parameter("after").value_or(""), '+');
  const key_page_request page{
      .service = std::string(request.parameter("service").value_or("")),
      .after = after.value_or(""),
      .limit = parse_number<std::uint32_t>(request.parameter("limit").value_or("100")).value_or(0),
      .respond = respond};
  if (page.limit == 0 || page.limit > max_keys_on_page)
    return page.fail({errc::bad_input, "`limit` must be a number from 1 to 1000"});
  if (!after || after->size() > incoming_calls::max_key_bytes)
    return page.fail({errc::bad_input, "`after` must be a key as a page shows it"});
  if (!hub->post({[hub, page](cluster_state& state) { find_key_page(*hub, state, page); }}))
    page.fail({errc::unavailable, "the links of this node do not run"});
}

}  // namespace

http_route listing_route(const std::shared_ptr<cluster_hub>& hub) {
  return {
      .path = "/v1/cluster/keys/list",
      .name = "cluster_keys",
      .description = "Returns one page of the keys of a service in the whole cluster.",
      .access = http_access::operator_,
      .executor = http_executor::status,
      .parameters =
          {{.name = "service", .description = "The name of the service.", .required = true},
           {.name = "after", .description = "The `next` of the page before."},
           {.name = "limit", .description = "1 to 1000 keys; 100 by default.", .type = "integer"}},
      .response_body = {{.schema = "ClusterKeyPage"}},
      .schemas = {{"ClusterKeyPage", key_page_schema}},
      .handler = std::bind_front(handle_key_page, hub)};
}

}  // namespace troupe::cluster
