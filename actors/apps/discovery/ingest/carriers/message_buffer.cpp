#include "actors/apps/discovery/ingest/carriers/message_buffer.hpp"

namespace troupe::carriers {

void message_buffer::append(std::string_view part, const piece& source, std::size_t limit_bytes) {
  if (full_size_ == 0)
    first_ = {.side = source.side, .order = source.order, .origin = source.origin};
  full_size_ += part.size();
  bytes_ += part.substr(0, limit_bytes - std::min(limit_bytes, bytes_.size()));
}

codecs::inflated message_buffer::inflate(std::string_view part, const piece& source,
                                         codecs::inflater& inflater, context& shared, output& out) {
  using enum codecs::inflate_status;
  const std::uint64_t room = max_inflated_bytes - std::min(full_size_, max_inflated_bytes);
  codecs::inflated plain = inflater.inflate(part, std::min(room, shared.allowance_bytes));
  shared.allowance_bytes -= plain.bytes.size();
  if (plain.status == complete || plain.status == incomplete) return plain;
  out.add_problem(plain.status == damaged
                      ? "a compressed message is damaged, or needs a lost one, and was left out"
                      : "a message was left out that inflates beyond the limits of 16 MiB for "
                        "each, and 8 MiB plus 100 times the traffic for all",
                  full_size_ > 0 ? first_.origin : source.origin);
  clear();
  return {.status = plain.status};
}

piece message_buffer::message() const {
  piece whole = first_;
  whole.bytes = bytes_;
  return whole;
}

void message_buffer::deliver(std::string_view layer, output& out) {
  if (full_size_ > 0) out.add_message(layer, message(), full_size_);
  clear();
}

void message_buffer::drop(output& out) {
  if (full_size_ > 0) out.add_problem(incomplete_message, first_.origin);
  clear();
}

void message_buffer::clear() {
  ingest::free_memory(bytes_);  // There may be many idle connections.
  full_size_ = 0;
}

}  // namespace troupe::carriers
