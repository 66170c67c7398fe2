#pragma once

#include <troupe/caf.hpp>
#include <troupe/group.hpp>
#include <troupe/module/request_id_generator.hpp>
#include <troupe/support/private_text.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "runtime/service/supervised_group.hpp"
#include "runtime/telemetry/memory_log.hpp"
#include "tests/support/bare_function.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {

using texts = std::vector<std::string>;

/// A host whose blocking calls run CAF's test scheduler. The test changes its public members.
class virtual_host final : public detail::service_host {
 public:
  virtual_host(caf::scheduler::test_coordinator& scheduler, const logger& log)
      : node_parts({}, std::make_shared<telemetry::metrics>(), log), scheduler_(scheduler) {
    static_cast<void>(lifecycle.finish_start());
  }

  [[nodiscard]] const detail::tree_parts& parts() const override { return node_parts; }
  [[nodiscard]] caf::actor_system& system() const override { return scheduler_.system(); }
  [[nodiscard]] result<node_lifecycle::permit> enter() const override { return lifecycle.enter(); }
  [[nodiscard]] result<node_lifecycle::permit> enter_nested() const override {
    return lifecycle.enter_nested();
  }
  [[nodiscard]] time_point now() const override { return scheduler_.clock().now(); }
  [[nodiscard]] std::uint64_t entropy() const override { return process_entropy; }
  [[nodiscard]] error check_blocking() const override { return blocking_error; }
  void simulate_cost(duration cost) override { total_cost += cost; }
  void assign_ids(request_id& id, trace_id& trace) override { ids_.assign(id, trace); }
  [[nodiscard]] time_point prepare_wait(const std::function<bool()>& is_done,
                                        time_point until) override {
    while (!is_done() && advance(until)) {
    }
    return {};
  }
  /// Executes the next event that is due before `until`. Returns false if there is none.
  bool advance(time_point until) {
    if (scheduler_.try_run_once()) return true;
    auto& clock = scheduler_.clock();
    if (!clock.schedule().empty() && clock.schedule().begin()->first <= until) {
      return clock.trigger_timeout();
    }
    clock.current_time = until;
    return false;
  }

  detail::tree_parts node_parts;
  node_lifecycle lifecycle;
  error blocking_error;
  std::uint64_t process_entropy = 0;
  duration total_cost{0};

 private:
  caf::scheduler::test_coordinator& scheduler_;
  request_id_generator ids_{1};
};

/// Returns the text of the exception that `call` throws.
template <class Exception, class Call>
std::string thrown_by(const Call& call) {
  try {
    call();
  } catch (const Exception& thrown) {
    return unmarked(thrown.what());
  }
  return "nothing was thrown";
}

/// The groups and services of a node in virtual time. Paths in the functions of this fixture leave out
/// the leading "services/".
class virtual_node : public virtual_time {
 protected:
  using int_service = service<int, int>;

  struct holding_handler {
    void operator()(const int& value, const troupe::reply<int>& respond) const {
      test->handled_.push_back(value);
      if (value < 0) throw std::runtime_error("negative");
      test->held_.push_back(respond);
    }

    virtual_node* test;
  };

  virtual_node() {
    supervision::tree_environment environment;
    environment.single_threaded = true;
    environment.decorate = [this](const std::string& path, const caf::actor& spawned) {
      actors_[path] = spawned.address();
      starts_[path].push_back(now());
      return unresponsive_.contains(path) ? spawn_unresponsive() : spawned;
    };
    root_ = supervision::spawn_root(system(), {{}, {services_.implementation()->supervisor()}, {}},
                                    std::move(environment));
    settle();
  }
  ~virtual_node() override {
    scheduler().clock().cancel_all();
    caf::anon_send_exit(root_, caf::exit_reason::kill);
    settle();
    host_->node_parts.objectives->clear();
  }

  /// Adds a service whose workers keep each request in `held_`, and throw at a negative one.
  int_service add_holding(const std::string& name, const service_options& options = {}) {
    return add_holding(services_, name, options);
  }
  int_service add_holding(group& parent, const std::string& name,
                          const service_options& options = {}) {
    auto added = parent.add_function(name, holding_handler{this}, options);
    settle();
    return added;
  }
  /// The same as a `bare_worker`.
  int_service add_bare(const std::string& name, const service_options& options = {}) {
    return add_bare(services_, name, options);
  }
  int_service add_bare(group& parent, const std::string& name,
                       const service_options& options = {}) {
    auto added = add_bare_function(parent, name, holding_handler{this}, options);
    settle();
    return added;
  }

