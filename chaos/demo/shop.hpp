#pragma once

// The program of `troupe demo`, written with the public interface alone.
//
//                           +--> pricing, on n1; its version 2.0 has a bug
//   order --> checkout, n1 -+--> labels, in a child process of n1
//                           +--> stock, on each of the other nodes

#include <troupe/simulation.hpp>

namespace troupe::chaos {

/// It gets all orders, and no fault ends it.
inline constexpr const char* front_node = "n1";
/// An operator starts the canary this long after the load has begun.
inline constexpr std::chrono::seconds canary_time{41};

[[nodiscard]] http_request order_of_tea();
[[nodiscard]] http_request rollout_query();
[[nodiscard]] workload_definition shop_workload();

}  // namespace troupe::chaos
