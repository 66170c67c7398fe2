#include "actors/apps/discovery/ingest/logs/line_marks.hpp"

#include <troupe/support/text.hpp>

#include <re2/re2.h>

#include <algorithm>
#include <chrono>
#include <set>

#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

constexpr double seconds_per_day = 86'400;

void blank_out(std::string& line, re2::StringPiece part) {
  std::fill_n(line.begin() + (part.data() - line.data()), part.size(), ' ');
}

std::optional<double> seconds_of_date(int year, int month, int day) {
  const auto date = std::chrono::year(year) / month / day;
  if (!date.ok()) return std::nullopt;
  return static_cast<double>(std::chrono::sys_days(date).time_since_epoch().count()) *
         seconds_per_day;
}

// Removes a date. Returns it in seconds if it begins with the year; in others, day and month are ambiguous.
std::optional<double> take_date(std::string& line, std::size_t clock_offset,
                                std::string& ambiguous_date) {
  static const RE2 year_first(R"(((\d{4})[-/.](\d\d)[-/.](\d\d)[T_, -]+)$)", RE2::Latin1);
  static const RE2 other(R"((\b\d\d?[-/.]\d\d?(?:[-/.]\d{2,4})?[, ]+|\b[A-Z][a-z]{2} +\d\d? +)$)",
                         RE2::Latin1);
  const re2::StringPiece text(line.data(), clock_offset);
  re2::StringPiece whole;
  int year = 0;
  int month = 0;
  int day = 0;
  if (!RE2::PartialMatch(text, year_first, &whole, &year, &month, &day)) {
    if (!RE2::PartialMatch(text, other, &whole)) return std::nullopt;
    ambiguous_date = trimmed(std::string(whole));
    blank_out(line, whole);
    return std::nullopt;
  }
  blank_out(line, whole);
  return seconds_of_date(year, month, day);
}

double zone_seconds(const std::string& zone) {
  if (zone.empty()) return 0;
  const int minutes = zone.size() > 3 ? std::stoi(zone.substr(zone.size() - 2)) : 0;
  return (zone[0] == '-' ? -60.0 : 60.0) * (std::stoi(zone.substr(1, 2)) * 60 + minutes);
}

// No zone has more than 14 hours.
void drop_false_zone(re2::StringPiece& stamp, std::string& zone) {
  static const RE2 possible_zone(R"([+-](?:0\d|1[0-4])(?::?[0-5]\d)?)", RE2::Latin1);
  if (RE2::FullMatch(zone, possible_zone)) return;
  stamp.remove_suffix(zone.size());
  zone.clear();
}

// `offset` is the part of the stamp such as +01:00, if it has one.
bool has_zone(std::string_view line, re2::StringPiece stamp, const std::string& offset) {
  const std::string_view name = trimmed({stamp.end(), line.data() + line.size()}).substr(0, 4);
  const bool names_utc =
      (name.starts_with("UTC") || name.starts_with("GMT")) && name.find_first_of("+-") == name.npos;
  return !offset.empty() || stamp.ends_with("Z") || names_utc;
}

// Whether what looks like a zone at the beginning of `text` is joined to bytes in their way, as in -05-aa-01.
bool begins_with_joined_bytes(std::string_view text) {
  static const RE2 bytes(
      R"(^-\d\d(?:-[[:xdigit:]]{2}|(?::[[:xdigit:]]{2}){2})(?:[-:]|\s*$|\s+[^\s[:xdigit:]]))",
      RE2::Latin1);
  return RE2::PartialMatch(re2_text(text), bytes);
}

// Whether bytes stand before a clock, and none behind it.
bool is_behind_data(std::string_view before, std::string_view after) {
  static const RE2 bytes(
      R"((?i)\b(?:(?:0x)?[\da-f]{2}[ ,]+(?:0x)?[\da-f]{2}|\d{1,3}(?:, ?\d{1,3}){2}|[\da-f]{2}(?:[:-][\da-f]{2}){3}|[\da-f]{8,})\b)",
      RE2::Latin1);
  return RE2::PartialMatch(re2_text(before), bytes) && !RE2::PartialMatch(re2_text(after), bytes);
}

