// actor-workloads WORKLOAD COUNT: like call-workloads, for sends and for the keys of a plain node.
// `idle_key` prints the bytes that eight times COUNT keys take, with their names and states.
// `ended_actor` prints those that as many spawned actors leave behind.

#include <troupe/actors.hpp>
#include <troupe/module.hpp>
#include <troupe/tracing.hpp>
#include <troupe/validate.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gperftools/malloc_extension_c.h>

#include <latch>
#include <tuple>

#include "bench/calls/counting.hpp"
#include "bench/peers/services.hpp"
#include "bench/savina/troupe_concurrency.hpp"

namespace troupe::bench::peers::services {
namespace {

struct token {
  int hops_left;
  std::latch* running;
};

/// A member of a ring. The count of a send includes its delivery and this handler.
struct relay {
  using requests = one_of<actor_ref<relay>, token>;

  actor_ref<relay> next;

  void operator()(const actor_ref<relay>& successor) { next = successor; }
  void operator()(const token& message) const {
    if (message.hops_left == 0) return message.running->count_down();
    if (const error problem = next.send(token{message.hops_left - 1, message.running}))
      fail(problem.text);
  }
};

/// A member of a ring that finds the next one by name for each send. Each message changes its state.
template <bool Saves>
struct named_relay {
  std::string next;
  std::int64_t hops = 0;

  void operator()(const token& message, call_context& context) {
    ++hops;
    if (message.hops_left == 0) return message.running->count_down();
    const token passed{message.hops_left - 1, message.running};
    if (const error problem = this_service<named_relay>(context).for_key(next).send(passed))
      fail(problem.text);
  }
  [[nodiscard]] google::protobuf::Int64Value save() const
    requires Saves
  {
    google::protobuf::Int64Value saved;
    saved.set_value(hops);
    return saved;
  }
  void restore(const google::protobuf::Int64Value& saved)
    requires Saves
  {
    hops = saved.value();
  }
};

static_assert(keyed_worker<named_relay<true>> && !keyed_worker<named_relay<false>>);

// Each token has its own ring, so that no message shares the cost of waking its receiver with another.
template <class Relay>
void pass_tokens(const std::vector<actor_ref<Relay>>& rings, int hops) {
  std::latch running(client_count);
  for (const actor_ref<Relay>& ring : rings) {
    if (const error problem = ring.send(token{hops - 1, &running})) fail(problem.text);
  }
  running.wait();
}

template <class Relay>
[[noreturn]] void count_sends(const std::vector<actor_ref<Relay>>& rings, int count) {
  count_calls([&](int hops) { pass_tokens(rings, hops); }, count);
}

std::vector<actor_ref<relay>> close_rings(
    const std::function<actor_ref<relay>(const std::string&)>& make_relay) {
  std::vector<actor_ref<relay>> rings;
  for (int index = 0; index < client_count; ++index) {
    const actor_ref<relay> first = make_relay("first" + std::to_string(index));
    const actor_ref<relay> second = make_relay("second" + std::to_string(index));
    if (!first.call(second, request_timeout) || !second.call(first, request_timeout))
      fail("a ring is not closed");
    rings.push_back(first);
  }
  return rings;
}

std::vector<actor_ref<relay>> rings_of_services(node& host) {
  return close_rings([&](const std::string& member) { return host.add<relay>(member); });
}

std::vector<actor_ref<relay>> rings_of_keys(node& host, const service_options& settings = {}) {
  const auto relays = host.add_keyed<relay>("relays", {.service = settings});
  return close_rings([&](const std::string& member) { return relays.for_key(member); });
}

std::vector<actor_ref<relay>> rings_of_two_classes(node& host) {
  const auto first = host.add_keyed<relay>("first");
  const auto second = host.add_keyed<relay>("second");
  return close_rings([&](const std::string& member) {
    return (member.starts_with("first") ? first : second).for_key(member);
  });
}

template <class Relay>
std::vector<actor_ref<Relay>> rings_of_names(node& host) {
  const auto relays = host.add_keyed<Relay>("relays", {}, [](const std::string& key) {
    return Relay{.next =
                     (key.starts_with("first") ? "second" : "first") + key.substr(key.size() - 1)};
  });
  std::vector<actor_ref<Relay>> rings(client_count);
  for (std::size_t index = 0; index < rings.size(); ++index)
    rings[index] = relays.for_key("first" + std::to_string(index));
  return rings;
}

interceptor_definition token_validator(int max_hops) {
  const auto hops_of = [](const relay::requests& request) {
    const token* message = std::get_if<token>(&request.value);
    return message != nullptr ? message->hops_left : 0;
  };
  return validate::rules<relay::requests>()
      .request(hops_of, validate::number_bounds("hops", 0, max_hops))
      .rejecting();
}

[[noreturn]] void count_traced_sends(const options& settings, int count) {
  node host(settings, {tracing_module()});
  const std::vector<actor_ref<relay>> rings = rings_of_keys(host);
  // All hops of a token are one trace, and a quiet node keeps its few traces. After these short ones it samples as under load.
  for (int round = 0; round < 500; ++round) pass_tokens(rings, 1);
  const auto pass_and_collect = [&](int hops) {
    pass_tokens(rings, hops);
    // A query collects the spans, so that their cost counts whether or not the timer of the collector is due.
    std::ignore = host.find_module<tracing_handle>().show({1, 1});
  };
  count_calls(pass_and_collect, count);
}

/// A key that awaits one call after another to a key of its own.
struct awaiting_key {
  actor_ref<server> target;

