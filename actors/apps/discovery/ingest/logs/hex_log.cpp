// Logs of any program, and arrays in source code: bytes somewhere in a line.
#include <troupe/support/text.hpp>

#include <re2/re2.h>

#include <algorithm>

#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/hex_doubts.hpp"
#include "actors/apps/discovery/ingest/logs/json_line.hpp"
#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/line_wrap.hpp"
#include "actors/apps/discovery/ingest/logs/notation.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

bool is_hex_line(std::string_view line) {
  static const RE2 begins_with_unix_time(R"(^1[3-9]\d{8}\s)", RE2::Latin1);
  if (RE2::PartialMatch(re2_text(line), begins_with_unix_time)) return false;
  return std::holds_alternative<byte_string>(parse_hex(trimmed(line)));
}

// Lines with nothing but hex digits.
class hex_lines_parser final : public log_parser {
 public:
  hex_lines_parser() { output_.form = "hex lines"; }

  void add(std::string_view line, std::uint64_t number) override {
    if (is_blank_or_comment(line) || line.starts_with('#')) return;
    auto parsed = parse_hex(trimmed(line));
    if (auto* reason = std::get_if<line_error>(&parsed))
      return output_.bad_lines.push_back({number, std::move(*reason)});
    output_.records.push_back({.bytes = std::get<byte_string>(std::move(parsed)), .line = number});
  }
};

// Removes numbers that could be taken for bytes: lengths, UUIDs, and those in comments.
std::string without_remarks(std::string line) {
  static const RE2 remark(
      R"((?i)\b(?:len|length|size) ?[=: ] ?\d+\b|\b\w{8}(?:-\w{4}){3}-\w{12}\b|\b\d+ ?bytes?\b|/\*.{0,80}?\*/|\s//.*|\s# .*)",
      RE2::Latin1);
  static const RE2 reading(
      concat({R"((^|[\s(,;|])(?:-?[1-9]\d{0,5}|-?\d+\.\d+|-?[1-9]\d?,\d)()", unit_pattern, ")"}),
      RE2::Latin1);
  RE2::GlobalReplace(&line, remark, "    ");
  RE2::GlobalReplace(&line, reading, R"(\1    \2)");
  std::erase(line, '*');  // the emphasis of forums
  return line;
}

// Any number looks like a very short run. It is only a message if nothing else stands around it.
bool is_mere_number(const byte_run& run, notation form) {
  static const RE2 introduces_bytes(
      R"((?i)(?:^|[<>{]|\b(?:tx|rx|hex|data|sen[dt]|recv|received))[\s:\]\[]*$)", RE2::Latin1);
  static const RE2 only_punctuation(R"(\W*|\s{3,}\S+\s*)", RE2::Latin1);
  if (form == notation::quoted || run.bytes.size() > (form == notation::compact ? 2U : 1U))
    return false;
  return !RE2::PartialMatch(re2_text(run.before), introduces_bytes) ||
         !RE2::FullMatch(re2_text(run.after), only_punctuation);
}

bool ends_with_text_of(std::string_view line, const byte_string& bytes) {
  const char byte = as_text(bytes).front();
  return trimmed(line).ends_with(std::string{' ', '|', is_printable(byte) ? byte : '.', '|'});
}

// In "55 aa 23.5" the run has gone on into a fraction.
bool ends_in_fraction(const byte_run& run) {
  static const RE2 fraction(R"(^[.,]\d+(?:$|[^\w.,]))", RE2::Latin1);
  const bool has_fields = run.after.starts_with(',') && run.before.find(',') != run.before.npos;
  return run.bytes.size() > 1 && run.bytes.back() < 0xa0 && run.bytes.back() % 16 < 10 &&
         !has_fields && RE2::PartialMatch(re2_text(run.after), fraction);
}

// Tools such as gatttool take bytes without spaces, and print them with spaces.
std::optional<byte_run> typed_run(std::string_view text) {
  auto run = main_run(text, notation::compact);
  return run && run->after.empty() && run->before.ends_with(' ') && run->bytes.size() >= 4
             ? run
             : std::nullopt;
}

