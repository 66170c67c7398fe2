#include "chaos/mixed/clients.hpp"

#include <troupe/cluster.hpp>
#include <troupe/linearizability.hpp>
#include <troupe/load_options.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include "chaos/mixed/application.hpp"

namespace troupe::chaos::mixed {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;

constexpr duration audit_deadline = 10s;
constexpr duration audit_pause = 500ms;
constexpr int max_audit_pauses = 240;

std::vector<module_definition> node_modules() {
  return {application_module(), rollouts_module(), cluster_module(), store_module()};
}

application_settings settings_of(const workload_plan& plan) {
  config_request request;
  request.overrides = {plan.config.begin(), plan.config.end()};
  request.modules = node_modules();
  const auto loaded = load_options(request);
  if (!loaded) throw std::runtime_error(loaded.error().text);
  const auto& settings = loaded->values.of<application_settings>();
  if (settings.parts.empty())
    throw std::runtime_error("mixed.parts is empty: name a part, such as [service]");
  return settings;
}

/// One request of a client.
struct order {
  std::string part;
  std::string number = "0";
  std::string key = "0";
  std::string operation = "append";
  std::size_t call = 0;      // in the history, for the part "keys"
  std::string process = {};  // that has accepted it into a pipeline
  bool is_accepted = false;

  [[nodiscard]] std::string item() const { return concat({part, " ", number}); }
  [[nodiscard]] http_request request(duration deadline) const {
    return {.method = "POST",
            .path = concat({"/v1/mixed/", part}),
            .parameters = {{"operation", operation},
                           {"item", number},
                           {"key", key},
                           {"deadline_ms", std::to_string(deadline / 1ms)}}};
  }
};

// The state of an `account` as `list_model` writes it.
std::string list_of(const json& entries) {
  return join(entries, ",", [](const json& entry) { return entry.at(0).dump(); });
}

class customers {
 public:
  customers(scenario_clients& clients, workload_plan plan)
      : clients_(clients), plan_(std::move(plan)) {}

  void add_loads() {
    std::vector<std::string> loaded = plan_.nodes;
    if (settings_.worker_kind == "remote") loaded.resize(1);
    for (const std::string& node : loaded) {
      clients_.load(node, {.rate = plan_.rate / static_cast<double>(loaded.size()),
                           .deadline = plan_.deadline,
                           .request =
                               [this](rng& random) {
                                 return begin(settings_.parts[random.below(settings_.parts.size())],
                                              random)
                                     .request(plan_.deadline);
                               },
                           .on_response = std::bind_front(&customers::on_response, this)});
    }
    for (std::uint32_t index = 0; index < settings_.burst; ++index)
      clients_.at(index * 1ms, [this, index] { send_burst_request(index); });
    if (settings_.has("canary")) clients_.at(0s, [this] { start_canary(); });
  }

  /// Reads what has become of all items. Throws std::runtime_error if a node or a key does not respond.
  void audit() {
    audit_pipelines();
    std::set<std::pair<std::string, std::string>> audited;
    for (const order& sent : orders_) {
      const bool is_keyed = sent.part == "keys" || sent.part == "timers" || sent.part == "booking";
      if (is_keyed && audited.emplace(sent.part, sent.key).second) audit_key(sent);
    }
    if (!settings_.has("outside")) return;
    for (const std::string& node : plan_.nodes)
      fetch(node, order{"outside"}.request(audit_deadline));
  }

 private:
  const order& begin(const std::string& part, rng& random) {
    order next{part, std::to_string(orders_.size()), std::to_string(random.below(settings_.keys))};
    if (part == "timers") {
      next.key = next.number;
      next.operation = "remind";
    } else if (part == "keys" && random.chance(0.5)) {
      next.call = history_->begin(next.key, "append", next.number);
    } else if (part == "keys") {
      next.operation = random.chance(0.5) ? "read" : "reject";
      next.call =
          history_->begin(next.key, "read", next.operation == "read" ? "" : "by a rejection");
    }
    return orders_.emplace_back(std::move(next));
  }

  void send_burst_request(std::uint32_t index) {
    rng random(index);
    const std::size_t number = orders_.size();
    clients_.request(plan_.nodes.front(),
                     begin(settings_.burst_part, random).request(audit_deadline),
                     [this, number](const result<http_response>& response) {
                       if (response) complete(orders_.at(number), *response);
                     });
  }

  void start_canary() {
    clients_.request(
        plan_.nodes.front(),
        {.method = "POST",
         .path = "/v1/rollouts/start",
         .parameters = {{"service", "canary"}, {"version", "2.0"}, {"steps", "50,100"}}},
        [this](const result<http_response>& response) {
          if (response && response->status == 200) return;
          clients_.violate(
              concat({"the canary starts: ", response ? response->body : response.error().text}));
        });
  }

