// state write|read sqlite FILE           stores timers of keys, or waits for them; give it a copy
// state write|read postgresql ADDRESS
// state write|read redis PORT            caches a response, or expects it from the cache
#include <troupe/cluster.hpp>
#include <troupe/redis.hpp>

#include <google/protobuf/wrappers.pb.h>

#include <atomic>
#include <iostream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

using namespace std::chrono_literals;
using namespace std::string_literals;
using text = google::protobuf::BytesValue;

namespace {

constexpr auto patience = 60s;
const auto reminder = "reminder \0\xff,"s;
std::atomic<bool> was_reminded = false;

text text_of(const std::string& value) {
  text message;
  message.set_value(value);
  return message;
}

std::string value_of(const troupe::result<text>& response) {
  if (!response) throw std::runtime_error(response.error().text);
  return response->value();
}

void expect(bool is_true, const std::string& rule) {
  if (!is_true) throw std::runtime_error(rule);
}

template <class Condition>
void expect_soon(Condition condition, const std::string& rule) {
  const auto deadline = std::chrono::steady_clock::now() + patience;
  while (!condition()) {
    expect(std::chrono::steady_clock::now() < deadline, rule);
    std::this_thread::sleep_for(20ms);
  }
}

struct cart {
  text items;

  text operator()(const text& added, troupe::call_context& context) {
    const auto key = troupe::this_key(context);
    if (added.value() == reminder) was_reminded = true;
    if (added.value() == "tea,") {
      key.set_timer("reminder", 15s, text_of(reminder));
      key.set_timer("expiry", 30 * 365 * 24h, text_of("expired,"));
    }
    if (added.value() == "two more timers") try {
        key.set_timer("first", 1h, text());
        key.set_timer("second", 1h, text());
      } catch (const std::length_error&) {
        return text_of("too many");
      }
    items.set_value(items.value() + added.value());
    return items;
  }
  text save() const { return items; }
  void restore(const text& saved) { items = saved; }
};

struct labeller {
  std::string label;
  text operator()(const text& request) const { return text_of(request.value() + label); }
};

void use_timers(bool writes, const troupe::options& settings) {
  troupe::cluster_node node(settings);
  const auto carts = node.add_keyed<cart>("carts", {.recovery = troupe::key_recovery::store, .max_timers = 2});
  const auto add = [&](const std::string& item) { return value_of(carts.for_key("alice").call(text_of(item), patience)); };
  if (writes) return expect(add("tea,") == "tea,", "the key is new");
  expect_soon([] { return was_reminded.load(); }, "a timer that is due fires without a call");
  expect(add("rice") == "tea," + reminder + "rice", "only that timer has fired, and once");
  expect(add("two more timers") == "too many", "the other timer still waits");
}

void use_redis(bool writes, std::uint16_t port, troupe::options settings) {
  settings.cache.redis_port = port;
  settings.cache.redis_timeout = 10s;
  troupe::node node(settings, {troupe::redis_module()});
  const auto labels = node.add_function(
      "labels",
      [writes](const text& request) -> troupe::result<text> {
        if (!writes) return troupe::error{troupe::errc::bad_input, "not cached"};
        return labeller{" of the release"}(request);
      },
      {.cache = {.time_to_live = 1h, .tier = troupe::cache_tier::redis}});
  // No call waits for the connection or for a write, so the writer goes on for a while.
  int remaining = writes ? 50 : 1;
  expect_soon(
      [&] {
        const auto response = labels.call(text_of("tea"), patience);
        return response && response->value() == "tea of the release" && --remaining == 0;
      },
      "Redis has the response");
}

}  // namespace

int main(int count, char** arguments) try {
  const std::vector<std::string> words(arguments, arguments + count);
  if (count != 4) return std::cerr << "usage: see the top of state.cpp\n", 2;
  troupe::options settings;
  settings.log.level = "warn";
  settings.node.name = "shop";
  settings.store.timeout = 30s;
  if (words[2] == "redis") {
    use_redis(words[1] == "write", static_cast<std::uint16_t>(std::stoi(words[3])), settings);
  } else {
    (words[2] == "sqlite" ? settings.store.file : settings.store.postgresql) = words[3];
    use_timers(words[1] == "write", settings);
  }
  std::cout << "done\n";
} catch (const std::exception& problem) {
  return std::cerr << "failed: " << problem.what() << '\n', 1;
}
