// What runtime/include/troupe/node.hpp promises to the operator of a node with services.

#include "chaos/engine/simulator/node_counters.hpp"
#include "chaos/selftest/operated_node.hpp"
#include "chaos/selftest/operated_service.hpp"
#include "chaos/selftest/random_calls.hpp"
#include "runtime/node/node_core.hpp"

namespace troupe::chaos {

namespace {

class breaker_log final : public log_sink {
 public:
  breaker_log(const simulation& world, effect_list& effects) : world_(world), effects_(effects) {}

  [[nodiscard]] bool wants(log_level level) const noexcept override {
    return level == log_level::warn;
  }
  void write(log_level, std::string_view event, std::span<const log_field> fields,
             const log_context&) noexcept override {
    if (event == "breaker_changed")
      effects_.add(world_.now(), fields[0].value, concat({fields[1].value, " ", fields[2].value}));
  }

 private:
  const simulation& world_;
  effect_list& effects_;
};

/// The names of its services begin or end alike. All times are whole milliseconds.
class random_orders_run {
 public:
  random_orders_run(simulation& world, rng& random) : world_(world), random_(random) {
    settings_.log.sink = std::make_shared<breaker_log>(world_, actual_);
    settings_.services = {{"pay", "breaker.open_time", "7ms"}, {"pay", "breaker.probes", "2"}};
    node_.emplace(world_, settings_, observed_);
    groups_.emplace("services", *node_);
    groups_.emplace("services/shop", node_->add_group("shop"));
  }

  ~random_orders_run() {
    replies_.clear();
    node_.reset();
    world_.settle();
  }

  void play() {
    for (const auto* path : paths) replace_service(path);
    for (int step = 0; step < 300; ++step) {
      if (step % 30 == 0) focus_ = pick(paths);
      play_step(random_.chance(0.8) ? focus_ : pick(paths));
      compare();
    }
    compare_counts();
    check_operated_node(world_, *node_, observed_, random_);
  }

 private:
  using request_kind = operated_service::request_kind;
  static constexpr std::array paths{"services/pay", "services/payroll", "services/shop/pay"};

  struct service_record {
    scripted_service handle;
    operated_service model;
    bool was_killed = false;
  };

  static void expect(bool holds, const char* rule) {
    if (!holds) throw std::runtime_error(rule);
  }
  template <class Value, std::size_t Count>
  Value pick(const std::array<Value, Count>& values) {
    return values[random_.below(Count)];
  }

  void play_step(const std::string& path) {
    if (random_.chance(0.01)) return replace_service(path);
    if (random_.chance(0.01)) return kill_router(path);
    if (random_.chance(0.01)) return reload();
    if (random_.chance(0.06)) return order(path);
    if (random_.chance(0.25)) return wait(pick(std::array{1ms, 2ms, 3ms, 7ms}));
    if (random_.chance(0.45) && !replies_.empty()) return finish_request();
    if (random_.chance(0.1)) return send(path, request_kind::expired);
    send(path, random_.chance(0.25) ? request_kind::poisonous : request_kind::ordinary);
    auto& model = services_.at(path).model;
    if (!model.is_worker_down) return;
    send(path, request_kind::ordinary);
    wait(3ms);  // longer than the second pause before a restart
    model.is_worker_down = false;
  }

  void wait(duration time) {
    for (const auto end = now_ + time; now_ < end;) {
      now_ += 1ms;
      for (auto& [path, service] : services_) service.model.finish(now_, errc::deadline_exceeded);
    }
    world_.run_until(now_);
  }

  void replace_service(const std::string& path) {
    auto& parent = groups_.at(path.substr(0, path.rfind('/')));
    const auto name = path.substr(path.rfind('/') + 1);
    if (auto removed = services_.extract(path)) {
      removed.mapped().model.end_worker();  // It is the first to stop.
      parent.remove(name);
    }
    service_options options{.waiting_limit = 0,
                            .objective = {.latency = pick(std::array{0ms, 2ms}), .target = 0.75},
                            .breaker = {.enabled = random_.chance(0.85),
                                        .failure_threshold = pick(std::array{0.3, 0.5, 1.0}),
                                        .slow_call = pick(std::array{0ms, 0ms, 3ms}),
                                        .slow_threshold = pick(std::array{0.5, 1.0}),
                                        .calls = pick(std::array{2U, 4U}),
                                        .minimum_calls = pick(std::array{1U, 2U}),
                                        .open_time = pick(std::array{2ms, 5ms}),
                                        .probes = pick(std::array{1U, 3U})},
                            .retries = {.attempts = 1},
                            .restarts = {.pause = 1ms}};
    const auto handle = parent.add<scripted_worker>(name, options);
    if (name == "pay") {  // The configuration overrides the program.
      options.breaker.open_time = 7ms;
      options.breaker.probes = 2;
    }
    services_.emplace(path,
                      service_record{handle, {path, options, now_, expected_, counts_[path]}});
    std::erase_if(replies_, [&](const auto& entry) { return entry.second.first == path; });
  }

  // More kills would make the supervisor of the service give up.
  void kill_router(const std::string& path) {
    auto& service = services_.at(path);
    if (std::exchange(service.was_killed, true)) return;
    service.model.end_router();
    caf::anon_send_exit(observed_.actors.at(path + "/router"), caf::exit_reason::kill);
  }

