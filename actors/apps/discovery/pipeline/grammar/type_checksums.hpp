#pragma once

#include <optional>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/checksum_search.hpp"

namespace troupe::grammar {

/// Returns the checksum as it holds in most of these messages of one type. Its range may begin
/// elsewhere, since some protocols have a start mark in one direction only. A checksum in the middle may
/// stand at another offset, and unsent bytes may have other values.
[[nodiscard]] std::optional<found_checksum> adapt_checksum(found_checksum checksum,
                                                           std::span<const scope> messages);

/// Describes the checksum as a field. `fit_to_messages` adds in which messages it holds.
[[nodiscard]] field describe_checksum(const found_checksum& checksum);

/// Gives each message type its checksum: one that is known already, or in mode ACCURATE one that is found in
/// the messages of this type alone. The frequent types should come first, since only a few are searched.
class type_checksums {
 public:
  /// `common` is the checksum of most messages. `work` must outlive this object.
  type_checksums(const std::optional<found_checksum>& common, std::size_t message_count,
                 const work_context& work);

  [[nodiscard]] std::optional<found_checksum> of_type(std::span<const scope> messages);

 private:
  std::vector<found_checksum> known_;
  std::size_t message_count_;  // of all types
  const work_context& work_;
  std::size_t searches_left_;
};

}  // namespace troupe::grammar
