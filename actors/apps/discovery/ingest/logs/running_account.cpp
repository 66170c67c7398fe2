#include "actors/apps/discovery/ingest/logs/running_account.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <numeric>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

constexpr std::size_t block_bytes = std::size_t{64} << 10U;
constexpr std::size_t blocks_per_form_check = 8;  // A check costs as much as some blocks do.
constexpr std::size_t min_strange_lines = 8;
constexpr std::size_t max_strange_lines = 128;

constexpr std::string_view left_words = "words that vary and were not read";
constexpr std::string_view left_tags = "tags that vary and were not read";
constexpr std::string_view error_lines = "lines of errors";
constexpr std::string_view lines_of_bits = "lines of bits that were taken for hex";

std::optional<std::size_t> stated_count(const std::string& line) {
  static const RE2 count(R"((?i)\b(?:len|length|size) ?[=: ] ?(\d{1,6})\b|\b(\d{1,6}) ?bytes?\b)",
                         RE2::Latin1);
  std::string behind_word;
  std::string before_word;
  if (!RE2::PartialMatch(line, count, &behind_word, &before_word)) return std::nullopt;
  return std::stoul(behind_word + before_word);
}

// Whether `fresh` makes at most half as many messages as `own` of the lines that both use, as of the rows of a dump.
// It has read only `lines`, and numbered them from 1.
bool joins_lines(const sample_reading& fresh, const sample_reading& own,
                 std::span<const std::pair<std::uint64_t, std::size_t>> lines) {
  std::size_t count = 0;
  for (std::uint64_t number = 1; number <= lines.size(); ++number)
    if (own.messages.contains(lines[number - 1].first) && !fresh.bad_lines.contains(number) &&
        !fresh.other_lines.contains(number))
      ++count;
  return !fresh.messages.empty() && count >= std::max(min_strange_lines, 2 * fresh.messages.size());
}

bool is_another_form(const log_record& fresh, const log_record& own) {
  return payload_of(fresh).find(payload_of(own)) == std::string_view::npos ||
         (fresh.seconds && !own.seconds) || (fresh.link_type && !own.link_type);
}

// Whether the digits of the message are bits, which were taken for hex.
bool is_hex_of_bits(const log_record& message, std::string_view line) {
  constexpr std::size_t min_bytes = 6;
  const auto is_two_bits = [](std::uint8_t byte) { return (byte & 0xeeU) == 0; };
  const auto begins_with_1 = [](std::uint8_t byte) { return byte > 1; };
  return message.bytes.size() >= min_bytes && std::ranges::all_of(message.bytes, is_two_bits) &&
         std::ranges::count_if(message.bytes, begins_with_1) >= 2 &&
         count_bits(find_bits(line)) == 2 * message.bytes.size();
}

std::uint64_t sum_of_counts(const std::vector<const ingest::left_part*>& parts) {
  std::uint64_t sum = 0;
  for (const ingest::left_part* part : parts) sum += part->count;
  return sum;
}

}  // namespace

running_account::running_account(account_findings findings, std::size_t sample_size,
                                 parser_options options)
    : findings_(std::move(findings)), sample_size_(sample_size), options_(std::move(options)) {
  options_.columns.clear();
}

void running_account::add(log_parser& parser, std::string line, std::uint64_t number) {
  reading_.add(parser, line, number);
  block_bytes_ += line.size() + sizeof(std::string);
  lines_.resize(number - reading_.first_line);  // A line that is too long does not come here.
  lines_.push_back(std::move(line));
  if (block_bytes_ < block_bytes && number != sample_size_) return;
  // The lines from the latest message on may belong to one that is still open.
  const std::uint64_t end = reading_.messages.empty() ? 0 : reading_.messages.rbegin()->first;
  if (end > reading_.first_line) return settle(end, parser.output());
  // No message is this long, so these lines have none.
  if (block_bytes_ > 16 * max_record_bytes) settle(number + 1, parser.output());
}

void running_account::finish(log_parser& parser) {
  reading_.finish(parser);
  settle(reading_.first_line + lines_.size(), parser.output());
  report_words(parser.output());
  report_marks(reading_.first_line - 1, parser.output());
}

const std::string& running_account::line_at(std::uint64_t number) const {
  return lines_[number - reading_.first_line];
}

void running_account::settle(std::uint64_t end, log_output& output) {
  std::vector<std::uint64_t> unexplained;
  for (std::uint64_t number = reading_.first_line; number < end; ++number)
    if (add_tokens(number, output) && number > sample_size_) unexplained.push_back(number);
  check_form(output);
  if (!unexplained.empty() && !findings_.has_warning)
    account(reading_, lines_, unexplained).report_left(output, findings_);
  // A count shows that bytes are missing if it is right for most other messages, or if it varies while their
  // size does not.
  if (counts_.too_high > 0 && (counts_.right * 3 >= std::max<std::size_t>(counts_.too_high, 6) ||
                               (counts_.sizes.size() == 1 && counts_.counts.size() > 2)))
    output.warn(counts_.first.line, counts_.first.reason);
  output.left_tokens = tokens_note();
  lines_.erase(lines_.begin(),
               lines_.begin() + static_cast<std::ptrdiff_t>(end - reading_.first_line));
  reading_.forget_before(end);
  block_bytes_ = 0;
  if (++blocks_ % blocks_per_form_check == 0) ++form_checks_left_;
}

