#pragma once

// The rows of the matrix: the same work as each kind of service, with default options.

#include <troupe/actors.hpp>
#include <troupe/cluster.hpp>
#include <troupe/process.hpp>
#include <troupe/request_batch.hpp>
#include <troupe/stream.hpp>

#include <google/protobuf/wrappers.pb.h>

namespace troupe::matrix {

using namespace std::chrono_literals;

/// A request holds the `caller_role` of its sender.
using message = google::protobuf::Int32Value;
enum caller_role { innocent, noisy, poisonous, hanging, cancelling };

inline constexpr std::chrono::duration<double> one_second = 1s;
inline constexpr duration call_time = 100ms;
inline constexpr std::uint32_t workers = 4;  // on each node
inline constexpr const char* service_name = "echo";

struct unsaved_worker;

/// The condition of one node, which all its workers share.
struct machine {
  bool is_broken = false;
  bool is_slow = false;
  std::size_t troubled_calls = 0;
  keyed_service<unsaved_worker> local_keys;

  /// Returns the time that the request needs.
  [[nodiscard]] result<duration> execute(const message& request) {
    if (is_broken || is_slow || request.value() != innocent) ++troubled_calls;
    if (request.value() == poisonous) throw std::runtime_error("a poisonous request");
    if (request.value() == hanging) return duration(30s);
    if (is_broken) return error{errc::internal, "a broken machine"};
    return is_slow ? 20 * call_time : call_time;
  }
};

struct plain_worker {
  machine* host;

  result<message> operator()(const message& request, call_context& context) const {
    const result<duration> cost = host->execute(request);
    if (!cost) return cost.error();
    context.simulated_cost(*cost);
    return request;
  }
  [[nodiscard]] message save() const { return {}; }
  void restore(const message& /*saved*/) {}
};

struct unsaved_worker {
  machine* host;

  result<message> operator()(const message& request, call_context& context) const {
    return plain_worker{host}(request, context);
  }
};

/// It computes after a wait, as for a look-up.
struct coroutine_worker {
  machine* host;

  task<message> operator()(const message& request, call_context& context) const {
    co_await context.sleep(1ms);
    co_return plain_worker{host}(request, context);
  }
};

struct streaming_worker {
  machine* host;

  task<message> operator()(const message& request, call_context& context) const {
    constexpr int chunks = 4;
    const response_stream<message> stream(context);
    const result<duration> cost = host->execute(request);
    if (!cost) co_return cost.error();
    for (int chunk = 0; chunk < chunks; ++chunk) {
      context.simulated_cost(*cost / chunks);
      const auto sent = co_await stream.send(request);
      if (!sent) co_return sent.error();
    }
    co_return request;
  }
};

/// A batch takes as long as its slowest request.
struct batch_worker {
  machine* host;

  std::vector<result<message>> operator()(const request_batch<message>& batch,
                                          call_context& context) const {
    std::vector<result<message>> responses;
    duration max_cost{0};
    for (const message& request : batch) {
      const result<duration> cost = host->execute(request);
      if (cost) max_cost = std::max(max_cost, *cost);
      responses.push_back(cost ? result<message>(request) : cost.error());
    }
    context.simulated_cost(max_cost);
    return responses;
  }
};

struct service_kind {
  using installer = std::function<void(group&, cluster_handle&, machine&)>;

  std::string name;
  installer install;                           // on n1, n2 and n3
  std::uint32_t parallel_calls = 3 * workers;  // in the whole cluster
  bool has_keys = false;
  bool is_streamed = false;
  bool is_remote = false;  // Its callers are on n4, and not on the nodes of the workers.
  bool is_local = false;   // Each node has keys of its own.

  /// In calls a second.
  [[nodiscard]] double capacity() const { return parallel_calls * (one_second / call_time); }
};

template <class Worker>
[[nodiscard]] service_kind::installer stateless(service_options settings = {}) {
  settings.workers = workers;
  return [settings](group& node, cluster_handle& /*cluster*/, machine& host) {
    node.add_workers(service_name, [&host](worker_context&) { return Worker{&host}; }, settings);
  };
}

[[nodiscard]] inline service_kind::installer keyed(key_recovery recovery) {
  return [recovery](group& /*node*/, cluster_handle& cluster, machine& host) {
    cluster.add_keyed<plain_worker>(
        service_name, {.recovery = recovery, .service = {.workers = workers, .blocking = true}},
        [&host](const auto&) { return plain_worker{&host}; });
  };
}

inline void install_local_keys(group& node, cluster_handle& /*cluster*/, machine& host) {
  host.local_keys =
      node.add_keyed<unsaved_worker>(service_name, {.service = {.workers = workers}},
                                     [&host](const auto&) { return unsaved_worker{&host}; });
}

// The first node that offers it gets the lease. That must be n2, which the situations trouble.
inline void install_singleton(group& /*node*/, cluster_handle& cluster, machine& host) {
  if (cluster.view().self == "n1") return;
  cluster.add_singleton<plain_worker>(service_name, {},
                                      [&host](const auto&) { return plain_worker{&host}; });
}

[[nodiscard]] inline std::vector<service_kind> service_kinds() {
  return {
      {"plain", stateless<plain_worker>()},
      {"coroutine", stateless<coroutine_worker>()},
      {"blocking", stateless<plain_worker>({.blocking = true})},
      {"isolated", stateless<plain_worker>({.isolated = true})},
      {.name = "batched",
       .install = stateless<batch_worker>({.blocking = true, .batch = {.max_size = 2}}),
       .parallel_calls = 2 * 3 * workers},
      {.name = "streaming", .install = stateless<streaming_worker>(), .is_streamed = true},
      {.name = "keyed", .install = keyed(key_recovery::empty), .has_keys = true},
      {.name = "stored", .install = keyed(key_recovery::store), .has_keys = true},
      {.name = "singleton", .install = install_singleton, .parallel_calls = 1},
      {.name = "remote", .install = stateless<plain_worker>({.blocking = true}), .is_remote = true},
      {.name = "local", .install = install_local_keys, .has_keys = true, .is_local = true},
  };
}

}  // namespace troupe::matrix
