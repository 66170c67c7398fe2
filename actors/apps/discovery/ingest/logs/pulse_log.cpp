// Lengths of the pulses and pauses of remote controls: arrays, lists with signs, and the lines of LIRC's mode2.
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/marked_parser.hpp"
#include "actors/apps/discovery/ingest/logs/pulse_code.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

constexpr std::size_t min_train_size = 16;

// The lengths in one line. Pauses are negative if the log tells them from pulses.
struct length_list {
  explicit length_list(std::string_view line) {
    static const RE2 mode2(R"(\s*((pulse|space|timeout) (\d{1,9}))\s*)", RE2::Latin1);
    static const RE2 list(
        R"((?:^|[\s{\[(="']|\D:)((?:[+-] *)?[1-9]\d{0,8}(?:(?:(?:, *| +)(?:[+-] *)?|[+-])[1-9]\d{0,8})*)(,?)\s*(?:$|["}\])';#]|//))",
        RE2::Latin1);
    static const RE2 number(R"((-?) *(\d+))", RE2::Latin1);
    re2::StringPiece found;
    std::string word;
    if (double length = 0; RE2::FullMatch(re2_text(line), mode2, &found, &word, &length)) {
      text = {found.data(), found.size()};
      lengths = {word == "pulse" ? length : -length};
      goes_on = word != "timeout";
      return;
    }
    re2::StringPiece rest = re2_text(line);
    std::string comma;
    for (int count = 0; count < 16 && RE2::FindAndConsume(&rest, list, &found, &comma); ++count) {
      if (found.size() <= text.size()) continue;
      text = {found.data(), found.size()};
      // A file of Flipper Zero has one recording in many lines.
      goes_on = (!comma.empty() && trimmed(line).ends_with(',')) || line.starts_with("RAW_Data:");
    }
    rest = re2_text(text);
    for (double length = 0; RE2::FindAndConsume(&rest, number, &word, &length);)
      lengths.push_back(word.empty() ? length : -length);
  }

  std::string_view text;
  std::vector<double> lengths;
  bool goes_on = false;
};

// Returns lengths without signs, which begin with a pulse and take turns. A zero marks a missing one.
pulse_train train_of(std::span<const double> lengths) {
  if (std::ranges::none_of(lengths, [](double length) { return length < 0; }))
    return {lengths.begin(), lengths.end()};
  // A receiver that inverts shows its leader as a pause, and a long pulse behind it.
  const bool is_inverted = lengths.size() > 3 && lengths[0] < 0 && lengths[1] > -2.2 * lengths[2] &&
                           -lengths[0] < 3 * lengths[1] && lengths[3] < 5 * -lengths[2] &&
                           lengths[1] > 1600;
  pulse_train train;
  for (const double length : lengths) {
    const bool is_pause = (length < 0) != is_inverted;
    if (train.empty() && is_pause) continue;
    if (is_pause != (train.size() % 2 == 1)) train.push_back(0);
    train.push_back(std::abs(length));
  }
  return train;
}

// Joins the lists of lines that go on.
struct train_joiner {
  std::vector<double> lengths;
  bool is_open = false;

  // Whether the line has a part of a train. A number alone is only one behind an open list.
  [[nodiscard]] bool takes(const length_list& list) const {
    return list.lengths.size() >= (is_open || list.goes_on ? 1U : 3U);
  }

  [[nodiscard]] pulse_train take() {
    is_open = false;
    return train_of(std::exchange(lengths, {}));
  }

  void add(const length_list& list) {
    lengths.insert(lengths.end(), list.lengths.begin(), list.lengths.end());
    is_open = list.goes_on && lengths.size() < max_record_bytes;
  }
};

class pulse_parser final : public marked_parser {
 public:
  explicit pulse_parser(const std::optional<pulse_code>& code)
      : marked_parser("log of pulse lengths", {}), code_(code) {
    if (code_) output_.framing = code_->description();
    output_.has_whole_messages = true;
  }

  void add(std::string_view line, std::uint64_t number) override {
    if (is_blank_or_comment(line)) return;
    const length_list list(line);
    if (!joiner_.takes(list)) {
      ++output_.other_lines;
      return finish();
    }
    if (joiner_.lengths.empty()) {
      marks_ = record_for(line, list.text, number);
      if (output_.example.empty()) first_line_ = line;
    }
    joiner_.add(list);
    if (!joiner_.is_open) finish();
  }

  void finish() override {
    const pulse_train train = joiner_.take();
    if (train.empty()) return;
    if (train.size() < min_train_size)
      return output_.note(
          "trains of fewer than 16 pulse lengths are no messages, and were passed over");
    const pulse_frames frames = code_ ? code_->decode(train) : pulse_frames();
    if (frames.damaged > 0 || frames.bits.empty())
      output_.bad_lines.push_back({marks_.line,
                                   "pulse lengths that give no bits by the width of pulses or "
                                   "pauses, as with noise or Manchester code"});
    for (const std::string& bits : frames.bits) {
      log_record& record = output_.records.emplace_back(marks_);
      record.bytes = pack_bits(bits);
      output_.count_bits(bits.size());
      explain(first_line_, "pulses", record);
    }
  }

 private:
  std::optional<pulse_code> code_;
  train_joiner joiner_;
  log_record marks_;
  std::string first_line_;
};

// Also counts the other lines that have bytes.
std::vector<pulse_train> trains_of(sample_lines sample, std::size_t& hex_lines) {
  std::vector<pulse_train> trains;
  train_joiner joiner;
  for (const std::string& line : sample) {
    const length_list list(line);
    const bool is_part = joiner.takes(list);
    if (is_part) joiner.add(list);
    if (!is_part && evident_hex_bytes(line) > 4) ++hex_lines;
    if (!is_part || !joiner.is_open) trains.push_back(joiner.take());
  }
  trains.push_back(joiner.take());
  return trains;
}

// Bytes in decimal are less than 256, and the shortest pulses of remotes are about as long.
bool looks_like_pulses(const pulse_train& train) {
  const auto long_ones = std::ranges::count_if(train, [](double length) { return length > 255; });
  return train.size() >= min_train_size && long_ones * 4 >= std::ssize(train);
}

}  // namespace

parser_ptr make_pulse_log(sample_lines sample, const parser_options& options) {
  static const RE2 may_have_pulses(R"((?:\b\d{3,5}[, +-]+){4}|^\s*pulse \d)", RE2::Latin1);
  const auto is_candidate = [](const auto& line) {
    return RE2::PartialMatch(line, may_have_pulses);
  };
  if (!options.allows(encoding::pulses) ||
      (!options.encoding && std::ranges::none_of(sample, is_candidate)))
    return nullptr;
  std::size_t hex_lines = 0;
  std::vector<pulse_train> trains = trains_of(sample, hex_lines);
  std::erase_if(trains, [&](const pulse_train& train) {
    return options.encoding ? train.size() < min_train_size : !looks_like_pulses(train);
  });
  // A program that knows the protocol prints its bytes beside the pulses.
  if (trains.empty() || (!options.encoding && hex_lines * 2 > trains.size())) return nullptr;
  return std::make_unique<pulse_parser>(pulse_code::learn(trains));
}

}  // namespace troupe::logs