// Returns whether the line may have more bytes than were read.
bool running_account::add_tokens(std::uint64_t number, log_output& output) {
  const std::string& line = line_at(number);
  if (trimmed(line).empty() || reading_.excused_lines.contains(number)) return false;
  const auto [begin, end] = reading_.messages.equal_range(number);
  if (begin == end && is_blank_or_comment(line)) {
    tokens_.add("is a comment", {}, trimmed(line), number);
    return false;
  }
  std::vector<const log_record*> messages;
  for (auto message = begin; message != end; ++message) messages.push_back(&message->second);
  static const log_record unknown;
  const bool is_other = reading_.other_lines.contains(number);
  const log_record& latest = end == reading_.messages.begin() ? unknown : std::prev(end)->second;
  rest_.read(line, messages, is_other ? nullptr : &latest);
  follow_form(number, output);
  if (reading_.bad_lines.contains(number)) return false;
  for (const left_token& token : rest_.tokens())
    tokens_.add(token.reason, token.label, token.text, number);
  if (is_other) add_error_mark(number);
  if (!messages.empty()) add_marks(number, *messages.front());
  if (reading_.evidence != data_evidence::signature)
    check_count(number, is_other ? nullptr : &latest);
  return rest_.may_hide_bytes();
}

void running_account::add_error_mark(std::uint64_t number) {
  static const RE2 wire_error(R"((?i)\b((?:frame|framing|parity)[ _]?error))", RE2::Latin1);
  if (std::string mark; RE2::PartialMatch(line_at(number), wire_error, &mark))
    marks_.add(error_lines, mark, {}, number);
}

// Where headings, a signature or the user say what the parts of a line are, its words need no account.
void running_account::add_marks(std::uint64_t number, const log_record& message) {
  if (reading_.evidence != data_evidence::shape) return;
  const std::string_view side = message.dir ? to_string(*message.dir) : "";
  ++lines_by_direction_[std::string(side)];
  // In a list without times, tags are captions.
  const bool may_have_wires = message.seconds && !message.link_type;
  for (const left_word& word : rest_.words()) {
    if (message.flow.find(word.text) != std::string::npos) continue;
    const bool is_tag = word.is_tag && may_have_wires;
    const ingest::left_part& part =
        words_.add(is_tag ? left_tags : left_words, word.text, side, number);
    if (is_tag && message.dir && !message.bytes.empty())
      ++first_bytes_[part.name][message.bytes[0]];
  }
  if (!options_.encoding && is_hex_of_bits(message, line_at(number)))
    marks_.add(lines_of_bits, {}, {}, number);
}

// A word that all lines of a direction have is the mark of that direction, or says nothing.
void running_account::report_words(log_output& output) const {
  const auto varies = [&](const ingest::left_part& word) {
    return std::ranges::any_of(word.values, [&](const ingest::left_part::value& side) {
      return side.count < lines_by_direction_.at(side.text);
    });
  };
  for (const std::string_view kind : {left_tags, left_words})
    if (const auto words = words_.select(kind, varies); !words.empty())
      output.note(describe_parts(words));
  constexpr std::size_t max_wires = 8;
  const std::uint64_t lines = message_lines();
  auto wires = words_.select(left_tags, [&](const ingest::left_part& tag) {
    return varies(tag) && is_frequent(tag.count, lines) && !sender_in(tag.name).empty();
  });
  const std::uint64_t tagged = sum_of_counts(wires);
  if (wires.size() < 2 || wires.size() > max_wires || tagged > lines || tagged * 10 < lines * 9)
    return;
  std::ranges::sort(wires, {}, &ingest::left_part::name);
  const auto name = [](const ingest::left_part* tag) { return tables::quoted_cell(tag->name); };
  const std::string doubt =
      concat({join(wires, " and ", name),
              " may name wires, but their lines were read as one stream; name this "
              "column in --columns, as direction or as remark"});
  if (lines_that_begin_alike(wires) * 10 < tagged * 9) return output.warn(0, doubt);
  output.doubt_if_framed = doubt;
}

// Counts the lines with a direction whose first byte is usual with two of the tags. Such lines are of one protocol,
// so it does no harm to mix them while each stays a message, whether the tags name threads or wires.
std::uint64_t running_account::lines_that_begin_alike(
    const std::vector<const ingest::left_part*>& tags) const {
  std::map<std::uint8_t, std::vector<std::uint64_t>> usual;  // with a count for each such tag
  for (const ingest::left_part* tag : tags) {
    const auto first_bytes = first_bytes_.find(tag->name);
    if (first_bytes == first_bytes_.end()) continue;
    for (const auto& [byte, count] : first_bytes->second)
      if (count * 50 >= tag->count) usual[byte].push_back(count);
  }
  std::uint64_t lines = 0;
  for (const auto& [byte, counts] : usual)
    if (counts.size() > 1) lines = std::accumulate(counts.begin(), counts.end(), lines);
  return lines;
}

