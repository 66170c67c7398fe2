// Presents a log as a capture file. The forms of logs are in logs/.
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include "actors/apps/discovery/ingest/input_steps.hpp"
#include "actors/apps/discovery/ingest/logs/json_log.hpp"
#include "actors/apps/discovery/ingest/piece_framer.hpp"
#include "actors/apps/packets/ip_layer.hpp"
#include "actors/apps/packets/link_type.hpp"

namespace troupe::ingest {
namespace {

// JSONL lines with labels are much longer than their message, but far shorter than this.
constexpr std::size_t line_limit_bytes = std::size_t{4} << 20U;
// The sample grows if a log begins with much other text.
constexpr std::size_t min_sample_bytes = std::size_t{64} << 10U;
constexpr std::size_t max_sample_bytes = std::size_t{1} << 20U;
// Fewer lines that were not used are only listed.
constexpr std::uint64_t min_lost_lines = 8;

char line_end_of(std::string_view text) {
  return std::ranges::count(text, '\r') > 3 * std::ranges::count(text, '\n') ? '\r' : '\n';
}

// Serial terminals log a stray control character now and then, and some programs end each cell with a zero.
// Binary files have many, or bytes that are no ASCII beside their zeros.
bool is_binary(std::string_view text) {
  const auto controls = std::ranges::count_if(
      text, [](char c) { return is_control(c) && !is_text_byte(c) && c != '\x1b'; });
  const auto zeros = std::ranges::count(text, '\0');
  const auto others = std::ssize(text) - std::ranges::count_if(text, is_text_byte) - zeros;
  const bool is_padded = zeros * 2 < std::ssize(text) && others * 6 < std::ssize(text) - zeros;
  return (controls - (is_padded ? zeros : 0)) * 100 > std::ssize(text);
}

duration to_duration(double seconds) {
  constexpr double max_seconds =
      4e9;  // The difference of two times must fit into 64 bits of nanoseconds.
  return std::isfinite(seconds) ? duration(static_cast<std::int64_t>(
                                      std::clamp(seconds, -max_seconds, max_seconds) * 1e9))
                                : duration(0);
}

// A log may mix its line ends. Those at the edges of a line are a part of one such as "\r\n".
template <class Function>
void for_each_line(std::string_view text, Function&& function) {
  text = text.substr(0, text.find_last_not_of("\r\n") + 1);
  text.remove_prefix(std::min(text.find_first_not_of("\r\n"), text.size()));
  for (bool has_more = true; has_more;) {
    const auto end = std::ranges::find_if(text, [](char c) { return c == '\r' || c == '\n'; });
    has_more = end != text.end();
    function(logs::plain_line({text.begin(), end}));
    if (has_more) text = {end + 1, text.end()};
  }
}

// Unless the text is complete, its last line may be cut. It is only used if there is no other.
std::vector<std::string> sample_of(std::string_view text, bool is_complete) {
  constexpr std::size_t max_lines = 32'768;
  const auto line_end = line_end_of(text);
  if (!is_complete) text = text.substr(0, text.rfind(line_end));
  std::vector<std::string> lines;
  while (!text.empty() && lines.size() < max_lines) {
    const auto line = text.substr(0, text.find(line_end));
    for_each_line(line, [&](std::string plain) { lines.push_back(std::move(plain)); });
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  lines.resize(std::min(lines.size(), max_lines));
  return lines;
}

// A dump does not say whether it shows messages or whole packets.
std::optional<std::uint32_t> link_type_of_dump(const logs::record_queue& records) {
  std::size_t packets = 0;
  for (const auto& record : records) {
    const auto type =
        guess_link_type(record.bytes, static_cast<std::uint32_t>(record.bytes.size()));
    if (type && ++packets * 10 >= records.size()) return type;
  }
  return std::nullopt;
}

class log_file final : public framed_file {
 public:
  /// Nothing is given out before `sample_lines` are read, because their records are learnt from.
  log_file(byte_reader& reader, logs::parser_ptr parser, std::uint64_t sample_lines,
           bool keeps_lines, const sender_rules& stated)
      : reader_(reader),
        line_end_(line_end_of(as_text(reader.buffered()))),
        parser_(std::move(parser)),
        document_(dynamic_cast<logs::json_document_parser*>(parser_.get())),
        sample_lines_(sample_lines),
        keeps_lines_(keeps_lines),
        framer_(stated) {}

  std::optional<raw_packet> next() override {
    while (ready_.empty() && !ended_) read_records();
    if (ready_.empty()) return std::nullopt;
    record_ = std::move(ready_.front());
    ready_.pop_front();
    if (record_.link_type) link_types_.insert(*record_.link_type);
    if (record_.seconds) latest_time_ = to_duration(*record_.seconds);
    return raw_packet{.number = record_.line,
                      .time = latest_time_.value_or(duration(0)),
                      .link_type = record_.link_type.value_or(link_log_message),
                      .bytes = record_.bytes,
                      .wire_bytes = static_cast<std::uint32_t>(record_.bytes.size()),
                      .flow = record_.flow,
                      .dir = record_.dir.value_or(direction::client_to_server),
                      .flow_is_address = record_.flow_is_address};
  }

  void describe(ingest_report& report) const override {
    const auto& output = parser_->output();
    report.format = output.form;
    std::vector<std::string> facts{
        concat({std::to_string(lines_), lines_ == 1 ? " line" : " lines"})};
    if (output.other_lines > 0)
      facts[0] += concat({" (", std::to_string(output.other_lines), " without bytes)"});
    if (!output.framing.empty()) facts.push_back(output.framing);
    if (link_types_.empty())
      facts.push_back(output.directions_from.empty()
                          ? "no directions"
                          : concat({"directions from ", output.directions_from}));
    facts.emplace_back(latest_time_ ? "with times" : "no times");
    report.read_as = join(facts, ", ");
    if (!output.example.empty()) report.notes.push_back(output.example);
    if (!output.left_tokens.empty()) report.notes.push_back(output.left_tokens);
    report.notes.insert(report.notes.end(), output.notes.begin(), output.notes.end());
    framer_.describe(report);
    if (output.repeats > 0) report.notes.push_back(logs::repeats_note(output.repeats));
    const auto warn = [&](std::string text) {
      report.notes.push_back(concat({"warning: ", text}));
      report.warnings.push_back(std::move(text));
    };
    if (bad_lines_ >= min_lost_lines && bad_lines_ * 4 > lines_ - output.other_lines)
      warn(concat(
          {std::to_string(bad_lines_), " of ", std::to_string(lines_),
           " lines were not used, so the others may be misread; give --encoding or --columns"}));
    for (const logs::bad_line& doubt : output.doubts)
      warn(doubt.line == 0 ? doubt.reason : concat({line_label(doubt.line), ": ", doubt.reason}));
    if (framer_.has_rule() && !output.doubt_if_framed.empty()) warn(output.doubt_if_framed);
    if (!output.doubts.empty() && output.other_lines * 2 > lines_ && !framer_.is_stated())
      report.notes.emplace_back(
          "most lines have no bytes; if the text itself is what the device sent, state its frames, "
          "as in --framing end=0a");
  }

  [[nodiscard]] framing frames() const override { return framer_.frames(); }
  [[nodiscard]] bool lacks_time_zone() const override {
    return parser_->output().lacks_time_zone.value_or(false);
  }

 private:
  void read_records() {
    logs::log_output& output = parser_->output();
    while (!ended_ && (output.records.empty() || lines_ < sample_lines_))
      document_ != nullptr ? read_block() : read_line();
    std::swap(ready_, output.records);
    if (std::exchange(sample_lines_, 0) > 0 && !ready_.empty() && ready_[0].may_be_packet)
      dump_link_type_ = link_type_of_dump(ready_);
    for (logs::log_record& record : ready_)
      if (record.may_be_packet && !record.link_type) record.link_type = dump_link_type_;
    if (framer_.is_stated() || (!keeps_lines_ && !output.has_whole_messages))
      framer_.process(ready_, ended_);
  }

  // A JSON document may be one line of any length.
  void read_block() {
    ended_ = reader_.buffered().empty() && !reader_.read_more();
    document_->add(as_text(reader_.buffered()), 0);
    reader_.skip(reader_.buffered().size());
    ended_ = ended_ || !document_->problem().empty();
    lines_ = document_->lines();
    if (ended_) {
      document_->finish();
      problem_ = reader_.problem().empty() ? document_->problem() : reader_.problem();
    }
    take_bad_lines(0);
  }

  // It waits for no byte behind the line, because a pipe may deliver the next one much later.
  void read_line() {
    bool is_too_long = false;
    auto end = as_text(reader_.buffered()).find(line_end_);
    while (end == std::string_view::npos) {
      if (reader_.buffered().size() >= line_limit_bytes)
        is_too_long = reader_.skip(reader_.buffered().size());
      const auto searched = reader_.buffered().size();
      ended_ = !reader_.read_more();
      end = ended_ ? searched : as_text(reader_.buffered()).find(line_end_, searched);
    }
    if (is_too_long) {
      rejected_.add(concat({"line over ", std::to_string(line_limit_bytes), " bytes"}), 1, 0,
                    line_label(++lines_));
    } else if (!ended_ || end > 0) {
      for_each_line(as_text(reader_.buffered().first(end)),
                    [&](const std::string& line) { parser_->add(line, ++lines_); });
    }
    reader_.skip(end + 1);
    if (ended_) {
      parser_->finish();
      problem_ = reader_.problem();
    }
    take_bad_lines(end);
  }

  void take_bad_lines(std::size_t latest_line_bytes) {
    bad_lines_ += parser_->output().bad_lines.size();
    for (const auto& bad : std::exchange(parser_->output().bad_lines, {}))
      rejected_.add(bad.reason, 1, bad.line == lines_ ? latest_line_bytes : 0,
                    line_label(bad.line));
  }

  byte_reader& reader_;
  char line_end_;
  logs::parser_ptr parser_;
  logs::json_document_parser* document_;  // `parser_`, if it is one
  std::uint64_t sample_lines_;            // 0 once they are read
  bool keeps_lines_;
  piece_framer framer_;
  logs::record_queue ready_;
  std::optional<std::uint32_t> dump_link_type_;
  logs::log_record record_;
  std::optional<duration> latest_time_;
  std::uint64_t lines_ = 0;
  std::uint64_t bad_lines_ = 0;
  bool ended_ = false;
};

// Returns null if the text has no known form, or if more of it would tell.
std::unique_ptr<capture_file> open_sampled(byte_reader& reader, std::string_view text,
                                           bool is_complete, bool can_grow,
                                           const logs::parser_options& options,
                                           const sender_rules& stated, std::string& excess) {
  logs::json_document_choice json = logs::choose_json_document(text, options);
  excess = json.excess;
  if (json.parser)
    return std::make_unique<log_file>(reader, std::move(json.parser), is_complete ? UINT64_MAX : 0,
                                      options.keeps_lines, stated);
  if (json.needs_more_text && can_grow) return nullptr;
  const auto sample = sample_of(text, is_complete);
  logs::parser_ptr parser = logs::make_parser(sample, options);
  if (!parser) return nullptr;
  logs::log_output& output = parser->output();
  if (output.evidence == logs::data_evidence::shape && !output.form.contains("pulse")) {
    // As lines of text, its messages would lose their times and senders.
    if (!json.damage.empty()) {
      excess = json.damage;
      return nullptr;
    }
    if (!json.doubt.empty()) output.warn(0, json.doubt);
  }
  return std::make_unique<log_file>(reader, std::move(parser),
                                    sample.size() + (is_complete ? 1 : 0), options.keeps_lines,
                                    stated);
}

}  // namespace

std::unique_ptr<capture_file> open_log(byte_reader& reader, const logs::parser_options& options,
                                       const sender_rules& stated, std::string& excess) {
  // A slow pipe would need hours to fill the sample, so its form is learnt from the first lines that have one.
  std::ptrdiff_t min_lines = 8;
  auto sample_bytes = min_sample_bytes;
  for (bool has_more = true;; has_more = reader.read_more()) {
    const auto text = as_text(at_most(reader.buffered(), sample_bytes));
    const bool is_full = text.size() == sample_bytes;
    const auto lines = std::ranges::count(text, line_end_of(text));
    if (has_more && !is_full && (lines < min_lines || !reader.is_idle())) continue;
    if (is_binary(text)) return nullptr;
    const bool is_complete = !has_more && !is_full;
    const bool can_grow = !is_complete && text.size() < max_sample_bytes;
    if (auto log = open_sampled(reader, text, is_complete, can_grow, options, stated, excess))
      return log;
    if (text.size() == max_sample_bytes && excess.empty())
      excess = "a whole message must stand in the first 1 MiB, which is the limit of that search";
    if (text.size() == max_sample_bytes || is_complete) return nullptr;
    if (is_full) sample_bytes *= 4;
    min_lines = lines + lines / 4;
  }
}

}  // namespace troupe::ingest
