#include "runtime/node/fatal_signal.hpp"

#include <troupe/log.hpp>
#include <troupe/support/text.hpp>

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <csignal>
#include <memory>

#include "runtime/node/fatal_mark.hpp"

namespace troupe::detail {
namespace {

struct named_signal {
  int number;
  std::string_view name;
};
constexpr std::array<named_signal, 5> fatal_signals{{{SIGSEGV, "SIGSEGV"},
                                                     {SIGBUS, "SIGBUS"},
                                                     {SIGFPE, "SIGFPE"},
                                                     {SIGILL, "SIGILL"},
                                                     {SIGABRT, "SIGABRT"}}};

struct signal_outputs {
  std::atomic<pid_t> process = 0;  // A forked child must not speak for it.
  std::atomic<int> note = -1;
  std::atomic<int> last_words = -1;
  std::atomic<bool> logs = false;
  std::atomic<bool> is_json = false;
};
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): a signal handler has no argument
constinit signal_outputs fatal_outputs;

/// A text that is built without the heap, which a signal handler must not use.
class signal_text {
 public:
  void add(std::initializer_list<std::string_view> parts) {
    for (const std::string_view part : parts)
      size_ += part.copy(bytes_.data() + size_, bytes_.size() - size_);
  }
  void add_number(auto value, std::size_t min_digits, std::string_view after = {}, int base = 10) {
    std::array<char, 24> digits{};
    const std::string_view text(digits.data(),
                                std::to_chars(digits.begin(), digits.end(), value, base).ptr);
    for (std::size_t count = text.size(); count < min_digits; ++count) add({"0"});
    add({text, after});
  }
  [[nodiscard]] std::string_view view() const { return {bytes_.data(), size_}; }
  /// A pipe that nobody reads must not keep the process alive.
  void write_to(int descriptor) const {
    pollfd wanted{.fd = descriptor, .events = POLLOUT, .revents = 0};
    if (descriptor < 0 || ::poll(&wanted, 1, 100) != 1 || wanted.revents != POLLOUT) return;
    [[maybe_unused]] const ssize_t written = ::write(descriptor, bytes_.data(), size_);
  }

 private:
  std::array<char, 1024> bytes_{};
  std::size_t size_ = 0;
};

void add_utc_time(signal_text& line) {
  const auto now = std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now());
  const auto day = std::chrono::floor<std::chrono::days>(now);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss time(now - day);
  line.add_number(static_cast<int>(date.year()), 4, "-");
  line.add_number(static_cast<unsigned>(date.month()), 2, "-");
  line.add_number(static_cast<unsigned>(date.day()), 2, "T");
  line.add_number(time.hours().count(), 2, ":");
  line.add_number(time.minutes().count(), 2, ":");
  line.add_number(time.seconds().count(), 2, ".");
  line.add_number(time.subseconds().count(), 6, "Z");
}

signal_text blame_line(const code_site& site) {
  signal_text line;
  line.add({"blame 1 "});
  line.add_number(mark_of_thread.fingerprint, 1, " ");
  line.add_number(mark_of_thread.identity, 1, " ");
  line.add_number(mark_of_thread.changed_ms, 1, " ");
  line.add_number(mark_of_thread.request, 1, mark_of_thread.is_timer ? " 1 " : " 0 ");
  line.add({site.service, " ", site.version, "\n"});
  return line;
}

void send_last_words(std::string_view line) {
  pollfd links{.fd = fatal_outputs.last_words, .events = POLLIN, .revents = 0};
  if (links.fd >= 0 && ::send(links.fd, line.data(), line.size(), MSG_NOSIGNAL | MSG_DONTWAIT) > 0)
    ::poll(&links, 1, max_last_words_ms);
}

