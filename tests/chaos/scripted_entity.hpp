#pragma once

// An entity with `save` whose handlers are given by the test, in each place where an entity can live.

#include <troupe/actors.hpp>
#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace troupe::test::scripted {

using namespace std::chrono_literals;
using number = google::protobuf::Int32Value;
using command = google::protobuf::StringValue;
using awaited_command = google::protobuf::BytesValue;
using query = google::protobuf::BoolValue;

template <class Message, class Value>
Message with_value(const Value& value) {
  Message message;
  message.set_value(value);
  return message;
}

/// What the actors of one test have seen.
struct journal {
  std::vector<int> received;
  std::vector<std::string> events;
  int children = 0;  // that are alive
};

struct listener {
  using requests = one_of<number, actor_down>;

  void operator()(const number& message) const { seen->received.push_back(message.value()); }
  void operator()(const actor_down& /*down*/) const { seen->events.emplace_back("down"); }

  journal* seen = nullptr;
};

struct child {
  using requests = one_of<number>;

  void operator()(const actor_start& /*start*/, call_context& /*context*/) const {
    ++seen->children;
  }
  void operator()(const actor_end& /*end*/, call_context& /*context*/) const { --seen->children; }
  void operator()(const number& /*message*/) const {}

  journal* seen = nullptr;
};

struct account_state {
  int balance = 0;
  int unsaved = 0;
};

struct script {
  std::function<error(account_state&, const std::string&, call_context&)> at_once;
  std::function<task<success>(account_state&, call_context&)> awaited;
  std::function<task<success>(account_state&, const actor_start&, call_context&)> start;
};

template <bool HasHook>
struct account {
  using requests = one_of<command, awaited_command, query, actor_down>;

  task<success> operator()(const actor_start& start, call_context& context)
    requires HasHook
  {
    co_return co_await code->start(state, start, context);
  }
  result<number> operator()(const command& request, call_context& context) {
    if (error problem = code->at_once(state, request.value(), context)) return problem;
    return with_value<number>(state.balance);
  }
  task<success> operator()(const awaited_command& /*request*/, call_context& context) {
    co_return co_await code->awaited(state, context);
  }
  number operator()(const query& request) const {
    return with_value<number>(request.value() ? state.unsaved : state.balance);
  }
  void operator()(const actor_down& /*down*/) { ++state.balance; }

  [[nodiscard]] number save() const { return with_value<number>(state.balance); }
  void restore(const number& saved) { state.balance = saved.value(); }

  const script* code = nullptr;
  account_state state = {};
};

enum class home : std::uint8_t { node, cluster, store, pipelined };

template <bool HasHook>
class scripted_test : public testing::TestWithParam<home> {
 protected:
  using entity = actor_ref<account<HasHook>>;

  void start(std::size_t nodes = 1, int first_balance = 0, keyed_options options = {}) {
    if (is_stored()) options.recovery = key_recovery::store;
    if (GetParam() == home::pipelined) options.pipelined_commits = true;
    const auto make = [this, first_balance](const std::string& /*key*/) {
      return account<HasHook>{&code_, {.balance = make_balance_ ? make_balance_() : first_balance}};
    };
    cluster_.emplace(world_, nodes, [=, this](group& node, cluster_handle& members) {
      node.add_keyed<listener>("listeners", {},
                               [this](const std::string& /*key*/) { return listener{&seen_}; });
      node.add_spawned<child>("children");
      if (GetParam() == home::node) {
        local_ = node.add_keyed<account<HasHook>>("accounts", options, make);
      } else {
        members.add_keyed<account<HasHook>>("accounts", options, make);
      }
    });
    wait(2s);
  }
  [[nodiscard]] static bool is_stored() { return GetParam() >= home::store; }
  void wait(duration time) {
    cluster_.value().handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }
  entity key(const std::string& name = "ann") {
    if (GetParam() == home::node) return local_.for_key(name);
    return cluster_.value().template keys_of<account<HasHook>>("n1", "accounts").for_key(name);
  }
  static result<number> order(const entity& target, const std::string& text = {}) {
    return target.call(with_value<command>(text), 10s);
  }
  int balance(const std::string& name = "ann") { return key(name).call(query(), 10s)->value(); }
  int unsaved() { return key().call(with_value<query>(true), 10s)->value(); }
  static actor_ref<listener> listener_of(const call_context& context) {
    return keys_of<listener>(context, "listeners").for_key("only");
  }
  actor_ref<child> spawn_child(const call_context& context) {
    return keys_of<child>(context, "children").spawn(context, &seen_);
  }

  journal seen_;
  script code_;
  std::function<int()> make_balance_;
  keyed_service<account<HasHook>> local_;
  simulation world_{{.records_traces = false}};
  std::optional<cluster_simulation> cluster_;
};

inline std::string name_of(const testing::TestParamInfo<home>& info) {
  return std::vector{"node", "cluster", "store", "pipelined"}[static_cast<std::size_t>(info.param)];
}
inline const auto all_homes =
    testing::Values(home::node, home::cluster, home::store, home::pipelined);

}  // namespace troupe::test::scripted
