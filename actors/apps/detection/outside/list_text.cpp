#include "actors/apps/detection/outside/list_text.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include "actors/files/input_file.hpp"

namespace troupe::detection {

list_text::list_text(std::unique_ptr<ingest::byte_source> source)
    : reader_(ingest::unpack(std::move(source)).reader) {
  read_more();
  if (error problem = tables::check_is_text(rest_)) {
    problem_ = std::move(problem);
    rest_ = {};
  }
  rest_ = tables::without_mark(rest_);
}

bool list_text::read_more() {
  rest_ = {};
  if (problem_) return false;
  reader_->skip(peeked_bytes_);
  rest_ = as_text(reader_->peek(max_line_bytes));
  peeked_bytes_ = rest_.size();
  const std::uint64_t bytes = reader_->position() + peeked_bytes_;
  if (!reader_->problem().empty()) problem_ = {errc::bad_input, reader_->problem()};
  if (bytes > max_bytes) problem_ = {errc::too_large, std::string(too_large)};
  return !rest_.empty();
}

char list_text::take_byte() {
  const char byte = rest_.front();
  rest_.remove_prefix(1);
  if (previous_ == '\n' || (previous_ == '\r' && byte != '\n')) ++line_;
  return previous_ = byte;
}

std::optional<std::string_view> list_text::take_line() {
  if (previous_ == '\r' && has_more() && rest_.front() == '\n') take_byte();
  if (!has_more()) return std::nullopt;
  line_text_.clear();
  while (has_more()) {
    const char byte = take_byte();
    if (byte == '\n' || byte == '\r') break;
    if (line_text_.size() <= max_line_bytes) line_text_ += byte;
  }
  return line_text_;
}

}  // namespace troupe::detection
