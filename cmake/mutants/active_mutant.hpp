#pragma once

// Included into every file of a mutated source tree. `mutation.py` guards each of its changes with
// `TROUPE_MUTANT(n)`, so that one build contains all mutants and the environment switches them on.

#include <array>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <type_traits>

namespace troupe::mutants {

inline constexpr int max_count = 20'000;

/// The variable TROUPE_MUTANT has the numbers of the active mutants, with commas between them. Code that runs
/// before `main` may still see none.
inline const std::array<bool, max_count> active = [] {
  std::array<bool, max_count> out{};
  for (char* text = std::getenv("TROUPE_MUTANT"); text != nullptr && *text != 0;) {
    out.at(std::strtoul(text, &text, 10)) = true;
    if (*text != 0) ++text;
  }
  return out;
}();

inline constinit std::array<std::atomic<bool>, max_count> reached{};

/// Writes the numbers of the mutants whose places were executed, at the end of the process.
struct reached_report {
  ~reached_report() {
    const char* path = std::getenv("TROUPE_MUTANTS_REACHED");
    std::FILE* file = path == nullptr ? nullptr : std::fopen(path, "w");
    if (file == nullptr) return;
    for (int n = 0; n < max_count; ++n) {
      if (reached[static_cast<std::size_t>(n)]) std::fprintf(file, "%d\n", n);
    }
    std::fclose(file);
  }
};
inline const reached_report report_at_exit;

constexpr bool is_active(int number) noexcept {
  if (std::is_constant_evaluated()) return false;
  reached[static_cast<std::size_t>(number)].store(true, std::memory_order_relaxed);
  return active[static_cast<std::size_t>(number)];
}

}  // namespace troupe::mutants

#define TROUPE_MUTANT(number) ::troupe::mutants::is_active(number)