// A line with its time stamp taken out, and its bytes.
struct split_line {
  split_line(std::string_view line, notation form, time_reader& times) {
    // Between quotes, everything is data.
    const auto quote =
        form == notation::quoted ? std::min(line.find_first_of("'\""), line.size()) : line.size();
    text =
        form == notation::spaced ? without_text_column(line) : std::string(line.substr(0, quote));
    seconds = times.take(text);
    if (seconds) stamp = removed_part(line, text);
    text = without_remarks(text).append(line.substr(quote));
    run = main_run(text, form);
    if (form == notation::spaced && run && ends_in_fraction(*run)) run->bytes.pop_back();
    if (!run && seconds && form == notation::colons) {
      // Three bytes at the end of the line looked like a clock.
      if (auto clock = main_run(line, form); clock && clock->after.empty()) {
        run = std::move(clock);
        seconds.reset();
        stamp = {};
      }
    }
    if (run && is_mere_number(*run, form) && !ends_with_text_of(line, run->bytes)) run.reset();
    marks = !run                         ? text
            : form == notation::brackets ? text.substr(0, run->before.size() + 1)
                                         : direction_text(run->before, run->after);
  }
  split_line(const split_line&) = delete;
  split_line& operator=(const split_line&) = delete;

  std::string text;
  std::optional<double> seconds;
  std::string_view stamp;
  std::optional<byte_run> run;  // refers to `text` or to the line
  std::string marks;            // the part in which a direction may stand
};

// Returns whether the bytes go on behind a typing error, or were shortened by the program that logged them.
bool is_damaged(const byte_run& run, notation form) {
  static const RE2 half_byte(R"([ :,-][[:xdigit:]])", RE2::Latin1);
  if (is_shortened(run.after) || RE2::FullMatch(re2_text(run.after), half_byte)) return true;
  if (form == notation::quoted || form >= notation::compact) return false;
  // "55 aa 0g 01 02", "0x55, COMMAND, 0x01, 0x02"
  static const RE2 interruption(
      R"([ :.,-]+(?:[\[(]?(?:\d\w{0,2}|\w\d\w?|\?\?|[xX]{2})[\])]?[ :.,-]+)|, *[\w']+, *| - )",
      RE2::Latin1);
  const std::size_t min_bytes = form == notation::prefixed ? 1 : 2;
  const auto earlier = find_runs(run.before, form);
  const auto later = find_runs(run.after, form);
  return std::ranges::any_of(earlier,
                             [&](const auto& part) {
                               return part.bytes.size() >= min_bytes &&
                                      RE2::FullMatch(re2_text(part.after), interruption);
                             }) ||
         std::ranges::any_of(later, [&](const auto& part) {
           return part.bytes.size() >= min_bytes &&
                  RE2::FullMatch(re2_text(part.before), interruption);
         });
}

// A message begins on each line with bytes. It goes on in the next line inside an array, and after a full row
// that has a direction or a time. A heading without bytes gives its marks to the bare rows below it.
class hex_log_parser final : public log_parser {
 public:
  hex_log_parser(notation form, direction_reader directions, bool needs_directions,
                 std::size_t row_width)
      : form_(form),
        directions_(std::move(directions)),
        needs_directions_(needs_directions),
        row_width_(row_width) {
    output_.form = form == notation::decimal  ? "log of decimal bytes"
                   : form == notation::quoted ? "log of quoted bytes"
                                              : "hex log";
    if (row_width > 0)
      output_.note(concat({"a row of ", std::to_string(row_width), " bytes goes on in the next"}));
  }

  void add(std::string_view line, std::uint64_t number) override {
    if (is_blank_or_comment(line)) {
      if (!in_array_) deliver();
      return;
    }
    split_line parts(line, form_, times_);
    log_record record{.line = number, .seconds = parts.seconds};
    directions_.read(parts.marks, record);
    if (!parts.run && record.dir && form_ == notation::spaced) parts.run = typed_run(parts.text);
    if (parts.run) {
      record.wording = wording_of(parts.run->before, parts.run->after);
      output_.lacks_time_zone = times_.lacks_zone();
      add_bytes(parts, record);
      if (pending_.line == number && !in_array_ && !is_hex_line(line))
        output_.explain(line, pending_, {{"time", parts.stamp}});
    } else {
      add_heading(parts.text, record);
    }
    if (form_ == notation::prefixed || form_ == notation::decimal) track_array(parts, number);
    if (pending_.bytes.size() > max_record_bytes || (!continues_ && has_delivered_)) deliver();
  }

  void finish() override {
    settle_undirected({});
    pending_.lacks_boundaries = !has_delivered_;
    deliver();
  }

 private:
  void add_heading(std::string_view text, const log_record& record) {
    heading_ = record;
    continues_ = false;
    output_.skip(trimmed(text).empty() ? "-" : text, record.line);
  }