  void send(const std::string& path, request_kind kind) {
    // The model has no order for requests that end at the same time.
    auto deadline = now_ + pick(std::array{4ms, 20ms, 50ms});
    while (!deadlines_.insert(deadline).second) deadline += 1ms;
    const auto keep = [=, this](call_context&, const reply<int>& respond) {
      if (kind == request_kind::poisonous) throw std::runtime_error("a defect");
      replies_.emplace(deadline, std::pair(path, respond));
    };
    const auto record = [this, kind, number = ++last_number_](const result<int>& response) {
      const auto problem = response ? error{} : response.error();
      const auto retry_after = kind == request_kind::expired ? 0ns : problem.retry_after;
      actual_.add(world_.now(), "request " + std::to_string(number),
                  operated_service::response_text(problem.code, retry_after));
    };
    auto& service = services_.at(path);
    service.model.arrive(last_number_, kind, deadline);
    service.handle.call({keep, kind == request_kind::poisonous ? 5U : 6U},
                        kind == request_kind::expired ? 0ns : deadline - now_, record);
    world_.settle();
  }

  // The request may have ended already.
  void finish_request() {
    const auto index = random_.chance(0.5) ? replies_.size() - 1 : random_.below(replies_.size());
    const auto kept = replies_.extract(std::next(replies_.begin(), static_cast<int>(index)));
    const auto& [path, respond] = kept.mapped();
    const auto code = pick(std::array{errc::none, errc::none, errc::none, errc::internal,
                                      errc::bad_input, errc::overloaded});
    services_.at(path).model.finish(kept.key(), code);
    code == errc::none ? respond(7) : respond(error{code, "as planned"});
  }

  void order(std::string name) {
    if (random_.chance(0.3))
      name = pick(std::array{"services/pa", "services/shop", "services/payrolls", "pay", ""});
    const auto order = pick(std::array{breaker_order::force_open, breaker_order::force_closed,
                                       breaker_order::reset, breaker_order::reset});
    const auto found = services_.find(name);
    const bool exists = found != services_.end() && found->second.model.options().breaker.enabled;
    if (exists) found->second.model.apply(order);
    expect(node_->order_breaker(name, order).code == (exists ? errc::none : errc::bad_input),
           "an order is accepted exactly if a breaker has its name");
  }

  // Of the built-in objectives, a node without discovery watches two and those that were changed.
  void reload() {
    auto wanted = settings_;
    std::set<std::string> expected{"memory", "restarts"}, actual;
    if (random_.chance(0.5)) {
      wanted.objectives.front().target *= 0.99;
      expected.insert(wanted.objectives.front().name);
    }
    for (const auto& [path, service] : services_) {
      auto name = path;
      std::ranges::replace(name, '/', '.');
      if (service.model.options().objective.latency > 0ns) expected.insert(name);
    }
    expect(static_cast<bool>(node_->reload(wanted)), "a node with services can be reloaded");
    world_.settle();
    for (const auto& status : node_->objectives()) {
      const auto& watched = status->definition;
      if (!watched.name.starts_with("services.") || watched.target == 0.75)
        actual.insert(watched.name);
    }
    compare_with_model("the objectives after a reload", join(actual, " "), join(expected, " "));
  }

  void compare() {
    world_.settle();
    compare_with_model("responses and changes of breakers", actual_.take(), expected_.take());
    std::string actual, expected;
    for (const auto& [name, status] : node_->breakers())
      actual +=
          concat({name, " ", to_string(status.view.state), std::to_string(status.calls), " "});
    std::size_t open = 0;
    for (const auto& [path, service] : services_) {
      const auto& breaker = service.model.breaker();
      if (service.model.options().breaker.enabled)
        expected +=
            concat({path, " ", to_string(breaker.state()), std::to_string(breaker.calls()), " "});
      open += service.model.open_requests();
    }
    compare_with_model("the breakers of a node", actual, expected);
    expect(detail::core_of(*node_).open_requests() == open, "a node counts its open requests");
  }

  void compare_counts() {
    wait(std::max<duration>(*deadlines_.rbegin() - now_, 0ns));
    compare();
    std::map<std::string, double> counters;
    add_counters(detail::core_of(*node_).node_metrics(), counters);
    for (auto& [path, expected] : counts_) {
      for (const auto* outcome : {"good", "late", "failed"}) {
        const auto name = concat({"troupe_service_requests_total ", outcome, " ", path});
        compare_with_model(name, std::to_string(counters[name]), std::to_string(expected[outcome]));
      }
    }
  }

  simulation& world_;
  rng& random_;
  time_point now_ = world_.now();
  effect_list actual_;
  effect_list expected_;
  options settings_;
  std::string focus_;  // It gets most requests, so that its breaker goes through all states.
  int last_number_ = 0;
  std::set<time_point> deadlines_;
  // What the workers keep, with the path of their service, by deadline.
  std::map<time_point, std::pair<std::string, reply<int>>> replies_;
  std::map<std::string, operated_service::counts> counts_;  // They outlast a service.
  std::map<std::string, service_record> services_;
  std::map<std::string, group> groups_;
  operated_node::observer observed_;
  std::optional<operated_node> node_;
};

}  // namespace

simulation_report play_random_orders(const simulation_options& options) {
  simulation_report report;
  simulation world(options.seed);
  rng random(options.seed ^ 0x02de);
  try {
    random_orders_run(world, random).play();
  } catch (const std::exception& problem) {
    report.violations.emplace_back(problem.what());
  }
  report.events = world.log().events();
  return report;
}

}  // namespace troupe::chaos
