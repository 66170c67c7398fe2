#pragma once

#include "bench/savina/troupe_concurrency.hpp"
#include "bench/savina/troupe_micro.hpp"
#include "bench/savina/troupe_parallelism.hpp"

namespace troupe::bench::savina::keys {

inline number run_program(arena& host, const std::string& name, number size) {
  static const std::map<std::string, void (*)(arena&, number)> programs{
      {"ping_pong", ping_pong},
      {"ring", ring},
      {"counting", counting},
      {"fork_join", fork_join},
      {"throughput", throughput},
      {"chameneos", chameneos},
      {"big", big},
      {"dictionary", dictionary},
      {"philosophers", philosophers},
      {"banking", banking},
      {"bounded_buffer", bounded_buffer},
      {"logistic_map", logistic_map},
      {"trapezoid", trapezoid},
      {"queens", queens},
      {"sieve", sieve},
      {"quicksort", quicksort},
      {"filter_bank", filter_bank},
      {"skynet", skynet},
      {"pairs", pairs}};
  programs.at(name)(host, size);
  return host.wait();
}

}  // namespace troupe::bench::savina::keys
