#include "chaos/kit/simulated_client.hpp"

#include <troupe/support/hex.hpp>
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

}  // namespace

void send_http(simulated_port& port, const http_request& sent,
               std::function<void(result<http_response>)> done) {
  const auto socket = port.connect("127.0.0.1");
  if (!socket) return done(error{errc::unavailable, "the node is not running"});
  // The socket gives this function away at its end, so they do not keep each other alive.
  socket->on_end = [&port, socket, done = std::move(done)] {
    port.leave(socket);
    if (socket->responses.empty()) {
      return done(error{errc::unavailable, "the connection has ended without a response"});
    }
    done(response_in(socket->responses.back().bytes));
  };
  port.write(socket, bytes_of(sent));
}

}  // namespace troupe::chaos
