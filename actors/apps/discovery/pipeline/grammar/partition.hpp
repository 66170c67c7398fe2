#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"

namespace troupe::grammar {

/// A division of up to some thousand messages into groups, which are numbered as they first occur.
struct partition {
  partition() = default;
  /// Messages with the same value form a group.
  explicit partition(std::vector<std::uint32_t> values);

  [[nodiscard]] std::size_t group_count() const { return group_sizes.size(); }
  [[nodiscard]] double entropy() const;  // bits

  std::vector<std::uint32_t> group_of;  // by message
  std::vector<std::uint32_t> group_sizes;
};

template <class ValueOf>
[[nodiscard]] partition partition_by(std::span<const scope> scopes, ValueOf value_of) {
  std::vector<std::uint32_t> values(scopes.size());
  for (std::size_t i = 0; i < scopes.size(); ++i)
    values[i] = static_cast<std::uint32_t>(value_of(scopes[i]));
  return partition(std::move(values));
}

/// Returns the groups of the messages that are together in both partitions.
[[nodiscard]] partition intersect(const partition& left, const partition& right);

/// The layout of scopes: their sizes and the classes of their first 32 bytes. It measures how much
/// shorter this can be described if the scopes are divided into groups (minimum description length:
/// each cell of a table costs half a logarithm of the number of scopes).
class layout_description {
 public:
  explicit layout_description(std::span<const scope> scopes);

  /// Returns the nats that each varying property of the layout takes if the groups are known. Properties
  /// that divide the scopes alike share one entry. `groups` must be a partition of the scopes of the constructor.
  [[nodiscard]] std::vector<double> costs(const partition& groups) const;

  /// Returns what is saved between two results of `costs`, as a fraction of the whole description. The bytes
  /// around `own_offset` do not count, since they may belong to the field that makes the groups.
  [[nodiscard]] double gain(std::span<const double> costs_before,
                            std::span<const double> costs_after,
                            std::optional<std::uint32_t> own_offset) const;

 private:
  struct property {
    std::size_t cost_index = 0;
    std::optional<std::uint32_t> offset;
  };

  std::vector<property> properties_;
  std::size_t cost_count_ = 0;
  double total_nats_ = 0;
  // The table of `costs` has a row for each group, and a column for each value of each property.
  std::size_t row_size_ = 0;
  // Offsets within a row, by block of properties, scope and property of the block. The last block is
  // filled up with copies of the last property.
  std::vector<std::uint32_t> cell_offsets_;
  std::vector<double> added_nats_;  // Entry n is the cost of adding a scope to a cell that holds n.
};

}  // namespace troupe::grammar
