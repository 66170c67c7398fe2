#include "actors/discovery/ingest/logs/log_parser.hpp"

#include <troupe/support/text.hpp>

#include <re2/re2.h>

#include <algorithm>

#include "actors/discovery/ingest/logs/json_line.hpp"

namespace troupe::logs {
namespace {

class jsonl_parser final : public log_parser {
 public:
  jsonl_parser() {
    output_.form = "JSONL";
    output_.directions_from = "c2s/s2c";
  }

  void add(std::string_view line, std::uint64_t number) override {
    if (trimmed(line).empty()) return;
    auto parsed = parse_json_line(line);
    if (auto* reason = std::get_if<line_error>(&parsed))
      return output_.bad_lines.push_back({number, std::move(*reason)});
    auto& message = std::get<line_message>(parsed);
    output_.records.push_back({.bytes = std::move(message.bytes),
                               .line = number,
                               .dir = message.dir,
                               .seconds = message.seconds,
                               .flow = std::move(message.flow)});
  }
};

// JSON lines of other programs have other keys. They are read like any other log.
parser_ptr make_jsonl(sample_lines sample) {
  static const RE2 has_hex_key(R"(^\s*\{.*"hex"\s*:)", RE2::Latin1);
  const auto count = std::ranges::count_if(
      sample, [](const auto& line) { return RE2::PartialMatch(line, has_hex_key); });
  if (count * 4 <= std::ssize(sample)) return nullptr;
  return std::make_unique<jsonl_parser>();
}

}  // namespace

parser_ptr make_parser(sample_lines sample) {
  // The strictest forms come first. The last one would find some bytes in all of them.
  for (const auto make : {make_jsonl, make_tshark_json, make_csv_table, make_can_log,
                          make_sigrok_log, make_offset_dump, make_hex_log})
    if (auto parser = make(sample)) return parser;
  return nullptr;
}

void append_number(byte_string& bytes, std::uint64_t number, unsigned width) {
  for (; width > 0; --width)
    bytes.push_back(static_cast<std::uint8_t>(number >> (8 * (width - 1))));
}

void wrap_as_can_frame(log_record& record, std::uint32_t id, bool is_extended) {
  constexpr std::uint32_t link_can = 227;
  byte_string header;
  append_number(header, is_extended || id > 0x7ff ? id | 0x8000'0000U : id, 4);
  append_number(header, std::min<std::size_t>(record.bytes.size(), 255) << 24U, 4);
  record.bytes.insert(record.bytes.begin(), header.begin(), header.end());
  record.link_type = link_can;
  record.dir.reset();
}

std::string plain_line(std::string_view line) {
  static const RE2 invisible(R"(\x1b\[[0-9;]*[mK]|\xef\xbb\xbf|\r+$)", RE2::Latin1);
  static const RE2 no_break_space(R"(\xc2\xa0)", RE2::Latin1);
  std::string plain(line);
  if (std::ranges::all_of(line, is_printable)) return plain;
  RE2::GlobalReplace(&plain, invisible, "");
  RE2::GlobalReplace(&plain, no_break_space, " ");
  return plain;
}

}  // namespace troupe::logs
