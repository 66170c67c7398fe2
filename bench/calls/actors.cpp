// actor-workloads WORKLOAD COUNT: like call-workloads, for sends and for the keys of a plain node.
// `idle_key` prints the bytes that eight times COUNT keys take, with their names and states.

#include <troupe/actors.hpp>

#include <gperftools/malloc_extension_c.h>

#include <latch>

#include "bench/calls/counting.hpp"
#include "bench/peers/services.hpp"

namespace troupe::bench::peers::services {
namespace {

/// A member of a ring. The count of a send includes its delivery and this handler.
struct relay {
  struct token {
    int hops_left;
    std::latch* running;
  };
  using requests = one_of<actor_ref<relay>, token>;

  actor_ref<relay> next;

  void operator()(const actor_ref<relay>& successor) { next = successor; }
  void operator()(const token& message) const {
    if (message.hops_left == 0) return message.running->count_down();
    if (const error problem = next.send(token{message.hops_left - 1, message.running}))
      fail(problem.text);
  }
};

// Each token has its own ring, so that no message shares the cost of waking its receiver with another.
[[noreturn]] void count_sends(const std::function<actor_ref<relay>(const std::string&)>& make_relay,
                              int count) {
  std::vector<actor_ref<relay>> rings;
  for (int index = 0; index < client_count; ++index) {
    const actor_ref<relay> first = make_relay("first" + std::to_string(index));
    const actor_ref<relay> second = make_relay("second" + std::to_string(index));
    if (!first.call(second, request_timeout) || !second.call(first, request_timeout))
      fail("a ring is not closed");
    rings.push_back(first);
  }
  const auto pass_tokens = [&](int hops) {
    std::latch running(client_count);
    for (const actor_ref<relay>& ring : rings) ring.send(relay::token{hops - 1, &running});
    running.wait();
  };
  count_calls(pass_tokens, count);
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

void run(std::string_view name, int count) {
  options settings;
  settings.log.level = "off";
  node host(settings);
  if (name == "send")
    count_sends([&](const std::string& member) { return host.add<relay>(member); }, count);
  if (name == "send_to_key") {
    const auto relays = host.add_keyed<relay>("relays");
    count_sends([&](const std::string& member) { return relays.for_key(member); }, count);
  }
  if (name == "local_key") count_key_calls(host, 1000, 0, count);
  if (name == "large_key") count_key_calls(host, 10, 10'000, count);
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
