// Reads any bytes as the frames of a worker process. The frames must not depend on how the bytes arrive, and a
// message that was read must survive being written and read again.

#include <troupe/support/text.hpp>

#include "runtime/isolation/frames.hpp"
#include "tests/fuzz/must.hpp"

namespace {

using namespace troupe::isolation;
using troupe::fuzz::must;

constexpr std::size_t max_payload_bytes = 1024;

template <class Message>
void rewrite_as(const frame& arrived, std::string& out) {
  if (arrived.kind != Message::kind) return;
  std::string first;
  append_frame(first, arrived.id, read_body<Message>(arrived));
  frame_reader reader(2 * max_payload_bytes);
  reader.append(first);
  std::string second;
  try {
    append_frame(second, arrived.id, read_body<Message>(reader.next().value()));
  } catch (const protocol_error&) {
    must(false);
  }
  must(first == second);
  out += first;
}

template <class... Messages>
std::string rewrite(std::string_view bytes, std::size_t piece_bytes) {
  std::string out;
  frame_reader reader(max_payload_bytes);
  try {
    for (std::size_t offset = 0; offset < bytes.size(); offset += piece_bytes) {
      reader.append(bytes.substr(offset, piece_bytes));
      while (const auto arrived = reader.next()) (rewrite_as<Messages>(*arrived, out), ...);
      must(reader.pending_bytes() < max_payload_bytes + max_overhead_bytes + 20);
    }
  } catch (const protocol_error& violation) {
    out += violation.what();
  }
  return out;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr auto read = rewrite<start_message, hello_message, request_message, batch_message,
                                response_message, error_message, cancel_message, log_message,
                                span_message, call_message, crash_message>;
  const std::string_view bytes = troupe::as_text({data, size});
  must(read(bytes, size + 1) == read(bytes, size % 23 + 1));
  return 0;
}
