#include "chaos/modules/office_day.hpp"

#include <troupe/support/text.hpp>

#include <fmt/core.h>

#include <sstream>

namespace troupe::chaos {
namespace {

using nlohmann::json;

constexpr std::int64_t day_seconds = 120;
constexpr std::int64_t busy_seconds = 65;  // No day begins with less time left.

bool is_confirmed(const result<http_response>& response) {
  return response && response->status == 200;
}

/// How much of what can grow a node has.
struct node_level {
  explicit node_level(const std::string& metrics = {}) {
    std::istringstream lines(metrics);
    for (std::string line; std::getline(lines, line);) {
      const std::string name = line.substr(0, line.find_first_of("{ "));
      if (name == "process_resident_memory_bytes")
        memory_bytes = std::stod(line.substr(name.size()));
      if (name != "#" && !name.ends_with("_bucket")) ++series[name];
    }
  }

  std::map<std::string, int> series = {};
  double memory_bytes = 0;  // A simulated node has none.
};

/// Once a second they turn to the next node, and repeat what was not confirmed.
class office_days {
 public:
  office_days(scenario_clients& clients, const workload_plan& plan)
      : clients_(clients), nodes_(plan.nodes), seconds_(plan.time / std::chrono::seconds(1)) {}

  void act(std::int64_t second) {
    const std::string& node = nodes_[static_cast<std::size_t>(second) % nodes_.size()];
    const std::int64_t hour = second % day_seconds;
    const bool is_workday = second < day_seconds || second - hour + busy_seconds <= seconds_;
    if (second == 3) measure_level();
    if (is_workday && hour < 10) {
      visit(node, fmt::format("192.0.2.{}", 1 + second / day_seconds), true);
    } else if (second % (1 + seconds_ / 900) == 0) {  // A page of findings has 1,000.
      visit(node, fmt::format("198.18.{}.{}", second / 250, second % 250), false);
    }
    if (hour >= 12 && open_visits_ == 0 && !is_erasing_ && !to_erase_.empty())
      erase(node, *to_erase_.begin());
    if (is_workday && hour == 5) untried_.insert("2.0");
    steer_rollouts(node, second);
    set_doors(is_workday && hour >= 20 && hour < 50);
    outages_ += is_workday && hour == 20 ? 1 : 0;
  }

  void check() {
    for (const std::string& node : nodes_) {
      check_state(json::parse(body_of(clients_, node, {.path = "/v1/office"})));
      check_level(node_level(body_of(clients_, node, {.path = "/metrics"})));
    }
    const std::string course = alert_courses(clients_, nodes_[0])["outage"];
    std::string expected;
    for (int day = 0; day < outages_; ++day) expected += " firing sent resolved sent";
    if (seconds_ >= busy_seconds ? course != expected : !expected.starts_with(course))
      clients_.violate(concat({"each outage notifies once, and its end too:", course}));
  }

 private:
  void steer_rollouts(const std::string& node, std::int64_t second) {
    const std::int64_t hour = second % day_seconds;
    if (second >= 5 && !untried_.empty() && !is_ordering_) order(node, *untried_.begin());
    if (hour >= 45 && hour % 2 == 0) repeat_paused_canary(node);
  }

  void check_state(const json& state) {
    const json& findings = state.at("findings");
    for (const std::string& address : acknowledged_) {
      if (findings.value(address, 0) != 1) clients_.violate("what was acknowledged is stored once");
    }
    for (const std::string& address : erased_) {
      if (findings.contains(address) || std::ranges::count(state.at("visitors"), json(address)) > 0)
        clients_.violate("what was erased stays erased");
    }
    if (state.at("active") == "2.0" || state.at("previous") == "2.0")
      clients_.violate("a bad version is never promoted");
    if (state.at("repeated_runs") != 0) clients_.violate("an attempt of a job has one owner");
  }

  // Versions, statuses and modules that are first used later add some series, and their memory.
  void check_level(const node_level& last) {
    for (const auto& [name, count] : last.series) {
      if (count > level_.series[name] + 20)
        clients_.violate(fmt::format("series return to their level: {} has {}", name, count));
    }
    if (last.memory_bytes > level_.memory_bytes * 1.5 + 20e6) {
      clients_.violate(fmt::format("memory returns to its level: {:.0f} MB, from {:.0f}",
                                   last.memory_bytes / 1e6, level_.memory_bytes / 1e6));
    }
  }

  void measure_level() {
    clients_.request(nodes_[0], {.path = "/metrics"}, [this](const result<http_response>& page) {
      if (!is_confirmed(page)) return clients_.violate("the first three seconds are undisturbed");
      level_ = node_level(page->body);
    });
  }

