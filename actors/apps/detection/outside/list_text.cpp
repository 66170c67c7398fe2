#include "actors/apps/detection/outside/list_text.hpp"

#include <troupe/tables/saved_text.hpp>

namespace troupe::detection {

list_text::list_text(std::istream& input) : input_(input) {
  read_more();
  if (tables::encoding_of(rest_) != tables::text_encoding::utf8) {
    decode_whole();
  } else if (const result<std::string> head = tables::decode_text(rest_); !head) {
    problem_ = head.error();
    rest_ = {};
  }
  if (rest_.starts_with("\xef\xbb\xbf")) rest_.remove_prefix(3);
}

void list_text::decode_whole() {
  constexpr std::size_t max_wide_bytes = 64U << 20U;
  std::string bytes(rest_);
  while (bytes.size() <= max_wide_bytes && read_more()) bytes += rest_;
  result<std::string> text =
      bytes.size() <= max_wide_bytes
          ? tables::decode_text(bytes)
          : error{errc::too_large, "it is UTF-16 of more than 64 MiB; save it as UTF-8"};
  if (!text) problem_ = text.error();
  buffer_ = text ? *std::move(text) : std::string();
  rest_ = buffer_;
}

bool list_text::read_more() {
  constexpr std::uint64_t max_list_bytes = std::uint64_t{2} << 30U;
  rest_ = {};
  if (problem_ || input_.eof()) return false;
  buffer_.resize(max_line_bytes);
  input_.read(buffer_.data(), static_cast<std::streamsize>(buffer_.size()));
  rest_ = std::string_view(buffer_).substr(0, static_cast<std::size_t>(input_.gcount()));
  bytes_ += rest_.size();
  if (input_.bad()) problem_ = {errc::bad_input, "reading it has failed"};
  if (bytes_ > max_list_bytes) problem_ = {errc::too_large, "it has more than 2 GiB; divide it"};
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
