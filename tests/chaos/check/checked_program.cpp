// A program as a user would write it, which knows nothing of chaos tests: it reads no configuration, has no HTTP
// server enabled, adds its route late, and handles no signal. With an argument it has stored keys, which lose their
// state if that is "forgetful".

#include <troupe/cluster.hpp>
#include <troupe/protobuf.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <poll.h>
#include <unistd.h>

namespace {

using google::protobuf::Int32Value;

constexpr std::chrono::seconds max_time(8);

struct counter {
  Int32Value operator()(const Int32Value& added) {
    sum.set_value(sum.value() + added.value());
    return sum;
  }
  [[nodiscard]] Int32Value save() const { return sum; }
  void restore(const Int32Value& saved) { sum = saved; }

  Int32Value sum;
};

struct forgetful_counter : counter {
  void restore(const Int32Value& /*saved*/) {}
};

template <class Counter>
[[noreturn]] void serve_counters() {
  troupe::cluster_node node;
  const auto sums = node.add_keyed<Counter>("sums", {.recovery = troupe::key_recovery::store});
  node.add_route(troupe::keyed_route("sums", sums, max_time));
  while (true) ::pause();
}

}  // namespace

int main(int count, char** arguments) {
  if (count > 1 && std::string_view(arguments[1]) == "forgetful")
    serve_counters<forgetful_counter>();
  if (count > 1) serve_counters<counter>();
  const auto work = [](Int32Value milliseconds) {
    ::poll(nullptr, 0, milliseconds.value());
    return milliseconds;
  };
  troupe::node node{troupe::options()};
  const auto prices =
      node.add_function("pricing", work, {.workers = 4, .blocking = true, .idempotent = true});
  node.add_route(troupe::service_route("prices", prices, max_time));
  while (true) ::pause();
}
