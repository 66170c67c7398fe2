#pragma once

// The services of the workloads request, fan-out, chain and keys.

#include <troupe/node.hpp>
#include <troupe/task.hpp>

#include "bench/peers/workload.hpp"

namespace troupe::bench::peers::services {

using number_service = service<std::int64_t, std::int64_t>;

struct server {
  std::int64_t operator()(const std::int64_t& number) const { return number + 1; }
};

struct counter {
  std::int64_t count = 0;

  std::int64_t operator()(const std::int64_t& /*number*/) { return ++count; }
};

struct aggregator {
  std::vector<number_service> servers;

  task<std::int64_t> operator()(const std::int64_t& number) {
    std::vector<task<std::int64_t>> calls;
    calls.reserve(servers.size());
    for (const number_service& target : servers) calls.push_back(target.call(number));
    const std::vector<result<std::int64_t>> responses = co_await when_all(std::move(calls));
    std::int64_t sum = 0;
    for (const result<std::int64_t>& response : responses) {
      if (!response) co_return response.error();
      sum += *response;
    }
    co_return sum;
  }
};

struct stage {
  number_service next;

  task<std::int64_t> operator()(const std::int64_t& number) {
    const result<std::int64_t> response = co_await next.call(number);
    if (!response) co_return response.error();
    co_return *response + 1;
  }
};

template <class Worker>
auto add_copy(node& host, const std::string& name, const Worker& worker) {
  return host.add_workers(name, [worker](worker_context&) { return worker; });
}

inline number_service add_fan(node& host, const std::string& prefix) {
  aggregator root;
  for (int i = 0; i < fan_width; ++i) {
    root.servers.push_back(host.add<server>(prefix + "_server" + std::to_string(i)));
  }
  return add_copy(host, prefix + "_aggregator", root);
}

inline number_service add_chain(node& host, const std::string& prefix) {
  number_service head = host.add<server>(prefix + "_server");
  for (int i = 1; i < chain_length; ++i) {
    head = add_copy(host, prefix + "_stage" + std::to_string(i), stage{head});
  }
  return head;
}

}  // namespace troupe::bench::peers::services
