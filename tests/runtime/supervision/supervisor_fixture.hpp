#pragma once

#include <troupe/module/actor_base.hpp>
#include <troupe/module/supervision.hpp>

#include <stdexcept>

#include "tests/support/virtual_time.hpp"

namespace troupe::test {

using namespace std::chrono_literals;
using namespace supervision;

using crash_atom = caf::atom_constant<caf::atom("crash")>;
using leave_atom = caf::atom_constant<caf::atom("leave")>;

/// A child that crashes or quits on request, and can ignore a stop.
struct scripted_child_state {
  using handle = caf::typed_actor<caf::reacts_to<crash_atom>, caf::reacts_to<leave_atom>>;
  static constexpr const char* name = "scripted_child";

  scripted_child_state(handle::pointer actor, bool ignore_exit)
      : self(actor), ignores_exit(ignore_exit) {}

  handle::behavior_type make_behavior() {
    if (ignores_exit) self->set_exit_handler([](const caf::exit_msg&) {});
    return {
        [](crash_atom) { throw std::runtime_error("told to"); },
        [this](leave_atom) { self->quit(); },
    };
  }

  handle::pointer self;
  bool ignores_exit;
};

/// A tree of scripted children in virtual time.
class supervisor_actor_test : public virtual_time {
 protected:
  // The callbacks of the tree write to members, so it must end before these are destroyed.
  void TearDown() override { kill_owned_actors(); }

  supervised_child child(const std::string& id, bool ignores_exit = false) {
    return actor_child(id, [this, id, ignores_exit](spawn_context& context) {
      ++spawned_;
      if (failing_ == id) throw std::runtime_error("no room");
      handles_[context.path] =
          spawn_worker<actor_base<scripted_child_state>>(context, placement::pool, ignores_exit);
      return handles_[context.path];
    });
  }

  void start(supervisor_plan plan, tree_environment environment = {}) {
    environment.log = [this](const lifecycle_event& event) {
      log_.push_back(std::string(to_string(event.type)) + " " + event.path);
      events_.push_back(event);
    };
    top_ = owned(spawn_root(system(), std::move(plan), std::move(environment)));
    settle();
  }

  void crash(const std::string& path) {
    caf::anon_send(handles_.at(path), crash_atom::value);
    settle();
  }

  /// Returns the exit reason of an actor. It is `unknown` until the actor has ended.
  template <class Handle>
  [[nodiscard]] std::shared_ptr<const caf::error> exit_reason_of(const Handle& actor) {
    auto reason = std::make_shared<caf::error>(caf::exit_reason::unknown);
    owned(system().spawn([actor, reason](caf::event_based_actor* self) -> caf::behavior {
      self->monitor(actor);
      self->set_down_handler([reason](const caf::down_msg& message) { *reason = message.reason; });
      return {[](tick_atom) {}};
    }));
    settle();
    return reason;
  }

  [[nodiscard]] tree_snapshot snapshot() {
    return request_now<tree_snapshot>(top_, snapshot_atom::value)->value.value();
  }

  [[nodiscard]] supervision_report report() {
    const auto answer = request_now<supervision_report>(top_, counters_atom::value);
    return answer->value.value();
  }

  [[nodiscard]] tree_entry entry(const std::string& path) {
    for (const auto& child_entry : snapshot().entries) {
      if (child_entry.path == path) return child_entry;
    }
    return {};
  }

  [[nodiscard]] std::vector<std::string> paths() {
    std::vector<std::string> out;
    for (const auto& child_entry : snapshot().entries) out.push_back(child_entry.path);
    return out;
  }

  supervisor top_;
  std::map<std::string, caf::actor> handles_;
  std::string failing_;
  int spawned_ = 0;
  std::vector<std::string> log_;  // kinds and paths of `events_`
  std::vector<lifecycle_event> events_;
};

inline supervisor_plan plan_of(std::vector<supervised_child> children, supervisor_spec rules = {}) {
  return {rules, std::move(children), {}};
}

using texts = std::vector<std::string>;

inline std::string describe(const std::string& path, incarnation_id incarnation,
                            const error& reason) {
  auto text = "'" + path + "' " + std::to_string(incarnation.value);
  return reason ? text + " " + std::string(to_string(reason.code)) + ": " + reason.text : text;
}

template <class Response>
error error_of(const reply_ptr<Response>& response) {
  return response->error ? to_error(*response->error) : error{};
}

/// Adds children that misbehave, a supervisor below the root, and listeners.
class supervisor_protocol : public supervisor_actor_test {
 protected:
  /// The supervisor "stage". `stage_` is its latest incarnation.
  supervised_child stage(std::vector<supervised_child> children, supervisor_spec rules = {}) {
    auto out = supervisor_child("stage", plan_of(std::move(children), rules));
    out.publish = [this](const caf::actor& actor) { stage_ = caf::actor_cast<supervisor>(actor); };
    return out;
  }
  void kill_stage() {
    caf::anon_send_exit(stage_, caf::exit_reason::kill);
    settle();
  }
  /// A child that ignores a stop, and is killed after 5 s.
  supervised_child stubborn(const std::string& id) { return child(id, true); }
  /// A child whose starts fail, with pauses of about a second, until `failing_` is cleared.
  supervised_child failing(const std::string& id) {
    failing_ = id;
    auto out = child(id);
    out.spec.restart_backoff.base = 1s;
    return out;
  }
  reply_ptr<caf::ok_atom> remove(const supervisor& parent, const std::string& id) {
    return request_now<caf::ok_atom>(parent, stop_atom::value, id);
  }

  texts take_events() {
    texts out;
    for (const auto& event : std::exchange(events_, {})) {
      out.push_back(std::string(to_string(event.type)) + " " +
                    describe(event.path, event.incarnation, event.reason));
    }
    return out;
  }

  /// Subscribes an actor to `top_` that writes to `notices_`.
  caf::actor add_listener() {
    auto listener = system().spawn([notices = notices_]() -> caf::behavior {
      return {[notices](const child_up& up) {
                notices->push_back("up " + describe(up.path, up.incarnation, {}));
              },
              [notices](const child_down& down) {
                notices->push_back((down.will_restart ? "down " : "ended ") +
                                   describe(down.path, down.incarnation, down.reason));
              }};
    });
    caf::anon_send(top_, subscribe{caf::actor_cast<child_listener>(listener)});
    settle();
    return listener;
  }

  supervisor stage_;
  std::shared_ptr<texts> notices_ = std::make_shared<texts>();
};

}  // namespace troupe::test