  void post(const std::string& node, const char* path, http_fields parameters,
            std::function<void(bool is_confirmed)> done) {
    clients_.request(node, {.method = "POST", .path = path, .parameters = std::move(parameters)},
                     [done = std::move(done)](const result<http_response>& response) {
                       done(is_confirmed(response));
                     });
  }

  // A node that has started again learns it within a second.
  void set_doors(bool are_closed) {
    for (const std::string& node : nodes_)
      post(node, "/v1/office/door", {{"closed", are_closed ? "1" : "0"}}, [](bool) {});
  }

  void visit(const std::string& node, const std::string& address, bool is_to_erase) {
    if (is_to_erase) to_erase_.insert(address);
    open_visits_ += is_to_erase ? 1 : 0;
    post(node, "/v1/office/visit", {{"address", address}}, [=, this](bool is_stored) {
      open_visits_ -= is_to_erase ? 1 : 0;
      if (is_stored && !is_to_erase) acknowledged_.insert(address);
    });
  }

  void erase(const std::string& node, const std::string& address) {
    is_erasing_ = true;
    clients_.request(
        node,
        {.method = "POST",
         .path = "/v1/privacy/erase",
         .headers = {{"Content-Type", "text/plain"}},
         .body = address},
        [this, address](const result<http_response>& response) {
          is_erasing_ = false;
          if (is_confirmed(response) && json::parse(response->body).at("problems").empty())
            erased_.insert(to_erase_.extract(address));
        });
  }

  // If a node has died twice during a canary, that waits for a person. It must then pass anew.
  void repeat_paused_canary(const std::string& node) {
    const auto decide = [this, node](const result<http_response>& response) {
      if (!is_confirmed(response)) return;
      const json rollout =
          json::parse(response->body).at("services").at(0).value("rollout", json());
      if (rollout.is_null() || rollout.at("phase") != "waiting" ||
          rollout.value("reason", "").find("has died") == std::string::npos)
        return;
      untried_.insert(rollout.at("versions").at(0).get<std::string>());
      post(node, "/v1/rollouts/abort", {{"service", "pricing"}}, [](bool) {});
    };
    clients_.request(node, {.path = "/v1/rollouts", .parameters = {{"service", "pricing"}}},
                     decide);
  }

  // A canary is rejected while another one runs.
  void order(const std::string& node, const std::string& version) {
    is_ordering_ = true;
    if (!has_model_) {
      return post(node, "/v1/office/model", {{"version", "3.0"}}, [this](bool is_added) {
        is_ordering_ = false;
        has_model_ = is_added;
      });
    }
    post(node, "/v1/rollouts/start",
         {{"service", "pricing"},
          {"version", version},
          {"steps", "25:3s,50:3s,100"},
          {"criteria", "errors=10%,latency=report"}},
         [this, version](bool has_started) {
           is_ordering_ = false;
           if (has_started) untried_.erase(version);
         });
  }

  scenario_clients& clients_;
  const std::vector<std::string> nodes_;
  const std::int64_t seconds_;
  node_level level_;
  std::set<std::string> acknowledged_;
  std::set<std::string> to_erase_;
  std::set<std::string> erased_;
  std::set<std::string> untried_{"3.0"};  // versions
  int open_visits_ = 0;                   // of addresses that are to be erased
  int outages_ = 0;
  bool is_erasing_ = false;
  bool is_ordering_ = false;
  bool has_model_ = false;
};

}  // namespace

std::string body_of(scenario_clients& clients, const std::string& node, const http_request& sent) {
  const result<http_response> response = clients.request(node, sent);
  if (is_confirmed(response)) return response->body;
  throw std::runtime_error(
      concat({node, " responds to ", sent.path, ": ",
              response ? response->body.substr(0, 300) : response.error().text}));
}

std::map<std::string, std::string> alert_courses(scenario_clients& clients,
                                                 const std::string& node) {
  const json history = json::parse(
      body_of(clients, node, {.path = "/v1/alerts/history", .parameters = {{"limit", "10000"}}}));
  std::map<std::string, std::string> courses;
  for (const json& event : history.at("events"))
    courses[event.value("rule", "")].append(" ").append(event.value("event", ""));
  return courses;
}

void add_office_days(scenario_clients& clients, const workload_plan& plan) {
  const auto days = std::make_shared<office_days>(clients, plan);
  for (std::chrono::seconds time(1); time < plan.time; ++time)
    clients.at(time, [days, time] { days->act(time.count()); });
  for (const std::string& node : plan.nodes) {
    clients.load(node, {.rate = plan.rate / static_cast<double>(plan.nodes.size()),
                        .deadline = plan.deadline,
                        .request = [](rng&) {
                          return http_request{.method = "POST", .path = "/v1/office/price"};
                        }});
  }
  clients.require("the days are checked", [days] {
    days->check();
    return true;
  });
}

}  // namespace troupe::chaos
