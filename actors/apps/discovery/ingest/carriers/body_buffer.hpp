#pragma once

#include "actors/apps/discovery/ingest/carriers/message_buffer.hpp"

namespace troupe::carriers {

/// What the messages of a body of HTTP are.
enum class body_form : std::uint8_t {
  unknown,     // Its first line will tell.
  whole,       // It is one message.
  json_lines,  // Each line is one.
  events,      // An empty line ends each; see server-sent events in the HTML standard.
  grpc,        // Each has a flag and a length of four bytes before it.
};

/// Collects one body of HTTP. A stream may stay open for ever, so each of its messages is passed on when it ends.
class body_buffer {
 public:
  explicit body_buffer(body_form form = body_form::unknown,
                       std::string_view layer = http_body_layer)
      : form_(form), layer_(layer) {}

  void append(std::string_view part, const piece& source, std::size_t limit_bytes, output& out);
  /// Some servers end an event with its chunk and one line end.
  void end_chunk(output& out);
  /// Passes on the rest of a complete body.
  void end(output& out);
  /// Is for a body that is still open when the capture ends. Only one of no known form is passed on.
  void leave_open(output& out);

  /// The message that has not ended yet.
  [[nodiscard]] message_buffer& message() { return message_; }
  [[nodiscard]] std::size_t held_bytes() const { return message_.held_bytes(); }

 private:
  [[nodiscard]] std::uint64_t missing_grpc_bytes() const;
  void end_line(output& out);

  body_form form_;
  std::string_view layer_;
  message_buffer message_;
  bool is_line_empty_ = true;  // so far
};

}  // namespace troupe::carriers
