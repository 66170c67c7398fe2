#include "runtime/http/stream_heartbeat.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

namespace troupe::http {
namespace {

bool has_plain_events(const http_response& head) {
  const std::string_view type = head.content_type;
  return equal_ignoring_case(trimmed(type.substr(0, type.find(';'))), "text/event-stream") &&
         std::ranges::none_of(head.headers, [](const auto& header) {
           return equal_ignoring_case(header.first, "Content-Encoding");
         });
}

std::string_view last_three_of(std::string_view bytes) {
  return bytes.substr(bytes.size() - std::min<std::size_t>(bytes.size(), 3));
}

}  // namespace

void stream_heartbeat::observe(const response_piece& piece, time_point now) {
  if (piece.kind == response_piece::step::reminder) {
    reminder_ = piece.is_sent;
  } else if (piece.kind == response_piece::step::head) {
    reminder_.reset();
    if (has_plain_events(piece.content)) last_bytes_ = "\n\n";
  } else if (last_bytes_ && !piece.content.body.empty()) {
    last_bytes_ = last_three_of(concat({*last_bytes_, last_three_of(piece.content.body)}));
  } else {
    return;
  }
  const bool is_between_events =
      last_bytes_ && (last_bytes_->ends_with("\n\n") || last_bytes_->ends_with("\n\r\n"));
  due_ = reminder_ || is_between_events ? now + period : time_point::max();
}

std::optional<response_piece> stream_heartbeat::beat() {
  due_ = time_point::max();
  if (const sent_flag reminder = std::exchange(reminder_, nullptr)) {
    *reminder = true;
    return std::nullopt;
  }
  return response_piece{.content = {.content_type = {}, .body = ": keep-alive\n\n"},
                        .is_sent = std::make_shared<bool>()};
}

}  // namespace troupe::http
