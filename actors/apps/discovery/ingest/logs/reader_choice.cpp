// Each reader proposes a reading of the sample, and the account chooses.
#include <troupe/support/text.hpp>

#include <algorithm>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/logs/byte_lines.hpp"
#include "actors/apps/discovery/ingest/logs/clock_form.hpp"
#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"
#include "actors/apps/discovery/ingest/logs/running_account.hpp"

namespace troupe::logs {
namespace {

using reader = parser_ptr (*)(sample_lines, const parser_options&);

// The strictest forms come first. The last ones would find some bytes in all of them.
std::vector<reader> readers_for(const parser_options& options) {
  if (!options.columns.empty()) return {make_csv_table, make_byte_lines, make_column_log};
  if (!options.data_key.empty()) return {make_jsonl};
  std::vector<reader> readers{make_jsonl,       make_tshark_json, make_usb_log,    make_level_table,
                              make_csv_table,   make_can_log,     make_sigrok_log, make_pulse_log,
                              make_offset_dump, make_bit_log,     make_base64_log};
  if (!options.allows(encoding::hex))
    for (const reader hex_only : {make_can_log, make_sigrok_log, make_offset_dump})
      std::erase(readers, hex_only);
  if (options.encoding < encoding::bits)
    readers.insert(readers.end(), {make_byte_lines, make_column_log, make_hex_log});
  return readers;
}

// Does for every reader what only the whole sample can tell about its times, and keeps the account.
class accounted_parser final : public log_parser {
 public:
  accounted_parser(parser_ptr parser, const clock_form& clocks, double time_unit,
                   running_account lines)
      : parser_(std::move(parser)),
        clocks_(clocks),
        time_unit_(time_unit),
        account_(std::move(lines)) {}

  void add(std::string_view line, std::uint64_t number) override {
    const std::size_t first = output().records.size();
    account_.add(*parser_, clocks_.rewritten(line), number);
    scale_times(first);
  }

  void finish() override {
    const std::size_t first = output().records.size();
    account_.finish(*parser_);
    scale_times(first);
  }

  [[nodiscard]] log_output& output() noexcept override { return parser_->output(); }

 private:
  void scale_times(std::size_t first) {
    for (record_queue& records = output().records; first < records.size(); ++first)
      if (std::optional<double>& seconds = records[first].seconds) *seconds *= time_unit_;
  }

  parser_ptr parser_;
  clock_form clocks_;
  double time_unit_;
  running_account account_;
};

// Notes a time that was guessed or not read. Returns the factor that --time-unit asks for.
double check_times(const sample_reading& reading, sample_lines sample,
                   const parser_options& options, log_output& output) {
  static const RE2 like_clock(
      R"((?:^|[\s\[(,;"])(\d\d?:\d\d?(?::\d\d?)?(?:[.,:]\d+)?|\d\d?(?:[.-]\d\d){2}(?:[.,]\d+)?)[\s\]),;"])",
      RE2::Latin1);
  if (reading.messages.empty() || reading.evidence == data_evidence::signature) return 1;
  const auto& [number, record] = *reading.messages.rbegin();
  const std::size_t first = number - (reading.other_lines.contains(number - 1) ? 2 : 1);
  for (const std::string& line : sample.subspan(first, number - first)) {
    if (std::string clock; !record.seconds && RE2::PartialMatch(line, like_clock, &clock))
      output.note(concat({tables::quoted_cell(clock), " may be a time, but was not read as one"}));
    std::string rest = line;
    const std::optional<double> seconds = time_reader().take(rest);
    const std::string stamp(removed_part(line, rest));
    if (!seconds || seconds != record.seconds || *seconds > 1e9 || stamp.find('.') == stamp.npos ||
        stamp.find(':') != stamp.npos || reading.evidence == data_evidence::heading)
      continue;
    if (options.times.unit) return seconds_of(*options.times.unit);
    output.note_time_unit(1);
  }
  return 1;
}

// Whether the data was read from decimal numbers between commas.
bool has_decimal_rows(const sample_reading& reading, sample_lines sample) {
  static const RE2 padding(R"(,\s*0*(\d))", RE2::Latin1);
  const auto rows = std::ranges::count_if(reading.messages, [&](const auto& message) {
    std::string line = sample[message.first - 1];
    RE2::GlobalReplace(&line, padding, R"(,\1)");
    std::string row;
    for (const std::uint8_t byte : message.second.bytes) row += concat({",", std::to_string(byte)});
    return line.find(row) != std::string::npos;
  });
  return rows * 2 > std::ssize(reading.messages);
}

struct reader_choice {
  reader_choice(sample_lines sample, const parser_options& options) {
    for (const reader make : readers_for(options)) {
      const parser_ptr parser = make(sample, options);
      if (!parser) continue;
      if (!options.columns.empty()) parser->output().evidence = data_evidence::option;
      consider(make, account(sample_reading(parser, sample), sample));
      if (score + min_lead >= 1 || !options.columns.empty()) break;
    }
  }

  void consider(reader make, account proposal) {
    if (best && (proposal.reading().messages.empty() || proposal.score() <= score + min_lead))
      return;
    has_rival = score > 0.5;
    score = best.emplace(std::move(proposal)).score();
    best_reader = make;
  }

  // A looser reader must explain so much more than a stricter one.
  static constexpr double min_lead = 0.25;

  std::optional<account> best;
  reader best_reader = nullptr;
  double score = 0;
  bool has_rival = false;  // A stricter reader explains most bytes, too.
};

}  // namespace

parser_ptr make_best_reader(sample_lines sample, const parser_options& options) {
  const reader make = reader_choice(sample, options).best_reader;
  return make == nullptr ? nullptr : make(sample, options);
}

parser_ptr make_parser(sample_lines sample, const parser_options& options) {
  const clock_form clocks(sample);
  std::vector<std::string> lines;
  lines.reserve(sample.size());
  for (const std::string& line : sample) lines.push_back(clocks.rewritten(line));
  const auto [best, best_reader, score, has_rival] = reader_choice(lines, options);
  if (!best) return nullptr;
  parser_ptr parser = best_reader(lines, options);
  if (!options.columns.empty()) parser->output().evidence = data_evidence::option;
  running_account whole_log(best->report(parser->output()), lines.size(), options);
  if (has_rival)
    parser->output().warn(0,
                          "most bytes can also be read in another way; check the example, and give "
                          "--columns or --encoding");
  if (clocks.may_lose_byte() && options.columns.empty() && has_decimal_rows(best->reading(), lines))
    parser->output().warn(
        0,
        "the number behind the time was taken for its milliseconds; give --columns "
        "time,data if that is right, or put a space before it if it is a byte");
  const double time_unit = check_times(best->reading(), lines, options, parser->output());
  return std::make_unique<accounted_parser>(std::move(parser), clocks, time_unit,
                                            std::move(whole_log));
}

}  // namespace troupe::logs
