#include "actors/detection/records/record_file.hpp"

#include <troupe/support/text.hpp>

#include <utility>

namespace troupe::detection {

std::string_view record_file::sniff(byte_view head) {
  if (!netflow_reader::has_version(head)) return flow_log::sniff(as_text(head));
  const std::size_t size = netflow_reader::message_size(head);
  if (size + 2 <= head.size() && !netflow_reader::has_version(head.subspan(size))) return {};
  return head[1] == 10 ? "IPFIX" : "NetFlow";
}

void record_file::feed(byte_view bytes) {
  if (bytes.empty()) return;
  if (!is_binary_) is_binary_ = bytes[0] == 0;
  if (!*is_binary_) return read_lines(as_text(bytes));
  buffer_ += as_text(bytes);
  constexpr std::size_t max_message_bytes = 65'535;
  read_messages(max_message_bytes + 2);  // with the start of the next
}

void record_file::read_lines(std::string_view text) {
  while (!text.empty()) {
    const std::size_t end = text.find('\n');
    buffer_ += text.substr(0, std::min(end, flow_log::max_line_bytes + 1 - buffer_.size()));
    if (end == std::string_view::npos) return;
    read_line(buffer_);
    buffer_.clear();
    text.remove_prefix(end + 1);
  }
}

void record_file::read_line(std::string_view line) {
  ++position_;
  const result<flow_log::line_kind> kind = log_.read_line(line, sink_);
  if (!kind) return reject("line", kind.error());
  if (*kind == flow_log::line_kind::other_event) ++other_events_;
}

void record_file::read_messages(std::size_t kept_bytes) {
  byte_view rest = as_bytes(buffer_);
  while (rest.size() > kept_bytes) {
    if (lost_bytes_ > 0 || !netflow_reader::has_version(rest)) {
      lost_bytes_ += std::exchange(rest, {}).size();
      break;
    }
    const std::size_t size = std::min(netflow_reader::message_size(rest), rest.size());
    ++position_;
    if (const error problem = netflow_.read(rest.first(size), {})) reject("message", problem);
    rest = rest.subspan(size);
  }
  buffer_.erase(0, buffer_.size() - rest.size());
}

void record_file::reject(std::string_view unit, const error& problem) {
  if (rejected_.count++ > 0) return;
  rejected_.reason = concat({unit, "s that cannot be read, first ", unit, " ",
                             std::to_string(position_), ": ", problem.text});
}

std::vector<unused_records> record_file::finish() {
  if (is_binary_ == true) read_messages(0);
  if (!buffer_.empty()) read_line(std::exchange(buffer_, {}));
  netflow_.finish();
  std::vector<unused_records> unused{
      rejected_,
      {"events that are neither flows nor DNS questions", other_events_},
      {concat({"bytes after message ", std::to_string(position_), " that are no message"}),
       lost_bytes_},
      {"sets of records whose template never came", netflow_.losses().sets_without_template},
      {"records that are cut or have no addresses", netflow_.losses().unusable_records}};
  std::erase_if(unused, [](const unused_records& each) { return each.count == 0; });
  return unused;
}

}  // namespace troupe::detection
