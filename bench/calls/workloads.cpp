// call-workloads WORKLOAD COUNT: each of eight callers makes COUNT calls, with default options and one scheduler thread.
// `remote` makes as many with 64 callers, and `pipeline` passes as many items.
// Callgrind counts from the end of a warm-up. See instructions.py.

#include <troupe/actors.hpp>
#include <troupe/cluster.hpp>
#include <troupe/module.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/rollouts.hpp>
#include <troupe/store.hpp>
#include <troupe/tracing.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <unistd.h>
#include <valgrind/callgrind.h>

#include <latch>
#include <span>

#include "bench/calls/counting.hpp"
#include "bench/order.pb.h"
#include "bench/peers/services.hpp"

namespace troupe::bench::peers::services {
namespace {

using count_message = google::protobuf::Int64Value;
using json_bench::Order;

constexpr int keys_of_caller = 1000;
constexpr int open_remote_calls = 64;

struct awaiting_caller {
  number_service target;

  task<bool> operator()(const int& count) const {
    for (int number = 0; number < count; ++number) {
      const result<std::int64_t> response = co_await target.call(number).within(request_timeout);
      if (!response) fail(response.error().text);
    }
    co_return true;
  }
};

struct key_counter {
  count_message count;

  count_message operator()(const count_message& /*request*/) {
    count.set_value(count.value() + 1);
    return count;
  }
  [[nodiscard]] count_message save() const { return count; }
  void restore(const count_message& saved) { count = saved; }
};

struct key_caller {
  cluster_service<count_message, count_message> counters;
  std::int64_t first_key;
  std::int64_t number = 0;

  task<bool> operator()(const int& count) {
    count_message request;
    for (const std::int64_t end = number + count; number < end; ++number) {
      request.set_value(number);
      const auto target =
          counters.for_key(std::to_string(first_key + number * key_stride % keys_of_caller));
      const result<count_message> response = co_await target.call(request).within(request_timeout);
      if (!response) fail(response.error().text);
      if (response->value() != number / keys_of_caller + 1) fail("a key has the wrong count");
    }
    co_return true;
  }
};

struct number_source final : pipeline_source<std::int64_t> {
  explicit number_source(std::int64_t count) : items_left(count) {}
  void read(source_output<std::int64_t>& output) override {
    while (output.credit() > 0 && items_left > 0) output.push(items_left--);
    if (items_left == 0) output.end();
  }

  std::int64_t items_left;
};

template <class Message>
struct callback_caller {
  service<Message, Message> target;
  Message request;
  int calls_left;
  std::latch* running;

  void send() {
    if (calls_left-- == 0) return running->count_down();
    target.call(request, request_timeout, [this](const result<Message>& response) {
      if (!response) fail(response.error().text);
      send();
    });
  }
};

template <class Message>
void call_with_callbacks(const service<Message, Message>& target, const Message& request, int count,
                         int open_calls = client_count) {
  std::latch running(open_calls);
  std::vector<callback_caller<Message>> callers(
      static_cast<std::size_t>(open_calls),
      {target, request, count * client_count / open_calls, &running});
  for (callback_caller<Message>& caller : callers) caller.send();
  running.wait();
}

std::function<void(int)> prepare(node& host, std::string_view name) {
  number_service target = host.add<server>("server");
  const std::stop_source cancellation;
  if (name == "cancellable") target = target.with_attributes({.cancel = cancellation.get_token()});
  if (name == "traced_canary") {
    host.add_version<server>("server", "2.0");
    auto& rollouts = host.find_module<rollouts_handle>();
    if (const error problem = rollouts.start("server", {"2.0"}, {.steps = {{10}}, .holds = true}))
      fail(problem.text);
  }
  if (name == "call" || name == "cancellable" || name == "traced_canary")
    return
        [target, cancellation](int count) { call_with_callbacks(target, std::int64_t{1}, count); };
  if (name != "await" && name != "chain" && name != "fan_out") fail("there is no such workload");
  std::vector<count_service> callers;
  for (int index = 0; index < client_count; ++index) {
    const std::string caller = "caller" + std::to_string(index);
    if (name != "await") target = (name == "chain" ? add_chain : add_fan)(host, caller);
    callers.push_back(add_copy(host, caller, awaiting_caller{target}));
  }
  return [callers](int count) { await_calls(callers, count); };
}

[[noreturn]] void count_key_calls(const options& settings, int count) {
  cluster_node host(settings);
  const auto counters = host.add_keyed<key_counter>("counters");
  std::vector<count_service> callers;
  for (std::int64_t index = 0; index < client_count; ++index) {
    const std::string caller = "caller" + std::to_string(index);
    callers.push_back(add_copy(host, caller, key_caller{counters, index * keys_of_caller}));
  }
  await_calls(callers, keys_of_caller);
  count_calls([&](int calls) { await_calls(callers, calls); }, count);
}

/// One of two entities with `save` that send a number of hops to each other.
struct member_relay {
  service<count_message, success> other;
  std::latch* const* running;
  count_message hops = {};