  task<bool> operator()(const int& count) const {
    for (std::int64_t number = 0; number < count; ++number) {
      const result<std::int64_t> response = co_await target.call(number);
      if (!response) fail(response.error().text);
      if (*response != number + 1) fail("a key has the wrong response");
    }
    co_return true;
  }
};

[[noreturn]] void count_calls_between_keys(node& host, int count) {
  const auto servers = host.add_keyed<server>("servers");
  const auto keys = host.add_keyed<awaiting_key>("callers", {}, [servers](const std::string& key) {
    return awaiting_key{servers.for_key(key)};
  });
  std::vector<count_service> callers;
  callers.reserve(client_count);
  for (int index = 0; index < client_count; ++index)
    callers.push_back(keys.for_key(std::to_string(index)).as_service());
  count_calls([&](int calls) { await_calls(callers, calls); }, count);
}

/// Gets one send for each hop of a token.
struct sink {
  void operator()(const token& message) const {
    if (message.hops_left == 0) message.running->count_down();
  }
};

/// Sends as many messages as its token has hops, in one handler.
struct burst_sender {
  actor_ref<sink> target;

  void operator()(const token& first) const {
    for (int left = first.hops_left; left >= 0; --left) {
      if (const error problem = target.send(token{left, first.running})) fail(problem.text);
    }
  }
};

struct waiting_sender {
  actor_ref<sink> target;

  task<success> operator()(const token& first) const {
    for (int left = first.hops_left; left >= 0; --left) {
      const result<success> sent = co_await target.send_when_ready(token{left, first.running});
      if (!sent) fail(sent.error().text);
    }
    co_return success{};
  }
};

template <class Sender>
std::vector<actor_ref<Sender>> senders_with_sinks(node& host) {
  const auto sinks = host.add_spawned<sink>("sinks");
  const auto senders = host.add_spawned<Sender>("senders");
  std::vector<actor_ref<Sender>> all(client_count);
  std::ranges::generate(all, [&] { return senders.spawn(sinks.spawn()); });
  return all;
}

[[noreturn]] void count_outside_sends(node& host, int count) {
  const auto sinks = host.add_spawned<sink>("sinks");
  std::vector<actor_ref<sink>> all(client_count);
  std::ranges::generate(all, [&] { return sinks.spawn(); });
  const auto send_all = [&](int sends) {
    std::latch running(client_count);
    for (int left = sends - 1; left >= 0; --left) {
      for (const actor_ref<sink>& target : all) {
        if (const error problem = target.send(token{left, &running})) fail(problem.text);
      }
    }
    running.wait();
  };
  count_calls(send_all, count);
}

/// Ends at its first message, and passes the token on to a new actor.
struct mayfly {
  const keyed_service<mayfly>* all = nullptr;

  void operator()(const token& message, call_context& context) const {
    this_key(context).erase();
    if (message.hops_left == 0) return message.running->count_down();
    if (const error problem = all->spawn(all).send(token{message.hops_left - 1, message.running}))
      fail(problem.text);
  }
};

void pass_to_new_actors(const keyed_service<mayfly>& all, int hops) {
  std::vector<actor_ref<mayfly>> first(client_count);
  std::ranges::generate(first, [&] { return all.spawn(&all); });
  pass_tokens(first, hops);
}

// Savina's program has another number of series than there are clients.
[[noreturn]] void count_terms(node& host, int count) {
  savina::keys::arena programs(host);
  const auto run = [&](int terms) {
    savina::keys::logistic_map(
        programs, static_cast<savina::number>(terms * client_count) / savina::series_count);
    std::ignore = programs.wait();
  };
  count_calls(run, count);
}

struct name_list {
  std::vector<std::string> names;