// Removes a time in the basic format of ISO 8601, such as 20250518T082320.25Z, that ends before `end`. One in front
// of an extension is the name of a file.
std::optional<double> take_basic_time(std::string& line, std::size_t end, bool& lacks_zone) {
  static const RE2 stamp(
      R"((?:^|[^\w/+])((\d{4})(\d\d)(\d\d)T([012]\d)([0-5]\d)([0-5]\d)(?:\.(\d{1,9})|,(\d{3}|\d{6}))?(?:Z|([+-]\d\d(?::?\d\d)?))?)(?:$|(\.[A-Za-z]\w\w)|\W))",
      RE2::Latin1);
  re2::StringPiece whole;
  std::array<int, 6> parts{};
  auto& [year, month, day, hour, minute, second] = parts;
  std::string after_point;
  std::string after_comma;
  std::string zone;
  std::string extension;
  if (line.find('T') >= end ||
      !RE2::PartialMatch(re2::StringPiece(line.data(), end), stamp, &whole, &year, &month, &day,
                         &hour, &minute, &second, &after_point, &after_comma, &zone, &extension))
    return std::nullopt;
  const std::optional<double> date = seconds_of_date(year, month, day);
  if (!date || !extension.empty()) return std::nullopt;
  if (!zone.empty() &&
      begins_with_joined_bytes({whole.end() - zone.size(), line.data() + line.size()})) {
    whole.remove_suffix(zone.size());
    zone.clear();
  }
  drop_false_zone(whole, zone);
  lacks_zone = !has_zone(line, whole, zone);
  blank_out(line, whole);
  return *date + (hour * 3600 + minute * 60 + second +
                  std::stod(concat({"0.", after_point, after_comma})) - zone_seconds(zone));
}

// Removes a counted time at the beginning of a line. A time in the basic format comes last, because it often names
// a whole run.
std::optional<double> take_time_without_clock(std::string& line, bool& lacks_zone) {
  static const RE2 minutes(R"(^\W*((\d\d?):([0-5]\d(?:\.\d{1,9})?))[\] \t]+\S)", RE2::Latin1);
  static const RE2 seconds(
      R"(^[\s\[(+<>]*?(?:\d+(?:\s+|\s*[,;|]\s*)[\[(]?)?(-?\d{1,10}\.\d+|1[3-9]\d{8}(?:\d{3})?)[^\w.])",
      RE2::Latin1);
  // "I (1234)" of ESP-IDF, "[1234][D]" of Arduino
  static const RE2 milliseconds(
      R"(^(?:[EWIDV] \(|\[ *)(\d{1,13})(?:\)| ?ms\]|\](?:\[[EWIDV]\]| \[\w{3})))", RE2::Latin1);
  // Ten digits behind a name may be bytes in hex, so bytes must follow them.
  static const RE2 behind_name(
      R"(^\W*[A-Za-z][\w.-]*[\]:,;|]?\s+(1[3-9]\d{8}(?:\.\d+|\d{3})?)(?:\s+[[:xdigit:]]{2} |\s*[:|>-]+ +[[:xdigit:]])[[:xdigit:]])",
      RE2::Latin1);
  re2::StringPiece whole;
  int minute = 0;
  if (std::string second; RE2::PartialMatch(line, minutes, &whole, &minute, &second)) {
    blank_out(line, whole);
    // "11:00" may begin with hours; only "11:00.250" is clear.
    return second.size() == 2 ? std::nullopt : std::optional(minute * 60 + std::stod(second));
  }
  const bool has_seconds =
      RE2::PartialMatch(line, seconds, &whole) || RE2::PartialMatch(line, behind_name, &whole);
  if (!has_seconds && !RE2::PartialMatch(line, milliseconds, &whole))
    return take_basic_time(line, line.size(), lacks_zone);
  const double value = std::strtod(std::string(whole).c_str(), nullptr);
  blank_out(line, whole);
  return has_seconds && value < 1e12 ? value : value / 1000;
}

RE2 word_marks(std::string_view outgoing, std::string_view incoming) {
  return {concat({"(?:^|[^a-zA-Z])(?i:(", outgoing, ")|(", incoming, "))(?:$|[^a-zA-Z])"}),
          RE2::Latin1};
}

