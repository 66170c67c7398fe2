#include "chaos/kit/service_world.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <utility>

#include "chaos/engine/scenario/scenario_reader.hpp"
#include "chaos/engine/system/message_controls.hpp"
#include "chaos/kit/pending_work.hpp"
#include "chaos/kit/simulated_client.hpp"
#include "runtime/http/http_rules.hpp"
#include "runtime/service/worker/worker_seam.hpp"
#include "runtime/telemetry/tracer.hpp"

namespace troupe::detail {

namespace {

constexpr std::size_t max_violations = 20;
constexpr duration max_wait = std::chrono::minutes(10);  // for a start, a reload or an HTTP request

chaos::fault_plan read_fault(const std::string& fault, const std::string& settings) {
  const auto text =
      "about: a simulation\nnodes: 32\ntime: {before: 0s, during: 24h, after: 0s}\nfaults: "
      "[{fault: " +
      fault + (settings.empty() ? "" : ", ") + settings + "}]\n";
  auto read = chaos::read_scenario(text, "fault '" + fault + "'", {});
  if (!read) throw std::invalid_argument(read.error().text);
  return std::move(read->faults.front());
}

// The members of a `cluster_simulation` stand for different hosts. Other nodes share a clock, because tests let them call
// each other through handles, whose deadlines are times of that clock.
duration clock_lead_of(const std::vector<module_definition>& modules, std::size_t earlier_nodes) {
  if (!has_module(modules, "cluster") || !has_module(modules, "program")) return duration{0};
  return std::chrono::days(static_cast<std::int64_t>(earlier_nodes));
}

// That rule covers open requests and held resources.
bool checks_progress(const chaos::rule_watch* watch) {
  return watch != nullptr && !watch->chosen().without.contains("progress");
}

class service_messages final : public chaos::message_controls {
 public:
  [[nodiscard]] std::optional<chaos::empty_response> emptied(
      const caf::mailbox_element& response) const override {
    if (!response.content().match_elements<service_response>()) return std::nullopt;
    return chaos::empty_response{"service", caf::make_message(service_response{to_any(0), {}})};
  }
};

}  // namespace

const chaos::message_controls& service_world::messages() const {
  static const service_messages known;
  return known;
}

service_world::service_world(const simulation_options& options)
    : simulated_world(options.seed),
      options_(options),
      actors_before_(simulated_world::actors_running()) {
  report_.seed = options.seed;
}

chaos::program_node& service_world::start_node(const std::string& name,
                                               const std::vector<module_definition>& modules) {
  if (has_node(name)) {
    throw std::logic_error("the node '" + name + "' runs already: name its modules the first time");
  }
  const duration clock_lead = clock_lead_of(modules, named_.size());
  const auto prepare_tracer = [this, name, clock_lead](tracer& traces) {
    traces.describe({.program = "simulation", .node = name});
    if (options_.records_traces) spans_.watch(traces, clock_lead);
  };
  auto& added = add_node<chaos::program_node>(options_.settings, modules, name, surroundings_,
                                              prepare_tracer, clock_lead);
  added.copy_log = [sink = log_sink_, name](log_level level, std::string_view event,
                                            std::span<const log_field> fields) {
    if (!*sink || !(*sink)->wants(level)) return;
    std::vector<log_field> all{{"node", name}};
    all.insert(all.end(), fields.begin(), fields.end());
    (*sink)->write(level, event, all, {});
  };
  const auto& observed = added.observed();
  added.start();
  const auto has_started = [&] { return added.is_up() || !observed.start_problem.empty(); };
  if (!clock().wait_until(has_started, clock().now() + max_wait) || !added.is_up()) {
    const auto problem = has_started() ? observed.start_problem : "it takes too long";
    added.abandon();
    throw std::runtime_error("the node '" + name + "' did not start: " + problem);
  }
  return *(named_[name] = &added);
}

chaos::program_node& service_world::named(const std::string& name) const {
  const auto found = named_.find(name);
  if (found != named_.end()) return *found->second;
  throw std::invalid_argument("there is no node '" + name + "': start it with `node`");
}

template <class Value>
result<Value> service_world::await(
    const std::function<void(std::function<void(result<Value>)>)>& begin) {
  if (clock().running_actor() != 0 || chaos::simulated_thread::is_on_a_node()) {
    return error{errc::bad_input, "only the test can wait for this, not a handler or a module"};
  }
  const auto outcome = std::make_shared<std::optional<result<Value>>>();
  begin([outcome](result<Value> value) { *outcome = std::move(value); });
  static_cast<void>(
      clock().wait_until([&] { return outcome->has_value(); }, clock().now() + max_wait));
  return outcome->value_or(error{errc::deadline_exceeded, "the node is stuck"});
}

void service_world::request(const std::string& name, const http_request& sent,
                            std::move_only_function<void(result<http_response>)> done) {
  auto& port = named(name).port();
  ++open_http_requests_;
  chaos::send_http(port, sent, [this, done = std::move(done)](result<http_response> response) mutable {
    --open_http_requests_;
    log().add_to_hash(response ? static_cast<std::uint64_t>(response->status) : 0);
    const http_request head{.headers = response ? response->headers : http_fields{}};
    const trace_id outer = std::exchange(
        answered_trace_, http::parse_traceparent(head.header("traceparent").value_or("")));
    if (done) done(std::move(response));
    answered_trace_ = outer;
  });
}

result<http_response> service_world::request(const std::string& name, const http_request& sent) {
  return await<http_response>([&](auto done) { request(name, sent, std::move(done)); });
}

result<reload_report> service_world::reload(const std::string& name, options settings) {
  auto& reloaded = named(name);
  if (!reloaded.is_up()) return chaos::lasting_host::not_running();
  return await<reload_report>([&](auto done) {
    reloaded.post([&reloaded, settings = std::move(settings), done = std::move(done)] {
      done(reloaded.reload(settings));
    });
  });
}

void service_world::inject(const std::string& fault, const std::string& settings) {
  check_not_started();
  auto plan = read_fault(fault, settings);
  const auto has_same_name = [&](const auto& other) { return other.name == plan.name; };
  if (std::ranges::any_of(scenario_.faults, has_same_name)) {
    throw std::invalid_argument("there are two faults named '" + plan.name +
                                "': give one of them a name, for example \"name: second\"");
  }
  if (plan.family->scope == chaos::fault_scope::links && !has_links()) {
    throw std::invalid_argument("fault '" + fault +
                                "': the nodes of this simulation have no links that it could "
                                "affect: start a cluster first");
  }
  scenario_.faults.push_back(std::move(plan));
}

void service_world::add_faults(const chaos::scenario& scenario) {
  for (auto plan : scenario.faults) {
    if (plan.family->scope == chaos::fault_scope::links && !has_links()) continue;
    if (plan.after.empty()) plan.from += scenario.before;  // otherwise it counts from the cause
    plan.until += scenario.before;
    scenario_.faults.push_back(std::move(plan));
  }
}

general_rules& service_world::require_general_rules(const general_rule_options& chosen) {
  if (watch_ || planned_faults_)
    throw std::logic_error("require the general rules once, and before `run`");
  return *(watch_ = std::make_unique<chaos::rule_watch>(*this, chosen));
}

void service_world::violate(const std::string& rule) {
  auto& violations = history().violations;
  const bool is_known = std::ranges::count(violations, rule, &chaos::violation::text) > 0;
  if (!is_known && violations.size() < max_violations) violations.push_back({invariant_, rule});
  if (options_.records_traces && report_.trace.empty() && answered_trace_ != trace_id{})
    report_.trace = spans_.waterfall_of(answered_trace_);
}

trace_id service_world::trace_of(std::uint64_t request_number) {
  const bool is_marked = history().requests.at(request_number - 1).poisoned;
  return {is_marked ? poisoned_trace : mix(options_.seed, request_number),
          mix(~options_.seed, request_number)};
}

void service_world::send_next(const any_load& load, rng& random, double rate_factor) {
  const auto mean = duration{static_cast<duration::rep>(1e9 / (load.rate * rate_factor))};
  const auto time = clock().now() + random.exponential(mean);
  if (time >= load_end_) return;
  clock().call_at(time, [this, &load, &random, time] {
    if (time >= load_end_ || (last_request_ > 0 && history().requests.size() >= last_request_))
      return;
    const auto* client = dynamic_cast<const chaos::lasting_client*>(load.client.get());
    const chaos::planned_request planned =
        faults().plan_request(client == nullptr ? 0 : client->node(), load.deadline);
    send(load, load.request(random), planned);
    send_next(load, random, planned.rate_factor);
  });
}

void service_world::send(const any_load& load, any_value request,
                         const chaos::planned_request& planned) {
  const auto index = history().requests.size();
  auto& sent = history().requests.emplace_back();
  sent.number = index + 1;
  sent.node = planned.node.node;
  sent.impatient = planned.is_impatient;
  sent.poisoned = planned.is_poisoned;
  sent.intended = sent.sent = clock().now();
  sent.deadline = sent.sent + planned.deadline;
  const auto on_response = [this, &load, index, request](any_result response) {
    if (index >= history().requests.size()) return;  // the run has been judged
    auto& record = history().requests[index];
    ++record.answer_count;
    record.answered = clock().now();
    log().add_to_hash(index);
    if (!response) {
      record.code = response.error().code;
      ++report_.errors[std::string(to_string(record.code))];
    }
    const trace_id outer = std::exchange(answered_trace_, trace_of(index + 1));
    const std::uint64_t outer_request = std::exchange(history().current_request, index + 1);
    try {
      if (load.on_response) load.on_response(request, response);
    } catch (const std::exception& thrown) {
      violate(std::string("on_response threw: ") + thrown.what());
    }
    history().current_request = outer_request;
    answered_trace_ = outer;
    if (!watch_) return;
    watch_->add_response(static_cast<std::size_t>(&load - loads_.data()), history().requests[index],
                         response ? error{} : response.error());
  };
  load.client->send({.content = request,
                     .deadline = load.client->now() + planned.deadline,
                     .trace = trace_of(index + 1),
                     .attributes = load.attributes},
                    on_response);
}

void service_world::begin_load(duration time, std::uint64_t last_request) {
  report_.time = std::min(time, options_.max_time);
  std::erase_if(scenario_.faults, [this](const chaos::fault_plan& plan) {
    return options_.without_faults.contains(plan.name);
  });
  planned_faults_ = std::make_unique<chaos::schedule>(clock(), faults(), scenario_);
  load_end_ = clock().now() + report_.time;
  last_request_ = last_request;
  for (auto& [moment, action] : actions_) {
    if (moment < report_.time) clock().call_at(clock().now() + moment, std::ref(action));
  }
  for (std::size_t i = 0; i < loads_.size(); ++i) {
    load_rngs_.emplace_back(supervision::seed_for(options_.seed, "load " + std::to_string(i)));
  }
  for (std::size_t i = 0; i < loads_.size(); ++i) send_next(loads_[i], load_rngs_[i]);
  planned_faults_->start();
  if (!watch_) return;
  watch_->add_faults(scenario_.faults);
  watch_->begin(load_end_);
}

// The routers respond by the deadline. A node that is down or paused may take longer, and so may work
// for which no caller waits. The rules of
// the program are checked after this, and they may call the services of all nodes.
void service_world::end_load() {
  constexpr duration max_delay = std::chrono::seconds(60);
  constexpr duration period = std::chrono::milliseconds(100);
  load_end_ = clock().now();
  planned_faults_->end_all();
  if (!clock().wait_until([this] { return restarts_.is_done(); }, clock().now() + max_wait))
    violate("each node of a deploy or rollback becomes ready");
  restarts_.abort();
  duration max_deadline{0};
  for (const auto& load : loads_) max_deadline = std::max(max_deadline, load.deadline);
  const auto end = clock().now() + max_deadline + max_delay;
  const auto is_open = [](const auto& record) { return record.answer_count == 0; };
  const auto is_down_or_busy = [](const auto& entry) {  // The items of pipelines count too.
    return !entry.second->is_up() || entry.second->core().open_requests() > 0;
  };
  while (clock().now() < end &&
         (std::ranges::any_of(history().requests, is_open) || open_http_requests_ > 0 ||
          std::ranges::any_of(named_, is_down_or_busy) || !held_resources().empty())) {
    clock().run_until(clock().now() + period);
  }
  if (watch_) watch_->settle();
}

void service_world::check_rules() {
  for (const auto& [name, checked] : named_) {
    const auto& problem = checked->observed().start_problem;
    if (!problem.empty()) violate("the node '" + name + "' does not start again: " + problem);
    if (!checks_progress(watch_.get()) && checked->is_up() && checked->core().open_requests() > 0) {
      violate("no node counts requests as open that have a response");
    }
  }
  for (auto& [rule, holds] : rules_) {
    if (!holds()) violate(rule);
  }
  if (!watch_) return;
  for (const chaos::violation& broken : watch_->evaluate())
    history().violations.push_back({invariant_, concat({broken.invariant, ": ", broken.text})});
}

void service_world::count_events() {
  using kind = chaos::event_record::event_kind;
  for (const auto& event : history().events) {
    if (event.kind == kind::started && event.incarnation > 1) ++report_.restarts;
  }
  for (const auto& record : history().requests) {
    ++report_.requests;
    report_.unanswered += record.answer_count == 0 ? 1U : 0U;
    report_.answered_twice += record.answer_count > 1 ? 1U : 0U;
    if (record.answer_count != 1 && answered_trace_ == trace_id{})
      answered_trace_ = trace_of(record.number);
  }
  if (report_.unanswered + report_.answered_twice > 0)
    violate("each request has exactly one response");
}

simulation_report service_world::run(duration time) {
  if (!watch_ && options_.checks_general_rules)
    watch_ = std::make_unique<chaos::rule_watch>(*this, general_rule_options{}, /*is_required=*/false);
  begin_load(time);
  clock().run_until(load_end_);
  end_load();
  report_.pending = chaos::summary_of(chaos::find_pending_work(*this));
  if (!checks_progress(watch_.get())) {
    for (const auto& held : held_resources()) violate(held);
  }
  check_rules();
  stop();
  if (actors_running() > actors_before_) violate("no actor is left after all nodes have stopped");
  report_.faults = planned_faults_->fired();
  count_events();
  for (const auto& broken : history().violations) report_.violations.push_back(broken.text);
  report_.events = log().events();
  report_.hash = log().hash();
  return report_;
}

}  // namespace troupe::detail