void running_account::report_marks(std::uint64_t lines, log_output& output) const {
  for (const ingest::left_part& mark : marks_.parts()) {
    if (mark.kind == error_lines) {
      report_error_marks(mark.name, mark.first_line(), mark.count, lines, output);
      continue;
    }
    const std::string text = concat(
        {std::to_string(mark.count), " x ", mark.kind, "; give --encoding hex or --encoding bits"});
    if (is_frequent(mark.count, message_lines())) {
      output.warn(mark.first_line(), text);
    } else {
      output.note(concat({"line ", std::to_string(mark.first_line()), ": ", text}));
    }
  }
}

std::uint64_t running_account::message_lines() const {
  std::uint64_t lines = 0;
  for (const auto& [side, count] : lines_by_direction_) lines += count;
  return lines;
}

std::string running_account::tokens_note() const {
  if (tokens_.parts().empty()) return {};
  const std::uint64_t first_line = tokens_.parts()[0].first_line();
  const auto describe = [&](const ingest::left_part& token) {
    const bool is_later = token.first_line() != first_line;
    const bool has_others = token.kind == labelled_token && token.name.empty();
    return concat({tables::quoted_cell(token.values[0].text), has_others ? " and others (" : " (",
                   is_later ? concat({"line ", std::to_string(token.first_line()), ", "}) : "",
                   token.kind, ", ", std::to_string(token.count), " x)"});
  };
  return concat({"line ", std::to_string(first_line),
                 ": not taken for data: ", join(tokens_.parts(), ", ", describe)});
}

// `record` is null in a line without bytes, whose count is that of the message below it.
void running_account::check_count(std::uint64_t number, const log_record* record) {
  std::optional<std::size_t> count = std::exchange(counts_.of_heading, {});
  if (record != nullptr && (record->line != number || record->link_type)) return;
  const std::optional<std::size_t> own = stated_count(line_at(number));
  if (record == nullptr) counts_.of_heading = own;
  if (own) count = own;
  if (record == nullptr || !count) return;
  const std::size_t size = record->bytes.size();
  if (counts_.sizes.size() < 2) counts_.sizes.insert(size);
  if (*count == size) ++counts_.right;
  if (*count <= size) return;
  if (counts_.counts.size() < 3) counts_.counts.insert(*count);
  if (counts_.too_high++ > 0) return;
  counts_.first = {
      number, concat({"it counts ", std::to_string(*count), " bytes, but ", std::to_string(size),
                      " were read; the log may be shortened, so let its program write all bytes"})};
}

// Collects lines in a row that are unlike all those from which the sample's messages were read.
void running_account::follow_form(std::uint64_t number, log_output& output) {
  const bool is_used =
      !reading_.other_lines.contains(number) && !reading_.bad_lines.contains(number);
  const bool is_in_sample = number <= sample_size_;
  // A reader with better evidence than the shape does not take a line of another form for its own.
  const bool is_trusted = is_used ? is_in_sample || reading_.evidence != data_evidence::shape
                                  : is_in_sample && reading_.evidence == data_evidence::option;
  const std::size_t shape = rest_.shape();
  if (is_used && is_in_sample) known_shapes_.insert(shape);
  if (is_trusted || known_shapes_.contains(shape)) return check_form(output);
  if (strange_lines_.size() < max_strange_lines) strange_lines_.emplace_back(number, shape);
}

// Lets the readers compete for the strange lines alone. Bytes that only the winner finds beside the present
// data are no change of form, but left over.
void running_account::check_form(log_output& output) {
  constexpr std::size_t max_shapes = 65'536;
  if (strange_lines_.empty()) return;
  const auto strange = std::exchange(strange_lines_, {});
  if (strange.size() < min_strange_lines || form_checks_left_ == 0 || has_changed_form_) return;
  --form_checks_left_;
  std::vector<std::string> lines;
  for (const auto& [number, shape] : strange) {
    lines.push_back(line_at(number));
    if (known_shapes_.size() < max_shapes) known_shapes_.insert(shape);
  }
  const parser_ptr parser = make_best_reader(lines, options_);
  const sample_reading fresh(parser, lines);
  const auto differs = [&](const auto& entry) {
    const std::uint64_t number = strange[entry.first - 1].first;
    if (reading_.other_lines.contains(number)) return parser->output().doubts.empty();
    const auto own = reading_.messages.find(number);
    if (own == reading_.messages.end()) return reading_.bad_lines.contains(number);
    return is_another_form(entry.second, own->second);
  };
  const auto count = static_cast<std::size_t>(std::ranges::count_if(fresh.messages, differs));
  const bool differ = count * 2 >= min_strange_lines && count * 2 > fresh.messages.size();
  has_changed_form_ = differ || joins_lines(fresh, reading_, strange);
  if (!has_changed_form_) return;
  const auto first =
      differ ? std::ranges::find_if(fresh.messages, differs) : fresh.messages.begin();
  output.warn(strange[first->first - 1].first,
              concat({"the form of the log changes, and these lines alone are read as ",
                      parser->output().form, "; split the file here"}));
}

}  // namespace troupe::logs