  void track_array(const split_line& parts, std::uint64_t number) {
    const auto outside = parts.run ? concat({parts.run->before, parts.run->after}) : parts.text;
    const auto bracket = outside.find_last_of("{[}]");
    if (bracket == outside.npos) return;
    in_array_ = outside[bracket] == '{' || outside[bracket] == '[';
    continues_ = in_array_ && pending_.line == number;
  }

  void add_bytes(split_line& parts, const log_record& record) {
    auto& run = *parts.run;
    const bool is_bare = trimmed(parts.marks).empty() && !record.seconds;
    const bool inherits_marks = is_bare && (heading_.dir || continues_);
    const bool is_dump_row = inherits_marks && form_ == notation::spaced;
    if (is_dump_row) run.bytes = parse_dump_row(parts.text);
    if (is_dump_row ? run.bytes.empty() || is_shortened(run.after) : is_damaged(run, form_))
      return reject(record, "its bytes are shortened, or interrupted by something else");
    // Addresses, and parts of messages that a program logs again, look like messages too.
    if (needs_directions_ && !record.dir && !inherits_marks && !in_array_)
      return add_undirected(run.bytes, record);
    settle_undirected(run.bytes);
    if (is_bare && continues_) return append(run);
    deliver();
    if (add_list_of_arrays(parts.text, record) || add_exchange(parts, record)) return;
    if (!is_dump_row && form_ != notation::quoted) doubt_first_byte(run, record.line, output_);
    pending_ = is_bare ? heading_ : record;
    pending_.line = record.line;
    if (!is_bare) heading_ = {};
    append(run);
  }

  // They are no loss if the line before or behind has them too.
  void add_undirected(const byte_string& bytes, log_record record) {
    continues_ = false;
    settle_undirected({});
    record.bytes = bytes;
    undirected_ = std::move(record);
    if (bytes == latest_bytes_) settle_undirected(bytes);
  }

  void settle_undirected(const byte_string& next_bytes) {
    const std::optional<log_record> record = std::exchange(undirected_, {});
    if (record && record->bytes == next_bytes) ++output_.repeats;
    if (record && record->bytes != next_bytes)
      output_.bad_lines.push_back(
          {record->line, "bytes without a direction, in a log that has directions"});
  }

  void append(const byte_run& run) {
    if (needs_directions_) latest_bytes_ = run.bytes;
    pending_.bytes.insert(pending_.bytes.end(), run.bytes.begin(), run.bytes.end());
    const bool is_full_row = run.bytes.size() % (heading_.dir ? 16 : 8) == 0;
    const bool ends_text_line =
        heading_.dir && run.bytes.back() == '\n' && !run.after.empty();  // as socat -v breaks rows
    continues_ = in_array_ || ends_text_line || run.bytes.size() == row_width_ ||
                 (is_full_row && (pending_.dir || pending_.seconds));
  }

  void reject(const log_record& record, const char* reason) {
    continues_ = false;
    output_.bad_lines.push_back({record.line, reason});
  }

  // Reads a line such as "TX: 01 02 03 RX: 04 05 06". Returns false for other lines.
  bool add_exchange(const split_line& parts, log_record record) {
    static const RE2 response_mark(
        R"((?i)(?:[-=]>|<[-=]|rx|recv|received|reply|response|answer| / )\W*$)", RE2::Latin1);
    // In these notations the first of two runs is more often an address or a number.
    if (form_ == notation::colons ||
        (form_ >= notation::compact && parts.text.find(" / ") == std::string::npos))
      return false;
    auto runs = find_runs(parts.text, form_);
    std::erase_if(
        runs, [](const auto& run) { return run.bytes.size() < 3 || run.before.ends_with('['); });
    if (runs.size() != 2 || !RE2::PartialMatch(re2_text(runs[1].before), response_mark))
      return false;
    for (record.dir = direction::client_to_server; auto& run : runs) {
      pending_ = record;
      pending_.bytes = std::move(run.bytes);
      deliver();
      record.dir = direction::server_to_client;
    }
    output_.directions_from = "the order in the line";
    return true;
  }

