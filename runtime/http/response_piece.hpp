#pragma once

#include <troupe/http.hpp>

#include <cstdint>
#include <memory>

namespace troupe::http {

/// Is set to true when the bytes of a piece have left. Their writer learns the value when the last copy ends, so
/// it gets exactly one report, however the connection ends.
using sent_flag = std::shared_ptr<bool>;

/// One step of a streamed response: first the head, then any number of bytes, and last the end or an abort.
/// A reminder may come before the head. It sends nothing, and its flag is set if the head is late.
struct response_piece {
  enum class step : std::uint8_t { reminder, head, bytes, end, abort };

  step kind = step::bytes;
  http_response content = {};  // of `head` all but the body, and of `bytes` only that
  sent_flag is_sent = {};
};

}  // namespace troupe::http
