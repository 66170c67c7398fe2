// CAN frames as candump, Vector's tools (ASC) and python-can write them.
#include <troupe/support/text.hpp>

#include <re2/re2.h>

#include <algorithm>

#include "actors/discovery/ingest/logs/line_marks.hpp"
#include "actors/discovery/ingest/logs/notation.hpp"
#include "actors/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

struct can_line {
  std::string bus;
  std::string id;
  std::string data;
};

std::optional<can_line> parse_can_line(std::string_view line) {
  static const RE2 patterns[] = {
      {R"((?:^|(\w+) +)([[:xdigit:]]{3}|[[:xdigit:]]{8})#(?:#[[:xdigit:]]|R\d?)?((?:[[:xdigit:]]{2})*)(?:$|\s))",
       RE2::Latin1},
      {R"((\w*can\w*) +(?:[RT]X [B-] [E-] +)?([[:xdigit:]]{3}|[[:xdigit:]]{8}) +\[\d\d?\] ?((?: [[:xdigit:]]{2}\b)*)(?:$|\s))",
       RE2::Latin1},
      {R"(^ *\d+\.\d+ +(\d+) +([[:xdigit:]]{1,8}x?) +[RT]x +[dr] \d((?: [[:xdigit:]]{2}\b)*))",
       RE2::Latin1},
      {R"(^Timestamp:.* ID: +()([[:xdigit:]]{1,8}) .*DLC?: +\d+ {0,3}((?: [[:xdigit:]]{2}\b)*))",
       RE2::Latin1}};
  can_line parts;
  for (const auto& pattern : patterns)
    if (RE2::PartialMatch(re2_text(line), pattern, &parts.bus, &parts.id, &parts.data))
      return parts;
  return std::nullopt;
}

class can_parser final : public log_parser {
 public:
  can_parser() { output_.form = "CAN log"; }

  void add(std::string_view line, std::uint64_t number) override {
    const auto parts = parse_can_line(line);
    if (!parts) {
      static const RE2 looks_like_frame(R"([[:xdigit:]]#|\[\d+\]|\b[RT]x\b)", RE2::Latin1);
      if (RE2::PartialMatch(re2_text(line), looks_like_frame))
        return output_.bad_lines.push_back({number, "not a CAN frame that can be read"});
      if (!trimmed(line).empty()) ++output_.other_lines;
      return;
    }
    std::string text(line.starts_with("Timestamp:") ? line.substr(line.find(':') + 1) : line);
    log_record record{.bytes = parse_dump_row(parts->data),
                      .line = number,
                      .seconds = times_.take(text),
                      .flow = parts->bus};
    wrap_as_can_frame(record,
                      static_cast<std::uint32_t>(std::strtoul(parts->id.c_str(), nullptr, 16)),
                      parts->id.size() == 8 || parts->id.ends_with('x'));
    output_.records.push_back(std::move(record));
  }

 private:
  time_reader times_;
};

}  // namespace

parser_ptr make_can_log(sample_lines sample) {
  const auto frames = std::ranges::count_if(
      sample, [](const auto& line) { return parse_can_line(line).has_value(); });
  if (frames == 0 || frames * 8 < std::ssize(sample)) return nullptr;
  return std::make_unique<can_parser>();
}

}  // namespace troupe::logs
