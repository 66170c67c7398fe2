#pragma once

#include <optional>
#include <string_view>

#include "actors/modules/tracing/trace_store.hpp"
#include "actors/modules/tracing/trace_tree.hpp"

namespace troupe::tracing {

/// The traces of a query in the order of their start. It assembles a tree only for as long as it is looked at.
class trace_index {
 public:
  /// `others` are from other members or a file. With a `service`, it has only the traces that reach that.
  trace_index(std::vector<shared_trace> kept, std::vector<span> others,
              std::string_view service = {});
  trace_index(const trace_index&) = delete;
  trace_index& operator=(const trace_index&) = delete;

  [[nodiscard]] std::size_t size() const noexcept { return order_.size(); }
  [[nodiscard]] trace_tree at(std::size_t position) const { return tree_of(*order_[position].id); }
  [[nodiscard]] std::optional<trace_tree> find(const trace_id& id) const;
  /// It refers to this object.
  [[nodiscard]] trace_sequence all() const;

 private:
  struct entry {
    duration start{0};
    const trace_id* id = nullptr;  // in one of its spans
  };

  [[nodiscard]] trace_tree tree_of(const trace_id& id) const;

  std::vector<shared_trace> kept_;  // These two are in the order of their ids.
  std::vector<span> others_;
  std::vector<entry> order_;
};

}  // namespace troupe::tracing
