#include "chaos/modules/office.hpp"

#include <troupe/jobs.hpp>
#include <troupe/learning.hpp>
#include <troupe/models.hpp>
#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/published.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/support/text.hpp>

#include <prometheus/gauge.h>
#include <nlohmann/json.hpp>

#include <set>

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

struct pricing {
  result<int> operator()(const int& /*items*/, call_context& context) const {
    if (version == 2 && context.random().chance(0.3)) return error{errc::unavailable, "no price"};
    return version;
  }

  int version = 1;
};

error write_invoices(const job_run& run) {
  return run.transaction([&](store::sql_connection& connection) {
    connection.execute("INSERT INTO office_runs VALUES ($1, $2)",
                       {run.scheduled_ms(), std::int64_t{run.attempt()}});
  });
}

http_route order_route(const char* name, const char* parameter,
                       std::function<error(const std::string& value)> execute) {
  return {.method = "POST",
          .path = concat({"/v1/office/", name}),
          .name = "office",
          .description = "An order of the workload.",
          .parameters = {{.name = parameter, .description = "Its subject.", .required = true}},
          .handler = [parameter, execute = std::move(execute)](const http_request& request,
                                                               const http_responder& respond) {
            const error problem = execute(std::string(request.parameter(parameter).value_or("")));
            respond(problem ? error_response(problem) : http_response{.body = "{}"});
          }};
}

class office final : public node_module, public personal_data_holder {
 public:
  explicit office(const module_context& node) : node_(node) {
    node.find<jobs_handle>().schedule("*/5 * * * * *", "invoices", &write_invoices,
                                      {.backoff = 1s});
  }

  void add_services(group& services) override {
    pricing_ = services.add_function("pricing", pricing{1}, {.idempotent = true});
    services.add_version_workers("pricing", "2.0", [](worker_context&) { return pricing{2}; });
    node_.find<model_registry>().serve(
        "pricing", [](const model_files& files) { return pricing{std::stoi(files.at(0).bytes)}; });
  }

  [[nodiscard]] std::vector<http_route> routes() override {
    prometheus::Gauge& outage = node_.parts.node_metrics->gauge("office_outage", "1 while closed");
    http_route door = order_route("door", "closed", [&outage](const std::string& closed) {
      outage.Set(closed == "1" ? 1 : 0);
      return error{};
    });
    door.executor = http_executor::event_loop;
    return {
        door,
        order_route("visit", "address", std::bind_front(&office::visit, this)),
        order_route("model", "version",
                    [this](const std::string& version) {
                      return node_.find<model_registry>().add(
                          {"pricing", version, {{"number", version}}});
                    }),
        {.method = "POST",
         .path = "/v1/office/price",
         .name = "price",
         .description = "Calls the service.",
         .executor = http_executor::event_loop,
         .handler = std::bind_front(&office::price, this)},
        {.path = "/v1/office",
         .name = "office",
         .description = "Returns what the node knows.",
         .handler = [this](const http_request& /*request*/, const http_responder& respond) {
           const result<nlohmann::json> known = state();
           respond(known ? http_response{.body = known->dump()} : error_response(known.error()));
         }}};
  }

  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override {
    std::vector<personal_record> records;
    if (visitors_.get()->contains(subject.text())) records.push_back({"visitors", subject.text()});
    return records;
  }

  [[nodiscard]] error erase_data(const data_subject& subject) override {
    visitors_.update([&](std::set<std::string>& addresses) {
      std::erase_if(addresses,
                    [&](const std::string& address) { return subject.occurs_in(address); });
    });
    return {};
  }

 private:
  void price(const http_request& request, const http_responder& respond) const {
    pricing_.call(1, node_.now() + 1s, {request.id, request.trace},
                  [respond](const result<int>& version) {
                    respond(version ? http_response{.body = std::to_string(*version)}
                                    : error_response(version.error()));
                  });
  }

  error visit(const std::string& address) {
    visitors_.update([&](std::set<std::string>& addresses) { addresses.insert(address); });
    auto& findings = node_.find<learning_handle>();
    const error problem = findings.report({.origin = "office", .rule = "visit", .source = address});
    return problem ? problem : findings.flush();
  }

  [[nodiscard]] result<nlohmann::json> state() const {
    const auto findings = node_.find<learning_handle>().queue("default", 1000);
    if (!findings) return findings.error();
    const result<rollout_status> status = node_.find<rollouts_handle>().status("pricing");
    if (!status) return status.error();
    const auto runs = node_.find<durable_store>().select<std::tuple<int, int>>(R"(
        SELECT (SELECT count(*) FROM office_runs WHERE scheduled_ms > troupe_now() - 15000),
               (SELECT count(*) FROM (SELECT 1 FROM office_runs GROUP BY scheduled_ms, attempt HAVING count(*) > 1) AS twice))");
    if (!runs) return runs.error();
    std::map<std::string, std::int64_t> stored;
    for (const listed_finding& found : *findings)
      stored[found.content.source] += found.content.count;
    return nlohmann::json{{"findings", stored},
                          {"visitors", *visitors_.get()},
                          {"active", status->active},
                          {"previous", status->previous},
                          {"recent_runs", std::get<0>(runs->at(0))},
                          {"repeated_runs", std::get<1>(runs->at(0))}};
  }

  const module_context node_;
  service<int, int> pricing_;
  published<std::set<std::string>> visitors_;
};

}  // namespace

module_definition office_module() {
  return define_module<office>("office")
      .needs("jobs")
      .needs("learning")
      .needs("models")
      .tables({"office_runs"}, {{"CREATE TABLE office_runs (scheduled_ms BIGINT, attempt BIGINT)"}})
      .keeps({{.name = "office_runs"},
              {.name = "visitors",
               .medium = data_medium::memory,
               .holds = "addresses",
               .kept = "until the node stops"}})
      .alert({"outage",
              "The office is closed",
              {{"metric", "office_outage"}, {"threshold", "0"}, {"keep_firing", "0s"}}});
}

}  // namespace troupe::chaos