// "TuyaReceived" has the word "Received".
std::string with_separate_words(std::string_view text) {
  static const RE2 word_boundary("([a-z])([A-Z])", RE2::Latin1);
  std::string words(text);
  RE2::GlobalReplace(&words, word_boundary, R"(\1 \2)");
  return words;
}

// Each pattern has a group for outgoing and one for incoming marks.
std::span<const RE2> mark_kinds() {
  static const RE2 kinds[] = {
      word_marks("tx|sen[dt]",
                 "rx|recv|received"),  // These win over the "read" in "[read_task] TX".
      word_marks(
          "txd?|sen[dt]|sending|sendto|transmit(?:ted)?|writ(?:e|ing|ten)|wrote|mosi|c2s|peer0",
          "rxd?|recv?d?|recvfrom|rcvd?|receiv(?:ed?|ing)|read|notif(?:y|ication)|miso|s2c|peer1"),
      {R"(([-=]*>+|\xe2\x86\x92|\xc2\xbb)|(<+[-=]*|\xe2\x86\x90|\xc2\xab))", RE2::Latin1},
      word_marks("req(?:uest)?s?|query|cmd|command|out(?:going)?|master|client|host",
                 "resp?|responses?|rsp|reply|answer|in(?:coming)?|slave|server|device"),
      word_marks("[stwq]:", "[ra]:"),
      {R"(^\s*(?:(\[)|(<))$)", RE2::Latin1},  // libmodbus prints [01][03] and <01><03>.
      {R"((?:^|[\s\[,;|])(?:([TWS])|(R))[\s\],;|])", RE2::Latin1}};
  return kinds;
}

// Returns the numbers of outgoing and of incoming marks.
std::array<std::size_t, 2> count_marks(sample_lines texts, const RE2& kind) {
  std::array<std::size_t, 2> counts{};
  for (const auto& text : texts)
    if (std::string outgoing; RE2::PartialMatch(with_separate_words(text), kind, &outgoing))
      ++counts[outgoing.empty() ? 1 : 0];
  return counts;
}

// Returns the sender and the receiver of "a -> b" or "b <- a".
std::optional<std::pair<std::string, std::string>> parties_of(std::string_view text) {
  static const RE2 arrow(R"(((?:\w[\w.:]{0,60})?\w) ?([-=]*>+|<+[-=]*) ?((?:\w[\w.:]{0,60})?\w))",
                         RE2::Latin1);
  std::string left;
  std::string mark;
  std::string right;
  if (!RE2::PartialMatch(re2_text(text), arrow, &left, &mark, &right) || left == right)
    return std::nullopt;
  return mark.back() == '>' ? std::pair(left, right) : std::pair(right, left);
}

}  // namespace

std::string sender_in(std::string_view text) {
  static const RE2 only_word(R"(\W*([A-Za-z][\w.-]{0,30}\w)\W*)", RE2::Latin1);
  static const RE2 no_sender(
      R"((?i)trace|debug|dbg|info|inf|notice|warn\w*|err\w*|verbose|ok|bad|fail\w*|on|off|up|down|open|closed?|raw|hex|data|frame|packet|v?can\d+)",
      RE2::Latin1);
  std::string word;
  if (!RE2::FullMatch(re2_text(text), only_word, &word) || RE2::FullMatch(word, no_sender))
    return {};
  return word;
}

