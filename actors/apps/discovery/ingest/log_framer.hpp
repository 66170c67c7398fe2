#pragma once

#include <map>

#include "actors/apps/discovery/ingest/framing_choice.hpp"
#include "actors/apps/discovery/ingest/logs/echo_filter.hpp"
#include "actors/apps/discovery/ingest/traced_cutter.hpp"
#include "actors/apps/packets/capture_file.hpp"

namespace troupe::ingest {

/// Turns the lines of a log or the blocks of a recording into messages: it drops echoes, joins pieces, and
/// splits those with several frames. It learns all this from the records of the first call.
class log_framer {
 public:
  /// Without `stated` rules, it searches for them. A recording has no lines.
  explicit log_framer(sender_rules stated = {}, bool has_lines = true)
      : stated_(std::move(stated)), has_lines_(has_lines) {}

  /// Replaces the next records by their messages. Some may be held back until a later call.
  void process(logs::record_queue& records, bool is_last);

  [[nodiscard]] bool is_stated() const { return stated_[0] || stated_[1]; }
  [[nodiscard]] bool has_rule() const { return choice_.rules[0] || choice_.rules[1]; }
  /// Whether the rule was stated, or found without a doubt, or with a checksum or length that mostly holds.
  [[nodiscard]] bool is_credible() const;
  /// Returns how the records so far were cut.
  [[nodiscard]] framing frames() const;
  /// Adds notes and warnings about the records so far.
  void describe(ingest_report& report) const;

 private:
  using stream = traced_cutter<logs::log_record>;

  void learn(const logs::record_queue& records);
  void cut_frames(logs::record_queue& records, bool is_last);
  void drain(stream& source, bool is_last, logs::record_queue& records);
  [[nodiscard]] std::string settle(framing& rule) const;

  sender_rules stated_;
  bool has_lines_;
  // A program may log the frame again after its pieces, so there is a filter on both sides of the cutting.
  std::optional<logs::echo_filter> line_echoes_;
  std::optional<logs::echo_filter> frame_echoes_;
  framing_choice choice_;
  std::array<bool, 2> keeps_stray_lines_{};  // by direction
  std::map<std::pair<std::size_t, std::string>, stream> streams_;
  std::uint64_t used_bytes_ = 0;
  std::uint64_t skipped_bytes_ = 0;
  std::uint64_t skipped_text_lines_ = 0;
  std::uint64_t first_skip_ = 0;
  std::uint64_t stray_lines_ = 0;
  std::uint64_t flaws_ = 0;
};

/// An input whose messages are cut while it is read.
class framed_file : public capture_file {
 public:
  [[nodiscard]] virtual framing frames() const = 0;
};

}  // namespace troupe::ingest
