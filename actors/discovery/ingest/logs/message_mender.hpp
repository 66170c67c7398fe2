#pragma once

#include <array>
#include <map>

#include "actors/discovery/ingest/logs/echo_filter.hpp"
#include "actors/discovery/ingest/logs/frame_stream.hpp"

namespace troupe::logs {

/// Turns the lines of a log into messages: it drops echoes, joins pieces, and splits lines with several
/// frames. It learns all this from the records of the first call.
class message_mender {
 public:
  message_mender() = default;
  message_mender(const message_mender&) = delete;
  message_mender& operator=(const message_mender&) = delete;

  /// Mends the next records of the log in place. Some may be held back until a later call.
  void process(record_queue& records, bool is_last);

  /// Says what was changed so far.
  [[nodiscard]] std::vector<std::string> notes() const;

 private:
  void cut_frames(record_queue& records, bool is_last);
  void drain(frame_stream& stream, bool is_last, record_queue& records);

  // A program may log the frame again after its pieces, so there is a filter on both sides of the cutting.
  std::optional<echo_filter> line_echoes_;
  std::optional<echo_filter> frame_echoes_;
  std::array<std::optional<frame_rule>, 2> rules_;  // by direction
  std::map<std::pair<std::size_t, std::string>, frame_stream> streams_;
  std::array<std::uint64_t, 2> changed_frames_{};  // by direction
  std::uint64_t misfits_ = 0;
};

}  // namespace troupe::logs
