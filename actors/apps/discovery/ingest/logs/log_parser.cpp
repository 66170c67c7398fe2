#include "actors/apps/discovery/ingest/logs/log_parser.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/json_line.hpp"
#include "actors/apps/discovery/ingest/logs/json_log.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"
#include "actors/apps/packets/leftovers.hpp"

namespace troupe::logs {
namespace {

class jsonl_parser final : public log_parser {
 public:
  jsonl_parser() {
    output_.form = "JSONL";
    output_.directions_from = "c2s/s2c";
    output_.has_whole_messages = true;
    output_.evidence = data_evidence::signature;
  }

  void add(std::string_view line, std::uint64_t number) override {
    if (trimmed(line).empty()) return;
    auto parsed = parse_json_line(line);
    if (auto* reason = std::get_if<line_error>(&parsed))
      return output_.bad_lines.push_back({number, std::move(*reason)});
    auto& message = std::get<line_message>(parsed);
    ++entries_;
    for (const other_key& key : message.other_keys)
      left_.add(left_keys, key.name, key.values, number);
    output_.records.push_back({.bytes = std::move(message.bytes),
                               .line = number,
                               .dir = message.dir,
                               .seconds = message.seconds,
                               .flow = std::move(message.flow)});
  }

  void finish() override {
    if (const std::string text = left_.describe(left_keys, entries_); !text.empty())
      output_.note(text);
  }

