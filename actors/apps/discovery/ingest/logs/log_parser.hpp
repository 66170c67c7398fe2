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
#include "actors/apps/discovery/ingest/logs/parser_options.hpp"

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
  bool flow_is_address = false;   // as on an I2C bus
  std::size_t wording = 0;        // the same for lines with the same words; 0 if unknown
};

using record_queue = std::deque<log_record>;

/// A part of a line, and what it was taken for.
struct line_part {
  std::string_view role;
  std::string_view text;  // empty if the line has none
};

struct bad_line {
  std::uint64_t line = 0;
  std::string reason;
  bool concerns_bytes = false;  // a doubt of how bytes are written, or where they begin and end
};

/// What tells a reader where the data of a line is.
enum class data_evidence : std::uint8_t {
  shape,
  heading,
  signature,  // A known program wrote the log, so all parts of its lines have a meaning.
  option,
};

inline constexpr std::uint32_t link_can_frame = 227;
inline constexpr std::uint32_t link_usb_event = 189;

/// What a parser has found. Its user takes the records and the bad lines out.
struct log_output {
  record_queue records;
  std::vector<bad_line> bad_lines;  // They should have had bytes, but cannot be read.
  std::uint64_t other_lines = 0;    // They have no bytes, as is usual in logs.
  std::string form;                 // "hex log"
  std::string directions_from;      // "Tx/Rx"
  std::string framing;              // "cut at pauses"; empty if the log shows where messages end
  std::string example;              // one line, with what was taken for what
  std::string left_tokens;          // the numbers that were not taken for data, with reasons
  std::vector<std::string> notes;
  std::vector<bad_line> doubts;     // with the line 0 if they concern all
  std::string doubt_if_framed;      // counts only if a framing joins or splits the records
  std::uint64_t repeats = 0;        // lines that were dropped because they log a message again
  bool has_whole_messages = false;  // Its records must not be joined or split.
  std::optional<bool>
      lacks_time_zone;  // Its times show a clock without a zone; `nullopt` if none was seen.
  std::uint64_t excused_lines =
      0;  // those of `other_lines` whose bytes are known to be no messages
  data_evidence evidence = data_evidence::shape;

  /// Makes this line the example if there is none yet. The record must not have headers.
  void explain(std::string_view line, const log_record& record, const std::vector<line_part>& parts,
               std::string_view data_role = "data");
  /// Adds a doubt, once for each reason.
  void warn(std::uint64_t line, std::string_view reason, bool concerns_bytes = false);
  /// Adds a note, once for each text.
  void note(std::string_view text);
  void note_time_unit(double seconds);
  /// Sets `lacks_time_zone` by the first cell that `tables::time_reader` has read, as `seconds`.
  void note_zone(std::string_view cell, double seconds);
  /// Counts a line in which the reader found no bytes. It is a bad line if it seems to have some.
  void skip(std::string_view line, std::uint64_t number);
  /// Counts a line whose bytes are no messages. `kind` names such lines, in the plural.
  void excuse(std::string_view kind);
  /// Notes it once if a message of so many bits does not fill its last byte.
  void count_bits(std::size_t bits);
};

/// Reads one form of log, line by line.
class log_parser : public interface {
 public:
  virtual void add(std::string_view line, std::uint64_t number) = 0;
  /// Delivers the record that further lines could have continued.
  virtual void finish() {}

  [[nodiscard]] virtual log_output& output() noexcept { return output_; }

 protected:
  log_output output_;
};

using parser_ptr = std::unique_ptr<log_parser>;

/// Returns a parser for the form that the sample has, or null. The parser must be given all lines, including
/// those of the sample.
[[nodiscard]] parser_ptr make_parser(sample_lines sample, const parser_options& options = {});

/// The same for a single form. Each is defined in the file of its name.
[[nodiscard]] parser_ptr make_jsonl(sample_lines sample, const parser_options& options = {});
[[nodiscard]] parser_ptr make_tshark_json(sample_lines sample, const parser_options& options = {});
[[nodiscard]] parser_ptr make_usb_log(sample_lines sample, const parser_options& options = {});
[[nodiscard]] parser_ptr make_level_table(sample_lines sample, const parser_options& options = {});
[[nodiscard]] parser_ptr make_csv_table(sample_lines sample, const parser_options& options = {});
[[nodiscard]] parser_ptr make_can_log(sample_lines sample, const parser_options& options = {});
[[nodiscard]] parser_ptr make_sigrok_log(sample_lines sample, const parser_options& options = {});
[[nodiscard]] parser_ptr make_pulse_log(sample_lines sample, const parser_options& options = {});
[[nodiscard]] parser_ptr make_bit_log(sample_lines sample, const parser_options& options = {});
[[nodiscard]] parser_ptr make_base64_log(sample_lines sample, const parser_options& options = {});
[[nodiscard]] parser_ptr make_offset_dump(sample_lines sample, const parser_options& options = {});
[[nodiscard]] parser_ptr make_hex_log(sample_lines sample, const parser_options& options = {});
/// Falls back on `make_hex_log` if the lines have no columns that it would misread.
[[nodiscard]] parser_ptr make_column_log(sample_lines sample, const parser_options& options = {});

/// Returns as many lines of a sample as are enough to decide between its readings.
[[nodiscard]] sample_lines first_lines(sample_lines sample);

[[nodiscard]] std::string repeats_note(std::uint64_t count);

/// Whether a frame of CAN or CAN FD can have so many bytes.
[[nodiscard]] bool is_can_size(std::size_t bytes);
/// Whether `length` is this number of bytes, or its length code.
[[nodiscard]] bool is_can_length(std::size_t length, std::size_t bytes);

struct usb_event {
  std::uint32_t bus = 0;
  std::uint32_t device = 0;
  std::uint32_t endpoint = 0;
  bool is_from_device = false;
  bool is_isochronous = false;
  byte_string setup = {};  // eight bytes or none
  std::uint32_t size = 0;  // of the data on the wire; the log may show less
};

/// Turns a record of data bytes into an event of usbmon.
void wrap_as_usb_transfer(log_record& record, const usb_event& event);

/// Turns a record of data bytes into a SocketCAN frame.
void wrap_as_can_frame(log_record& record, std::uint32_t id, bool is_extended);

/// Turns words of two bytes into the other byte order.
inline void swap_pairs(std::span<std::uint8_t> bytes) {
  for (std::size_t i = 1; i < bytes.size(); i += 2) std::swap(bytes[i - 1], bytes[i]);
}

/// Reads bytes as a number, the most significant one first.
[[nodiscard]] inline std::size_t number_of(std::string_view bytes) {
  std::size_t number = 0;
  for (const char byte : bytes) number = number << 8U | static_cast<std::uint8_t>(byte);
  return number;
}

/// Appends the lowest `width` bytes of a number, the most significant one first.
void append_number(byte_string& bytes, std::uint64_t number, unsigned width);

/// Returns the line without the colours of a terminal, a byte order mark and a carriage return, and with plain
/// spaces and dashes for those of web pages.
[[nodiscard]] std::string plain_line(std::string_view line);

}  // namespace troupe::logs
