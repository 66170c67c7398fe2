#include "runtime/http/decompression.hpp"

#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <utility>

#include "messages/codecs/content_encoding.hpp"
#include "runtime/http/responses.hpp"

namespace troupe::http {
namespace {

// A gateway may inflate a body and keep the header. Only gzip has a sure mark, so under another name the body must
// show that it is text: a parser of bytes might take a compressed stream for a message.
bool is_plain_despite_encoding(const http_request& request) {
  const std::string_view encoding = request.header("Content-Encoding").value_or("");
  const std::string_view body = request.body;
  if (equal_ignoring_case(encoding, "gzip") || equal_ignoring_case(encoding, "x-gzip"))
    return !body.starts_with("\x1f\x8b");
  const auto is_ascii_text = [](char letter) {
    return (letter >= ' ' && letter <= '~') || letter == '\r' || letter == '\n' || letter == '\t';
  };
  return std::ranges::all_of(body.substr(0, 32), is_ascii_text) ||
         nlohmann::json::accept(request.body);
}

class body_inflation final : public interface {
 public:
  explicit body_inflation(const server_context& server)
      : group_(server.group),
        max_body_bytes_(server.settings.body_limit_bytes),
        max_total_bytes_(server.settings.buffer_bytes / 4) {}
  ~body_inflation() override { group_->inflated_bytes -= bytes_; }

  /// Returns the rejection, if there is one.
  [[nodiscard]] std::optional<http_response> apply(const http_route& route, http_request& request) {
    const std::string_view encoding = request.header("Content-Encoding").value_or("");
    if (!codecs::can_inflate(encoding)) {
      return rejection(415, "Content-Encoding: expected gzip, deflate or identity",
                       {{"Accept-Encoding", "gzip, deflate"}});
    }
    if (group_->inflated_bytes > max_total_bytes_) return overload(route);
    result<std::string> plain = codecs::inflate_body(encoding, request.body, max_body_bytes_);
    if (!plain) return error_response(plain.error());
    bytes_ = plain->size();
    const std::uint64_t others = group_->inflated_bytes.fetch_add(bytes_);
    if (others > 0 && others + bytes_ > max_total_bytes_) {
      group_->inflated_bytes -= std::exchange(bytes_, 0);
      return overload(route);
    }
    request.body = *std::move(plain);
    std::erase_if(request.headers, [](const auto& header) {
      return equal_ignoring_case(header.first, "Content-Encoding") ||
             equal_ignoring_case(header.first, "Content-Length");
    });
    request.headers.emplace_back("Content-Length", std::to_string(bytes_));
    return std::nullopt;
  }

 private:
  [[nodiscard]] static http_response overload(const http_route& route) {
    if (route.on_overload) route.on_overload();
    return call_error_response(detail::not_run(
        {errc::overloaded,
         "compressed requests take as much memory as they may (a quarter of http.buffer_bytes)"}));
  }

  const std::shared_ptr<loop_group> group_;
  const std::uint64_t max_body_bytes_;
  const std::uint64_t max_total_bytes_;
  std::uint64_t bytes_ = 0;
};

}  // namespace

bool is_compressed(const http_request& request) {
  const auto encoding = request.header("Content-Encoding");
  if (!encoding || request.body.empty()) return false;
  static constexpr std::array others{"br", "zstd", "compress", "snappy", "lz4", "xz", "bzip2"};
  const std::string_view first = trimmed(encoding->substr(0, encoding->find(',')));
  return codecs::can_inflate(first) || std::ranges::any_of(others, [first](auto name) {
           return equal_ignoring_case(first, name);
         });
}

route_ptr with_decompression(const route_ptr& route, const server_context& server) {
  auto out = std::make_shared<http_route>();
  out->path = route->path;
  out->executor = route->executor;
  out->access = route->access;
  out->on_overload = route->on_overload;
  out->handler = [route, inflation = std::make_shared<body_inflation>(server)](
                     http_request request, const http_responder& respond) {
    if (route->decompresses(request) && !is_plain_despite_encoding(request)) {
      if (auto rejected = inflation->apply(*route, request)) return respond(*std::move(rejected));
    }
    route->handler(std::move(request), respond);
  };
  return out;
}

}  // namespace troupe::http
