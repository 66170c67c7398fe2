#pragma once

// Included into every file of a mutated source tree. `mutation.py` guards each of its changes with
// `TROUPE_MUTANT(n)`, so that one build contains all mutants and the environment switches them on.

#include <fcntl.h>
#include <unistd.h>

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

/// Appends the number of a mutant whose place is executed to a file. It does so at once and without
/// the heap, because this may be a child process that is killed, or the handler of a signal.
inline void report_reached(int number) noexcept {
  auto& is_reported = reached[static_cast<std::size_t>(number)];
  if (is_reported.load(std::memory_order_relaxed) || is_reported.exchange(true)) return;
  const char* path = std::getenv("TROUPE_MUTANTS_REACHED");
  const int file = path == nullptr ? -1 : ::open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
  if (file < 0) return;
  std::array<char, 16> line{};
  const int size = std::snprintf(line.data(), line.size(), "%d\n", number);
  if (::write(file, line.data(), static_cast<std::size_t>(size)) != size) std::abort();
  ::close(file);
}

constexpr bool is_active(int number) noexcept {
  if (std::is_constant_evaluated()) return false;
  report_reached(number);
  return active[static_cast<std::size_t>(number)];
}

}  // namespace troupe::mutants

#define TROUPE_MUTANT(number) ::troupe::mutants::is_active(number)