  /// Sends a request and handles all messages. The returned text is "open" until the response is there.
  std::shared_ptr<std::string> send(const int_service& target, int value,
                                    duration max_time = std::chrono::minutes(1)) {
    auto outcome = std::make_shared<std::string>("open");
    target.call(value, max_time,
                [outcome](const result<int>& response) { *outcome = describe(response); });
    settle();
    return outcome;
  }
  static std::string describe(const result<int>& response) {
    if (response) return std::to_string(*response);
    return std::string(to_string(response.error().code)) + ": " + unmarked(response.error().text);
  }
  /// Responds to the request at this index of `held_`.
  void respond(std::size_t index, result<int> response) {
    held_.at(index)(std::move(response));
    settle();
  }

  /// Empty if the actor has ended.
  caf::actor actor_at(const std::string& path) {
    return caf::actor_cast<caf::actor>(actors_.at("services/" + path));
  }
  void kill(const std::string& path) {
    caf::anon_send_exit(actor_at(path), caf::exit_reason::kill);
    settle();
  }
  std::size_t starts_of(const std::string& path) { return starts_["services/" + path].size(); }
  /// Kills an actor, lets the time pass until it is started again, and returns this time.
  duration pause_after_kill(const std::string& path) {
    const auto killed = now();
    const auto starts = starts_of(path);
    kill(path);
    while (starts_of(path) == starts && scheduler().clock().trigger_timeout()) settle();
    return starts_["services/" + path].back() - killed;
  }
  /// The paths of all members and their parts.
  texts paths() {
    const auto response = request_now<tree_snapshot>(root_, supervision::snapshot_atom::value);
    texts out;
    for (const auto& entry : response->value.value().entries) {
      if (entry.path != "services") out.push_back(entry.path.substr(entry.path.find('/') + 1));
    }
    return out;
  }

  /// Returns the value of a series as the page of metrics has it, or -1 if there is none.
  double metric(const std::string& series) {
    const auto page = host_->node_parts.readable_metrics->text();
    const auto offset = page.find("\n" + series + " ");
    return offset == std::string::npos ? -1 : std::stod(page.substr(offset + series.size() + 2));
  }
  double requests_total(const std::string& path, const std::string& outcome) {
    return metric("troupe_service_requests_total{outcome=\"" + outcome + "\",service=\"services/" +
                  path + "\"}");
  }
  std::uint64_t open_in_node() {
    return services_.implementation()->environment().open_requests->value();
  }

  std::shared_ptr<telemetry::memory_log> log_ = std::make_shared<telemetry::memory_log>();
  std::shared_ptr<virtual_host> host_ = std::make_shared<virtual_host>(scheduler(), logger(log_));
  group services_{detail::make_root_group(host_)};
  std::vector<int> handled_;
  std::vector<troupe::reply<int>> held_;
  std::set<std::string> unresponsive_;  // whole paths of actors that messages do not reach

 private:
  caf::actor spawn_unresponsive() {
    return owned(system().spawn([](caf::event_based_actor* self) -> caf::behavior {
      self->set_default_handler(caf::skip);
      return {[](tick_atom) {}};
    }));
  }

  std::map<std::string, caf::actor_addr> actors_;
  std::map<std::string, std::vector<time_point>> starts_;
  supervision::supervisor root_;
};

/// Whether `pause` is `nominal` with the jitter of a supervisor, which is a fifth in both directions.
inline testing::AssertionResult is_pause_of(duration nominal, duration pause) {
  if (pause >= nominal * 4 / 5 && pause <= nominal * 6 / 5) return testing::AssertionSuccess();
  return testing::AssertionFailure() << "the pause was " << pause.count() << " ns";
}

/// Responds with the same number. It ends normally at 0 and throws at a negative one.
inline caf::actor spawn_echo(actor_context& context) {
  return context.system.spawn([](caf::event_based_actor* self) -> caf::behavior {
    return {[self](int value) {
      if (value < 0) throw std::runtime_error("negative");
      if (value == 0) self->quit();
      return value;
    }};
  });
}

}  // namespace troupe::test
