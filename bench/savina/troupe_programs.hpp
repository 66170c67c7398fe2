#pragma once

#include "bench/savina/troupe_concurrency.hpp"
#include "bench/savina/troupe_micro.hpp"
#include "bench/savina/troupe_parallelism.hpp"

namespace troupe::bench::savina::keys {

inline number run_program(arena& host, const std::string& name, number size) {
  static const std::map<std::string, void (*)(arena&, number)> programs{
      {"ping_pong", ping_pong},   {"ring", ring},
      {"counting", counting},     {"fork_join", fork_join},
      {"chameneos", chameneos},   {"big", big},
      {"dictionary", dictionary}, {"philosophers", philosophers},
      {"banking", banking},       {"trapezoid", trapezoid},
      {"queens", queens},         {"sieve", sieve},
      {"quicksort", quicksort},   {"skynet", skynet}};
  programs.at(name)(host, size);
  return host.wait();
}

}  // namespace troupe::bench::savina::keys
