#pragma once

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include <limits>
#include <sstream>
#include <stdexcept>

#include "runtime/node/node_core.hpp"
#include "tests/runtime/node/recorded_log.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {

struct worker_job {
  enum class action : std::uint8_t { hold, crash, stop_responding, ignore_stop };

  request_id id;
  action kind = action::hold;
};

}  // namespace troupe::test

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::test::worker_job)

namespace troupe::test {

/// An actor that misbehaves as its jobs say.
struct scripted_module_worker {
  using handle = caf::typed_actor<caf::reacts_to<worker_job>>;
  static constexpr const char* name = "scripted_module_worker";

  explicit scripted_module_worker(handle::pointer actor) : self(actor) {}

  handle::behavior_type make_behavior() {
    return {[this](const worker_job& job) {
      using enum worker_job::action;
      switch (job.kind) {
        case hold: ++held_jobs; break;
        case crash: throw std::runtime_error("out of tea");
        case stop_responding: self->set_default_handler(caf::skip); break;
        case ignore_stop: self->set_exit_handler([](const caf::exit_msg&) {}); break;
      }
    }};
  }

  void list_held(held_resources& held) const { held.add("jobs", held_jobs); }

  handle::pointer self;
  std::uint64_t held_jobs = 0;
};

/// The clock of the test scheduler. A thread that waits runs the actors meanwhile.
class waiting_clock final : public thread_clock {
 public:
  explicit waiting_clock(caf::scheduler::test_coordinator& scheduler) : scheduler_(scheduler) {}

  [[nodiscard]] time_point now() const override { return scheduler_.clock().now(); }
  [[nodiscard]] bool may_wait() const override { return allows_waits; }

  [[nodiscard]] time_point prepare_wait(const std::function<bool()>& is_done,
                                        time_point until) const override {
    auto& clock = scheduler_.clock();
    if (served_waits > 0) {
      --served_waits;
      while (!is_done()) {
        if (scheduler_.try_run_once()) continue;
        if (clock.schedule().empty() || clock.schedule().begin()->first > until) break;
        clock.trigger_timeout();
      }
    }
    if (!is_done()) clock.current_time = until;
    return {};
  }

  static constexpr int all_waits = std::numeric_limits<int>::max();
  mutable int served_waits = all_waits;  // During later waits, no actor runs.
  bool allows_waits = true;

 private:
  caf::scheduler::test_coordinator& scheduler_;
};

/// What a `scripted_module` reports and does.
struct module_script {
  std::string name;  // also that of its only actor
  error readiness = {};
  std::vector<component_health> components = {};
  std::vector<breaker_report> breakers = {};
  std::uint64_t open_requests = 0;
  std::vector<http_route> routes = {};
  bool fails_to_spawn = false;
  std::function<void(const std::string& call)> on_call = {};
  caf::actor_addr worker = {};    // the latest incarnation
  std::uint64_t worker_seed = 0;  // of the latest incarnation
};

/// Runs a node without threads and sockets, in virtual time. It has the modules "shop" and "stock".
/// Their calls and those of the HTTP server are listed in `calls_`.
class scripted_node : public virtual_time {
 protected:
  scripted_node() {
    settings_.node.name = "corner";
    settings_.log.sink = log_;
    settings_.http.enabled = true;
    settings_.http.max_connections = 100;
    settings_.http.max_requests = 15;
    settings_.objectives.clear();
  }

  ~scripted_node() override {
    clock_->served_waits = waiting_clock::all_waits;
    shop_.on_call = stock_.on_call = on_server_start_ = nullptr;
    node_.reset();
    settle();
  }

  /// Keeps the log and the calls of the start.
  void construct(detail::tree_hooks hooks = {}) {
    const auto start_server =
        [this](const http::server_config& config,
               const http::http_server::dependencies& deps) -> result<server_ptr> {
      calls_.emplace_back("server.start");
      if (server_error_) return server_error_;
      server_config_ = config;
      server_deps_.emplace(deps);
      if (on_server_start_) on_server_start_("server.start");
      return server_ptr(std::make_unique<recording_server>(*this));
    };
    hooks.simulated.emplace(detail::simulated_process{.system = system(),
                                                      .actor_time = actor_time_,
                                                      .thread_time = clock_,
                                                      .boot = 3,
                                                      .start_server = start_server});
    node_ = std::make_unique<detail::node_core>(
        settings_, std::vector{factory_of(shop_), factory_of(stock_)}, std::move(hooks));
  }

  void start() {
    construct();
    settle();
    log_->take();
    calls_.clear();
  }

  /// Returns the text of the exception with which the start fails.
  std::string start_error() {
    try {
      construct();
    } catch (const std::exception& thrown) {
      return thrown.what();
    }
    return "the node has started";
  }

  void send(const module_script& module, worker_job::action kind, std::uint64_t id = 0) {
    caf::anon_send(caf::actor_cast<caf::actor>(module.worker), worker_job{{id}, kind});
    settle();
  }

  void kill_root() {
    caf::anon_send_exit(node_->tree().root(), caf::exit_reason::kill);
    settle();
  }

