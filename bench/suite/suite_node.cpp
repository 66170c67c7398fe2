// The node for those modules of the suite that need a service of a user. POST /v1/work returns its body
// backwards, by way of the module that `suite.workload` names. service_workloads.py is its client.

#include <troupe/alerts.hpp>
#include <troupe/bridge.hpp>
#include <troupe/cluster.hpp>
#include <troupe/http_client.hpp>
#include <troupe/jobs.hpp>
#include <troupe/kafka.hpp>
#include <troupe/module.hpp>
#include <troupe/program.hpp>
#include <troupe/protobuf.hpp>
#include <troupe/redis.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/tracing.hpp>

#include <google/protobuf/wrappers.pb.h>

namespace troupe::bench::suite {
namespace {

using text_message = google::protobuf::StringValue;
using text_service = service<text_message, text_message>;

// The client decides what is late.
constexpr duration max_call_time = std::chrono::seconds(30);

struct suite_settings {
  std::string workload = "plain";
  std::string server = {};
};

text_message message_of(const std::string& text) {
  text_message message;
  message.set_value(text);
  return message;
}

std::string backwards(const std::string& text) { return {text.rbegin(), text.rend()}; }

struct text_worker {
  std::function<result<std::string>(const std::string&)> work = backwards;

  result<text_message> operator()(const text_message& request) const {
    const result<std::string> response = work(request.value());
    if (!response) return response.error();
    return message_of(*response);
  }
};

struct forwarding_worker {
  http_client server;

  void operator()(const text_message& request, call_context& context,
                  const reply<text_message>& respond) const {
    server.call(
        {.method = "POST", .path = "/v1/work", .body = request.value()}, context,
        [respond](const result<http_response>& response) {
          respond(response ? result<text_message>(message_of(response->body)) : response.error());
        });
  }
};

class workloads final : public node_module {
 public:
  explicit workloads(const module_context& node)
      : workload_(node.settings<suite_settings>().workload),
        server_(node.settings<suite_settings>().server),
        store_(node.find<durable_store>()),
        cluster_(node.find<cluster_handle>()),
        kafka_(node.find<kafka_handle>()),
        alerts_(node.find<alerts_handle>()),
        jobs_(node.find<jobs_handle>()) {}

  std::vector<http_route> routes() override {
    http_route encoded = service_route("work", work_, max_call_time);
    encoded.handler = [this](http_request request, http_responder respond) {
      protobuf_handler_(std::move(request), std::move(respond));
    };
    const auto call = [this](const http_request& request, const http_responder& respond) {
      work_.with_attributes(request.attributes)
          .call(message_of(request.body), max_call_time,
                [respond](const result<text_message>& response) {
                  respond(response ? http_response{.content_type = "text/plain",
                                                   .body = response->value()}
                                   : error_response(response.error()));
                });
    };
    return {encoded,
            {.method = "POST",
             .path = "/v1/work",
             .name = "work",
             .description = "Calls the service of the workload.",
             .access = http_access::local,
             .request_body = {{.type = "application/octet-stream"}},
             .handler = call}};
  }

  void add_services(group& services) override {
    if (workload_ == "cluster") {
      work_ = cluster_.service<text_message, text_message>("work");
      return;
    }
    if (workload_ == "http_client") {
      const http_fields headers{{"Content-Type", "application/octet-stream"}};
      work_ = services.add_function(
          "work", forwarding_worker{add_http_client(services, "server", {server_, headers})});
      return;
    }
    work_ = services.add_function(
        "work", worker(), {.workers = 3, .blocking = workload_ == "store" || workload_ == "jobs"});
    protobuf_handler_ = service_route("work", work_, max_call_time).handler;
    if (workload_ == "kafka")
      kafka_.feed(work_, {.topic = "requests", .output_topic = "responses"});
    if (workload_ == "jobs") jobs_.schedule("0 0 29 2 *", "count", &count_run);
    if (workload_ == "rollouts") {
      services.add_version_workers("work", "2.0", [](worker_context&) {
        return text_worker{[](const std::string& text) { return backwards(text) + "+"; }};
      });
    }
    if (workload_ == "bridge") {
      const std::uint16_t port = serving_bridge_.emplace().publish(work_, {}, max_call_time);
      work_ = calling_bridge_.emplace().add_remote<text_message, text_message>(services, "remote",
                                                                               {.port = port});
    }
  }

 private:
  [[nodiscard]] text_worker worker() const {
    if (workload_ == "store") return {std::bind_front(&workloads::write_and_read, this)};
    if (workload_ == "alerts") return {std::bind_front(&workloads::raise_event, this)};
    if (workload_ == "jobs") return {std::bind_front(&workloads::run_job, this)};
    return {};
  }

  [[nodiscard]] result<std::string> write_and_read(const std::string& text) const {
    const error problem = store_.transaction([&](store::sql_connection& database) {
      database.execute("INSERT INTO suite_rows VALUES ($1, $2)", {text, backwards(text)});
    });
    if (problem) return problem;
    const auto rows = store_.query("SELECT content FROM suite_rows WHERE id = $1", {text});
    if (!rows) return rows.error();
    return rows->at(0).at(0);
  }

  [[nodiscard]] result<std::string> raise_event(const std::string& text) const {
    const error problem = alerts_.raise({.name = "suite",
                                         .labels = {{"number", text}},
                                         .detail = backwards(text),
                                         .lasts = std::chrono::milliseconds(100)});
    if (problem) return problem;
    return backwards(text);
  }

  /// Returns the note of the run, which says how many there have been.
  [[nodiscard]] result<std::string> run_job(const std::string& name) const {
    const result<job_attempt> attempt = jobs_.run(name);
    if (!attempt) return attempt.error();
    return attempt->detail;
  }

  static error count_run(const job_run& run) {
    const auto before = run.lease().get("runs");
    if (!before) return before.error();
    const std::string runs = std::to_string(std::stoi(before->value_or("0")) + 1);
    run.note(runs);
    return run.lease().put("runs", runs);
  }

  std::string workload_;
  std::string server_;
  durable_store store_;
  cluster_handle& cluster_;
  kafka_handle& kafka_;
  alerts_handle& alerts_;
  jobs_handle& jobs_;
  std::optional<caf_bridge> serving_bridge_;
  std::optional<caf_bridge> calling_bridge_;
  text_service work_;
  http_handler protobuf_handler_;
};

module_definition suite_module() {
  return define_module<workloads>("suite")
      .needs("cluster")
      .needs("kafka")
      .needs("alerts")
      .needs("jobs")
      .needs("rollouts")
      .needs("redis")
      .tables({"suite_rows"}, {{"CREATE TABLE suite_rows (id TEXT PRIMARY KEY, content TEXT)"}})
      .settings(
          {keys::text("suite.workload", &suite_settings::workload, "the module to go through"),
           keys::text("suite.server", &suite_settings::server, "the URL that http_client calls")});
}

}  // namespace
}  // namespace troupe::bench::suite

int main(int count, char** arguments) {
  using namespace troupe;
  return run_program(
      {.name = "troupe-suite-node",
       .description = "Runs the services that ./dev bench suite measures.",
       .modules = {bench::suite::suite_module(), kafka_module(), redis_module(), rollouts_module(),
                   tracing_module(), alerts_module(), jobs_module(),
                   cluster_module(when_unconfigured::alone), store_module()}},
      count, arguments);
}