 private:
  ingest::leftovers left_;
  std::uint64_t entries_ = 0;
};

// Returns the beginning of the text, with single spaces.
std::string excerpt(std::string_view text, std::size_t max_size) {
  static const RE2 spaces(R"(\s+)", RE2::Latin1);
  std::string plain(trimmed(text).substr(0, 4 * max_size));
  RE2::GlobalReplace(&plain, spaces, " ");
  return clean_text(plain.size() > max_size ? concat({plain.substr(0, max_size), "..."}) : plain);
}

constexpr std::array<std::size_t, 7> can_fd_sizes{12, 16, 20, 24,
                                                  32, 48, 64};  // of the codes 9 to 15

}  // namespace

// Lines with the four keys of `troupe messages` need no guess. If no key has bytes, their parser says why.
parser_ptr make_jsonl(sample_lines sample, const parser_options& options) {
  static const RE2 has_hex_key(R"(^\s*\{.*"hex"\s*:)", RE2::Latin1);
  std::ptrdiff_t count = 0;
  std::ptrdiff_t complete = 0;
  for (const std::string& line : sample) {
    if (!options.data_key.empty() || !RE2::PartialMatch(line, has_hex_key)) continue;
    ++count;
    if (std::holds_alternative<line_message>(parse_json_line(line))) ++complete;
  }
  const bool has_hex_keys = count * 4 > std::ssize(sample);
  if (!has_hex_keys || complete * 2 <= count)
    if (parser_ptr parser = make_json_lines(sample, options)) return parser;
  return has_hex_keys ? std::make_unique<jsonl_parser>() : nullptr;
}

sample_lines first_lines(sample_lines sample) {
  // Lines without digits cost little, and a log may begin with many.
  constexpr std::size_t max_lines = 512;
  std::size_t size = 0;
  for (std::size_t count = 0; size < sample.size() && count < max_lines; ++size)
    if (std::ranges::any_of(sample[size], tables::is_digit)) ++count;
  return sample.first(size);
}

void log_output::explain(std::string_view line, const log_record& record,
                         const std::vector<line_part>& parts, std::string_view data_role) {
  if (!example.empty() || record.bytes.empty()) return;
  example = concat({"line ", std::to_string(record.line), ", \"", excerpt(line, 100), "\", has "});
  for (const line_part& part : parts)
    if (!trimmed(part.text).empty())
      example += concat({part.role, " ", excerpt(part.text, 40), ", "});
  if (record.dir) example += concat({"direction ", to_string(*record.dir), ", "});
  const auto bytes = std::span(record.bytes);
  example +=
      concat({data_role, data_role == "data" ? " " : " for ",
              bytes.size() <= 12
                  ? to_hex(bytes, " ")
                  : concat({to_hex(bytes.first(6), " "), " ... ", to_hex(bytes.last(4), " ")})});
}

void log_output::warn(std::uint64_t line, std::string_view reason, bool concerns_bytes) {
  if (std::ranges::find(doubts, reason, &bad_line::reason) == doubts.end())
    doubts.push_back({line, std::string(reason), concerns_bytes});
}

void log_output::note(std::string_view text) {
  if (std::ranges::find(notes, text) == notes.end()) notes.emplace_back(text);
}

void log_output::note_zone(std::string_view cell, double seconds) {
  using enum tables::decimal_mark;
  if (lacks_time_zone.has_value()) return;
  if (const auto written = tables::read_written_time(cell)) {
    lacks_time_zone = !written->zone;
  } else if (const auto count =
                 tables::read_number(cell, cell.find(',') == cell.npos ? point : comma)) {
    // Unix time is the seconds times a power of ten. The days of a spreadsheet and 202403051200 are not.
    lacks_time_zone =
        seconds > 1e9 && std::abs(std::remainder(std::log10(count->value / seconds), 1)) > 1e-6;
  }
}

void log_output::note_time_unit(double seconds) {
  const char* unit = seconds > 0.5    ? "seconds"
                     : seconds > 5e-4 ? "milliseconds"
                     : seconds > 5e-7 ? "microseconds"
                                      : "nanoseconds";
  note(concat({"times were taken for ", unit, "; --time-unit says otherwise"}));
}

void log_output::skip(std::string_view line, std::uint64_t number) {
  static const RE2 like_data(
      R"((?:[\s,\[]+(?:0x)?[[:xdigit:]]{1,3}){4}\W*$|\\x[[:xdigit:]]{2}|(?:^|[:<>] *)[[:xdigit:]]{9,}$|(?:\b(?:0x)?[[:xdigit:]]{2},? ){5})",
      RE2::Latin1);
  if (RE2::PartialMatch(re2_text(line), like_data))
    return bad_lines.push_back({number, "its bytes are not written like those of the other lines"});
  if (!trimmed(line).empty()) ++other_lines;
}

void log_output::excuse(std::string_view kind) {
  ++other_lines;
  ++excused_lines;
  note(concat({kind, " are no messages, and were passed over"}));
}

void log_output::count_bits(std::size_t bits) {
  if (bits % 8 == 0 ||
      std::ranges::any_of(notes, [](const auto& note) { return note.ends_with("zeros"); }))
    return;
  notes.push_back(concat({"messages such as one of ", std::to_string(bits),
                          " bits are filled up to whole bytes with zeros"}));
}

std::string repeats_note(std::uint64_t count) {
  return concat({std::to_string(count), " x a message that was logged twice counts once"});
}

bool is_can_size(std::size_t bytes) {
  return bytes <= 8 || std::ranges::find(can_fd_sizes, bytes) != can_fd_sizes.end();
}

bool is_can_length(std::size_t length, std::size_t bytes) {
  // A classic frame has eight bytes for all codes above 8.
  return length == bytes ||
         (length > 8 && length < 16 && (bytes == 8 || bytes == can_fd_sizes[length - 9]));
}

void wrap_as_usb_transfer(log_record& record, const usb_event& event) {
  byte_string header(48);
  header[9] = event.is_isochronous ? 0 : event.setup.empty() ? 3 : 2;
  header[10] =
      static_cast<std::uint8_t>((event.endpoint & 15U) | (event.is_from_device ? 0x80U : 0U));
  header[11] = static_cast<std::uint8_t>(event.device);
  for (unsigned i = 0; i < 2; ++i) header[12 + i] = static_cast<std::uint8_t>(event.bus >> (8 * i));
  for (unsigned i = 0; i < 4; ++i)
    header[32 + i] = static_cast<std::uint8_t>(event.size >> (8 * i));
  std::copy_n(event.setup.begin(), std::min<std::size_t>(event.setup.size(), 8),
              header.begin() + 40);
  record.bytes.insert(record.bytes.begin(), header.begin(), header.end());
  record.link_type = link_usb_event;
  record.dir.reset();
}

void append_number(byte_string& bytes, std::uint64_t number, unsigned width) {
  for (; width > 0; --width)
    bytes.push_back(static_cast<std::uint8_t>(number >> (8 * (width - 1))));
}

void wrap_as_can_frame(log_record& record, std::uint32_t id, bool is_extended) {
  byte_string header;
  append_number(header, is_extended || id > 0x7ff ? id | 0x8000'0000U : id, 4);
  append_number(header, std::min<std::size_t>(record.bytes.size(), 255) << 24U, 4);
  record.bytes.insert(record.bytes.begin(), header.begin(), header.end());
  record.link_type = link_can_frame;
  record.dir.reset();
}

std::string plain_line(std::string_view line) {
  static const RE2 invisible(R"(\x1b\[[0-9;]*[mK]|\xef\xbb\xbf|[\r\x1a\x00]+$|^\x00+)",
                             RE2::Latin1);
  static const RE2 padding(R"(([\s,;])\x00+|\x00+([\s,;]))", RE2::Latin1);
  // Some exports of Wireshark escape the bytes of this character.
  static const RE2 ellipsis(
      R"(((?:[[:xdigit:]]{2}[ :,-]{0,2}){4}|0x\w\w,? ?)(?:\xe2\x80\xa6|(?:\xe2|\\342)\\200\\246))",
      RE2::Latin1);
  std::string plain(line);
  if (std::ranges::all_of(line, is_printable) && line.find("\\246") == line.npos) return plain;
  RE2::GlobalReplace(&plain, invisible, "");
  RE2::GlobalReplace(&plain, ellipsis, R"(\1...)");
  if (plain.find('\0') != plain.npos) RE2::GlobalReplace(&plain, padding, R"(\1\2)");
  std::ranges::replace(plain, '\0', ' ');
  return tables::with_ascii_forms(plain);
}

}  // namespace troupe::logs
