#include "runtime/http/request_reader.hpp"

#include <troupe/support/text.hpp>

#include <boost/beast/http/basic_parser.hpp>

#include <algorithm>
#include <limits>
#include <stdexcept>

#include "runtime/http/http_rules.hpp"
#include "runtime/http/responses.hpp"

namespace troupe::http {

namespace beast = boost::beast;

/// Collects what Beast finds in an `http_request`.
class request_reader::parser final : public beast::http::basic_parser<true> {
 public:
  parser() {
    // The reader enforces the limits itself, so that they do not depend on how the bytes arrive.
    header_limit(std::numeric_limits<std::uint32_t>::max());
    body_limit(std::numeric_limits<std::uint64_t>::max());
  }

  /// Returns how many bytes were used. Sets `syntax_error` if they are no valid HTTP.
  std::size_t parse(std::string_view bytes) {
    beast::error_code failure;
    try {
      const auto used = put(boost::asio::buffer(bytes.data(), bytes.size()), failure);
      if (failure && failure != beast::http::error::need_more) syntax_error = failure.message();
      return used;
    } catch (const std::length_error&) {
      syntax_error = "a header that is folded over several lines is too long";
      return 0;
    }
  }

  http_request request;
  std::string query;
  bool is_version_1_0 = false;
  std::size_t head_bytes = 0;  // that were parsed so far
  std::string syntax_error;
  http_response problem;

 private:
  using text = beast::string_view;
  using error_code = beast::error_code;