  // Reads a line such as [[1, 2], [3, 4]]. Returns false for other lines.
  bool add_list_of_arrays(std::string_view text, log_record record) {
    static const RE2 between_arrays(R"([\]}'"]\)?, *(?:[\[{]|b['"]))", RE2::Latin1);
    if (!RE2::PartialMatch(re2_text(text), between_arrays)) return false;
    auto runs = find_runs(text, form_);
    std::erase_if(
        runs, [&](const auto& run) { return form_ != notation::quoted && run.bytes.size() < 2; });
    if (runs.size() < 2) return false;
    if (main_run(runs.back().after, form_))
      output_.bad_lines.push_back({record.line,
                                   "the end of a line whose messages times its size exceed the "
                                   "limit of 32 MiB; put each message on a line"});
    for (auto& run : runs) {
      record.bytes = std::move(run.bytes);
      pending_ = record;
      deliver();
    }
    return true;
  }

  void deliver() {
    continues_ = false;
    if (pending_.bytes.empty()) return;
    has_delivered_ = true;
    output_.directions_from = directions_.description();
    output_.records.push_back(std::exchange(pending_, {}));
  }

  notation form_;
  direction_reader directions_;
  bool needs_directions_;
  std::size_t row_width_;  // at which the sample wraps its messages, or 0
  time_reader times_;
  log_record heading_;
  log_record pending_;
  std::optional<log_record> undirected_;
  byte_string latest_bytes_;
  bool continues_ = false;  // A bare row would belong to `pending_`.
  bool in_array_ = false;
  bool has_delivered_ = false;
};

struct log_survey {
  std::vector<std::string> marks;
  std::vector<std::string> marks_of_bytes;  // only of the lines that have some
  std::vector<byte_string> messages;
  std::size_t characters = 0;
  std::size_t bytes = 0;
  std::size_t timed_messages = 0;
  std::size_t annotated_lines = 0;  // `hex_lines_parser` would reject their bytes or times.
  line_wrap wrap;

  void add(std::string_view line, notation form, time_reader& times) {
    if (is_blank_or_comment(line)) return wrap.add(0, false, false);
    const split_line parts(line, form, times);
    wrap.add(parts.run ? parts.run->bytes.size() : 0,
             trimmed(parts.marks).empty() && !parts.seconds, line[0] == ' ' || line[0] == '\t');
    characters += line.size();
    marks.push_back(parts.marks);
    if (!is_hex_line(line) && (parts.seconds || (parts.run && !is_damaged(*parts.run, form))))
      ++annotated_lines;
    if (!parts.run) return;
    messages.push_back(parts.run->bytes);
    if (parts.seconds) ++timed_messages;
    if (parts.run->bytes.size() > 3 || trimmed(parts.run->after).size() <= 2)
      bytes += parts.run->bytes.size();
    if (parts.run->bytes.size() > 2) marks_of_bytes.push_back(parts.marks);
  }
};

parser_ptr make_hex_lines(sample_lines lines, const parser_options& options) {
  auto parser = std::make_unique<hex_lines_parser>();
  if (!options.encoding) doubt_hex_lines(first_lines(lines), parser->output());
  return parser;
}

}  // namespace

parser_ptr make_hex_log(sample_lines sample, const parser_options& options) {
  std::vector<std::string> lines(sample.begin(), sample.end());
  std::erase_if(lines, is_blank_or_comment);
  const auto hex_lines = options.allows(encoding::hex)
                             ? static_cast<std::size_t>(std::ranges::count_if(lines, is_hex_line))
                             : 0;
  if (hex_lines > 0 && hex_lines == lines.size()) return make_hex_lines(lines, options);

  time_reader times;
  auto texts = lines;
  for (auto& text : texts) {
    times.take(text);
    text = without_remarks(text);
  }
  const auto form = choose_notation(texts, 2, options).value_or(notation::spaced);
  log_survey survey;
  for (const auto& line : sample) survey.add(line, form, times);
  direction_reader directions(survey.marks);
  if (hex_lines > 10 * survey.annotated_lines && survey.wrap.width() == 0 &&
      count_directions(directions, survey.marks) == std::array<std::size_t, 2>{})
    return make_hex_lines(lines, options);
  const auto [requests, responses] = count_directions(directions, survey.marks_of_bytes);
  // Prose and source code have a few numbers too.
  if (survey.bytes < 4 || (survey.bytes * 100 < survey.characters && requests + responses < 4))
    return nullptr;
  const bool needs_directions =
      requests > 0 && responses > 0 && 2 * (requests + responses) >= survey.marks_of_bytes.size();
  // In a list without times, such words are captions.
  if (requests + responses == 0 && survey.timed_messages * 2 > survey.messages.size())
    directions.learn_senders(survey.marks_of_bytes);
  auto parser = std::make_unique<hex_log_parser>(form, std::move(directions), needs_directions,
                                                 survey.wrap.width());
  if (!options.encoding) doubt_notation(survey.messages, form, parser->output());
  return parser;
}

}  // namespace troupe::logs
