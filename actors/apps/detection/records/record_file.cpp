#include "actors/apps/detection/records/record_file.hpp"

#include <troupe/support/text.hpp>

#include <utility>

#include "actors/apps/detection/records/packet_sample.hpp"

namespace troupe::detection {

std::string_view record_file::sniff(byte_view head) {
  if (!netflow_reader::has_version(head)) {
    const std::string_view log = flow_log::sniff(as_text(head));
    return log.empty() ? flow_columns::sniff(as_text(head)) : log;
  }
  const std::size_t size = netflow_reader::message_size(head);
  if (size + 8 <= head.size() && !netflow_reader::has_version(head.subspan(size))) return {};
  if (is_sflow(head)) return "sFlow";
  return head[1] == 10 ? "IPFIX" : "NetFlow";
}

void record_file::expect(byte_view head) {
  if (netflow_reader::has_version(head)) return;
  lines_.expect(as_text(head));
  lines_.sample(as_text(head));
}

std::vector<std::string> record_file::notes() const {
  std::vector<std::string> sentences = lines_.notes();
  std::ranges::move(account_.notes(), std::back_inserter(sentences));
  return sentences;
}

void record_file::feed(byte_view bytes) {
  if (bytes.empty()) return;
  if (!is_binary_) is_binary_ = bytes[0] == 0;
  if (!*is_binary_) return read_lines(as_text(bytes));
  buffer_ += as_text(bytes);
  constexpr std::size_t max_message_bytes = 65'535;
  read_messages(max_message_bytes + 8);  // with the start of the next
}

void record_file::read_lines(std::string_view text) {
  while (!text.empty()) {
    if (std::exchange(is_behind_cr_, false) && text.starts_with('\n')) text.remove_prefix(1);
    const std::size_t end = find_line_end(text);
    const std::string_view part =
        text.substr(0, std::min(end, flow_log::max_line_bytes + 1 - buffer_.size()));
    if (end == text.size() || !buffer_.empty()) buffer_ += part;
    if (end == text.size()) return;
    read_line(buffer_.empty() ? part : buffer_);
    buffer_.clear();
    is_behind_cr_ = text[end] == '\r';
    text.remove_prefix(end + 1);
  }
}

void record_file::read_line(std::string_view line) {
  ++position_;
  const result<flow_log::line_kind> kind = lines_.read(line, sink_);
  if (!kind) return reject("line", kind.error(), line.size() + 1);
  if (*kind == flow_log::line_kind::record) account_.add_record(lines_.others(), position_);
  if (*kind != flow_log::line_kind::other_event) return;
  ++other_events_.messages;
  other_events_.bytes += line.size() + 1;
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
    if (const error problem = order_.exports().read(rest.first(size), {}))
      reject("message", problem, size);
    rest = rest.subspan(size);
  }
  buffer_.erase(0, buffer_.size() - rest.size());
}

void record_file::reject(std::string_view unit, const error& problem, std::size_t bytes) {
  rejected_.bytes += bytes;
  if (rejected_.messages++ > 0) return;
  rejected_.reason = concat({unit, "s that cannot be read, first ", unit, " ",
                             std::to_string(position_), ": ", problem.text});
}

std::vector<unused_input> record_file::finish() {
  if (is_binary_ == true) read_messages(0);
  if (!buffer_.empty()) read_line(std::exchange(buffer_, {}));
  std::vector<unused_input> unused{
      rejected_,
      other_events_,
      {concat({"bytes after message ", std::to_string(position_), " that are no message"}),
       lost_bytes_,
       lost_bytes_,
       {}}};
  if (own_order_) std::ranges::move(own_order_->finish(), std::back_inserter(unused));
  std::erase_if(unused, [](const unused_input& each) { return each.messages == 0; });
  return unused;
}

}  // namespace troupe::detection
