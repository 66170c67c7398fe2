#pragma once

#include <cstdint>
#include <iosfwd>

namespace troupe::chaos::programs {

struct programs_request {
  std::uint64_t seeds = 100;
  std::uint64_t first = 1;
  std::uint32_t jobs = 1;
  bool is_calm = false;         // without any trouble
  bool reports_known = false;   // Known failures count like new ones.
  bool shows_programs = false;  // also those that pass
  std::uint64_t max_shrunk = 3;
  bool shows_progress = false;
};

/// `troupe-chaos programs`. Returns 1 if a program has a new failure, and else 0.
[[nodiscard]] int programs_command(const programs_request& request, std::ostream& out,
                                   std::ostream& err);

}  // namespace troupe::chaos::programs
