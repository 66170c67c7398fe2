// A member for the trials of main.py: cluster_test_node KEY=VALUE...
//
// It runs one service of each kind, and calls them all 100 times a second. It prints what it sees with
// the monotonic time, which all processes of a machine share. It reads the orders `usage` and
// `soak PEER BYTES` from its input, and stops at the end of that.

#include <troupe/cluster.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <malloc.h>
#include <poll.h>
#include <unistd.h>

#include <filesystem>
#include <iostream>
#include <syncstream>
#include <thread>

#include "runtime/config/keys.hpp"
#include "runtime/node/node_core.hpp"

namespace {

using namespace std::chrono_literals;
using number = google::protobuf::UInt64Value;
using bytes = google::protobuf::BytesValue;
using troupe::concat;

void print(const char* kind, const auto&... words) {
  std::osyncstream line(std::cout);
  line << kind << ' ' << std::fixed
       << troupe::in_milliseconds(std::chrono::steady_clock::now().time_since_epoch()) / 1000;
  ((line << ' ' << words), ...) << std::endl;
}

struct counter {
  number count;

  number operator()(const number&) {
    count.set_value(count.value() + 1);
    return count;
  }
  [[nodiscard]] number save() const { return count; }
  void restore(const number& saved) { count = saved; }
};

/// Writes its name for as long as it exists, and once more, without a look at its lease.
class careless_writer {
 public:
  careless_writer(const troupe::lease& held, const std::string& owner)
      : writer_([held, owner](const std::stop_token& stop) {
          while (!stop.stop_requested()) {
            ::poll(nullptr, 0, 50);
            if (held.put("owner", owner).code == troupe::errc::fenced)
              print("fenced", held.fencing());
          }
        }) {}

  number operator()(const number& request) const { return request; }

 private:
  std::jthread writer_;
};

void add_services(troupe::cluster_node& node, const std::string& name) {
  node.add_function("stateless", [](const number& request) { return request; },
                    {.idempotent = true});
  node.add_function(concat({"reverse-", name}), [](bytes request) {
    std::ranges::reverse(*request.mutable_value());
    return request;
  });
  node.add_keyed<counter>("in-memory");
  node.add_keyed<counter>("in-store", {.recovery = troupe::key_recovery::store});
  const auto owner = concat({name, "/", std::to_string(::getpid())});
  node.add_singleton<careless_writer>(
      "singleton", {}, [owner](const troupe::lease& held) { return careless_writer(held, owner); });
}

void add_load(troupe::cluster_node& node) {
  node.every(10ms, "load", [&node, id = 0U]() mutable {
    constexpr std::array services{"stateless", "in-memory", "in-store", "singleton"};
    const auto* service = services[++id % services.size()];
    const auto key = std::to_string(id / services.size() % 8);
    print("call", id, service, key);
    node.service<number, number>(service).for_key(key).call(
        {}, 1s, [call = id](const troupe::result<number>& reply) {
          if (reply) return print("reply", call, "ok", reply->value());
          print("reply", call, to_string(reply.error().code), reply.error().text);
        });
  });
}

void print_views(const std::stop_token& stop, const troupe::cluster_node& node) {
  std::string printed;
  const auto print_change = [&](const troupe::cluster_view& view) {
    const auto text = concat({view.partitioned ? "partitioned " : "whole ",
                              troupe::join(view.members, " ", [](const auto& member) {
                                return concat({member.name, "=", to_string(member.state), "=",
                                               std::to_string(member.incarnation)});
                              })});
    if (std::exchange(printed, text) != text) print("view", text);
    return false;
  };
  while (!stop.stop_requested()) node.wait_until(print_change, 20ms);
}

// Half of the bytes are in messages of up to 4 KiB, and half in ones of up to 4 MiB.
void soak(const troupe::cluster_node& node, const std::string& peer, std::size_t total_bytes) {
  const auto reverse = node.service<bytes, bytes>(concat({"reverse-", peer}));
  std::atomic<std::uint64_t> messages = 0;
  std::atomic<std::uint64_t> errors = 0;
  const auto transfer = [&](std::uint64_t seed, std::size_t max_size, std::size_t quota) {
    troupe::rng random(seed);
    for (std::size_t sent = 0; sent < quota; ++messages) {
      bytes request;
      auto& content = *request.mutable_value();
      content.resize(random.below(max_size + 1));
      for (auto& byte : content) byte = static_cast<char>(random());
      const auto reply = reverse.call(request, 60s);
      if (!reply || reply->value() != std::string(content.rbegin(), content.rend())) ++errors;
      sent += content.size();
    }
  };
  {
    std::vector<std::jthread> senders;
    for (unsigned seed = 0; seed < 8; ++seed)
      senders.emplace_back(transfer, seed, 4U << 10U, total_bytes / 16);
    for (unsigned seed = 8; seed < 10; ++seed)
      senders.emplace_back(transfer, seed, 4U << 20U, total_bytes / 4);
  }
  print("soak", messages.load(), errors.load());
}

void print_usage(troupe::cluster_node& node) {
  const auto heap = mallinfo2();
  print("usage", troupe::detail::core_of(node).tree().system().registry().running(),
        std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {}),
        heap.uordblks + heap.hblkhd);
}

}  // namespace

int main(int count, char** values) {
  troupe::options settings;
  for (const std::string_view setting : std::span(values + 1, values + count)) {
    const auto* key = troupe::find_key(setting.substr(0, setting.find('=')));
    if (key == nullptr || assign(*key, setting.substr(setting.find('=') + 1), settings))
      return std::cerr << "wrong: " << setting << '\n', 2;
  }
  std::cin.tie(nullptr);
  troupe::cluster_node node(settings);
  add_services(node, settings.node.name);
  add_load(node);
  const std::jthread watcher(print_views, std::cref(node));
  std::size_t total_bytes = 0;
  for (std::string order, peer; std::cin >> order;) {
    if (order == "usage") print_usage(node);
    if (order == "soak" && std::cin >> peer >> total_bytes) soak(node, peer, total_bytes);
  }
  node.stop();
}
