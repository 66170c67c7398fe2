#pragma once

#include <troupe/http.hpp>
#include <troupe/process.hpp>

#include <atomic>
#include <mutex>

namespace troupe::serving {

/// What the configuration says about the handler of a model, and about the requests to it.
struct handler_options {
  std::vector<std::string> upload_types = {};  // in lower case, such as "text/csv" or "image/*"
  std::vector<std::string> headers = {};       // in lower case
  std::map<std::string, std::string> environment = {};
  std::map<std::string, std::vector<std::string>> worker_environment = {};  // lists of one length
  std::size_t max_json_values = 0;                                          // 0 means any number
  bool is_typed = false;
  bool is_concurrent = false;
  bool shows_exceptions = false;  // to callers, during development
  bool decompresses = false;      // also bytes and uploaded files
  http_fields paths = {};         // the method and the path of each further route
};

/// Connects the route of a model with its workers. They get the options, and their hellos say what only the code
/// knows: its types, and whether it streams. Thread-safe.
class handler_traits : public std::enable_shared_from_this<handler_traits> {
 public:
  handler_traits(handler_options declared, std::string first_version)
      : declared_(std::move(declared)), first_version_(std::move(first_version)) {}

  /// Completes the command of a worker in Python.
  void prepare(process_command& command);
  /// Gives the forms of JSON in `route` the schemas of a version. Their names begin with `prefix`.
  void describe(http_route& route, const std::string& version, const std::string& prefix) const;

  [[nodiscard]] const handler_options& declared() const noexcept { return declared_; }
  /// Whether any version that is loaded on this node streams.
  [[nodiscard]] bool streams() const noexcept { return streaming_hellos_ > 0; }

 private:
  class hello_listener;
  struct version_traits {
    std::string schemas;  // valid JSON
    bool streams = false;
  };

  void note_hello(const process_hello& hello);

  const handler_options declared_;
  const std::string first_version_;
  std::atomic<std::size_t> streaming_hellos_ = 0;
  mutable std::mutex mutex_;  // because workers and HTTP share no actor; no call takes it
  std::map<std::string, version_traits> versions_;
};

}  // namespace troupe::serving
