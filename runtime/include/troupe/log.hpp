#pragma once

#include <troupe/interface.hpp>

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/ids.hpp>

namespace troupe {

/// The severity of a log line, in ascending order.
enum class log_level : std::uint8_t { trace, debug, info, warn, error };

/// One `key=value` pair of a log line.
struct log_field {
  std::string_view key;
  std::string value;
};

/// The request that a log line belongs to. By default it belongs to none.
struct log_context {
  request_id request;
  trace_id trace;
};

namespace detail {

class tracer;

/// The request for which a thread runs code of the program.
struct running_call {
  log_context ids = {};
  tracer* traces = nullptr;
};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
extern constinit thread_local running_call* call_of_thread;

/// Makes a call that of this thread for as long as it exists.
class call_scope {
 public:
  explicit call_scope(running_call& call) noexcept : outer_(std::exchange(call_of_thread, &call)) {}
  call_scope(const call_scope&) = delete;
  call_scope& operator=(const call_scope&) = delete;
  ~call_scope() { call_of_thread = outer_; }

 private:
  running_call* outer_;
};

}  // namespace detail

/// Accepts log lines and writes them. Implementations must be thread-safe, and must not block or
/// throw.
class log_sink : public interface {
 public:
  [[nodiscard]] virtual bool wants(log_level level) const noexcept = 0;
  virtual void write(log_level level, std::string_view event, std::span<const log_field> fields,
                     const log_context& context) noexcept = 0;
};

/// Writes events with their fields to a log sink. Components get a logger by value and use it to
/// report changes of state. A default-constructed logger writes nothing. Thread-safe.
///
///   log.info("child_restarted", {{"child", path}, {"reason", reason}});
///
/// A line without ids gets those of the request that a worker handles on this thread.
/// Values are written unchanged, so never pass a secret.
class logger {
 public:
  using field_list = std::initializer_list<log_field>;

  logger() = default;
  explicit logger(std::shared_ptr<log_sink> sink) : sink_(std::move(sink)) {}

  [[nodiscard]] bool wants(log_level level) const noexcept { return sink_ && sink_->wants(level); }

  void debug(std::string_view event, field_list fields = {},
             const log_context& context = {}) const noexcept {
    write(log_level::debug, event, fields, context);
  }
  void info(std::string_view event, field_list fields = {},
            const log_context& context = {}) const noexcept {
    write(log_level::info, event, fields, context);
  }
  void warn(std::string_view event, field_list fields = {},
            const log_context& context = {}) const noexcept {
    write(log_level::warn, event, fields, context);
  }
  void error(std::string_view event, field_list fields = {},
             const log_context& context = {}) const noexcept {
    write(log_level::error, event, fields, context);
  }

  void write(log_level level, std::string_view event, std::span<const log_field> fields,
             const log_context& context) const noexcept {
    if (!wants(level)) return;
    const detail::running_call* const call = detail::call_of_thread;
    const bool has_ids = context.request || context.trace != trace_id{};
    sink_->write(level, event, fields, has_ids || call == nullptr ? context : call->ids);
  }

 private:
  std::shared_ptr<log_sink> sink_;
};

}  // namespace troupe
