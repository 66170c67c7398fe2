#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "actors/apps/discovery/ingest/frames/framing.hpp"

namespace troupe::frames {

struct stream_sample;

/// The constant bytes in the headers of frames that a bare length cuts. Frames in a row need no mark, so it is no
/// part of their rule. It only shows where they go on behind a gap.
class start_mark {
 public:
  /// Matches nowhere.
  start_mark() = default;
  /// Learns it from the streams of one sender. It matches nowhere if their frames have no such bytes, or if other
  /// packets begin with them too.
  start_mark(std::span<const stream_sample* const> streams, const length_field& length);

  /// Returns the first offset from `from` on at which a frame may begin, or the size of `bytes`. These are the
  /// rest of one packet, and `begins_packet` says whether they are all of it.
  [[nodiscard]] std::size_t find(std::string_view bytes, std::size_t from,
                                 bool begins_packet) const;

 private:
  struct constant {
    std::size_t offset = 0;
    char value = 0;
  };

  void learn_constants(std::span<const std::string_view> frames, const length_field& length);
  [[nodiscard]] bool begins(std::string_view bytes) const;

  std::vector<constant> constants_;
  bool is_unique_ = false;  // It is not expected in data, so it is also sought within packets.
};

}  // namespace troupe::frames
