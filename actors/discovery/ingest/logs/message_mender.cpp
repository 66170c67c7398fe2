#include "actors/discovery/ingest/logs/message_mender.hpp"

#include <troupe/support/text.hpp>

#include "actors/discovery/ingest/logs/frame_search.hpp"

namespace troupe::logs {
namespace {

std::size_t sender_of(const log_record& record) {
  return record.dir == direction::server_to_client ? 1 : 0;
}

}  // namespace

void message_mender::process(record_queue& records, bool is_last) {
  const bool learns = !line_echoes_;
  if (!line_echoes_) line_echoes_.emplace(records);
  line_echoes_->process(records, is_last);
  if (learns)
    rules_ = {find_frame_rule(records, direction::client_to_server),
              find_frame_rule(records, direction::server_to_client)};
  if (!rules_[0] && !rules_[1]) return;
  cut_frames(records, is_last);
  if (!frame_echoes_) frame_echoes_.emplace(records);
  frame_echoes_->process(records, is_last);
}

void message_mender::cut_frames(record_queue& records, bool is_last) {
  constexpr std::size_t max_open_streams = 1024;
  for (log_record& record : std::exchange(records, {})) {
    const std::optional<frame_rule>& rule = rules_[sender_of(record)];
    if (!rule || record.link_type) {
      records.push_back(std::move(record));
      continue;
    }
    const auto stream = streams_.try_emplace({sender_of(record), record.flow}, *rule).first;
    stream->second.add(std::move(record));
    drain(stream->second, streams_.size() > max_open_streams, records);
    if (stream->second.empty()) streams_.erase(stream);
  }
  if (!is_last) return;
  for (auto& [sender, stream] : streams_) drain(stream, true, records);
}

void message_mender::drain(frame_stream& stream, bool is_last, record_queue& records) {
  while (auto part = stream.take(is_last)) {
    if (!part->is_frame) ++misfits_;
    if (!part->begins_line || part->piece_sizes.size() > 1)
      ++changed_frames_[sender_of(part->record)];
    records.push_back(std::move(part->record));
  }
}

std::vector<std::string> message_mender::notes() const {
  std::vector<std::string> notes;
  const std::uint64_t echoes =
      (line_echoes_ ? line_echoes_->dropped() : 0) + (frame_echoes_ ? frame_echoes_->dropped() : 0);
  if (echoes > 0) notes.push_back(repeats_note(echoes));
  std::vector<std::string> rules;
  for (std::size_t sender = 0; sender < rules_.size(); ++sender)
    if (const auto& rule = rules_[sender]; rule && changed_frames_[sender] > 0)
      rules.push_back(rule->description());
  if (rules.empty()) return notes;
  if (rules.front() == rules.back()) rules.resize(1);
  notes.push_back(concat({"lines were joined and split into frames by ", join(rules, ", and by "),
                          "; --keep-lines leaves them"}));
  if (misfits_ > 0)
    notes.push_back(concat(
        {std::to_string(misfits_), " x bytes that fit no frame are a message of their own"}));
  return notes;
}

}  // namespace troupe::logs