  void operator()(const count_message& left) {
    hops.set_value(hops.value() + 1);
    if (left.value() == 0) return (*running)->count_down();
    count_message next;
    next.set_value(left.value() - 1);
    if (const error problem = other.send(std::move(next))) fail(problem.text);
  }
  [[nodiscard]] count_message save() const { return hops; }
  void restore(const count_message& saved) { hops = saved; }
};

/// Like `member_relay`, but its hops only read the state that an earlier message has set.
struct reading_relay {
  using requests = one_of<google::protobuf::StringValue, google::protobuf::BoolValue, count_message,
                          google::protobuf::Int32Value, google::protobuf::DoubleValue>;

  void operator()(const count_message& left) const {
    if (left.value() == 0) return (*running)->count_down();
    count_message next;
    next.set_value(left.value() - state.value());
    if (const error problem = other.send(std::move(next))) fail(problem.text);
  }
  void operator()(const google::protobuf::BoolValue& /*start*/) { state.set_value(1); }
  void operator()(const google::protobuf::StringValue& /*unused*/) {}
  void operator()(const google::protobuf::Int32Value& /*unused*/) {}
  void operator()(const google::protobuf::DoubleValue& /*unused*/) {}
  [[nodiscard]] count_message save() const { return state; }
  void restore(const count_message& saved) { state = saved; }

  actor_ref<reading_relay> other;
  std::latch* const* running;
  count_message state = {};
};

template <class Relay>
[[noreturn]] void count_sends_on_member(const options& settings, int count) {
  cluster_node host(settings);
  std::latch* running = nullptr;
  decltype(host.add_keyed<Relay>("relays")) relays;
  relays = host.add_keyed<Relay>("relays", {}, [&](const std::string& key) {
    return Relay{relays.for_key(std::to_string(std::stoi(key) ^ 1)), &running};
  });
  if constexpr (std::same_as<Relay, reading_relay>) {
    for (int key = 0; key < 2 * client_count; ++key) {
      if (!relays.for_key(std::to_string(key)).call(google::protobuf::BoolValue(), request_timeout))
        fail("a relay has not begun");
    }
  }
  const auto pass_tokens = [&](int hops) {
    std::latch tokens(client_count);
    running = &tokens;
    count_message first;
    first.set_value(hops - 1);
    for (int ring = 0; ring < client_count; ++ring) {
      if (const error problem = relays.for_key(std::to_string(2 * ring)).send(first))
        fail(problem.text);
    }
    tokens.wait();
  };
  count_calls(pass_tokens, count);
}

/// An entity with `save` that awaits one call after another to a counter of its own.
struct member_caller {
  service<count_message, count_message> counter;
  count_message calls = {};

