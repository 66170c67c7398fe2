#pragma once

// What the programs of docs/tutorials/caf.md send to each other. It needs only CAF.

#include <caf/all.hpp>

#include <string>

namespace caf_shop {

struct order {
  std::string item;
  int count = 0;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& inspector, order& value) {
  return inspector(caf::meta::type_name("order"), value.item, value.count);
}

using pricing_actor = caf::typed_actor<caf::replies_to<order>::with<int>>;  // in cents

inline void register_types(caf::actor_system_config& config) {
  config.add_message_type<order>("order");
}

}  // namespace caf_shop
