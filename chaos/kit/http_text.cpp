#include "chaos/kit/http_text.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <cctype>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::chaos {

namespace {

constexpr std::string_view line_end = "\r\n";

std::string percent_encoded(std::string_view text) {
  std::string out;
  for (const char letter : text) {
    const auto byte = static_cast<unsigned char>(letter);
    out += std::isalnum(byte) != 0 ? std::string(1, letter) : concat({"%", hex_number(byte, 2)});
  }
  return out;
}

}  // namespace

std::string bytes_of(const http_request& sent) {
  std::string target = sent.path;
  for (const auto& [name, value] : sent.parameters) {
    const auto* const separator = target.find('?') == std::string::npos ? "?" : "&";
    target += concat({separator, percent_encoded(name), "=", percent_encoded(value)});
  }
  auto headers = sent.headers;
  if (!sent.header("Host")) headers.emplace_back("Host", "localhost");
  if (!sent.header("Authorization")) headers.emplace_back("Authorization", "Bearer admin");
  headers.emplace_back("Content-Length", std::to_string(sent.body.size()));
  headers.emplace_back("Connection", "close");
  auto out =
      concat({sent.method.empty() ? "GET" : sent.method, " ", target, " HTTP/1.1", line_end});
  for (const auto& [name, value] : headers) out += concat({name, ": ", value, line_end});
  return concat({out, line_end, sent.body});
}

// The bytes are those of Troupe's own server, which writes each response in one piece.
http_response response_in(std::string_view bytes) {
  const auto take_line = [&bytes] {
    const auto line = bytes.substr(0, bytes.find(line_end));
    bytes.remove_prefix(line.size() + line_end.size());
    return line;
  };
  const auto status_line = take_line();
  http_response out{.status = std::stoi(std::string(status_line.substr(status_line.find(' ')))),
                    .content_type = {}};
  for (auto line = take_line(); !line.empty(); line = take_line()) {
    const auto name = line.substr(0, line.find(':'));
    const std::string value(line.substr(name.size() + 2));
    if (name == "Content-Type") out.content_type = value;
    if (name == "Retry-After") out.retry_after = std::chrono::seconds(std::stol(value));
    out.headers.emplace_back(name, value);
  }
  out.body = bytes;
  return out;
}

bool is_whole_response(std::string_view bytes) {
  if (!bytes.starts_with("HTTP/1.1 ") || bytes.find("\r\n\r\n") == std::string_view::npos)
    return false;
  const http_response response = response_in(bytes);
  const http_request head{.headers = response.headers};
  return parse_number<std::size_t>(head.header("Content-Length").value_or("0")) <=
         response.body.size();
}

}  // namespace troupe::chaos
