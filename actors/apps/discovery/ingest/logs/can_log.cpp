// CAN frames as candump, python-can, Vector's tools (ASC), PEAK's tools (TRC) and OVMS (CRTD) write them.
#include <troupe/support/text.hpp>

#include <algorithm>
#include <charconv>

#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/notation.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

struct can_line {
  std::string time = {};  // only where `time_reader` would not find it
  std::string bus = {};
  std::string id = {};
  std::string length = {};  // empty if the form has none, and in a remote request
  std::string data = {};
  bool is_extended = false;
};

// In the patterns, H stands for a hex digit.
RE2 can_pattern(std::string pattern) {
  RE2::GlobalReplace(&pattern, "H", "[[:xdigit:]]");
  return {pattern, RE2::Latin1};
}

std::optional<can_line> parse_socketcan(re2::StringPiece line) {
  static const RE2 compact =
      can_pattern(R"((?:^|(\w+) +)(H{3}|H{8})#(?:#H|R\d?)?()((?:HH)*)(?:_H)?(?:$|\s))");
  static const RE2 spaced = can_pattern(
      R"((\w*can\w*) +(?:[RT]X [B-] [E-] +)?(H{3}|H{8}) +\[(\d\d?)\] ?((?: HH\b)*)(?:$|\s))");
  static const RE2 python =
      can_pattern(R"(^Timestamp:.* ID: +()(H{1,8}) .*DLC?: +(\d+) {0,3}((?: HH\b)*))");
  static const RE2 remote(R"(\] +remote request|^Timestamp:.* R .*DLC?:)", RE2::Latin1);
  can_line parts;
  for (const RE2* pattern : {&compact, &spaced, &python}) {
    if (!RE2::PartialMatch(line, *pattern, &parts.bus, &parts.id, &parts.length, &parts.data))
      continue;
    if (parts.data.empty() && RE2::PartialMatch(line, remote)) parts.length.clear();
    parts.is_extended = parts.id.size() == 8;
    return parts;
  }
  return std::nullopt;
}

std::optional<can_line> parse_crtd(re2::StringPiece line) {
  static const RE2 pattern =
      can_pattern(R"( *(\d{1,12}(?:\.\d{1,9})?) (\d?)[RT](11|29) (H{1,8})((?: HH?)*)\s*)");
  can_line parts;
  int id_bits = 0;
  if (!RE2::FullMatch(line, pattern, &parts.time, &parts.bus, &id_bits, &parts.id, &parts.data))
    return std::nullopt;
  parts.is_extended = id_bits == 29;
  return parts;
}

// The versions 1.0 to 2.1 have these columns in the same order, and each leaves some of them out.
std::optional<can_line> parse_trc(re2::StringPiece line) {
  static const RE2 pattern = can_pattern(
      R"(\s*(?:\d+\)?\s+)?(\d{1,12}(?:\.\d{1,9})?)\s+(?:(DT|FD|FB|FE|BI|RR)\s+)?(?:(\d\d?)\s+)?(?:[RT]x\s+)?(H{3,8})\s+(?:[RT]x\s+)?(?:-\s+)?(\d\d?)(?:\s+(RTR)|((?:\s+HH)*))\s*)");
  can_line parts;
  std::string type;
  std::string remote;
  if (!RE2::FullMatch(line, pattern, &parts.time, &type, &parts.bus, &parts.id, &parts.length,
                      &remote, &parts.data) ||
      parts.id == "FFFFFFFF")
    return std::nullopt;
  if (type == "RR" || !remote.empty()) parts.length.clear();
  parts.is_extended = parts.id.size() > 4;
  return parts;
}

