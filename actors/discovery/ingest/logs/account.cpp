#include "actors/discovery/ingest/logs/account.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include <troupe/tables/saved_text.hpp>
#include "actors/discovery/ingest/logs/line_marks.hpp"
#include "actors/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

// Bytes count as taken if they are among so many in a row that some message has.
constexpr std::size_t window_bytes = 3;

byte_string not_taken(std::string_view bytes, const std::set<std::string_view>& taken) {
  byte_string rest;
  for (std::size_t offset = 0, taken_end = 0; offset < bytes.size(); ++offset) {
    if (taken.contains(bytes.substr(offset, window_bytes))) taken_end = offset + window_bytes;
    if (offset >= taken_end) rest.push_back(static_cast<std::uint8_t>(bytes[offset]));
  }
  return rest;
}

// Dumps show a byte that is no character as a point or a space.
bool shows_as_text(std::string_view line, std::string_view bytes) {
  const auto shows = [](char c, char byte) {
    return is_printable(byte) ? c == byte : c == '.' || c == ' ';
  };
  const auto found = std::ranges::search(line, bytes, shows);
  const auto is_edge = [](char c) {
    return std::string_view(" \t|'\"[]()").find(c) != std::string_view::npos;
  };
  return !found.empty() && found.begin() != line.begin() && is_edge(found.begin()[-1]) &&
         (found.end() == line.end() || is_edge(*found.end()));
}

std::optional<std::size_t> stated_count(const std::string& line) {
  static const RE2 count(R"((?i)\b(?:len|length|size) ?[=: ] ?(\d{1,6})\b|\b(\d{1,6}) ?bytes?\b)",
                         RE2::Latin1);
  std::string behind_word;
  std::string before_word;
  if (!RE2::PartialMatch(line, count, &behind_word, &before_word)) return std::nullopt;
  return std::stoul(behind_word + before_word);
}

}  // namespace

sample_reading::sample_reading(const parser_ptr& parser, sample_lines sample) {
  if (!parser) return;
  log_output& output = parser->output();
  for (std::uint64_t number = 0; const std::string& line : sample) {
    const std::pair before(output.other_lines, output.excused_lines);
    parser->add(line, ++number);
    if (output.other_lines > before.first) other_lines.insert(number);
    if (output.excused_lines > before.second) excused_lines.insert(number);
  }
  parser->finish();
  for (log_record& record : output.records) {
    bytes += record.bytes.size();
    messages.emplace(record.line, std::move(record));
  }
  for (const bad_line& bad : output.bad_lines) bad_lines.insert(bad.line);
  evidence = output.evidence;
}

account::account(sample_reading reading, sample_lines sample)
    : reading_(std::move(reading)), sample_(sample) {
  std::set<std::string_view> distinct;
  std::set<std::string_view> taken;
  for (const auto& [line, record] : reading_.messages) {
    const std::string_view bytes = as_text(record.bytes);
    if (!distinct.insert(bytes).second) continue;
    distinct_bytes_ += bytes.size();
    for (std::size_t offset = 0; offset + window_bytes <= bytes.size(); ++offset)
      taken.insert(bytes.substr(offset, window_bytes));
  }
  for (std::uint64_t number = 1; number <= sample.size(); ++number) add_line(number, taken);
}

void account::add_line(std::uint64_t number, const std::set<std::string_view>& taken) {
  const std::string& line = sample_[number - 1];
  const bool is_other = reading_.other_lines.contains(number);
  if (is_blank_or_comment(line) || reading_.excused_lines.contains(number) ||
      (reading_.evidence == data_evidence::signature && !is_other))
    return;
  static const RE2 decimal_numbers(R"([1-9]\d*(?:\W+[1-9]\d*)*)", RE2::Latin1);
  std::string text(without_comment(line));
  time_reader().take(text);
  bool has_taken_run = line.find("\\x") != line.npos;
  for (evident_run& run : evident_runs(text)) {
    byte_string rest = not_taken(as_text(run.bytes), taken);
    // hexdump shows words with the low byte first.
    for (std::size_t i = 1; i < run.bytes.size(); i += 2) std::swap(run.bytes[i - 1], run.bytes[i]);
    rest = std::ranges::min(rest, not_taken(as_text(run.bytes), taken), {}, &byte_string::size);
    const bool is_text_column = has_taken_run && not_taken(run.text, taken).size() < window_bytes;
    has_taken_run |= rest.size() < run.bytes.size();
    // An identifier and a length may stand before the bytes, and look like them.
    if (is_text_column || rest.size() < (is_other ? 3U : 4U) ||
        RE2::FullMatch(run.text, decimal_numbers))
      continue;
    run.bytes = std::move(rest);
    left_.push_back({number, std::move(run)});
  }
}

