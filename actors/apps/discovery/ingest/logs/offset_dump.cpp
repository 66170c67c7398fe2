// Dumps whose rows begin with an offset: xxd, hexdump, od, tshark -x, tcpdump -X, curl --trace and many more.
#include <troupe/support/text.hpp>

#include <re2/re2.h>

#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/notation.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

struct dump_row {
  std::string prefix;
  std::uint64_t offset = 0;
  int offset_base = 16;
  bool sets_offset_apart = false;  // by more than one space, unlike a first group of bytes
  bool has_text_column = false;    // between bars; then the offset may be any address
  byte_string bytes;
};

std::optional<dump_row> parse_row(std::string_view line) {
  static const RE2 pattern(
      R"((\s*|.*?\s)(?:0x)?([[:xdigit:]]{4,16})((?::| -)?\s+)(((?:[[:xdigit:]]{2}){1,4})(?:\s.*)?))",
      RE2::Latin1);
  dump_row row;
  std::string offset;
  std::string separator;
  std::string rest;
  std::string first_group;
  if (!RE2::FullMatch(re2_text(line), pattern, &row.prefix, &offset, &separator, &rest,
                      &first_group))
    return std::nullopt;
  // These are two bytes in bits.
  if (separator == " " && offset.size() == 8 && first_group.size() == 8 &&
      concat({offset, first_group}).find_first_not_of("01") == std::string::npos)
    return std::nullopt;
  row.bytes = parse_dump_row(rest);
  row.has_text_column = rest.ends_with('|');
  row.sets_offset_apart =
      separator.size() > 1 || (offset.size() >= 6 && offset.size() != first_group.size());
  // Without options, od counts in octal, and hexdump shows little-endian words. Both write seven digits.
  if (offset.size() == 7 && separator == " ") {
    if (first_group.size() == 2) row.offset_base = 8;
    if (first_group.size() == 4) swap_pairs(row.bytes);
  }
  row.offset = std::strtoull(offset.c_str(), nullptr, row.offset_base);
  if (row.bytes.empty()) return std::nullopt;
  return row;
}

bool has_fitting_offset(const dump_row& row, std::uint64_t expected) {
  if (row.has_text_column) return true;
  return row.offset == 0 ? row.sets_offset_apart || row.bytes.size() == 16 : row.offset == expected;
}

// Some dumps count the offsets of each direction, which a short prefix shows.
std::string indentation_of(const dump_row& row) {
  return row.prefix.size() <= 4 ? row.prefix : "other";
}

// A message ends at a heading, after a short row, and where the offset or the direction does not go on.
class dump_parser final : public log_parser {
 public:
  dump_parser(direction_reader directions, bool indents_server)
      : directions_(std::move(directions)), indents_server_(indents_server) {
    output_.form = "hex dump";
  }

  void add(std::string_view line, std::uint64_t number) override {
    static const RE2 final_offset("[[:xdigit:]]{6,8}", RE2::Latin1);
    // tshark repeats the bytes of a packet under headings such as "Reassembled TCP (80 bytes):".
    static const RE2 derived_bytes(
        R"((?:Reassembled|Decrypted|De-chunked|Uncompressed|Decompressed|Decoded|Bitstring|Unaligned).* \(\d+ bytes?\):)",
        RE2::Latin1);
    // A heading may contain numbers that look like a row, but not with the right offset.
    if (auto row = parse_row(line);
        row && (trimmed(row->prefix).size() <= 1 || row->has_text_column || row->offset == 0 ||
                row->offset == next_offset())) {
      if (skips_rows_) return output_.excuse("bytes that tshark derived from a packet");
      add_row(*std::move(row), number);
    } else if (trimmed(line) == "*") {
      repeats_row_ = true;
    } else if (RE2::FullMatch(re2_text(line), final_offset)) {
      const auto end = std::strtoull(std::string(line).c_str(), nullptr, previous_.offset_base);
      repeat_row(end, number);
      if (end + 1 == next_offset() && !pending_.bytes.empty())
        pending_.bytes.pop_back();  // half a word
    } else {
      skips_rows_ = RE2::FullMatch(re2_text(line), derived_bytes);
      if (trimmed(line).empty() || line.starts_with("Frame (")) return;
      ++output_.other_lines;
      heading_ = marks_of(std::string(line), {});
      previous_.bytes.clear();
    }
  }

