#pragma once

#include <variant>

#include <troupe/discovery/format.hpp>

namespace troupe::parser {

/// Calls `visit` for every `Leaf` (a field or a BER tree) of a body, also inside its lists and choices.
template <class Leaf, class Body, class Visit>
void for_each_leaf(Body& elements, const Visit& visit) {
  for (auto& element : elements) {
    if (auto* leaf = std::get_if<Leaf>(&element.node)) visit(*leaf);
    if (auto* items = std::get_if<list>(&element.node)) for_each_leaf<Leaf>(items->item, visit);
    if (auto* cases = std::get_if<choice>(&element.node)) {
      for (auto& [key, picked] : cases->cases) for_each_leaf<Leaf>(picked, visit);
      for_each_leaf<Leaf>(cases->otherwise, visit);
    }
  }
}

}  // namespace troupe::parser
