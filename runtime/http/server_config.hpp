#pragma once

#include <troupe/options.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <memory>
#include <string>

#include "runtime/http/tokens.hpp"

namespace boost::asio::ssl {
class context;
}  // namespace boost::asio::ssl

namespace troupe::http {

/// The section `http` with the content of the files that it names. A server can take it over without
/// anything that could fail, so a bad file never leaves a server half changed.
struct server_config {
  http_section settings;
  token_set tokens = {};
  std::shared_ptr<boost::asio::ssl::context> tls = {};  // null for plain HTTP
  std::string certificate_hash = {};                    // tells whether it was renewed
};

/// Checks the section and reads its files. The error names the key and the file.
[[nodiscard]] result<server_config> load_server_config(const http_section& settings);

/// Lowers the limits so that connections leave a part of the process's `max_files` file descriptors to
/// everything else, so that TLS takes no more memory than `buffer_bytes`,
/// and so that requests at handlers never occupy all connections.
[[nodiscard]] http_section fit_limits(http_section settings, std::uint64_t max_files);

/// `http.event_loops`, or if that is 0, one for every four scheduler threads, from 1 to 16.
/// `scheduler_threads` is 0 for one on each core.
[[nodiscard]] std::uint32_t event_loop_count(const http_section& settings,
                                             std::uint32_t scheduler_threads);

}  // namespace troupe::http
