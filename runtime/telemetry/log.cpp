#include "runtime/telemetry/log.hpp"

#include <fcntl.h>
#include <spdlog/async.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/basic_file_sink.h>
#include <spdlog/sinks/dist_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>

#include "runtime/telemetry/log_line.hpp"

namespace troupe::telemetry {
namespace {

// Times are in UTC with microseconds. `render_json` provides the other members of a JSON line.
constexpr const char* text_pattern = "%Y-%m-%dT%H:%M:%S.%fZ %-5l %v";
constexpr const char* json_pattern = R"({"time":"%Y-%m-%dT%H:%M:%S.%fZ","level":"%l",%v})";

spdlog::level::level_enum level_of(log_level level) {
  switch (level) {
    case log_level::trace: return spdlog::level::trace;
    case log_level::debug: return spdlog::level::debug;
    case log_level::info: return spdlog::level::info;
    case log_level::warn: return spdlog::level::warn;
    case log_level::error: return spdlog::level::err;
  }
  return spdlog::level::off;
}

/// Accepts only the names that the configuration allows; spdlog's own function accepts any text.
spdlog::level::level_enum level_of(const std::string& name) {
  if (name == "trace") return spdlog::level::trace;
  if (name == "debug") return spdlog::level::debug;
  if (name == "info") return spdlog::level::info;
  if (name == "warn") return spdlog::level::warn;
  if (name == "error") return spdlog::level::err;
  return spdlog::level::off;
}

// A log has addresses and the texts of exceptions, so it is not for every local user. A file that exists keeps
// its permissions. If this fails, so does the sink, which says why.
void create_for_owner_and_group(const std::filesystem::path& file) {
  std::error_code shown_by_sink;
  std::filesystem::create_directories(file.parent_path(), shown_by_sink);
  const int descriptor = ::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0640);
  if (descriptor >= 0) ::close(descriptor);
}

spdlog::sink_ptr open_sink(const std::string& file) {
  if (file == "stderr") return std::make_shared<spdlog::sinks::stderr_sink_mt>();
  if (file == "stdout") return std::make_shared<spdlog::sinks::stdout_sink_mt>();
  create_for_owner_and_group(file);
  return std::make_shared<spdlog::sinks::basic_file_sink_mt>(file);
}

error cannot_write_log(const log_section& section, const std::exception& reason) {
  return {errc::bad_config, "log.file: cannot write to " + section.file + ": " + reason.what()};
}

}  // namespace

class log_service::writer final : public log_sink {
 public:
  explicit writer(const log_section& section)
      : json_(section.format == "json"),
        pool_(std::make_shared<spdlog::details::thread_pool>(section.waiting_lines, 1)),
        logger_(std::make_shared<spdlog::async_logger>(
            "troupe", destination_, pool_, spdlog::async_overflow_policy::overrun_oldest)) {
    reopen(section);
    // The log records state changes. They are rare and matter most just before a crash, so each
    // line is written at once.
    logger_->flush_on(spdlog::level::trace);
    logger_->set_error_handler([this](const std::string& /*message*/) { ++failed_; });
  }

  void reopen(const log_section& section) {
    // Replacing a sink waits for the line that is being written, and a full pipe may never take it.
    const bool is_same_stream = section.file == file_ && (file_ == "stderr" || file_ == "stdout");
    if (!is_same_stream) {
      auto sink = open_sink(section.file);
      sink->set_formatter(std::make_unique<spdlog::pattern_formatter>(
          json_ ? json_pattern : text_pattern, spdlog::pattern_time_type::utc));
      destination_->set_sinks({std::move(sink)});
      file_ = section.file;
    }
    logger_->set_level(level_of(section.level));
  }

  [[nodiscard]] bool wants(log_level level) const noexcept override {
    return logger_->should_log(level_of(level));
  }

  void write(log_level level, std::string_view event, std::span<const log_field> fields,
             const log_context& context) noexcept override {
    try {
      logger_->log(level_of(level), json_ ? render_json(event, fields, context)
                                          : render_text(event, fields, context));
    } catch (const std::exception&) {
      ++failed_;
    }
  }

  [[nodiscard]] std::uint64_t lost() const { return pool_->overrun_counter(); }
  [[nodiscard]] std::uint64_t failed() const { return failed_; }

 private:
  const bool json_;
  std::string file_;
  // Declared before the pool, because the pool's thread counts here until it is joined.
  std::atomic<std::uint64_t> failed_{0};
  // This kind of sink can replace the file while the pool's thread writes.
  std::shared_ptr<spdlog::sinks::dist_sink_mt> destination_ =
      std::make_shared<spdlog::sinks::dist_sink_mt>();
  std::shared_ptr<spdlog::details::thread_pool> pool_;
  std::shared_ptr<spdlog::async_logger> logger_;
};

log_service::log_service(std::shared_ptr<writer> log_writer) : writer_(std::move(log_writer)) {}

result<log_service> log_service::open(const log_section& section) {
  try {
    return log_service(std::make_shared<writer>(section));
  } catch (const std::exception& exception) {
    return cannot_write_log(section, exception);
  }
}

error log_service::reopen(const log_section& section) {
  try {
    writer_->reopen(section);
    return {};
  } catch (const std::exception& exception) {
    return cannot_write_log(section, exception);
  }
}

logger log_service::log() const { return logger(writer_); }

std::uint64_t log_service::lost_lines() const { return writer_->lost(); }

std::uint64_t log_service::failed_lines() const { return writer_->failed(); }

}  // namespace troupe::telemetry
