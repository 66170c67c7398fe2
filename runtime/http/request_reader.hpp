#pragma once

#include <troupe/http.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::http {

/// Checks `Expect` and decodes the query, for any version of HTTP. Returns the rejection, if there is one.
[[nodiscard]] std::optional<http_response> complete_head(http_request& head,
                                                         std::string_view query);

/// Reads the requests of one connection from its bytes, which may arrive in pieces of any size. It
/// wraps the parser of Boost.Beast, and adds limits and the checks of RFC 9112 that Beast leaves out.
/// Its memory grows with the bytes that have arrived, never with a length that a client announces.
///
/// Call `read` until it returns `incomplete`. For each request it returns `head` and then `complete`;
/// `finish` then prepares for the next one. After `invalid` the connection cannot be used any more.
class request_reader {
 public:
  // RFC 9112, section 3, asks for at least 8000 bytes. The other two are the limits of Node.js and of
  // the Apache server.
  static constexpr std::size_t max_request_line_bytes = 8192;
  static constexpr std::size_t max_head_bytes = 16384;
  static constexpr std::size_t max_headers = 100;

  enum class progress : std::uint8_t { incomplete, head, complete, invalid };

  request_reader();
  ~request_reader();
  request_reader(const request_reader&) = delete;
  request_reader& operator=(const request_reader&) = delete;

  void add(std::string_view bytes) { unread_.append(bytes); }
  /// Whether a byte of the next request has arrived. It removes the empty lines that may stand between
  /// two requests (RFC 9112, section 2.2).
  [[nodiscard]] bool has_next_request() {
    return !unread_.erase(0, unread_.find_first_not_of("\r\n")).empty();
  }
  [[nodiscard]] progress read(std::uint64_t max_body_bytes);

  // These five are valid from a call of `read` until `finish`.

  /// What was read of the request so far.
  [[nodiscard]] http_request& request();
  [[nodiscard]] bool has_body() const;
  [[nodiscard]] bool keeps_alive() const;
  [[nodiscard]] bool knows_chunks() const;
  /// The response that says why the request is invalid.
  [[nodiscard]] const http_response& problem() const;

  /// Forgets the request. Bytes that arrived after it are kept.
  void finish();
  /// Forgets these bytes as well.
  void clear();

  [[nodiscard]] std::size_t unread_bytes() const noexcept { return unread_.size(); }
  [[nodiscard]] std::size_t body_bytes() const noexcept;
  /// The bytes of the request so far, and the unread ones.
  [[nodiscard]] std::size_t buffered_bytes() const noexcept;

 private:
  class parser;

  [[nodiscard]] progress read_head();
  [[nodiscard]] progress read_body(std::uint64_t max_bytes);
  [[nodiscard]] progress check_head();
  [[nodiscard]] progress reject(http_response response);

  std::string unread_;
  std::unique_ptr<parser> parser_;  // null between requests, so that an idle connection is small
};

}  // namespace troupe::http
