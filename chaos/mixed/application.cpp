#include "chaos/mixed/application.hpp"

#include <troupe/cluster.hpp>
#include <troupe/http_client.hpp>
#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/pipeline_inlet.hpp>
#include <troupe/process.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/task.hpp>

#include <condition_variable>
#include <mutex>

#include "chaos/mixed/account.hpp"

namespace troupe::chaos::mixed {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;

constexpr std::size_t inlet_capacity = 100'000;
constexpr std::string_view limited_key = "0";  // of the part "quota"
constexpr duration quota_deadline = 5s;        // for the items of its other keys

struct costly_work {
  document operator()(const document& request, call_context& context) const {
    context.simulated_cost(cost +
                           context.random().between(100us, 500us));  // A real sleep ends that late.
    if (is_simulated) return request;
    // It stands for work that holds its thread, and ends when it is told to stop.
    std::mutex unshared;
    std::unique_lock hold(unshared);
    std::condition_variable_any().wait_for(hold, context.stop(), cost, [] { return false; });
    return request;
  }

  duration cost;
  bool is_simulated;
};

struct coroutine_work {
  task<document> operator()(const document& request, call_context& context) const {
    co_return work(request, context);
  }

  costly_work work;
};

struct batched_work {
  std::vector<document> operator()(const request_batch<document>& batch,
                                   call_context& context) const {
    work({}, context);
    std::vector<document> responses;
    for (const document& request : batch) responses.push_back(request);
    return responses;
  }

  costly_work work;
};

struct limited_work {
  result<document> operator()(const document& request, call_context& context) const {
    if (context.attributes().routing_key != limited_key || context.now() >= refill) return request;
    return error{errc::rate_limited, "this key has no quota left", refill - context.now()};
  }

  time_point refill;
};

struct model_version {
  document operator()(const document& request) const {
    rng random(json::parse(request.value()).at("item").get<std::uint64_t>());
    if (random.chance(defects)) throw std::runtime_error("this version cannot handle the item");
    return request;
  }

  double defects = 0;
};

/// The end of all pipelines. A sink may get an item twice, so this one is idempotent.
class item_outcomes {
 public:
  /// `reason` is that of a dead letter, or null.
  void add(const document& item, json reason) {
    const std::lock_guard hold(lock_);
    outcomes_[json::parse(item.value()).at("item").dump()] = std::move(reason);
  }
  [[nodiscard]] json all() const {
    const std::lock_guard hold(lock_);
    return outcomes_;
  }

 private:
  mutable std::mutex lock_;  // Each pipeline has a worker of its own.
  json outcomes_ = json::object();
};

class application final : public node_module {
 public:
  explicit application(const module_context& node)
      : node_(node), settings_(node.settings<application_settings>()) {}

  void add_services(group& services) override {
    if (settings_.has("service")) service_ = add_service(services);
    if (settings_.has("outside"))
      outside_ = add_http_client(services, "outside", {.url = settings_.outside_url});
    for (const std::string part : {"keys", "timers", "booking"}) {
      if (settings_.has(part)) add_accounts(part);
    }
    add_pipelines(services);
  }

  [[nodiscard]] std::vector<http_route> routes() override {
    return {
        {.method = "POST",
         .path = "/v1/mixed/{part}",
         .name = "mixed",
         .description = "Calls a part of the workload, or offers an item to it.",
         .executor = http_executor::event_loop,
         .parameters =
             {{"operation", "For a key.", "string", {"append", "read", "reject", "remind"}, true},
              {"item", "Its number.", "integer", {}, true},
              {"key", "Its key.", "string", {}, true},
              {"deadline_ms", "The time that a call may take.", "integer", {}, true}},
         .handler = std::bind_front(&application::handle, this)},
        {.path = "/v1/mixed",
         .name = "mixed",
         .description = "Returns what has become of the items.",
         .handler = [this](const http_request& /*request*/, const http_responder& respond) {
           respond({.body = json{{"process", process_}, {"items", outcomes_->all()}}.dump()});
         }}};
  }

 private:
  [[nodiscard]] costly_work work_of(duration cost) const {
    return {cost, node_.parts.is_simulated};
  }

  [[nodiscard]] service<document, document> add_service(group& services) const {
    const std::string& kind = settings_.worker_kind;
    if (kind == "remote" && node_.name() == "n1")
      return node_.find<cluster_handle>().service<document, document>("service");
    const costly_work work = work_of(settings_.cost);
    const service_options chosen{.workers = settings_.workers,
                                 .blocking = kind == "blocking" || kind == "remote",
                                 .idempotent = true};
    if (kind == "coroutine") return services.add_function("service", coroutine_work{work}, chosen);
    return services.add_function("service", work, chosen);
  }

  [[nodiscard]] bool has_started_before() const {
    const auto added = node_.find<durable_store>().query(
        "INSERT INTO mixed_starts VALUES ($1) ON CONFLICT DO NOTHING RETURNING node",
        {node_.name()});
    if (!added) throw std::runtime_error(added.error().text);
    return added->empty();
  }

  void add_accounts(const std::string& part) {
    const bool is_stored =
        part != "keys" || settings_.recovery == "store" ||
        (settings_.recovery == "upgraded" && !is_worker_process() && has_started_before());
    accounts_[part] = node_.find<cluster_handle>().add_keyed<account>(
        part, {.recovery = is_stored ? key_recovery::store : key_recovery::empty},
        [delay = settings_.timer_delay](const std::string& /*key*/) { return account{delay}; });
  }

