#pragma once

#include <troupe/error.hpp>

#include <cstdint>
#include <optional>
#include <string_view>

#include "actors/files/byte_source.hpp"

namespace troupe::detection {

[[nodiscard]] inline bool is_list_comment(std::string_view line) {
  return line.starts_with('#') || line.starts_with(';') || line.starts_with('!') ||
         line.starts_with("//");
}

/// The text of a list, unpacked. It is read in pieces, since the file may be far larger than what is kept of it.
/// Its readers check that it is UTF-8, so that a stray byte costs only its line.
class list_text {
 public:
  static constexpr std::size_t max_line_bytes = 1U << 16U;
  static constexpr std::string_view too_long = "a line has at most 64 KiB";
  static constexpr std::uint64_t max_bytes = std::uint64_t{2} << 30U;
  static constexpr std::string_view too_large = "it has more than 2 GiB; divide it";

  explicit list_text(std::unique_ptr<ingest::byte_source> source);

  /// What is buffered. At first that is the beginning of the text.
  [[nodiscard]] std::string_view buffered() const { return rest_; }
  /// Returns the next line without its end, valid until the next call. A longer one than `max_line_bytes` is cut
  /// behind one byte more.
  [[nodiscard]] std::optional<std::string_view> take_line();
  [[nodiscard]] bool has_more() { return !rest_.empty() || read_more(); }
  /// Needs `has_more`.
  char take_byte();

  /// Of what was taken last, from 1.
  [[nodiscard]] std::uint32_t line() const { return line_; }
  /// Why the text has ended early.
  [[nodiscard]] const error& problem() const { return problem_; }

 private:
  bool read_more();

  std::unique_ptr<ingest::byte_reader> reader_;
  std::string_view rest_;  // of the buffer of `reader_`
  std::size_t peeked_bytes_ = 0;
  std::string line_text_;
  std::uint32_t line_ = 0;
  char previous_ = '\n';
  error problem_;
};

}  // namespace troupe::detection
