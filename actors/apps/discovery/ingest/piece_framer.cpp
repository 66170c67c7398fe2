#include "actors/apps/discovery/ingest/piece_framer.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>

namespace troupe::ingest {
namespace {

// A dump of one message has no boundaries either, and few messages of devices are longer.
constexpr std::size_t max_lone_message_bytes = 512;

std::size_t sender_of(const logs::log_record& record) {
  return record.dir == direction::server_to_client ? 1 : 0;
}

frames::piece_time time_of(const logs::log_record& record) {
  constexpr double max_seconds = 4e9;
  if (!record.seconds || !std::isfinite(*record.seconds)) return std::nullopt;
  return std::chrono::microseconds(
      std::llround(std::clamp(*record.seconds, -max_seconds, max_seconds) * 1e6));
}

sender_sample sample_of_sender(const logs::record_queue& records, std::size_t sender) {
  std::map<std::string_view, frames::stream_sample> by_flow;
  std::size_t bytes = 0;
  std::size_t unbounded_bytes = 0;
  for (const logs::log_record& record : records) {
    if (record.link_type || record.bytes.empty() || sender_of(record) != sender) continue;
    by_flow[record.flow].add(as_text(record.bytes), time_of(record));
    bytes += record.bytes.size();
    const bool is_lone = records.size() == 1 && bytes > max_lone_message_bytes;
    if (record.lacks_boundaries || is_lone) unbounded_bytes += record.bytes.size();
  }
  sender_sample sample{.options = {.pieces_may_be_frames = unbounded_bytes * 2 <= bytes}};
  for (auto& [flow, stream] : by_flow) sample.streams.push_back(std::move(stream));
  std::ranges::stable_sort(sample.streams, std::greater(),
                           [](const auto& stream) { return stream.bytes.size(); });
  return sample;
}

template <class Function>
void for_each_frame(const frames::stream_sample& stream, const frames::framing& rule,
                    const Function& on_frame) {
  frames::frame_cutter cutter(rule);
  for (std::size_t begin = 0; const frames::stream_sample::piece& piece : stream.pieces) {
    cutter.add(std::string_view(stream.bytes).substr(begin, piece.end - begin), piece.time);
    begin = piece.end;
  }
  while (const std::optional<frames::stream_part> part = cutter.take(true))
    if (part->is_frame) on_frame(*part);
}

// Where most frames begin with a line, a line that fits none is more likely a message than noise.
bool frames_begin_lines(const sender_sample& sample, const frames::framing& rule) {
  if (sample.streams.empty() || !sample.options.pieces_may_be_frames) return false;
  const frames::stream_sample& stream = sample.streams.front();
  if (stream.pieces.size() * 2 > stream.bytes.size()) return false;  // Single bytes begin anything.
  std::ptrdiff_t balance = 0;
  for_each_frame(stream, rule, [&](const auto& frame) { balance += frame.begins_piece ? 1 : -3; });
  return balance > 0;
}

// Whether all pieces have the same byte at one of their first offsets. The pieces of a stream only share zeros.
bool pieces_have_header(const frames::stream_sample& stream) {
  std::string common = stream.bytes.substr(0, 8);
  for (std::size_t begin = 0; const frames::stream_sample::piece& piece : stream.pieces) {
    for (std::size_t i = 0; i < common.size(); ++i)
      if (begin + i < piece.end ? stream.bytes[begin + i] != common[i]
                                : piece.end < frames::stream_sample::max_bytes)
        common[i] = '\0';
    begin = piece.end;
  }
  return common.find_first_not_of('\0') != std::string::npos;
}

// The search takes tens of milliseconds, and a capture may have a thousand groups.
void keep_evidence_of_pieces(sender_sample& sample, piece_kind kind) {
  constexpr std::size_t min_packets = 8;
  std::erase_if(sample.streams, [&](const frames::stream_sample& stream) {
    return stream.pieces.size() < min_packets ||
           (kind == piece_kind::packet && pieces_have_header(stream));
  });
  if (kind != piece_kind::packet) return;
  // Whole datagrams come in bursts too, so their pauses show nothing.
  for (frames::stream_sample& stream : sample.streams)
    for (frames::stream_sample::piece& piece : stream.pieces) piece.time.reset();
}

// Bytes also recur in whole datagrams, as the headers of several types do, so a bare mark is no reason for doubt.
bool names_checksum_or_length(std::string_view doubt) {
  return doubt.find("checksum=") != std::string_view::npos ||
         doubt.find("length=") != std::string_view::npos;
}

// Returns the doubt about packets that a rule leaves, or `nullopt` if it may cut them.
std::optional<std::string> objection_to(const frames::finding& found, const sender_sample& sample,
                                        piece_kind kind) {
  constexpr std::size_t min_joined_frames = 4;
  if (kind == piece_kind::serial_packet)
    return found.doubt.empty() ? std::nullopt : std::optional(found.doubt);
  const frames::framing& rule = *found.rule;
  std::size_t joined = 0;
  for (const frames::stream_sample& stream : sample.streams)
    for_each_frame(stream, rule, [&](const auto& frame) { joined += frame.pieces > 1 ? 1U : 0U; });
  if (joined < min_joined_frames) return "";
  if (found.doubt.empty() && (rule.checksum || (rule.length && !rule.starts.empty())))
    return std::nullopt;
  // Without a checksum, whole packets of a few types may fit a length by chance. A stream leaves few bytes over.
  if (!rule.checksum && found.skipped_bytes * 8 > found.bytes) return "";
  return concat({"the bytes may have the framing ", frames::to_string(rule)});
}

// Noise has no long lines of text, but a second protocol on the same wire may. People
// put comments before the first frame.
std::size_t count_text_lines(std::string_view bytes, bool is_head) {
  while (is_head && bytes.size() > 1 && bytes[0] == '#' &&
         std::string_view(" \t\r\n#").find(bytes[1]) != std::string_view::npos)
    bytes.remove_prefix(std::min(bytes.find('\n'), bytes.size() - 1) + 1);
  constexpr std::size_t min_line_bytes = 16;
  std::size_t lines = 0;
  for (std::size_t run = 0; const char byte : bytes) {
    if (byte == '\n' && run >= min_line_bytes) ++lines;
    run = byte != '\n' && is_text_byte(byte) ? run + 1 : 0;
  }
  return lines;
}

std::uint64_t dropped_by(const std::optional<logs::echo_filter>& filter) {
  return filter ? filter->dropped() : 0;
}

}  // namespace

void piece_framer::process(logs::record_queue& records, bool is_last) {
  const auto drop_echoes = [&](std::optional<logs::echo_filter>& filter) {
    if (has_packets()) return;
    if (!filter) filter.emplace(records);
    filter->process(records, is_last);
  };
  drop_echoes(line_echoes_);
  if (!std::exchange(has_learnt_, true)) learn(records);
  if (!has_rule()) return;
  cut_frames(records, is_last);
  drop_echoes(frame_echoes_);
}

void piece_framer::learn(const logs::record_queue& records) {
  sender_samples samples{sample_of_sender(records, 0), sample_of_sender(records, 1)};
  if (searches_packets())
    for (sender_sample& sample : samples) keep_evidence_of_pieces(sample, kind_);
  choice_ = choose_framing(samples, stated_);
  for (std::size_t sender = 0; sender < 2; ++sender) review_choice(sender, samples[sender]);
}

void piece_framer::review_choice(std::size_t sender, const sender_sample& sample) {
  frames::finding& found = choice_.findings[sender];
  if (const std::optional<frames::framing>& rule = choice_.rules[sender]) {
    keeps_stray_lines_[sender] = frames_begin_lines(sample, *rule);
    if (!searches_packets()) return;
    if (const std::optional<std::string> doubt = objection_to(found, sample, kind_)) {
      found.doubt = *doubt;
      choice_.rules[sender].reset();
    }
  } else if (kind_ == piece_kind::packet) {
    if (!names_checksum_or_length(found.doubt)) found.doubt.clear();
  } else if (!is_stated() && !found.rule && found.doubt.empty() &&
             found.bytes > max_lone_message_bytes) {
    found.doubt = "the input does not show where messages end, and no framing was found";
  }
}

void piece_framer::cut_frames(logs::record_queue& records, bool is_last) {
  constexpr std::size_t max_open_streams = 1024;
  const auto close_streams = [&] {
    for (auto& [sender, source] : streams_) drain(source, true, records);
    streams_.clear();
  };
  for (logs::log_record& record : std::exchange(records, {})) {
    const std::optional<frames::framing>& rule = choice_.rules[sender_of(record)];
    if (!rule || record.link_type) {
      records.push_back(std::move(record));
      continue;
    }
    stream& source = streams_.try_emplace({sender_of(record), record.flow}, *rule).first->second;
    const logs::byte_string bytes = std::exchange(record.bytes, {});
    const frames::piece_time time = time_of(record);
    source.add(as_text(bytes), time, std::move(record));
    drain(source, false, records);
    if (!has_packets() && streams_.size() > max_open_streams) close_streams();
  }
  if (is_last) close_streams();
}

void piece_framer::drain(stream& source, bool is_last, logs::record_queue& records) {
  const std::uint64_t known_flaws = source.flaws();
  const std::uint64_t damaged_elsewhere = damaged_frames_ - source.damaged_frames();
  source.drain(is_last, [&](std::string_view bytes, part_kind kind, const logs::log_record& line) {
    if (damaged_frames_ == 0)
      first_damage_ = kind_ == piece_kind::block ? used_bytes_ + skipped_bytes_ : line.line;
    damaged_frames_ = damaged_elsewhere + source.damaged_frames();
    if (count_part(bytes, kind, line))
      records.emplace_back(line).bytes.assign(bytes.begin(), bytes.end());
  });
  flaws_ += source.flaws() - known_flaws;
}

// Returns whether the part is a message.
bool piece_framer::count_part(std::string_view bytes, part_kind kind,
                              const logs::log_record& first) {
  if (kind == part_kind::padding && kind_ != piece_kind::block) {
    padding_bytes_ += bytes.size();
    return false;
  }
  const std::size_t sender = sender_of(first);
  frame_surplus_bytes_[sender] += (kind == part_kind::frame ? 1 : -1) * std::ssize(bytes);
  const bool is_stray_message = kind == part_kind::stray_piece && keeps_stray_lines_[sender];
  if (kind != part_kind::frame && !is_stray_message) {
    if (skipped_bytes_ == 0) first_skip_ = kind_ == piece_kind::block ? used_bytes_ : first.line;
    skipped_bytes_ += bytes.size();
    skipped_text_lines_ += count_text_lines(bytes, used_bytes_ == 0);
    return false;
  }
  if (is_stray_message) ++stray_lines_;
  used_bytes_ += bytes.size();
  return true;
}

std::string piece_framer::settle(framing& rule) const {
  rule.text = choice_.text();
  rule.skipped_bytes = skipped_bytes_;
  return settle_framing(rule, used_bytes_, choice_.doubt(flaws_, used_bytes_));
}

bool piece_framer::is_credible() const {
  const auto is_supported = [](const frames::finding& found) {
    return found.may_be_shifted ||
           (found.checked_frames * 2 > found.frames && found.skipped_bytes * 2 < found.bytes);
  };
  return has_rule() &&
         (choice_.doubt().empty() || std::ranges::any_of(choice_.findings, is_supported));
}

framing piece_framer::frames() const {
  framing rule;
  std::ignore = settle(rule);
  return rule;
}

std::string piece_framer::rule_note(const framing& rule) const {
  const bool has_blocks = kind_ == piece_kind::block;
  const std::string_view joined =
      has_packets() ? "the packets were joined and split" : "lines were joined and split";
  return concat({has_blocks ? "the bytes were cut" : joined, " into frames by ",
                 choice_.description(), " (", framing_option(rule),
                 has_blocks || is_stated() ? ")" : "); --keep-lines leaves them"});
}

std::string piece_framer::damage_note() const {
  std::string count = concat({"kept: ", std::to_string(damaged_frames_),
                              damaged_frames_ == 1 ? " frame" : " frames",
                              " with a wrong checksum, as when bytes are lost or changed"});
  if (has_packets()) return count;  // Their `line` is no number that a user knows.
  return concat({count, kind_ == piece_kind::block ? ", first at byte " : ", first in line ",
                 std::to_string(first_damage_)});
}

void piece_framer::describe(ingest_report& report, std::string_view prefix) const {
  const auto note = [&](const std::string& text) {
    report.notes.push_back(concat({prefix, text}));
  };
  const std::uint64_t echoes = dropped_by(line_echoes_) + dropped_by(frame_echoes_);
  if (echoes > 0) note(logs::repeats_note(echoes));
  framing rule;
  std::string warning = settle(rule);
  if (used_bytes_ + skipped_bytes_ > 0) note(rule_note(rule));
  if (stray_lines_ > 0)
    note(concat(
        {std::to_string(stray_lines_), " x bytes that fit no frame are a message of their own"}));
  if (padding_bytes_ > 0)
    note(concat({"left out: ", std::to_string(padding_bytes_), " x a byte of ", padding_reason}));
  // A group of packets lists its skipped bytes as unused.
  if (skipped_bytes_ > 0 && !has_packets())
    note(concat({"skipped: ", std::to_string(skipped_bytes_),
                 skipped_bytes_ == 1 ? " byte that fits" : " bytes that fit", " no frame",
                 kind_ == piece_kind::block ? ", first at byte " : ", first in line ",
                 std::to_string(first_skip_)}));
  if (damaged_frames_ > 0) note(damage_note());
  if (warning.empty() && skipped_text_lines_ >= 4)
    warning = concat({"the skipped bytes have ", std::to_string(skipped_text_lines_),
                      " lines of text, which may be a second protocol; --framing with their "
                      "start and end reads them"});
  if (!warning.empty()) add_warning(report, concat({prefix, warning}));
}

}  // namespace troupe::ingest
