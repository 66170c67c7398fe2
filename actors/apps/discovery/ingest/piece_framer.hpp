#pragma once

#include <map>

#include "actors/apps/discovery/ingest/framing_choice.hpp"
#include "actors/apps/discovery/ingest/logs/echo_filter.hpp"
#include "actors/apps/discovery/ingest/traced_cutter.hpp"
#include "actors/apps/packets/capture_file.hpp"

namespace troupe::ingest {

/// What a carrier delivers. The likelier a piece is a message, the more a rule must show that was not stated.
enum class piece_kind : std::uint8_t {
  block,          // of a raw recording; its ends mean nothing
  line,           // of a log; a doubtful rule is taken, with a warning
  serial_packet,  // of a channel that stands in for a wire; a doubtful rule is only named
  packet,         // any other; a rule must also join some, since one packet may have many records
};

/// Turns the pieces that a carrier delivers into messages: it joins pieces, splits those with several frames, and
/// drops the echoes of logs. It learns all this from the records of the first call.
class piece_framer {
 public:
  /// Without `stated` rules, it searches for them.
  explicit piece_framer(sender_rules stated = {}, piece_kind kind = piece_kind::line)
      : stated_(std::move(stated)), kind_(kind) {}

  /// Replaces the next records by their messages. Some may be held back until a later call.
  void process(logs::record_queue& records, bool is_last);

  [[nodiscard]] bool is_stated() const { return stated_[0] || stated_[1]; }
  [[nodiscard]] bool has_rule() const { return choice_.rules[0] || choice_.rules[1]; }
  /// Whether the rule was stated, or found without a doubt, or with a checksum or length that mostly holds.
  [[nodiscard]] bool is_credible() const;
  /// Returns how the records so far were cut.
  [[nodiscard]] framing frames() const;
  [[nodiscard]] const frame_surplus& surplus_bytes() const { return frame_surplus_bytes_; }
  /// Returns the `line` of the record with the first skipped byte. For blocks, it is the offset of this byte.
  [[nodiscard]] std::uint64_t first_skip() const { return first_skip_; }
  /// Adds notes and warnings about the records so far. Each begins with `prefix`.
  void describe(ingest_report& report, std::string_view prefix = {}) const;

 private:
  using stream = traced_cutter<logs::log_record>;

  [[nodiscard]] bool has_packets() const { return kind_ >= piece_kind::serial_packet; }
  [[nodiscard]] bool searches_packets() const { return has_packets() && !is_stated(); }
  void learn(const logs::record_queue& records);
  void review_choice(std::size_t sender, const sender_sample& sample);
  void cut_frames(logs::record_queue& records, bool is_last);
  void drain(stream& source, bool is_last, logs::record_queue& records);
  [[nodiscard]] bool count_part(std::string_view bytes, part_kind kind,
                                const logs::log_record& first);
  [[nodiscard]] std::string settle(framing& rule) const;
  [[nodiscard]] std::string rule_note(const framing& rule) const;
  [[nodiscard]] std::string damage_note() const;

  sender_rules stated_;
  piece_kind kind_;
  bool has_learnt_ = false;
  // A program may log the frame again after its pieces, so there is a filter on both sides of the cutting.
  std::optional<logs::echo_filter> line_echoes_;
  std::optional<logs::echo_filter> frame_echoes_;
  framing_choice choice_;
  std::array<bool, 2> keeps_stray_lines_{};  // by direction
  frame_surplus frame_surplus_bytes_{};
  std::map<std::pair<std::size_t, std::string>, stream> streams_;
  std::uint64_t used_bytes_ = 0;
  std::uint64_t skipped_bytes_ = 0;
  std::uint64_t padding_bytes_ = 0;
  std::uint64_t skipped_text_lines_ = 0;
  std::uint64_t first_skip_ = 0;
  std::uint64_t stray_lines_ = 0;
  std::uint64_t flaws_ = 0;
  std::uint64_t damaged_frames_ = 0;
  std::uint64_t first_damage_ = 0;  // like `first_skip_`
};

/// An input whose messages are cut while it is read.
class framed_file : public capture_file {
 public:
  [[nodiscard]] virtual framing frames() const = 0;
  /// Whether its times so far were written without a zone, and so were taken as UTC.
  [[nodiscard]] virtual bool lacks_time_zone() const { return false; }
};

}  // namespace troupe::ingest