// Other numbers follow the data, so only the length tells where it ends.
std::optional<can_line> parse_asc(re2::StringPiece line) {
  static const RE2 classic = can_pattern(
      R"(^\s*(\d{1,12}\.\d{1,9})\s+(\d+)\s+(H{1,9}x?)\s+[RT]x\s+(?:r\b|d\s+(HH?)\b)((?:\s+H{1,3}\b)*))");
  static const RE2 flexible = can_pattern(
      R"(^\s*(\d{1,12}\.\d{1,9})\s+CANFD\s+(\d+)\s+[RT]x\s+(H{1,9}x?)\s+(?:[A-Za-z_]\S*\s+)?[01]\s+[01]\s+HH?\s+(\d\d?)\b((?:\s+H{1,3}\b)*))");
  can_line parts;
  const auto matches = [&](const RE2& pattern) {
    return RE2::PartialMatch(line, pattern, &parts.time, &parts.bus, &parts.id, &parts.length,
                             &parts.data);
  };
  if (matches(classic)) {
    // A classic frame has at most eight bytes, whatever its length code.
    if (parts.length.size() > 1 || parts.length > "8") parts.length = "8";
  } else if (!matches(flexible)) {
    return std::nullopt;
  }
  parts.is_extended = parts.id.ends_with('x');
  return parts;
}

// Returns the first `max_count` numbers, or fewer if one is no byte.
byte_string parse_can_bytes(std::string_view text, int base, std::size_t max_count) {
  byte_string bytes;
  while (!(text = trimmed(text)).empty() && bytes.size() < max_count) {
    std::uint8_t byte = 0;
    const auto parsed = std::from_chars(text.data(), text.data() + text.size(), byte, base);
    if (parsed.ec != std::errc()) break;
    bytes.push_back(byte);
    text.remove_prefix(static_cast<std::size_t>(parsed.ptr - text.data()));
  }
  return bytes;
}

enum class can_form : std::uint8_t { socketcan, crtd, asc, trc };

std::optional<can_line> parse_can_line(std::string_view line, can_form form) {
  constexpr std::array parsers{parse_socketcan, parse_crtd, parse_asc, parse_trc};
  return parsers[static_cast<std::size_t>(form)](re2_text(line));
}

class can_parser final : public log_parser {
 public:
  explicit can_parser(can_form form) : form_(form) {
    constexpr std::array names{"CAN log", "CRTD log", "CAN log", "PCAN trace"};
    output_.form = names[static_cast<std::size_t>(form)];
    output_.evidence = data_evidence::signature;
  }

  void add(std::string_view line, std::uint64_t number) override {
    const auto parts = parse_can_line(line, form_);
    if (!parts) return add_other(line, number);
    std::string text(line.starts_with("Timestamp:") ? line.substr(line.find(':') + 1) : line);
    const std::string original = output_.example.empty() ? text : "";
    log_record record{.bytes = bytes_of(*parts),
                      .line = number,
                      .seconds = parts->time.empty() ? times_.take(text) : seconds_of(parts->time),
                      .flow = parts->bus};
    output_.lacks_time_zone = times_.lacks_zone();
    const std::size_t length = std::strtoul(parts->length.c_str(), nullptr, 10);
    if (!parts->length.empty() && !is_can_length(length, record.bytes.size()))
      return output_.bad_lines.push_back({number, "its length does not count its bytes"});
    const std::string_view stamp = parts->time.empty() ? removed_part(original, text) : parts->time;
    output_.explain(
        line, record,
        {{"time", stamp}, {"bus", parts->bus}, {"id", parts->id}, {"length", parts->length}});
    wrap_as_can_frame(record,
                      static_cast<std::uint32_t>(std::strtoul(parts->id.c_str(), nullptr, base_)),
                      parts->is_extended);
    output_.records.push_back(std::move(record));
  }

 private:
  [[nodiscard]] byte_string bytes_of(const can_line& parts) const {
    if (form_ == can_form::socketcan) return parse_dump_row(parts.data);
    const std::size_t max_count =
        form_ == can_form::asc ? std::strtoul(parts.length.c_str(), nullptr, 10) : max_record_bytes;
    return parse_can_bytes(parts.data, base_, max_count);
  }

