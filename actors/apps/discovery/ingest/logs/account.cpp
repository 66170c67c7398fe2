#include "actors/apps/discovery/ingest/logs/account.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <numeric>
#include <unordered_set>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/line_rest.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

// Bytes count as taken if they are among so many in a row that some message has.
constexpr std::size_t window_bytes = 3;

// `taken` has a flag for each value of a window.
byte_string not_taken(std::string_view bytes, const std::vector<bool>& taken) {
  byte_string rest;
  for (std::size_t offset = 0, taken_end = 0; offset < bytes.size(); ++offset) {
    if (offset + window_bytes <= bytes.size() &&
        taken[number_of(bytes.substr(offset, window_bytes))])
      taken_end = offset + window_bytes;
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

std::vector<std::uint64_t> numbers_of(sample_lines sample) {
  std::vector<std::uint64_t> numbers(sample.size());
  std::iota(numbers.begin(), numbers.end(), 1);
  return numbers;
}

}  // namespace

void report_error_marks(std::string_view mark, std::uint64_t first_line, std::uint64_t count,
                        std::uint64_t entries, log_output& output) {
  const std::string text = concat({tables::quoted_cell(mark), " marks ", std::to_string(count),
                                   " of ", std::to_string(entries), " lines"});
  if (!is_frequent(count, entries))
    return output.note(concat({"line ", std::to_string(first_line), ": ", text}));
  output.warn(first_line, concat({text,
                                  ", so the bytes may be wrong; check the baud rate, the parity "
                                  "and the polarity of the recording"}));
}

sample_reading::sample_reading(const parser_ptr& parser, sample_lines sample) {
  if (!parser) return;
  for (std::uint64_t number = 0; const std::string& line : sample) add(*parser, line, ++number);
  finish(*parser);
}

template <class Step>
void sample_reading::follow(log_output& output, std::uint64_t number, Step step) {
  const std::pair before(output.other_lines, output.excused_lines);
  std::size_t record = output.records.size();
  std::size_t bad = output.bad_lines.size();
  step();
  if (output.other_lines > before.first) other_lines.insert(number);
  if (output.excused_lines > before.second) excused_lines.insert(number);
  for (; record < output.records.size(); ++record) {
    bytes += output.records[record].bytes.size();
    messages.emplace_hint(messages.end(), output.records[record].line, output.records[record]);
  }
  for (; bad < output.bad_lines.size(); ++bad) bad_lines.insert(output.bad_lines[bad].line);
  evidence = output.evidence;
}

void sample_reading::add(log_parser& parser, std::string_view line, std::uint64_t number) {
  follow(parser.output(), number, [&] { parser.add(line, number); });
}

void sample_reading::finish(log_parser& parser) {
  follow(parser.output(), 0, [&] { parser.finish(); });
}

void sample_reading::forget_before(std::uint64_t line) {
  first_line = line;
  messages.erase(messages.begin(), messages.lower_bound(line));
  for (std::set<std::uint64_t>* lines : {&bad_lines, &other_lines, &excused_lines})
    lines->erase(lines->begin(), lines->lower_bound(line));
  bytes = 0;
  for (const auto& [number, record] : messages) bytes += record.bytes.size();
}

account::account(sample_reading reading, sample_lines sample)
    : account(std::move(reading), sample, numbers_of(sample)) {}

account::account(sample_reading reading, sample_lines block, std::span<const std::uint64_t> numbers)
    : reading_(std::move(reading)), sample_(block) {
  std::unordered_set<std::string_view> distinct;
  std::vector<bool> taken(std::size_t{1} << (8 * window_bytes));
  for (const auto& [line, record] : reading_.messages) {
    const std::string_view bytes = as_text(record.bytes);
    if (!distinct.insert(bytes).second) continue;
    distinct_bytes_ += bytes.size();
    for (std::size_t offset = 0; offset + window_bytes <= bytes.size(); ++offset)
      taken[number_of(bytes.substr(offset, window_bytes))] = true;
  }
  for (const std::uint64_t number : numbers) add_line(number, taken);
}

void account::add_line(std::uint64_t number, const std::vector<bool>& taken) {
  const std::string& line = sample_[number - reading_.first_line];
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
    swap_pairs(run.bytes);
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
double account::left_ratio(Test counts, const account_findings& earlier) const {
  std::set<std::string_view> distinct;
  double ratio = 0;
  for (const left_run& left : left_) {
    if (!counts(left)) continue;
    const bool is_new = distinct.insert(as_text(left.run.bytes)).second;
    const std::size_t taken = left.run.is_long_word()
                                  ? std::max(distinct_bytes_, earlier.distinct_bytes)
                                  : std::max(reading_.bytes, earlier.bytes);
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

account_findings account::report(log_output& output) const {
  account_findings findings;
  report_left(output, findings);
  if (reading_.evidence == data_evidence::signature || !has_text_column()) return findings;
  output.note("a column of text repeats the bytes, which confirms them");
  std::erase_if(output.doubts, [](const bad_line& doubt) { return doubt.concerns_bytes; });
  return findings;
}

void account::report_left(log_output& output, account_findings& findings) const {
  if (reading_.evidence == data_evidence::option) return;
  findings.bytes = std::max(findings.bytes, reading_.bytes);
  findings.distinct_bytes = std::max(findings.distinct_bytes, distinct_bytes_);
  const auto is_unlisted = [&](const left_run& left) {
    return !reading_.bad_lines.contains(left.line);
  };
  const auto is_evident = [&](const left_run& left) {
    return is_unlisted(left) && (left.run.is_list || left.run.is_long_word());
  };
  bool is_doubt =
      left_ratio(is_evident, findings) > 1.0 / 3 || left_ratio(is_unlisted, findings) > 1;
  for (const left_run& left : left_) {
    if (!is_unlisted(left) || !left.run.is_list || left.run.bytes.size() <= 3) continue;
    if (findings.first_list.empty()) findings.first_list = left.run.text;
    is_doubt |= left.run.text != findings.first_list;
  }
  auto first = std::ranges::find_if(left_, is_evident);
  if (first == left_.end() && is_doubt) first = std::ranges::find_if(left_, is_unlisted);
  if (first == left_.end()) return;
  const std::string text =
      concat({tables::quoted_cell(first->run.text),
              " looks like bytes too, but was not read; name the data with --columns"});
  findings.has_warning |= is_doubt;
  if (is_doubt) return output.warn(first->line, text);
  if (!std::exchange(findings.has_note, true))
    output.note(concat({"line ", std::to_string(first->line), ": ", text}));
}

bool account::has_text_column() const {
  std::size_t lines = 0;
  std::size_t confirmed = 0;
  for (const auto& [line, record] : reading_.messages) {
    const std::string_view bytes = payload_of(record);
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