std::optional<double> time_reader::take(std::string& line) {
  // The characters around a clock tell it from bytes such as 10:20:30:40. grep puts "run.log:" in front.
  static const RE2 clock(
      R"((?:^|[^[:xdigit:]:]|^\S*\.[A-Za-z]\w*:)(([012]?\d):([0-5]\d):([0-5]\d)(?:\.(\d{1,9})|[,:](\d{3,4}|\d{6}))?(?: ([AP])M)?(?:Z|([+-]\d\d:?\d\d))?)(?:$|[^[:xdigit:]:]|:[^[:xdigit:]]))",
      RE2::Latin1);
  re2::StringPiece whole;
  int hour = 0;
  int minute = 0;
  int second = 0;
  std::string after_point;
  std::string after_comma;
  std::string half_of_day;
  std::string zone;
  if (!RE2::PartialMatch(line, clock, &whole, &hour, &minute, &second, &after_point, &after_comma,
                         &half_of_day, &zone))
    return take_time_without_clock(line, lacks_zone_);
  const auto offset = static_cast<std::size_t>(whole.data() - line.data());
  const std::string_view before = without_comment(std::string_view(line).substr(0, offset));
  if (before.size() < offset ||
      is_behind_data(before, std::string_view(line).substr(offset + whole.size())))
    if (const std::optional<double> time = take_basic_time(line, before.size(), lacks_zone_))
      return time;
  drop_false_zone(whole, zone);
  lacks_zone_ = !has_zone(line, whole, zone);
  if (!half_of_day.empty()) hour = hour % 12 + (half_of_day == "P" ? 12 : 0);
  const double seconds = hour * 3600 + minute * 60 + second +
                         std::stod(concat({"0.", after_point, after_comma})) - zone_seconds(zone);
  blank_out(line, whole);
  const auto earlier_date = previous_date_;
  if (const auto date = take_date(line, offset, previous_date_)) return *date + seconds;
  const bool has_new_date = !earlier_date.empty() && earlier_date != previous_date_;
  if (has_new_date || seconds < previous_seconds_ - seconds_per_day / 2)
    day_offset_ += seconds_per_day;
  previous_seconds_ = seconds;
  return day_offset_ + seconds;
}

direction_reader::direction_reader(sample_lines texts) {
  std::pair<std::size_t, std::size_t> best_score;
  for (std::size_t kind = 0; kind < mark_kinds().size(); ++kind) {
    const auto counts = count_marks(texts, mark_kinds()[kind]);
    constexpr std::size_t unmistakable_kinds =
        2;  // The others only count if both directions occur.
    const std::pair score(std::ranges::min(counts),
                          kind < unmistakable_kinds ? counts[0] + counts[1] : 0);
    const bool has_only_incoming_arrows =
        kind == unmistakable_kinds && counts[1] > best_score.second && best_score.first == 0;
    if (score <= best_score && !has_only_incoming_arrows) continue;
    best_score = score;
    kind_ = kind;
  }
  std::multiset<std::pair<std::string, std::string>> pairs;
  for (const auto& text : texts)
    if (const auto parties = parties_of(text)) pairs.insert(*parties);
  const auto answered =
      static_cast<std::size_t>(std::ranges::count_if(pairs, [&](const auto& pair) {
        return pairs.contains({pair.second, pair.first});
      }));
  names_parties_ = answered * 2 > std::max(pairs.size(), best_score.second);
}

void direction_reader::learn_senders(sample_lines texts) {
  constexpr std::size_t min_turns = 6;
  std::vector<std::string> senders;
  std::size_t turns = 0;
  std::string previous;
  for (const std::string& text : texts) {
    const std::string sender = sender_in(text);
    if (std::ranges::find(senders, sender) == senders.end()) senders.push_back(sender);
    if (sender.empty() || senders.size() > 2) return;
    if (std::exchange(previous, sender) != sender) ++turns;
  }
  if (turns >= min_turns && turns * 4 >= texts.size()) senders_ = std::move(senders);
}

void direction_reader::read(std::string_view text, log_record& record) {
  bool to_server = true;
  std::string mark;
  if (!senders_.empty()) {
    mark = sender_in(text);
    if (std::ranges::find(senders_, mark) == senders_.end()) return;
    to_server = mark == senders_[0];
  } else if (names_parties_) {
    const auto parties = parties_of(text);
    if (!parties) return;
    const auto& [sender, receiver] = *parties;
    record.flow = concat({std::min(sender, receiver), " ", std::max(sender, receiver)});
    constexpr std::size_t flows_limit = 65'536;
    if (client_by_flow_.size() > flows_limit) client_by_flow_.clear();
    to_server = client_by_flow_.try_emplace(record.flow, sender).first->second == sender;
  } else {
    std::string incoming;
    if (!RE2::PartialMatch(with_separate_words(text), mark_kinds()[kind_], &mark, &incoming))
      return;
    to_server = incoming.empty();
    mark += incoming;
  }
  record.dir = to_server ? direction::client_to_server : direction::server_to_client;
  if (auto& first = first_marks_[to_server ? 0 : 1]; first.empty()) first = mark.substr(0, 16);
}

