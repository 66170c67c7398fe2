#pragma once

// The actor `pricing` of back_office.cpp, in Troupe.

#include <troupe/actors.hpp>

#include <map>

#include "messages.hpp"

namespace caf_shop {

struct tax_office {
  int operator()(const int& net) const;
};

struct pricing {
  troupe::actor_ref<tax_office> taxes;
  std::map<std::string, int> cents = {{"tea", 250}, {"coffee", 300}};

  troupe::task<int> operator()(const order& request) const {
    const int net = cents.at(request.item) * request.count;  // throws for other items
    co_return co_await taxes.call(net);
  }
};

}  // namespace caf_shop
