// Presents a log as a capture file. The forms of logs are in logs/.
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

#include "actors/discovery/ingest/ip_layer.hpp"
#include "actors/discovery/ingest/link_type.hpp"
#include "actors/discovery/ingest/logs/byte_joiner.hpp"

namespace troupe::ingest {
namespace {

// JSONL lines with labels are much longer than their message, but far shorter than this.
constexpr std::size_t line_limit_bytes = std::size_t{4} << 20U;
// The sample grows if a log begins with much other text.
constexpr std::size_t min_sample_bytes = std::size_t{64} << 10U;
constexpr std::size_t max_sample_bytes = std::size_t{1} << 20U;

char line_end_of(std::string_view text) {
  return std::ranges::count(text, '\r') > 3 * std::ranges::count(text, '\n') ? '\r' : '\n';
}

// Serial terminals log a stray zero now and then. Binary files have many.
bool is_binary(std::string_view text) {
  return std::ranges::count_if(
             text, [](char c) { return is_control(c) && !is_text_byte(c) && c != '\x1b'; }) *
             100 >
         std::ssize(text);
}

duration to_duration(double seconds) {
  constexpr double max_seconds =
      4e9;  // The difference of two times must fit into 64 bits of nanoseconds.
  return std::isfinite(seconds) ? duration(static_cast<std::int64_t>(
                                      std::clamp(seconds, -max_seconds, max_seconds) * 1e9))
                                : duration(0);
}

// Unless the text is complete, its last line may be cut. It is only used if there is no other.
std::vector<std::string> sample_of(std::string_view text, bool is_complete) {
  constexpr std::size_t max_lines = 32'768;
  const auto line_end = line_end_of(text);
  if (!is_complete) text = text.substr(0, text.rfind(line_end));
  std::vector<std::string> lines;
  while (!text.empty() && lines.size() < max_lines) {
    const auto line = text.substr(0, text.find(line_end));
    lines.push_back(logs::plain_line(line));
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  return lines;
}

// A dump does not say whether it shows messages or whole packets.
std::optional<std::uint32_t> link_type_of_dump(logs::sample_lines sample) {
  const auto parser = logs::make_parser(sample);
  for (std::uint64_t number = 0; const auto& line : sample) parser->add(line, ++number);
  parser->finish();
  const auto& records = parser->output().records;
  std::size_t packets = 0;
  for (const auto& record : records) {
    const auto type =
        guess_link_type(record.bytes, static_cast<std::uint32_t>(record.bytes.size()));
    if (type && ++packets * 10 >= records.size()) return type;
  }
  return std::nullopt;
}

class log_file final : public capture_file {
 public:
  log_file(byte_reader& reader, logs::parser_ptr parser, std::vector<std::string> sample)
      : reader_(reader),
        line_end_(line_end_of(as_text(reader.buffered()))),
        parser_(std::move(parser)),
        sample_(std::move(sample)) {}

  std::optional<raw_packet> next() override {
    auto& records = parser_->output().records;
    while (records.empty() && !ended_) read_line();
    if (records.empty()) return std::nullopt;
    record_ = std::move(records.front());
    records.pop_front();
    if (record_.may_be_packet && !record_.link_type) {
      if (!sample_.empty()) dump_link_type_ = link_type_of_dump(std::exchange(sample_, {}));
      record_.link_type = dump_link_type_;
    }
    if (record_.link_type) {
      link_types_.insert(*record_.link_type);
    } else if (record_.lacks_boundaries) {
      cut_record();
    }
    if (record_.seconds) latest_time_ = to_duration(*record_.seconds);
    return raw_packet{.number = record_.line,
                      .time = latest_time_.value_or(duration(0)),
                      .link_type = record_.link_type.value_or(link_log_message),
                      .bytes = record_.bytes,
                      .wire_bytes = static_cast<std::uint32_t>(record_.bytes.size()),
                      .flow = record_.flow,
                      .dir = record_.dir.value_or(direction::client_to_server)};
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
  }

 private:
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
      parser_->add(logs::plain_line(as_text(reader_.buffered().first(end))), ++lines_);
    }
    reader_.skip(end + 1);
    if (ended_) {
      parser_->finish();
      problem_ = reader_.problem();
    }
    for (const auto& bad : std::exchange(parser_->output().bad_lines, {}))
      rejected_.add(bad.reason, 1, bad.line == lines_ ? end : 0, line_label(bad.line));
  }

  // Keeps the first message of a stream as the record, and puts the others back.
  void cut_record() {
    const auto cuts = logs::cut_stream(record_.bytes);
    auto& output = parser_->output();
    if (!cuts.offsets.empty()) output.framing = cuts.description;
    for (auto offset = cuts.offsets.rbegin(); offset != cuts.offsets.rend(); ++offset) {
      const auto message = byte_view(record_.bytes).subspan(*offset);
      output.records.push_front(
          {.bytes = {message.begin(), message.end()}, .line = record_.line, .dir = record_.dir});
      record_.bytes.resize(*offset);
      record_.flow.clear();
    }
  }

  byte_reader& reader_;
  char line_end_;
  logs::parser_ptr parser_;
  std::vector<std::string> sample_;  // kept until `dump_link_type_` is needed
  std::optional<std::uint32_t> dump_link_type_;
  logs::log_record record_;
  std::optional<duration> latest_time_;
  std::uint64_t lines_ = 0;
  bool ended_ = false;
};

}  // namespace

std::unique_ptr<capture_file> open_log(byte_reader& reader) {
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
    auto sample = sample_of(text, is_complete);
    if (auto parser = logs::make_parser(sample))
      return std::make_unique<log_file>(reader, std::move(parser), std::move(sample));
    if (text.size() == max_sample_bytes || is_complete) return nullptr;
    if (is_full) sample_bytes *= 4;
    min_lines = lines + lines / 4;
  }
}

}  // namespace troupe::ingest
