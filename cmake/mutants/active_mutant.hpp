#pragma once

// Included into every file of a mutated source tree. `mutation.py` guards each of its changes with
// `TROUPE_MUTANT(n)`, so that one build contains all mutants and the environment switches one on.

#include <array>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <type_traits>

namespace troupe::mutants {

inline constexpr int max_count = 20'000;

/// 0 if none is active. Code that runs before `main` may still see 0.
inline const int active = [] {
  const char* text = std::getenv("TROUPE_MUTANT");
  return text == nullptr ? 0 : std::atoi(text);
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
  return number == active;
}

}  // namespace troupe::mutants

#define TROUPE_MUTANT(number) ::troupe::mutants::is_active(number)
