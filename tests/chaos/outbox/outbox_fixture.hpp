#pragma once

#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include "tests/support/without_general_rules.hpp"

namespace troupe::outbox_tests {

struct note {
  std::string text;

  [[nodiscard]] google::protobuf::BytesValue to_proto() const {
    google::protobuf::BytesValue message;
    message.set_value(text);
    return message;
  }
  static note from_proto(const google::protobuf::BytesValue& message) { return {message.value()}; }
};

/// Appends each request to its state.
struct diary {
  note state;

  note operator()(const note& entry) { return {state.text += entry.text}; }
  [[nodiscard]] note save() const { return state; }
  void restore(const note& saved) { state = saved; }
};

/// A key that does what the test says.
struct scripted_key {
  using script = std::function<error(const note&, const key_context&)>;
  script run;

  result<note> operator()(const note& request, call_context& context) const {
    if (error problem = run(request, this_key(context))) return problem;
    return note{"ok"};
  }
  [[nodiscard]] static note save() { return {"used"}; }
  static void restore(const note& /*saved*/) {}
};

inline void add_scripted_keys(cluster_handle& members, std::uint32_t max_outbox,
                              const scripted_key::script& run) {
  members.add_keyed<scripted_key>("senders",
                                  {.recovery = key_recovery::store, .max_outbox = max_outbox},
                                  [run](const std::string& /*key*/) { return scripted_key{run}; });
}

class outbox_fixture : public testing::Test {
 protected:
  void start(std::size_t nodes, const cluster_simulation::installer& install,
             const simulation_options& options = {}) {
    cluster_.emplace(world_.emplace(without_general_rules(options)), nodes, install);
    wait(std::chrono::seconds(2));
  }
  void TearDown() override { world_.reset(); }

  /// Returns the response, or the code of the error.
  std::string ask(const std::string& name, const std::string& key, const std::string& text = {}) {
    const auto response =
        cluster_->service<note, note>("n1", name, key).call({text}, std::chrono::minutes(1));
    return response ? response->text : std::string(to_string(response.error().code));
  }
  void wait(duration time) {
    cluster_->handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }
  /// Plays the faults, and then calls `check` while the nodes still run.
  void play(duration time, const std::function<void()>& check) {
    world_->require("the check ends", [&] { return check(), true; });
    const simulation_report report = world_->run(time);
    EXPECT_TRUE(report.passed()) << report;
  }

  std::optional<simulation> world_;
  std::optional<cluster_simulation> cluster_;
};

}  // namespace troupe::outbox_tests