void write_crash(std::string_view signal, const code_site* site, const running_call* call) {
  const bool is_json = fatal_outputs.is_json;
  signal_text note;
  signal_text line;
  const auto add = [&](std::string_view key, std::string_view value) {
    note.add({value, " "});
    if (is_json) return line.add({R"(,")", key, R"(":")", value, R"(")"});
    line.add({" ", key, "=", value});
  };
  line.add({is_json ? R"({"time":")" : ""});
  add_utc_time(line);
  line.add({is_json ? R"(","level":"error","event":"fatal_signal")" : " error fatal_signal"});
  add("signal", signal);
  if (site != nullptr) {
    add("service", site->service);
    add("version", site->version);
  }
  if (site != nullptr && call != nullptr) {
    signal_text request;
    request.add_number(call->ids.request.value, 1);
    add("request", request.view());
    signal_text trace;
    for (const std::uint64_t half : {call->ids.trace.high, call->ids.trace.low})
      trace.add_number(half, 16, {}, 16);
    add("trace", trace.view());
  }
  const signal_text blame = site == nullptr ? signal_text() : blame_line(*site);
  note.add({"\n", blame.view()});
  line.add({is_json ? "}\n" : "\n"});
  note.write_to(fatal_outputs.note);
  if (fatal_outputs.logs) line.write_to(STDERR_FILENO);
  if (site != nullptr) send_last_words(blame.view());
}

// The signal is blocked here, so it comes again at the return, and a core dump shows the code that has failed.
void on_fatal_signal(int number, siginfo_t* origin, void* /*context*/) {
  const pid_t process = ::getpid();
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-union-access): POSIX defines it so
  const bool is_own = origin->si_code > 0 || origin->si_pid == process;
  if (process == fatal_outputs.process) {
    write_crash(std::ranges::find(fatal_signals, number, &named_signal::number)->name,
                is_own ? site_of_thread : nullptr, call_of_thread);
  }
  // The kernel drops a signal for which process 1 has no handler, unless it comes from a fault.
  if (process == 1 && origin->si_code <= 0) ::_exit(128 + number);
  if (std::signal(number, SIG_DFL) == SIG_ERR || std::raise(number) != 0) ::_exit(128 + number);
}

class signal_stack {
 public:
  signal_stack() {
    stack_t stack{};
    if (::sigaltstack(nullptr, &stack) != 0 || stack.ss_flags != SS_DISABLE) return;
    memory_ = std::make_unique_for_overwrite<bytes>();
    stack = {.ss_sp = memory_.get(), .ss_flags = 0, .ss_size = sizeof(bytes)};
    ::sigaltstack(&stack, nullptr);
  }
  signal_stack(const signal_stack&) = delete;
  signal_stack& operator=(const signal_stack&) = delete;
  ~signal_stack() {
    const stack_t none{.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
    if (memory_) ::sigaltstack(&none, nullptr);
  }

 private:
  using bytes = std::array<char, 65'536>;
  std::unique_ptr<bytes> memory_;
};

}  // namespace

void report_fatal_signals(const log_section& log) {
  if (fatal_outputs.process.exchange(::getpid()) != ::getpid())
    fatal_outputs.note = fatal_outputs.last_words = -1;
  fatal_outputs.logs = log.level != "off";
  fatal_outputs.is_json = log.format == "json";
  // NOLINTBEGIN(cppcoreguidelines-pro-type-union-access): POSIX defines it so
  for (const named_signal& signal : fatal_signals) {
    struct sigaction action{};
    if (::sigaction(signal.number, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) continue;
    action.sa_sigaction = on_fatal_signal;
    action.sa_flags = SA_SIGINFO | SA_ONSTACK;
    ::sigfillset(&action.sa_mask);
    ::sigaction(signal.number, &action, nullptr);
  }
  // NOLINTEND(cppcoreguidelines-pro-type-union-access)
}

void note_fatal_signals_in(int descriptor) { fatal_outputs.note = descriptor; }

void stop_noting_fatal_signals_in(int descriptor) {
  fatal_outputs.note.compare_exchange_strong(descriptor, -1);
}

void send_last_words_to(int descriptor) { fatal_outputs.last_words = descriptor; }

void stop_sending_last_words_to(int descriptor) {
  fatal_outputs.last_words.compare_exchange_strong(descriptor, -1);
}

void reserve_signal_stack() { thread_local const signal_stack stack; }

}  // namespace troupe::detail
