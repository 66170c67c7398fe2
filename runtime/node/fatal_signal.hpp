#pragma once

#include <troupe/module/node_history.hpp>
#include <troupe/options.hpp>

// Says whose code has ended the process with SIGSEGV, SIGBUS, SIGFPE, SIGILL or SIGABRT.

namespace troupe::detail {

using troupe::code_site;
using troupe::process_crash;

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
[[gnu::tls_model("local-dynamic")]] inline constinit thread_local const code_site* site_of_thread =
    nullptr;

/// While it exists, a fatal signal on this thread is blamed on the site.
class site_scope {
 public:
  explicit site_scope(const code_site& site) noexcept { site_of_thread = &site; }
  site_scope(const site_scope&) = delete;
  site_scope& operator=(const site_scope&) = delete;
  ~site_scope() { site_of_thread = nullptr; }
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