  void on_request_impl(beast::http::verb, text method, text target, int version,
                       error_code&) override {
    const auto question_mark = target.find('?');
    request.method = std::string(method);
    request.path = std::string(target.substr(0, question_mark));
    if (question_mark != text::npos) query = std::string(target.substr(question_mark + 1));
    is_version_1_0 = version == 10;
  }
  void on_field_impl(beast::http::field, text name, text value, error_code&) override {
    // Fields after a chunked body must not count as headers (RFC 9110, section 6.5.1). One header
    // above the limit is enough to reject the request.
    if (is_header_done() || request.headers.size() > max_headers) return;
    if (request.headers.empty()) request.headers.reserve(8);
    request.headers.emplace_back(std::string_view(name.data(), name.size()),
                                 std::string_view(value.data(), value.size()));
  }
  std::size_t on_body_impl(text bytes, error_code&) override {
    request.body.append(bytes.data(), bytes.size());
    return bytes.size();
  }
  std::size_t on_chunk_body_impl(std::uint64_t, text bytes, error_code& failure) override {
    return on_body_impl(bytes, failure);
  }
  void on_response_impl(int, text, int, error_code&) override {}
  void on_header_impl(error_code&) override {}
  void on_body_init_impl(const boost::optional<std::uint64_t>&, error_code&) override {}
  void on_chunk_header_impl(std::uint64_t, text, error_code&) override {}
  void on_finish_impl(error_code&) override {}
};

namespace {

std::ptrdiff_t count_headers(const http_request& request, std::string_view name) {
  return std::ranges::count_if(
      request.headers, [&](const auto& header) { return equal_ignoring_case(header.first, name); });
}

http_response too_long(int status, std::string_view part, std::size_t max_bytes) {
  return rejection(status, concat({part, " may have ", std::to_string(max_bytes), " bytes"}));
}

// Clients send "http://host/path" to proxies, and a server must accept it too. That host then counts
// instead of the header (RFC 9112, section 3.2.2). Returns false if the host is invalid.
bool resolve_absolute_target(http_request& head) {
  const std::string_view target = head.path;
  const std::string_view scheme = target.substr(0, target.find("://"));
  const bool is_http = equal_ignoring_case(scheme, "http") || equal_ignoring_case(scheme, "https");
  if (!is_http || scheme.size() == target.size()) return true;
  const std::string_view rest = target.substr(scheme.size() + 3);
  const std::string_view host = rest.substr(0, rest.find('/'));
  if (host.empty() || host.starts_with(':') || host.find('@') != host.npos) return false;
  std::erase_if(head.headers,
                [](const auto& header) { return equal_ignoring_case(header.first, "Host"); });
  head.headers.emplace_back("Host", host);
  head.path = host.size() == rest.size() ? "/" : std::string(rest.substr(host.size()));
  return true;
}

}  // namespace

std::optional<http_response> complete_head(http_request& head, std::string_view query) {
  if (!equal_ignoring_case(head.header("Expect").value_or("100-continue"), "100-continue"))
    return rejection(417, "the only value of Expect that is known is 100-continue");
  auto parameters = parse_query(query);
  if (!parameters) return rejection(400, "the query has a percent sign without two digits");
  head.parameters = *std::move(parameters);
  return std::nullopt;
}

request_reader::request_reader() = default;
request_reader::~request_reader() = default;

request_reader::progress request_reader::read(std::uint64_t max_body_bytes) {
  if (!parser_) parser_ = std::make_unique<parser>();
  return parser_->is_header_done() ? read_body(max_body_bytes) : read_head();
}

request_reader::progress request_reader::read_head() {
  if (unread_.empty()) return progress::incomplete;
  if (parser_->head_bytes == 0 &&
      std::min(unread_.find('\r'), unread_.size()) > max_request_line_bytes) {
    return reject(too_long(414, "the request line with path and query", max_request_line_bytes));
  }
  const auto allowed = max_head_bytes - parser_->head_bytes;
  const bool is_at_limit = unread_.size() >= allowed;
  const auto used = parser_->parse(std::string_view(unread_).substr(0, allowed));
  unread_.erase(0, used);
  parser_->head_bytes += used;
  if (!parser_->syntax_error.empty()) {
    return reject(rejection(400, "this is no HTTP/1.1 request: " + parser_->syntax_error));
  }
  if (parser_->is_header_done()) return check_head();
  if (is_at_limit) return reject(too_long(431, "the request line and all headers", max_head_bytes));
  return progress::incomplete;
}

request_reader::progress request_reader::check_head() {
  auto& head = parser_->request;
  if (head.headers.size() > max_headers) {
    return reject(
        rejection(431, concat({"a request may have ", std::to_string(max_headers), " headers"})));
  }
  const auto hosts = count_headers(head, "Host");
  if (hosts > 1 || (hosts == 0 && !parser_->is_version_1_0)) {
    return reject(rejection(400, "a request must have exactly one Host header"));
  }
  if (!resolve_absolute_target(head)) {
    head.path.clear();  // The access log must not get a password.
    return reject(rejection(400, "the target of a request must have a host, and no user"));
  }
  if (const auto encoding = head.header("Transfer-Encoding")) {
    // Ambiguous lengths are used to smuggle requests past a proxy (RFC 9112, section 6.1).
    if (head.header("Content-Length") || count_headers(head, "Transfer-Encoding") > 1 ||
        parser_->is_version_1_0) {
      return reject(
          rejection(400, "send either Content-Length or, with HTTP/1.1, one Transfer-Encoding"));
    }
    if (!equal_ignoring_case(*encoding, "chunked")) {
      return reject(rejection(501, "the only Transfer-Encoding that is known is chunked"));
    }
  }
  if (auto rejected = complete_head(head, parser_->query)) return reject(*std::move(rejected));
  return progress::head;
}

request_reader::progress request_reader::read_body(std::uint64_t max_bytes) {
  std::size_t offset = 0;
  while (!parser_->is_done() && offset < unread_.size()) {
    // Beast 1.74 asserts that the last chunk has all of its five bytes when it sees it again.
    if (parser_->chunked() && unread_.size() - offset < std::string_view("0\r\n\r\n").size()) break;
    const auto used = parser_->parse(std::string_view(unread_).substr(offset));
    if (!parser_->syntax_error.empty()) {
      return reject(rejection(400, "the chunks of the body are invalid: " + parser_->syntax_error));
    }
    if (used == 0) break;
    offset += used;
  }
  unread_.erase(0, offset);
  const auto size = parser_->content_length().value_or(parser_->request.body.size());
  if (size > max_bytes) return reject(body_too_large(size, max_bytes));
  if (parser_->is_done()) return progress::complete;
  if (unread_.size() <= max_head_bytes) return progress::incomplete;
  return reject(too_long(431, "the lines before and after a chunk", max_head_bytes));
}

request_reader::progress request_reader::reject(http_response response) {
  parser_->problem = std::move(response);
  return progress::invalid;
}

http_request& request_reader::request() { return parser_->request; }

bool request_reader::has_body() const {
  return parser_->chunked() || parser_->content_length().value_or(0) > 0;
}

bool request_reader::keeps_alive() const { return parser_->keep_alive(); }

bool request_reader::knows_chunks() const { return !parser_->is_version_1_0; }

const http_response& request_reader::problem() const { return parser_->problem; }

void request_reader::finish() {
  parser_.reset();
  if (unread_.empty()) unread_.shrink_to_fit();
}

void request_reader::clear() {
  unread_.clear();
  finish();
}

std::size_t request_reader::body_bytes() const noexcept {
  return parser_ ? parser_->request.body.size() : 0;
}

std::size_t request_reader::buffered_bytes() const noexcept {
  return unread_.size() + (parser_ ? parser_->head_bytes + parser_->request.body.size() : 0);
}

}  // namespace troupe::http