std::string direction_reader::description() const {
  if (names_parties_) return "the names at the arrows";
  if (first_marks_[0].empty() != first_marks_[1].empty())
    return concat({first_marks_[0], first_marks_[1], " only"});
  return join(first_marks_, "/");
}

std::optional<direction> direction_of_mark(std::string_view text, bool must_be_unmistakable) {
  const std::span<const RE2> kinds = mark_kinds();
  for (const RE2& kind : must_be_unmistakable ? kinds.first(1) : kinds)
    if (std::string outgoing; RE2::FullMatch(re2_text(text), kind, &outgoing))
      return outgoing.empty() ? direction::server_to_client : direction::client_to_server;
  return std::nullopt;
}

std::array<std::size_t, 2> count_directions(direction_reader marks, sample_lines texts) {
  std::array<std::size_t, 2> counts{};
  for (const auto& text : texts) {
    log_record record;
    marks.read(text, record);
    if (record.dir) ++counts[static_cast<std::size_t>(*record.dir)];
  }
  return counts;
}

bool is_blank_or_comment(std::string_view line) {
  line = trimmed(line);
  // "#1" and "#define" begin no comment.
  const bool may_count = line.size() > 1 && (line[1] == 'd' || (line[1] >= '0' && line[1] <= '9'));
  return line.empty() || line.starts_with("//") || (line.starts_with('#') && !may_count);
}

std::string_view without_comment(std::string_view line) {
  return line.substr(0, std::min({line.find(" # "), line.find(" //"), line.find("\t# ")}));
}

std::string_view removed_part(std::string_view line, std::string_view rest) {
  line = line.substr(0, rest.size());
  while (!line.empty() && line.back() == rest[line.size() - 1]) line.remove_suffix(1);
  return {std::ranges::mismatch(line, rest).in1, line.end()};
}

std::string direction_text(std::string_view before, std::string_view after) {
  static const RE2 trailing_mark(R"("?[^\w"]*(?i:[tr]x|sent|received)\W*)", RE2::Latin1);
  return concat({before, RE2::FullMatch(re2_text(after), trailing_mark) ? after : ""});
}

std::string marks_beside(std::string_view line, std::string_view data) {
  std::string before(text_before(line, data));
  time_reader().take(before);
  return direction_text(before, line.substr(before.size() + data.size()));
}

std::size_t wording_of(std::string_view before, std::string_view after) {
  std::size_t hash = 0;
  for (const std::string_view text : {before, after})
    for (const char c : text)  // The letters up to f are those of numbers.
      if ((c | 0x20) > 'f' && (c | 0x20) <= 'z') hash = hash * 31 + static_cast<std::size_t>(c);
  return hash * 2 + 1;
}

bool begins_with_unit(std::string_view text) {
  static const RE2 unit(concat({"^", unit_pattern}), RE2::Latin1);
  // Most numbers are followed by another byte.
  const bool is_digit = text.size() > 1 && text[1] >= '0' && text[1] <= '9';
  return !text.empty() && !is_digit && RE2::PartialMatch(re2_text(text), unit);
}

double time_unit_in(std::string_view text) {
  static const RE2 unit(R"((?:^|[^a-z])(?:(ms|millis)|(us|\xc2\xb5s|micros)|s|sec\w*)(?:$|[^a-z]))",
                        RE2::Latin1);
  std::string milli;
  std::string micro;
  if (!RE2::PartialMatch(re2_text(text), unit, &milli, &micro)) return 0;
  return !milli.empty() ? 1e-3 : !micro.empty() ? 1e-6 : 1;
}

double seconds_of(tables::time_unit unit) {
  return std::array{
      1e-9, 1e-6, 1e-3, 1.0, 60.0, 3600.0, seconds_per_day}[static_cast<std::size_t>(unit)];
}

}  // namespace troupe::logs
