#include "actors/apps/detection/records/flow_lines.hpp"

#include <troupe/tables/saved_text.hpp>

#include "actors/apps/detection/records/cloudwatch_export.hpp"

namespace troupe::detection {

std::size_t find_line_end(std::string_view text) {
  const auto is_end = [](char c) { return c == '\n' || c == '\r'; };
  return static_cast<std::size_t>(std::ranges::find_if(text, is_end) - text.begin());
}

std::string_view take_flow_line(std::string_view& text) {
  const std::string_view line = text.substr(0, find_line_end(text));
  text.remove_prefix(line.size());
  if (text.starts_with('\r')) text.remove_prefix(1);
  if (text.starts_with('\n')) text.remove_prefix(1);
  return line;
}

void flow_lines::expect(std::string_view head) {
  head = head.substr(0, 4096);
  const std::string_view first = head.substr(0, find_line_end(head));
  if (cloudwatch::is_wrapping(first) && first.find_first_of("{[") != std::string_view::npos &&
      flow_log::sniff(head).empty() && cloudwatch::has_record(head))
    begin_cloudwatch();
}

void flow_lines::sample(std::string_view head) {
  constexpr std::size_t max_sample_bytes = std::size_t{256} << 10U;
  head = head.substr(0, max_sample_bytes);
  head = head.substr(0, head.find_last_of("\r\n") + 1);
  flow_lines trial = *this;
  trial.log_.values().begin_sample();
  // A line that cannot be read is reported when its turn comes.
  while (!head.empty())
    static_cast<void>(trial.read(take_flow_line(head), [](sensed_flow&& /*flow*/) {}));
  // In a log that no spreadsheet has saved, 1.651 is as ordinary as it is between commas.
  const char separator_of_log = trial.log_.is_saved() ? '\t' : ',';
  log_.values().decide_by(trial.log_.values(),
                          trial.table_.has_header() ? trial.table_.separator() : separator_of_log);
}

void flow_lines::begin_cloudwatch() {
  is_cloudwatch_ = true;
  table_ = flow_columns::of_default_vpc();
}

result<flow_log::line_kind> flow_lines::read(std::string_view line, const sensed_sink& sink) {
  others_.clear();
  // The reader of logs has the message for a line that is too long.
  const bool is_line = line.size() <= flow_log::max_line_bytes;
  const result<std::string_view> checked = is_line ? tables::utf8_line(line) : line;
  if (!checked) return checked.error();
  line = *checked;
  const std::string_view content = line.substr(0, line.find_last_not_of("\r ") + 1);
  if (content.starts_with("#fields")) {
    table_ = {};
    is_cloudwatch_ = false;
    is_log_ = true;
  }
  const bool may_be_row = is_line && !content.starts_with('{');
  if (may_be_row && table_.read_header(content)) {
    is_cloudwatch_ = false;
    return flow_log::line_kind::header;
  }
  if (may_be_row && !table_.has_header() && !is_log_ && cloudwatch::is_header(content))
    begin_cloudwatch();
  if (may_be_row && table_.has_header() && !is_cloudwatch_)
    return table_.read_row(content, zone_, log_.values(), sink, others_);
  if (is_line && is_cloudwatch_) return read_cloudwatch(content, sink);
  result<flow_log::line_kind> kind = log_.read_line(
      line, [&sink](flow_record&& flow) { sink({.flow = std::move(flow)}); }, others_);
  is_log_ |= kind && *kind != flow_log::line_kind::header;
  if (kind || is_log_ || !is_line || !cloudwatch::has_record(content)) return kind;
  begin_cloudwatch();
  return read_cloudwatch(content, sink);
}

result<flow_log::line_kind> flow_lines::read_cloudwatch(std::string_view line,
                                                        const sensed_sink& sink) {
  std::string_view record = cloudwatch::take_record(line);
  if (record.empty()) {
    if (cloudwatch::is_wrapping(line) || cloudwatch::is_header(line))
      return flow_log::line_kind::header;
    return error{errc::bad_input,
                 "it has no record of AWS VPC in the default format; for another format, export "
                 "to S3 and put a line with the names of the fields in front"};
  }
  result<flow_log::line_kind> outcome = flow_log::line_kind::other_event;
  for (; !record.empty(); record = cloudwatch::take_record(line)) {
    result<flow_log::line_kind> kind = table_.read_row(record, zone_, log_.values(), sink, others_);
    if (outcome && (!kind || *kind == flow_log::line_kind::record)) outcome = std::move(kind);
  }
  return outcome;
}

}  // namespace troupe::detection