// Returns the bytes that are left for each one that was taken. A single word of digits is often an address
// that many lines repeat, so there each value counts once.
template <class Test>
double account::left_ratio(Test counts) const {
  std::set<std::string_view> distinct;
  double ratio = 0;
  for (const left_run& left : left_) {
    if (!counts(left)) continue;
    const bool is_new = distinct.insert(as_text(left.run.bytes)).second;
    const std::size_t taken = left.run.is_long_word() ? distinct_bytes_ : reading_.bytes;
    if (is_new || (left.run.is_list && distinct.size() > 1))
      ratio += static_cast<double>(left.run.bytes.size()) / static_cast<double>(taken + 1);
  }
  return ratio;
}

double account::score() const {
  return 1 / (1 + left_ratio([&](const left_run& left) {
                return (left.run.is_list || left.run.is_long_word()) &&
                       (reading_.evidence == data_evidence::shape ||
                        reading_.other_lines.contains(left.line));
              }));
}

void account::report(log_output& output) const {
  if (reading_.evidence == data_evidence::signature) return report_left(output);
  if (reading_.evidence != data_evidence::option) report_left(output);
  report_counts(output);
  if (!has_text_column()) return;
  output.note("a column of text repeats the bytes, which confirms them");
  std::erase_if(output.doubts, [](const bad_line& doubt) { return doubt.concerns_bytes; });
}

void account::report_left(log_output& output) const {
  const auto is_unlisted = [&](const left_run& left) {
    return !reading_.bad_lines.contains(left.line);
  };
  const auto is_evident = [&](const left_run& left) {
    return is_unlisted(left) && (left.run.is_list || left.run.is_long_word());
  };
  std::set<std::string_view> lists;
  for (const left_run& left : left_)
    if (is_unlisted(left) && left.run.is_list && left.run.bytes.size() > 3)
      lists.insert(left.run.text);
  const bool is_doubt =
      lists.size() > 1 || left_ratio(is_evident) > 1.0 / 3 || left_ratio(is_unlisted) > 1;
  auto first = std::ranges::find_if(left_, is_evident);
  if (first == left_.end() && is_doubt) first = std::ranges::find_if(left_, is_unlisted);
  if (first == left_.end()) return;
  const std::string text =
      concat({tables::quoted_cell(first->run.text),
              " looks like bytes too, but was not read; name the data with --columns"});
  if (is_doubt) return output.warn(first->line, text);
  output.note(concat({"line ", std::to_string(first->line), ": ", text}));
}

// A count in the line or its heading shows that bytes are missing, if it is right for most other messages, or
// if it varies while their size does not.
void account::report_counts(log_output& output) const {
  std::size_t right = 0;
  std::set<std::size_t> sizes;
  std::set<std::size_t> counts;
  std::vector<bad_line> short_ones;
  for (const auto& [line, record] : reading_.messages) {
    std::optional<std::size_t> count = stated_count(sample_[line - 1]);
    if (!count && reading_.other_lines.contains(line - 1)) count = stated_count(sample_[line - 2]);
    // The last message may go on behind the sample.
    if (!count || record.link_type || line == reading_.messages.rbegin()->first) continue;
    sizes.insert(record.bytes.size());
    if (*count == record.bytes.size()) ++right;
    if (*count <= record.bytes.size()) continue;
    counts.insert(*count);
    short_ones.push_back(
        {line,
         concat({"it counts ", std::to_string(*count), " bytes, but ",
                 std::to_string(record.bytes.size()),
                 " were read; the log may be shortened, so let its program write all bytes"})});
  }
  if (!short_ones.empty() && (right * 3 >= std::max<std::size_t>(short_ones.size(), 6) ||
                              (sizes.size() == 1 && counts.size() > 2)))
    output.warn(short_ones[0].line, short_ones[0].reason);
}

bool account::has_text_column() const {
  std::size_t lines = 0;
  std::size_t confirmed = 0;
  for (const auto& [line, record] : reading_.messages) {
    const std::string_view bytes =
        as_text(record.bytes).substr(record.link_type == link_can_frame ? 8 : 0);
    if (bytes.size() > 64 ||
        std::ranges::count_if(bytes, [](char c) { return c > '.' && c < 0x7f; }) < 2)
      continue;
    ++lines;
    const std::string_view text = sample_[line - 1];
    if (evident_hex_bytes(text) >= bytes.size() && shows_as_text(text, bytes)) ++confirmed;
  }
  return confirmed >= 3 && confirmed * 5 >= lines * 4;
}

}  // namespace troupe::logs