  std::size_t operator()(const std::size_t& size) {
    names.resize(size);
    return names.size();
  }
};

/// It finds its key by name for each call.
struct list_caller {
  keyed_service<name_list> lists;
  int first_key;
  int keys;
  std::size_t size;

  task<bool> operator()(const int& count) const {
    for (int number = 0; number < count; ++number) {
      const auto target = lists.for_key(std::to_string(first_key + number * key_stride % keys));
      const result<std::size_t> response = co_await target.call(size).within(request_timeout);
      if (!response) fail(response.error().text);
      if (*response != size) fail("a key has the wrong size");
    }
    co_return true;
  }
};

[[noreturn]] void count_key_calls(node& host, int keys_of_caller, std::size_t size, int count) {
  const auto lists = host.add_keyed<name_list>("lists");
  std::vector<count_service> callers;
  for (int index = 0; index < client_count; ++index) {
    const list_caller caller{
        .lists = lists, .first_key = index * keys_of_caller, .keys = keys_of_caller, .size = size};
    callers.push_back(add_copy(host, "caller" + std::to_string(index), caller));
  }
  await_calls(callers, keys_of_caller);
  count_calls([&](int calls) { await_calls(callers, calls); }, count);
}

std::size_t allocated_bytes() {
  std::size_t bytes = 0;
  MallocExtension_GetNumericProperty("generic.current_allocated_bytes", &bytes);
  if (bytes == 0) fail("the allocator does not count");
  return bytes;
}

void print_bytes_of_keys(node& host, int keys) {
  const auto counters = host.add_keyed<counter>("counters");
  const std::size_t before = allocated_bytes();
  for (int key = 0; key < keys; ++key) {
    const auto response = counters.for_key(std::to_string(key)).call(0, std::chrono::minutes(1));
    if (!response) fail(response.error().text);
  }
  std::printf("%zu\n", allocated_bytes() - before);
}

void print_bytes_of_ended_actors(const keyed_service<mayfly>& all, int hops) {
  pass_to_new_actors(all, 1000);
  const std::size_t before = allocated_bytes();
  pass_to_new_actors(all, hops);
  std::printf("%zu\n", std::max(allocated_bytes(), before) - before);
}

options settings_for(std::string_view name) {
  options settings;
  settings.log.level = "off";
  if (name == "send_all_traced") settings.of<tracing_settings>().sampler = "all";
  return settings;
}

/// Returns if the workload is no send.
void run_sends(node& host, std::string_view name, int count) {
  if (name == "send") count_sends(rings_of_services(host), count);
  if (name == "send_to_key") count_sends(rings_of_keys(host), count);
  if (name == "send_between_classes") count_sends(rings_of_two_classes(host), count);
  if (name == "send_validated")
    count_sends(rings_of_keys(host, {.interceptors = {token_validator(count)}}), count);
  if (name == "send_with_objective")
    count_sends(rings_of_keys(host, {.objective = {.latency = std::chrono::milliseconds(100)}}),
                count);
  if (name == "send_by_name") count_sends(rings_of_names<named_relay<false>>(host), count);
  if (name == "send_with_save") count_sends(rings_of_names<named_relay<true>>(host), count);
  if (name == "send_in_burst") count_sends(senders_with_sinks<burst_sender>(host), count);
  if (name == "send_when_ready") count_sends(senders_with_sinks<waiting_sender>(host), count);
  if (name == "send_from_outside") count_outside_sends(host, count);
}

void run(std::string_view name, int count) {
  options settings = settings_for(name);
  if (name == "send_traced" || name == "send_all_traced") count_traced_sends(settings, count);
  node host(settings);
  run_sends(host, name, count);
  if (name == "logistic_term") count_terms(host, count);
  if (name == "key_to_key") count_calls_between_keys(host, count);
  if (name == "local_key") count_key_calls(host, 1000, 0, count);
  if (name == "large_key") count_key_calls(host, 10, 10'000, count);
  if (name == "ended_actor")
    return print_bytes_of_ended_actors(host.add_spawned<mayfly>("mayflies"), count);
  if (name == "spawn") {
    const keyed_service<mayfly> all = host.add_spawned<mayfly>("mayflies");
    count_calls([&](int hops) { pass_to_new_actors(all, hops); }, count);
  }
  if (name != "idle_key") fail("there is no such workload");
  print_bytes_of_keys(host, count * client_count);
}

}  // namespace
}  // namespace troupe::bench::peers::services

int main(int argc, char** argv) try {
  if (argc != 3) troupe::bench::peers::fail("arguments: WORKLOAD COUNT");
  troupe::bench::peers::services::run(argv[1], std::stoi(argv[2]));
} catch (const std::exception& problem) {
  troupe::bench::peers::fail(problem.what());
}
