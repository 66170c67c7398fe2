#pragma once

#include <troupe/future.hpp>

#include <valgrind/callgrind.h>

#include <list>

#include "bench/peers/workload.hpp"

namespace troupe::bench::peers::services {

using count_service = service<int, bool>;

inline void await_calls(const std::vector<count_service>& callers, int count) {
  std::list<std::future<result<bool>>> calls;
  for (const count_service& caller : callers)
    calls.push_back(call_async(caller, count, std::chrono::minutes(1)));
  for (std::future<result<bool>>& call : calls) {
    if (const result<bool> outcome = call.get(); !outcome) fail(outcome.error().text);
  }
}

[[noreturn]] inline void count_calls(const std::function<void(int)>& make_calls, int count) {
  CALLGRIND_START_INSTRUMENTATION;
  make_calls(count / 2);
  CALLGRIND_ZERO_STATS;
  make_calls(count);
  std::_Exit(0);
}

}  // namespace troupe::bench::peers::services