  /// Returns "path#incarnation" for each actor of the tree.
  lines incarnations() {
    lines out;
    for (const auto& entry : node_->snapshot().entries)
      out.push_back(concat({entry.path, "#", std::to_string(entry.incarnation)}));
    return out;
  }

  /// Returns the value of one series as the page of metrics shows it.
  static std::string value_in(const std::string& page, const std::string& series) {
    std::istringstream stream(page);
    for (std::string line; std::getline(stream, line);) {
      if (line.starts_with(series + " ")) return line.substr(series.size() + 1);
    }
    return "missing";
  }
  std::string metric(const std::string& series) { return value_in(node_->metrics_text(), series); }

  /// An objective that allows three bad slices of six. Each node has its metric, see `queue_length_`.
  static objective queue_objective(const std::string& name, double threshold = 5) {
    objective out;
    out.name = name;
    out.metric.name = "queue_length";
    out.threshold = threshold;
    out.window = std::chrono::minutes(1);
    out.target = 0.5;
    out.page_factor = 1.5;
    out.ticket_factor = 1.5;
    return out;
  }

  options settings_;
  actor_clock actor_time_;
  std::shared_ptr<recorded_log> log_ = std::make_shared<recorded_log>();
  std::shared_ptr<waiting_clock> clock_ = std::make_shared<waiting_clock>(scheduler());
  module_script shop_{.name = "shop"};
  module_script stock_{.name = "stock"};
  double queue_length_ = 0;
  lines calls_;
  error server_error_;  // with which the server fails to start
  std::function<void(const std::string& call)> on_server_start_;
  http::server_config server_config_;  // the latest one
  std::optional<http::http_server::dependencies> server_deps_;
  std::unique_ptr<detail::node_core> node_;

 private:
  using server_ptr = std::unique_ptr<http::http_server>;

  static std::string text_of(duration span) {
    return std::to_string(span / std::chrono::milliseconds(1)) + "ms";
  }

  class recording_server final : public http::http_server {
   public:
    explicit recording_server(scripted_node& test) : test_(test) {}

    [[nodiscard]] std::uint16_t port() const noexcept override { return 4711; }
    void configure(const http::server_config& config) override {
      test_.calls_.emplace_back("server.configure");
      test_.server_config_ = config;
    }
    void drain(time_point until) override {
      test_.calls_.push_back("server.drain " + text_of(until - test_.now()));
    }
    void stop(duration timeout) override {
      test_.calls_.push_back("server.stop " + text_of(timeout));
    }

   private:
    scripted_node& test_;
  };

  class scripted_module final : public node_module {
   public:
    scripted_module(scripted_node& test, module_script& script, const module_parts& parts)
        : test_(test), script_(script), parts_(parts) {
      parts.node_metrics->observable_gauge("queue_length", "Customers who wait",
                                           [&test] { return test.queue_length_; });
    }

    module_children children() override {
      record("children");
      const auto spawn = [&script = script_](spawn_context& context) {
        if (script.fails_to_spawn) throw std::runtime_error("no staff");
        auto worker =
            spawn_worker<actor_base<scripted_module_worker>>(context, placement::detached);
        script.worker = worker.address();
        script.worker_seed = context.seed;
        return worker;
      };
      return {.monitors = {}, .branches = {leaf_child(parts_, script_.name, spawn)}};
    }
    std::vector<http_route> routes() override {
      record("routes");
      return script_.routes;
    }
    void reload(const options& settings) override {
      record(concat(
          {"reload ", settings.node.name, " ", std::to_string(settings.http.access_log_rate)}));
    }
    error check_readiness() const override { return script_.readiness; }
    std::vector<component_health> health_report() const override { return script_.components; }
    std::vector<breaker_report> breakers() const override { return script_.breakers; }
    std::optional<error> order_breaker(std::string_view dependency, breaker_order order) override {
      for (auto& [name, status] : script_.breakers) {
        if (name != dependency) continue;
        if (!status.connected) return error{errc::unavailable, "the breaker does not respond"};
        constexpr std::array states{breaker_state::forced_open, breaker_state::forced_closed,
                                    breaker_state::closed};
        status.view.state = states.at(static_cast<std::size_t>(order));
        return error{};
      }
      return std::nullopt;
    }
    std::uint64_t open_requests() const override { return script_.open_requests; }
    void prepare_stop(time_point until) override {
      record("prepare_stop " + text_of(until - test_.now()));
    }
    void close(time_point until) override { record("close " + text_of(until - test_.now())); }
    void save(bool was_ready) override { record(was_ready ? "save ready" : "save unready"); }
    void release() override { record("release"); }

   private:
    void record(const std::string& call) {
      test_.calls_.push_back(concat({script_.name, ".", call}));
      if (script_.on_call) script_.on_call(call.substr(0, call.find(' ')));
    }

    scripted_node& test_;
    module_script& script_;
    const module_parts& parts_;
  };

  detail::module_factory factory_of(module_script& script) {
    return [this, &script](const detail::node_context& node) {
      return std::make_unique<scripted_module>(*this, script, node.parts);
    };
  }
};

}  // namespace troupe::test