  void on_response(const http_request& request, const result<http_response>& response) {
    order& sent = orders_.at(std::stoul(std::string(request.parameter("item").value_or(""))));
    // No runtime can respond in place of a frozen server. The audit asks whether it is reached again.
    if (sent.part == "outside" || sent.operation == "reject") ledger_.excuse_request();
    if (response) complete(sent, *response);
  }

  void complete(order& sent, const http_response& response) {
    if (sent.operation == "reject" && response.status == 400) {
      const std::string state = json::parse(response.body).at("error").at("what");
      return history_->complete(sent.call, list_of(json::parse(state)));
    }
    if (response.status >= 400 || sent.part == "service" || sent.part == "outside") return;
    if (sent.operation == "read")
      return history_->complete(sent.call, list_of(json::parse(response.body)));
    if (sent.part == "keys") history_->complete(sent.call);
    if (response.status == 202) sent.process = response.body;
    sent.is_accepted = true;
    ledger_.accept(sent.item());
  }

  // Returns false when the audit has waited for long enough.
  bool pause() {
    if (++pauses_ > max_audit_pauses) return false;
    clients_.wait(audit_pause);
    return true;
  }

  std::string fetch(const std::string& node, const http_request& sent) {
    while (true) {
      const result<http_response> response = clients_.request(node, sent);
      if (response && response->status == 200) return response->body;
      if (!pause())
        throw std::runtime_error(concat({node, " serves ", sent.path, " in the end: ",
                                         response ? response->body : response.error().text}));
    }
  }

  // The outcomes of the items, by the processes that still run.
  std::map<std::string, json> await_outcomes() {
    std::map<std::string, json> outcomes;
    const auto is_open = [&](const order& sent) {
      return outcomes.contains(sent.process) && !outcomes.at(sent.process).contains(sent.number);
    };
    do {
      for (const std::string& node : plan_.nodes) {
        const json known = json::parse(fetch(node, {.path = "/v1/mixed"}));
        outcomes[known.at("process")] = known.at("items");
      }
    } while (std::ranges::any_of(orders_, is_open) && pause());
    return outcomes;
  }

  void audit_pipelines() {
    const std::map<std::string, json> outcomes = await_outcomes();
    for (const order& sent : orders_) {
      if (sent.process.empty()) continue;
      const auto known = outcomes.find(sent.process);
      // An inlet and the outcomes end with their process.
      if (known == outcomes.end()) ledger_.excuse(sent.item());
      if (known == outcomes.end() || !known->second.contains(sent.number)) continue;
      const json& reason = known->second.at(sent.number);
      if (!reason.is_null()) {
        ledger_.dead_letter(sent.item(), reason);
      } else if (sent.part != "booking") {  // Its effect is in its key.
        ledger_.effect(sent.item());
      }
    }
  }

  void audit_key(const order& first) {
    const order read{.part = first.part, .key = first.key, .operation = "read"};
    json entries;
    do {
      entries = json::parse(fetch(plan_.nodes.front(), read.request(audit_deadline)));
    } while (first.part == "timers" && first.is_accepted && entries.empty() && pause());
    if (first.part == "keys")
      history_->complete(history_->begin(first.key, "read"), list_of(entries));
    for (const json& entry : entries) {
      const std::string item = concat({first.part, " ", entry.at(0).dump()});
      ledger_.effect(item);
      if (first.part == "keys") ledger_.began(item, duration(entry.at(1).get<duration::rep>()));
    }
  }

  scenario_clients& clients_;
  const workload_plan plan_;
  const application_settings settings_ = settings_of(plan_);
  workload_ledger& ledger_ = *plan_.ledger;
  call_history* const history_ =
      settings_.has("keys") ? &ledger_.add_history(list_model()) : nullptr;
  std::vector<order> orders_;  // by their numbers
  int pauses_ = 0;
};

void add_customers(scenario_clients& clients, const workload_plan& plan) {
  const auto added = std::make_shared<customers>(clients, plan);
  added->add_loads();
  clients.require("the outcomes can be read", [added] {  // This rule keeps them alive.
    added->audit();
    return true;
  });
}

}  // namespace

workload_definition application_with_clients() {
  return {
      .name = "mixed",
      .about =
          "Services, stored keys, timers, pipelines, batches and versions with default options.",
      .modules = node_modules(),
      .clients = add_customers,
      .servers = {{"mixed.outside_url", [](const http_request& /*request*/, rng& /*random*/) {
                     return simulated_response{.delay = 5ms};
                   }}}};
}

}  // namespace troupe::chaos::mixed
