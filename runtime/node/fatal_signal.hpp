#pragma once

#include <troupe/options.hpp>

#include <string>

// Says whose code has ended the process with SIGSEGV, SIGBUS, SIGFPE, SIGILL or SIGABRT.

namespace troupe::detail {

/// Both are plain names, which need no quoting.
struct code_site {
  std::string service = {};
  std::string version = {};
};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
inline constinit thread_local const code_site* site_of_thread = nullptr;

/// While it exists, a fatal signal on this thread is blamed on the site.
class site_scope {
 public:
  explicit site_scope(const code_site& site) noexcept { site_of_thread = &site; }
  site_scope(const site_scope&) = delete;
  site_scope& operator=(const site_scope&) = delete;
  ~site_scope() { site_of_thread = nullptr; }
};

/// How an earlier process has ended. What is not known is empty.
struct process_crash {
  std::string signal = {};
  code_site site = {};
  std::string request = {};
  std::string trace = {};

  /// Such as "SIGSEGV in pricing 2.0, request 7, trace 4bf9...".
  [[nodiscard]] std::string text() const;
};

/// Handles those of the signals for which the process has no handler: writes a line to the standard error,
/// unless the log is off, and then lets the signal take its course.
void report_fatal_signals(const log_section& log);
/// The members of `process_crash` then also go to this file, as words of one line. A process has one such file.
void note_fatal_signals_in(int descriptor);
void stop_noting_fatal_signals_in(int descriptor);
/// Lets the handler run after this thread has overflowed its stack.
void reserve_signal_stack();

}  // namespace troupe::detail
