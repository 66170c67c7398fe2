#include "runtime/cluster/quarantine/quarantine_routes.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <set>

#include "runtime/cluster/quarantine/node_quarantine.hpp"

namespace troupe::cluster {
namespace {

http_response quarantine_page(const node_quarantine& quarantine) {
  using json = nlohmann::ordered_json;
  const auto table = quarantine.table();
  json page{{"requests", json::array()}};
  std::set<std::string> suspected;
  for (const quarantine_entry& entry : table->entries()) {
    if (table->suspects(entry.service(), quarantine.now_ms())) suspected.insert(entry.service());
    if (!quarantine_table::is_held(entry)) continue;
    page["requests"].push_back(
        {{"id", hex_number(entry.fingerprint(), 16)},
         {"state", entry.state() == wire::Quarantine::DROPPED ? "dropped" : "quarantined"},
         {"service", entry.service()},
         {"version", entry.version()},
         {"kind", entry.is_timer() ? "timer" : "request"},
         {"request", std::to_string(entry.request())},
         {"changed_ms", entry.changed_ms()}});
  }
  page["suspected_services"] = suspected;
  return {.body = concat({page.dump(-1, ' ', false, json::error_handler_t::replace), "\n"})};
}

error change_quarantine(const cluster_hub& hub, std::string_view order,
                        const http_request& request) {
  const auto table = hub.quarantine()->table();
  const quarantine_entry* const held = table->find(
      parse_number<std::uint64_t>(request.parameter("id").value_or(""), 16).value_or(0));
  if (held == nullptr || !quarantine_table::is_held(*held))
    return {errc::bad_input,
            "id: the quarantine has no such request; `troupe cluster quarantine` lists them"};
  if (error problem =
          hub.store().audit({request.user, concat({"cluster quarantine ", order}),
                             concat({held->service(), " ", hex_number(held->fingerprint(), 16)})},
                            when_down::queue)) {
    problem.text.insert(0, "the order cannot be recorded in the audit log: ");
    return problem;
  }
  quarantine_entry changed = *held;
  changed.set_state(order == "drop" ? wire::Quarantine::DROPPED : wire::Quarantine::RELEASED);
  changed.set_changed_ms(std::max(hub.quarantine()->now_ms(), held->changed_ms() + 1));
  hub.quarantine()->merge(changed);
  // Links that do not run send it when they are back, and a store that is down gets it later.
  hub.post({[changed](cluster_state& state) { state.announce(changed); }});
  hub.quarantine()->maintain();
  return {};
}

}  // namespace

void add_quarantine_routes(std::vector<http_route>& routes,
                           const std::shared_ptr<cluster_hub>& hub) {
  routes.push_back({.path = "/v1/cluster/quarantine",
                    .name = "cluster_quarantine",
                    .description = "Returns the requests and timers that have ended processes.",
                    .access = http_access::operator_,
                    .executor = http_executor::status,
                    .handler = [hub](const http_request&, const http_responder& respond) {
                      respond(quarantine_page(*hub->quarantine()));
                    }});
  const auto add = [&](const char* order, const char* description) {
    routes.push_back(
        {.method = "POST",
         .path = concat({"/v1/cluster/quarantine/", order}),
         .name = "cluster_order",
         .description = description,
         .access = http_access::admin,
         .executor = http_executor::control,
         .handler = [hub, order](const http_request& request, const http_responder& respond) {
           const error problem = change_quarantine(*hub, order, request);
           respond(problem ? error_response(problem) : quarantine_page(*hub->quarantine()));
         }});
    routes.back().parameters = {
        {.name = "id", .description = "Its id in the quarantine.", .required = true}};
  };
  add("retry", "Lets a quarantined request run when it comes again.");
  add("drop", "Deletes a quarantined timer, or rejects a request for good.");
}

}  // namespace troupe::cluster