  double seconds_of(const std::string& time) {
    const double seconds = start_seconds_ + std::stod(time) * (form_ == can_form::trc ? 1e-3 : 1);
    if (has_relative_times_) start_seconds_ = seconds;
    return seconds;
  }

  void add_other(std::string_view line, std::uint64_t number) {
    static const RE2 like_frame(R"([[:xdigit:]]#|\[\d+\]|\b[RT]x\b|\d?[RT](?:11|29) |^\s*\d+\) )",
                                RE2::Latin1);
    static const RE2 comment(R"(^\s*(?:;|//))", RE2::Latin1);
    static const RE2 no_frame(
        R"(\b(?:ErrorFrame|Warng|Error|ERROR|FFFFFFFF)\b|^[\s\d.]+(?:ER|ST|EC|EV|C[A-Z]{2}) )",
        RE2::Latin1);
    const re2::StringPiece text = re2_text(line);
    read_header(text);
    if (RE2::PartialMatch(text, comment)) {
      ++output_.other_lines;
      return;
    }
    if (RE2::PartialMatch(text, no_frame)) return output_.excuse("errors and events of the bus");
    if (RE2::PartialMatch(text, like_frame))
      return output_.bad_lines.push_back({number, "not a CAN frame that can be read"});
    output_.skip(line, number);
  }

  void read_header(re2::StringPiece line) {
    static const RE2 base(R"((?i)^\s*base\s+(hex|dec)(?:\s+timestamps\s+(\w+))?)", RE2::Latin1);
    static const RE2 event(R"(^\s*(\d{1,12}\.\d{1,9})\s)", RE2::Latin1);
    static const RE2 start(R"(^;\$STARTTIME=(\d{5}(?:\.\d{1,20})?)\s*$)", RE2::Latin1);
    constexpr double day_number_of_1970 = 25'569;  // PEAK counts days from 1899-12-30.
    std::string word;
    std::string times;
    double days = 0;
    if (form_ == can_form::asc && RE2::PartialMatch(line, base, &word, &times)) {
      base_ = equal_ignoring_case(word, "dec") ? 10 : 16;
      has_relative_times_ = equal_ignoring_case(times, "relative");
      output_.form = base_ == 10 ? "CAN log in decimal" : "CAN log";
    } else if (has_relative_times_ && RE2::PartialMatch(line, event, &word)) {
      seconds_of(word);
    } else if (form_ == can_form::trc && RE2::PartialMatch(line, start, &days)) {
      start_seconds_ = (days - day_number_of_1970) * 86'400;
    }
  }

  can_form form_;
  time_reader times_;
  int base_ = 16;
  bool has_relative_times_ = false;  // Each counts from the event before it.
  double start_seconds_ = 0;
};

}  // namespace

parser_ptr make_can_log(sample_lines sample, const parser_options& /*options*/) {
  // Without these signs, the columns of a trace are those of many other logs.
  static const RE2 trc_sign(
      R"(^;\$FILEVERSION|^;.*(?:PCAN|-\+-)|^\s*\d+\)\s+\d+\.\d+\s+(?:\d\s+)?[RT]x\s+\w{4}|^\s*\d+\s+\d+\.\d{3} (?:DT|FD) )",
      RE2::Latin1);
  const auto count = [&](const auto& test) { return std::ranges::count_if(sample, test); };
  const bool is_trace =
      count([](const auto& line) { return RE2::PartialMatch(line, trc_sign); }) > 0;
  const auto lines = count([](const auto& line) { return !line.starts_with(';'); });
  for (const can_form form : {can_form::socketcan, can_form::crtd, can_form::asc, can_form::trc}) {
    if (form == can_form::trc && !is_trace) continue;
    const auto frames =
        count([&](const auto& line) { return parse_can_line(line, form).has_value(); });
    if (frames > 0 && frames * 8 >= lines) return std::make_unique<can_parser>(form);
  }
  return nullptr;
}

}  // namespace troupe::logs
