#pragma once

#include <troupe/ids.hpp>
#include <troupe/module/actor_base.hpp>
#include <troupe/module/caf.hpp>

#include <gtest/gtest.h>
#include <caf/scheduler/test_coordinator.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace troupe::test {

/// The response to a request. It is empty while the request is open.
template <class Answer>
struct reply {
  std::optional<Answer> value;
  std::optional<caf::error> error;
  int answer_count = 0;

  [[nodiscard]] bool open() const { return answer_count == 0; }
  /// The code of the error. `errc::none` if there is a value or no response yet.
  [[nodiscard]] errc code() const { return error ? code_of(*error) : errc::none; }
};

template <class Answer>
using reply_ptr = std::shared_ptr<reply<Answer>>;

/// A fixture with an actor system on CAF's test scheduler. It has one thread, and time passes only
/// when the test says so. Exceptions end their actor, as in production.
class virtual_time : public ::testing::Test {
 protected:
  virtual_time() : system_(configured(config_)) {}

  ~virtual_time() override { kill_owned_actors(); }

  /// A fixture whose actors use its members calls this in `TearDown`, while those still exist.
  void kill_owned_actors() {
    scheduler().clock().cancel_all();
    for (const auto& actor : owned_actors_) caf::anon_send_exit(actor, caf::exit_reason::kill);
    settle();
  }

  [[nodiscard]] caf::actor_system& system() { return system_; }

  [[nodiscard]] caf::scheduler::test_coordinator& scheduler() {
    return dynamic_cast<caf::scheduler::test_coordinator&>(system_.scheduler());
  }

  [[nodiscard]] time_point now() { return scheduler().clock().now(); }

  /// Handles all messages, including those that are sent meanwhile. No time passes.
  void settle() {
    while (scheduler().try_run_once()) {
    }
  }

  /// Lets time pass. Every timer fires at its own time.
  void advance(duration step) {
    settle();
    auto& clock = scheduler().clock();
    const auto end = clock.now() + step;
    while (!clock.schedule().empty() && clock.schedule().begin()->first <= end) {
      clock.trigger_timeout();
      settle();
    }
    clock.current_time = end;
  }

  /// Sends a request. Nothing is handled before the next call of `settle` or `advance`.
  template <class Answer, class Handle, class... Args>
  reply_ptr<Answer> send_request(const Handle& receiver, Args... args) {
    auto out = std::make_shared<reply<Answer>>();
    system_.spawn([=](caf::event_based_actor* self) {
      self->request(receiver, caf::infinite, args...)
          .then(
              [out](const Answer& answer) {
                out->value = answer;
                ++out->answer_count;
              },
              [out](const caf::error& error) {
                out->error = error;
                ++out->answer_count;
              });
    });
    return out;
  }

  /// Sends a request and handles all messages.
  template <class Answer, class Handle, class... Args>
  reply_ptr<Answer> request_now(const Handle& receiver, Args... args) {
    auto out = send_request<Answer>(receiver, std::move(args)...);
    settle();
    return out;
  }

  using resource_counts = std::map<std::string, std::uint64_t>;

  /// Returns what an actor holds on behalf of requests.
  template <class Handle>
  [[nodiscard]] static resource_counts held_counts(const Handle& actor) {
    resource_counts out;
    const auto held = held_by(caf::actor_cast<caf::actor>(actor));
    for (const auto& [name, count] : held.entries()) out[name] += count;
    return out;
  }

  /// Kills the actor at the end of the test, if it is still running then.
  template <class Handle>
  Handle owned(Handle handle) {
    owned_actors_.push_back(caf::actor_cast<caf::actor>(handle));
    return handle;
  }

 private:
  static caf::actor_system_config& configured(caf::actor_system_config& config) {
    config.set("scheduler.policy", caf::atom("testing"));
    register_troupe(config);
    return config;
  }

  caf::actor_system_config config_;
  caf::actor_system system_;
  std::vector<caf::actor> owned_actors_;
};

}  // namespace troupe::test
