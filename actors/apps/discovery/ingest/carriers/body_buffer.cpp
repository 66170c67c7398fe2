#include "actors/apps/discovery/ingest/carriers/body_buffer.hpp"

#include <utility>

namespace troupe::carriers {
namespace {

constexpr std::size_t grpc_prefix_bytes = 5;

body_form form_of_first_line(std::string_view line) {
  if (line.starts_with("data:") || line.starts_with("event:")) return body_form::events;
  const bool is_object = line.starts_with('{') && line.ends_with('}') &&
                         std::ranges::count(line, '{') == std::ranges::count(line, '}');
  return is_object ? body_form::json_lines : body_form::whole;
}

}  // namespace

void body_buffer::append(std::string_view part, const piece& source, std::size_t limit_bytes,
                         output& out) {
  while (!part.empty()) {
    // Other bodies may share a connection with gRPC, whose flag is 0 or 1.
    if (form_ == body_form::grpc && message_.full_size() == 0 && number_at(part, 0) > 1)
      form_ = body_form::unknown;
    if (form_ == body_form::whole) return message_.append(part, source, limit_bytes);
    if (form_ == body_form::grpc) {
      message_.append(take(part, missing_grpc_bytes()), source, limit_bytes);
      if (missing_grpc_bytes() == 0) message_.deliver(layer_, out);
      continue;
    }
    const std::string_view line = take(part, std::min(part.find('\n'), part.size()) + 1);
    message_.append(line, source, limit_bytes);
    is_line_empty_ = is_line_empty_ && line.find_first_not_of("\r\n") == std::string_view::npos;
    if (line.ends_with('\n')) end_line(out);
  }
}

std::uint64_t body_buffer::missing_grpc_bytes() const {
  const std::uint64_t size = message_.full_size();
  const std::uint64_t length =
      size < grpc_prefix_bytes ? 0 : number_at(message_.message().bytes, 1, 4);
  return grpc_prefix_bytes + length - size;
}

void body_buffer::end_line(output& out) {
  const bool is_empty = std::exchange(is_line_empty_, true);
  if (form_ == body_form::unknown && !is_empty)
    form_ = form_of_first_line(trimmed(message_.message().bytes));
  if (form_ == body_form::json_lines || (form_ == body_form::events && is_empty)) end(out);
}

void body_buffer::end_chunk(output& out) {
  if (form_ == body_form::events && message_.message().bytes.ends_with('\n')) end(out);
}

// Empty lines keep a stream alive, and are no messages.
void body_buffer::end(output& out) {
  const bool has_lines = form_ == body_form::json_lines || form_ == body_form::events;
  if (has_lines && trimmed(message_.message().bytes).empty()) message_.clear();
  message_.deliver(layer_, out);
}

void body_buffer::leave_open(output& out) {
  if (form_ != body_form::unknown && form_ != body_form::whole) return message_.drop(out);
  if (message_.full_size() > 0)
    out.add_problem("a body was still open at the end, and its bytes so far are one message",
                    message_.message().origin);
  message_.deliver(layer_, out);
}

}  // namespace troupe::carriers