  task<count_message> operator()(const count_message& count) {
    for (std::int64_t number = 0; number < count.value(); ++number) {
      const result<count_message> response = co_await counter.call(count).within(request_timeout);
      if (!response) fail(response.error().text);
      calls.set_value(calls.value() + 1);
      if (response->value() != calls.value()) fail("a key has the wrong count");
    }
    co_return calls;
  }
  [[nodiscard]] count_message save() const { return calls; }
  void restore(const count_message& saved) { calls = saved; }
};

[[noreturn]] void count_calls_on_member(const options& settings, int count) {
  cluster_node host(settings);
  const auto counters = host.add_keyed<key_counter>("counters");
  const auto callers = host.add_keyed<member_caller>(
      "callers", {}, [&](const std::string& key) { return member_caller{counters.for_key(key)}; });
  const auto call_all = [&](int calls) {
    count_message request;
    request.set_value(calls);
    std::latch running(client_count);
    for (int index = 0; index < client_count; ++index) {
      callers.for_key(std::to_string(index))
          .call(request, std::chrono::minutes(1), [&](const result<count_message>& response) {
            if (!response) fail(response.error().text);
            running.count_down();
          });
    }
    running.wait();
  };
  count_calls(call_all, count);
}

// Both nodes are in this process, and linked by TCP.
[[noreturn]] void count_remote_calls(options settings, int count) {
  settings.cluster.listen = "127.0.0.1:0";
  cluster_node provider(settings);
  provider.add_function("echo", [](const Order& order) { return order; });
  settings.cluster.join = provider.view().address;
  const cluster_node caller(settings);
  const auto echo = caller.service<Order, Order>("echo");
  Order order;
  order.set_item("Earl Grey, loose");
  order.set_count(12);
  order.set_price(19.95);
  order.set_customer("adalove@example.org");
  if (const auto response = echo.call(order, std::chrono::minutes(1)); !response)
    fail(response.error().text);
  count_calls([&](int calls) { call_with_callbacks(echo, order, calls, open_remote_calls); },
              count);
}

// It counts in the middle of the stream, where as many items are under way at the end as at the beginning.
[[noreturn]] void count_items(const options& settings, std::int64_t items) {
  node host(settings);
  pipeline_stages<std::int64_t> stages;
  for (const char* name : {"a", "b", "c"}) stages = stages.then(name, host.add<server>(name));
  const source_of<std::int64_t> source{
      [items](pipeline_context&) { return std::make_unique<number_source>(2 * items); }};
  std::int64_t written = -items / 2;
  const auto write = [&](const std::int64_t&) {
    if (++written == 0) CALLGRIND_ZERO_STATS;
    if (written == items) std::_Exit(0);
  };
  CALLGRIND_START_INSTRUMENTATION;
  add_pipeline(host, "numbers", source, stages, sink_function<std::int64_t>(write));
  for (;;) ::pause();
}

[[noreturn]] void run(std::string_view name, int count) {
  options settings;
  settings.log.level = "off";
  settings.node.scheduler_threads = 1;
  settings.store.file = "store.sqlite";
  if (name == "key") count_key_calls(settings, count);
  if (name == "send_on_member") count_sends_on_member<member_relay>(settings, count);
  if (name == "read_on_member") count_sends_on_member<reading_relay>(settings, count);
  if (name == "call_on_member") count_calls_on_member(settings, count);
  if (name == "remote") count_remote_calls(settings, count);
  if (name == "pipeline") count_items(settings, std::int64_t{count} * client_count);
  std::vector<module_definition> modules;
  if (name == "traced_canary") modules = {tracing_module(), rollouts_module(), store_module()};
  node host(settings, modules);
  count_calls(prepare(host, name), count);
}

}  // namespace
}  // namespace troupe::bench::peers::services

int main(int argc, char** argv) try {
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  if (argc != 3) troupe::bench::peers::fail("arguments: WORKLOAD COUNT");
  troupe::bench::peers::services::run(arguments[1], std::stoi(arguments[2]));
} catch (const std::exception& problem) {
  troupe::bench::peers::fail(problem.what());
}
