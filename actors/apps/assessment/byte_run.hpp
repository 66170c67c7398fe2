#pragma once

#include <re2/re2.h>
#include <troupe/discovery/traffic.hpp>

#include <functional>
#include <optional>

namespace troupe::assessment {

/// Bytes that are searched as one text: a datagram, a message of a log, or all that one side of a TCP flow
/// sent. So a search does not depend on where a stream was cut into messages.
struct byte_run {
  std::string bytes = {};
  std::vector<const message*> messages = {};  // at least one; they belong to the group
  std::vector<std::size_t> starts = {};       // of each message in `bytes`
  std::optional<std::size_t> peer = {};       // the run of the other side of a TCP flow

  /// The index of the message in which `part`, a view into `bytes`, begins.
  [[nodiscard]] std::size_t index_of(std::string_view part) const;
  [[nodiscard]] std::size_t offset_of(std::string_view part) const {
    return static_cast<std::size_t>(part.data() - bytes.data());
  }
  [[nodiscard]] std::uint64_t packet_of(std::string_view part) const {
    return messages[index_of(part)]->source;
  }
  [[nodiscard]] std::uint32_t flow() const { return messages.front()->flow; }
};

[[nodiscard]] std::vector<byte_run> runs_of(const traffic_group& group);

/// A regular expression on bytes, in which "." is any byte. A search takes linear time.
class byte_pattern {
 public:
  /// Throws std::logic_error if the expression is invalid.
  explicit byte_pattern(const std::string& expression);

  [[nodiscard]] bool occurs_in(std::string_view bytes) const;
  /// Calls `visit` with the first group of each match. The search goes on behind that group.
  void for_each(std::string_view bytes, const std::function<void(std::string_view)>& visit) const;

 private:
  std::unique_ptr<const RE2> compiled_;
};

/// The big-endian number in `width` bytes at `offset`. Bytes behind the end count as zero.
[[nodiscard]] std::size_t number_at(std::string_view bytes, std::size_t offset,
                                    std::size_t width = 1);

}  // namespace troupe::assessment
