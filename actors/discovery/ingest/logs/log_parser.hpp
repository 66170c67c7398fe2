#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <troupe/discovery/traffic.hpp>
#include <troupe/interface.hpp>

namespace troupe::logs {

using byte_string = std::vector<std::uint8_t>;

/// The first lines of a log, from which its form is learnt.
using sample_lines = std::span<const std::string>;

/// A record that goes on for longer is delivered in parts.
inline constexpr std::size_t max_record_bytes = std::size_t{1} << 20U;

/// Bytes that a log shows, and what it says about them.
struct log_record {
  byte_string bytes = {};
  std::uint64_t line = 0;  // its first one, from 1
  std::optional<direction> dir = {};
  std::optional<double> seconds = {};
  std::string flow = {};
  std::optional<std::uint32_t> link_type =
      {};  // set if the bytes are known to be a packet with headers
  bool may_be_packet = false;
  bool lacks_boundaries = false;  // The log does not show where its messages end.
};

struct bad_line {
  std::uint64_t line = 0;
  std::string reason;
};

/// What a parser has found. Its user takes the records and the bad lines out.
struct log_output {
  std::deque<log_record> records;
  std::vector<bad_line> bad_lines;  // They should have had bytes, but cannot be read.
  std::uint64_t other_lines = 0;    // They have no bytes, as is usual in logs.
  std::string form;                 // "hex log"
  std::string directions_from;      // "Tx/Rx"
  std::string framing;              // "cut at pauses"; empty if the log shows where messages end
};

/// Reads one form of log, line by line.
class log_parser : public interface {
 public:
  virtual void add(std::string_view line, std::uint64_t number) = 0;
  /// Delivers the record that further lines could have continued.
  virtual void finish() {}

  [[nodiscard]] log_output& output() noexcept { return output_; }

 protected:
  log_output output_;
};

using parser_ptr = std::unique_ptr<log_parser>;

/// Returns a parser for the form that the sample has, or null. The parser must be given all lines, including
/// those of the sample.
[[nodiscard]] parser_ptr make_parser(sample_lines sample);

/// The same for a single form. Each is defined in the file of its name.
[[nodiscard]] parser_ptr make_tshark_json(sample_lines sample);
[[nodiscard]] parser_ptr make_csv_table(sample_lines sample);
[[nodiscard]] parser_ptr make_can_log(sample_lines sample);
[[nodiscard]] parser_ptr make_sigrok_log(sample_lines sample);
[[nodiscard]] parser_ptr make_offset_dump(sample_lines sample);
[[nodiscard]] parser_ptr make_hex_log(sample_lines sample);

/// Turns a record of data bytes into a SocketCAN frame.
void wrap_as_can_frame(log_record& record, std::uint32_t id, bool is_extended);

/// Appends the lowest `width` bytes of a number, the most significant one first.
void append_number(byte_string& bytes, std::uint64_t number, unsigned width);

/// Returns the line without the colours of a terminal, a byte order mark and a carriage return, and with plain
/// spaces for those of web pages.
[[nodiscard]] std::string plain_line(std::string_view line);

}  // namespace troupe::logs
