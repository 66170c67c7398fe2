#pragma once

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>

#include "bench/savina/problems.hpp"

namespace troupe::bench::savina {

/// For bench/peers/savina.py: answers each line `PROGRAM SIZE` with `RESULT SECONDS`, and ends the process with its input.
[[noreturn]] void serve_runs(const auto& run) {
  std::string program;
  for (number size = 0; std::cin >> program >> size;) {
    const auto start = std::chrono::steady_clock::now();
    const number outcome = run(program, size);
    const std::chrono::duration<double> elapsed = std::chrono::steady_clock::now() - start;
    std::cout << outcome << ' ' << elapsed.count() << '\n' << std::flush;
  }
  std::_Exit(0);
}

}  // namespace troupe::bench::savina
