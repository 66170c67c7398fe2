#include "chaos/modules/office.hpp"

#include <troupe/jobs.hpp>
#include <troupe/learning.hpp>

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

template <int Version>
struct pricing_version {
  result<int> operator()(const int& /*items*/, call_context& context) const {
    if (Version == 2 && context.random().chance(0.3)) return error{errc::unavailable, "no price"};
    return Version;
  }
};

error write_invoices(const job_run& run) {
  return run.transaction([&](store::sql_connection& connection) {
    connection.execute("INSERT INTO office_runs VALUES ($1, $2)",
                       {run.scheduled_ms(), std::int64_t{run.attempt()}});
  });
}

}  // namespace

office::office(const module_context& node) : node_(node) {
  node.find<jobs_handle>().schedule("*/5 * * * * *", "invoices", &write_invoices, {.backoff = 1s});
  node.parts.node_metrics->observable_gauge("office_outage", "1 during the outage", [node] {
    const duration age = node.now().time_since_epoch() % 1h;  // A simulation begins on the hour.
    return age >= 20s && age < 50s ? 1 : 0;
  });
}

void office::add_services(group& services) {
  pricing_ = services.add<pricing_version<1>>("pricing");
  services.add_version<pricing_version<2>>("pricing", "2.0");
  services.add_version<pricing_version<3>>("pricing", "3.0");
}

std::vector<http_route> office::routes() {
  return {{.method = "POST",
           .path = "/v1/visit",
           .name = "visit",
           .description = "Keeps an address.",
           .parameters = {{.name = "address", .description = "Of the visitor.", .required = true}},
           .handler = std::bind_front(&office::visit, this)}};
}

void office::visit(const http_request& request, const http_responder& respond) {
  const std::string address(request.parameter("address").value_or(""));
  visitors_.insert(address);
  auto& findings = node_.find<learning_handle>();
  error problem = findings.report({.origin = "office", .rule = "visit", .source = address});
  if (!problem) problem = findings.flush();
  respond(problem ? error_response(problem) : http_response{.body = "{}"});
}

result<std::vector<personal_record>> office::export_data(const data_subject& subject) {
  std::vector<personal_record> records;
  if (remembers(subject.text())) records.push_back({"visitors", subject.text()});
  return records;
}

error office::erase_data(const data_subject& subject) {
  std::erase_if(visitors_, [&](const std::string& address) { return subject.occurs_in(address); });
  return {};
}

module_definition office_module() {
  return define_module<office>("office")
      .needs("jobs")
      .needs("learning")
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
