#pragma once

#include <map>
#include <tuple>

#include "actors/apps/discovery/pipeline/encodings/value.hpp"

namespace troupe::encodings {

/// All values that the messages of a type have at one path.
struct tree_node {
  struct occurrence {
    std::uint32_t message = 0;  // index in the traffic group
    std::uint32_t offset = 0;   // in the message, without its escapes
    std::uint32_t size = 0;
    std::string text = {};  // as in `value`
  };

  /// "1.1.12.2", "line.gain", "cells[3]" or "metrics[name=fan].value". It is safe to print.
  std::string path = {};
  value_kind kind = value_kind::record;  // the most general one, if they differ
  std::uint32_t parent = 0;
  std::optional<std::uint32_t> position = {};  // of an item that goes by its position in a list
  std::optional<std::int64_t> tag = {};
  std::vector<std::uint32_t> children =
      {};  // ordered by their tags, or else as they were first seen
  std::vector<occurrence> occurrences = {};
  std::optional<std::uint64_t> unapplied_tag = {};  // the last one that a value had
};

/// The values of many messages by their path. The first node is the root, whose path is empty.
class value_tree {
 public:
  value_tree() = default;

  /// The sample shows which lists have items with a name. These go by it, since their positions may change.
  explicit value_tree(std::span<const value> sample);

  /// `offset` is where the decoded bytes begin in the message.
  void add(const value& root, std::uint32_t message, std::uint32_t offset);

  [[nodiscard]] const std::vector<tree_node>& nodes() const { return nodes_; }

  /// Returns the nodes that are no records or lists, depth first.
  [[nodiscard]] std::vector<const tree_node*> leaves() const;

  /// Returns how many of the records or lists around a node lack it.
  [[nodiscard]] std::size_t absences_of(const tree_node& node) const;

  /// Whether values were left out because of `limit::tree_nodes` or `limit::tree_occurrences`.
  [[nodiscard]] bool is_cut() const { return is_cut_; }

 private:
  void add_at(std::uint32_t index, const value& source, const std::string& pattern,
              const tree_node::occurrence& origin);
  [[nodiscard]] std::optional<std::uint32_t> child_of(std::uint32_t parent, const std::string& step,
                                                      const value& source);

  std::vector<tree_node> nodes_{1};
  std::map<std::tuple<std::uint32_t, std::string, bool>, std::uint32_t> index_of_;
  std::map<std::string, std::string> name_keys_;  // by the path of a list, without its positions
  std::size_t occurrence_count_ = 0;
  bool is_cut_ = false;
};

/// What the values of a leaf have in common.
struct value_summary {
  std::size_t distinct = 0;
  std::vector<std::string_view> examples = {};  // the first four different ones
  std::string_view minimum = {};                // of numbers; else empty
  std::string_view maximum = {};
};

/// The result refers to the node.
[[nodiscard]] value_summary summary_of(const tree_node& leaf);

}  // namespace troupe::encodings