  void finish() override { deliver(!has_delivered_); }

 private:
  log_record marks_of(std::string text, log_record record) {
    if (const auto seconds = times_.take(text)) record.seconds = seconds;
    output_.lacks_time_zone = times_.lacks_zone();
    directions_.read(text, record);
    return record;
  }

  void add_row(dump_row row, std::uint64_t number) {
    auto record = marks_of(row.prefix, heading_);
    if (indents_server_)
      record.dir = row.prefix.empty() ? direction::client_to_server : direction::server_to_client;
    repeat_row(row.offset, number);
    row_bytes_ = std::max(row_bytes_, row.bytes.size());
    const bool continues = previous_.bytes.size() == row_bytes_ && row.offset == next_offset() &&
                           record.dir == pending_.dir;
    if (!continues || pending_.bytes.size() > max_record_bytes) {
      deliver(continues);
      pending_ = std::move(record);
      pending_.line = number;
      pending_.lacks_boundaries = continues;
    }
    pending_.bytes.insert(pending_.bytes.end(), row.bytes.begin(), row.bytes.end());
    previous_ = std::move(row);
  }

  // A line with a star stands for copies of the previous row, up to the next offset.
  void repeat_row(std::uint64_t end, std::uint64_t number) {
    constexpr std::uint64_t max_repeated_bytes =
        4096;  // A few characters must not become megabytes.
    if (!std::exchange(repeats_row_, false) || previous_.bytes.empty()) return;
    const auto missing = end - next_offset();
    if (missing > max_repeated_bytes || pending_.bytes.size() > max_record_bytes)
      return output_.bad_lines.push_back(
          {number,
           missing > max_repeated_bytes
               ? "repeated rows of more than 4,096 bytes before it, which is the limit; dump with "
                 "-v"
               : "repeated rows before it, in a message over the limit of 1 MiB; dump with -v"});
    for (std::size_t i = 0; i < missing; ++i)
      pending_.bytes.push_back(previous_.bytes[i % previous_.bytes.size()]);
    previous_.offset += missing;
  }

  [[nodiscard]] std::uint64_t next_offset() const {
    return previous_.offset + previous_.bytes.size();
  }

  void deliver(bool lacks_boundaries) {
    if (pending_.bytes.empty()) return;
    has_delivered_ = true;
    pending_.may_be_packet = true;
    pending_.lacks_boundaries |= lacks_boundaries;
    output_.directions_from = indents_server_ ? "the indentation" : directions_.description();
    output_.records.push_back(std::exchange(pending_, {}));
  }

  direction_reader directions_;
  bool indents_server_;  // as in Wireshark's "Follow Stream"
  time_reader times_;
  log_record heading_;
  log_record pending_;
  dump_row previous_;
  std::size_t row_bytes_ = 8;  // of a full row
  bool repeats_row_ = false;
  bool skips_rows_ = false;
  bool has_delivered_ = false;
};

}  // namespace

parser_ptr make_offset_dump(sample_lines sample, const parser_options& /*options*/) {
  std::vector<std::string> marks;
  std::map<std::string, std::uint64_t> next_offsets;
  std::size_t rows = 0;
  std::size_t fitting_rows = 0;
  std::size_t other_rows = 0;
  bool follows_star = false;
  for (const auto& line : sample) {
    const auto row = parse_row(line);
    marks.push_back(row ? row->prefix : line);
    if (row) {
      auto& expected = next_offsets[indentation_of(*row)];
      ++rows;
      fitting_rows += static_cast<std::size_t>(follows_star || has_fitting_offset(*row, expected));
      expected = row->offset + row->bytes.size();
    }
    static const RE2 bytes_without_offset(R"((?:[ :][[:xdigit:]]{2}){4} *$)", RE2::Latin1);
    if (!row && RE2::PartialMatch(line, bytes_without_offset)) ++other_rows;
    follows_star = line == "*";
  }
  if (fitting_rows <= other_rows || fitting_rows * 4 < rows * 3 || rows * 30 < sample.size())
    return nullptr;
  const bool indents_server =
      next_offsets.contains("") && (next_offsets.contains("\t") || next_offsets.contains("    "));
  return std::make_unique<dump_parser>(direction_reader(marks), indents_server);
}

}  // namespace troupe::logs