  void add_pipelines(group& services) {
    const costly_work work = work_of(settings_.stage_cost);
    const auto add = [&](const std::string& part, const auto& target, bool ordered) {
      add_items(services, part, stage(part, target), {.ordered = ordered});
    };
    if (settings_.has("stage"))
      add("stage", services.add_function("stage", work, {.blocking = true}), false);
    if (settings_.has("booking")) add("booking", accounts_.at("booking"), true);
    if (settings_.has("batches")) {
      add("batches",
          services.add_function("batches", batched_work{work},
                                {.isolated = true, .batch = {.max_size = 32}}),
          false);
    }
    if (settings_.has("quota"))
      add("quota",
          services.add_function("quota", limited_work{node_.now() + settings_.quota_outage}), true);
    if (!settings_.has("canary")) return;
    add("canary", services.add<model_version>("canary"), true);
    services.add_version_workers("canary", "2.0",
                                 [defects = settings_.canary_defects](worker_context& /*context*/) {
                                   return model_version{defects};
                                 });
  }

  void add_items(group& services, const std::string& part, const pipeline_stages<document>& stages,
                 const pipeline_options& chosen) {
    const pipeline_inlet<document>& inlet = inlets_.try_emplace(part, inlet_capacity).first->second;
    add_pipeline(services, part + "_items", inlet.source(), stages,
                 sink_function<document>([outcomes = outcomes_](const document& item) {
                   outcomes->add(item, nullptr);
                 }),
                 chosen,
                 sink_function<failed_item<document>>(
                     [outcomes = outcomes_](const failed_item<document>& item) {
                       outcomes->add(*item.value, to_string(item.reason.code));
                     }));
  }

  void handle(const http_request& request, const http_responder& respond) const {
    const std::string part(request.path_parameter("part").value_or(""));
    const std::string key(request.parameter("key").value_or(""));
    const auto item = parse_number<std::uint64_t>(request.parameter("item").value_or(""));
    const auto milliseconds =
        parse_number<std::uint32_t>(request.parameter("deadline_ms").value_or(""));
    if (!item || !milliseconds || !settings_.has(part))
      return respond(error_response(
          {errc::bad_input, "expected one of mixed.parts, and numbers in item and deadline_ms"}));
    json content{{"operation", request.parameter("operation").value_or("")}, {"item", *item}};
    if (inlets_.contains(part) && request.parameter("operation") == "append")
      return respond(offer(part, to_document(content), {.key = key, .trace = request.trace}));
    const time_point deadline = node_.now() + std::chrono::milliseconds(*milliseconds);
    if (part == "outside") {
      return outside_.call({.path = "/"}, deadline, {request.id, request.trace},
                           [respond](const result<http_response>& response) {
                             respond(response ? http_response{.status = response->status}
                                              : error_response(response.error()));
                           });
    }
    content["deadline"] = deadline.time_since_epoch().count();
    const service<document, document> target =
        accounts_.contains(part) ? accounts_.at(part).for_key(key) : service_;
    target.call(to_document(content), deadline, {request.id, request.trace},
                [respond](const result<document>& response) {
                  respond(response ? http_response{.body = response->value()}
                                   : error_response(response.error()));
                });
  }

  [[nodiscard]] http_response offer(const std::string& part, document item, item_info info) const {
    if (part == "quota" && info.key != limited_key) info.deadline = node_.now() + quota_deadline;
    const error problem = inlets_.at(part).offer(std::move(item), std::move(info));
    return problem ? error_response(problem) : http_response{.status = 202, .body = process_};
  }

  const module_context node_;
  const application_settings settings_;
  const std::string process_ = std::to_string(node_.seed());  // differs between nodes and starts
  const std::shared_ptr<item_outcomes> outcomes_ = std::make_shared<item_outcomes>();
  service<document, document> service_;
  troupe::http_client outside_;
  std::map<std::string, cluster_service<document, document>> accounts_;
  std::map<std::string, pipeline_inlet<document>> inlets_;
};

}  // namespace

module_definition application_module() {
  using settings = application_settings;
  const std::vector<std::string_view> parts(all_parts.begin(), all_parts.end());
  return define_module<application>("mixed")
      .needs("cluster")
      .needs("store")
      .tables({"mixed_starts"}, {{"CREATE TABLE mixed_starts (node TEXT PRIMARY KEY)"}})
      .keeps({{.name = "mixed_starts"}})
      .settings(
          {keys::text("mixed.parts", &settings::parts, "the parts that share the load", parts),
           keys::number("mixed.burst", &settings::burst, 0, 50'000,
                        "further requests to n1 at the start, one a millisecond"),
           keys::text("mixed.burst_part", &settings::burst_part, "the part that gets them", parts),
           keys::number("mixed.keys", &settings::keys, 1, 10'000, "keys of each part"),
           keys::number("mixed.workers", &settings::workers, 1, 64,
                        "workers of the part service on each node"),
           keys::text("mixed.worker_kind", &settings::worker_kind,
                      "of these; remote: n1 has none, and gets all requests",
                      {"blocking", "shared", "coroutine", "remote"}),
           keys::time("mixed.cost", &settings::cost, 0s, 1min, "of one of its calls"),
           keys::time("mixed.stage_cost", &settings::stage_cost, 0s, 1min,
                      "of a call of the parts stage and batches"),
           keys::time("mixed.timer_delay", &settings::timer_delay, 0s, 1min,
                      "until a timer is due"),
           keys::time("mixed.quota_outage", &settings::quota_outage, 0s, 1h,
                      "from the start of a node until key 0 has quota"),
           keys::number("mixed.canary_defects", &settings::canary_defects, 0, 1,
                        "fraction of the items for which the canary throws"),
           keys::text("mixed.recovery", &settings::recovery,
                      "of the part keys; upgraded: empty, and store after a restart",
                      {"store", "empty", "upgraded"}),
           keys::text("mixed.outside_url", &settings::outside_url, "is set by the run")});
}

}  // namespace troupe::chaos::mixed
