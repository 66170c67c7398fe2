#pragma once

// The services of docs/tutorials/service.md. Some have defects, which the tutorial finds.

#include <troupe/node.hpp>
#include <troupe/protobuf.hpp>
#include <troupe/task.hpp>

#include <map>
#include <string>

#include "shop.pb.h"

namespace teashop {

struct pricing {
  std::map<std::string, double> price_list = {{"tea", 2.5}, {"coffee", 3}};

  shop::Price operator()(const shop::Order& order) const {
    shop::Price price;
    price.set_amount(price_list.at(order.item()) * order.count());  // throws for other items
    return price;
  }
};

struct checkout {
  troupe::service<shop::Order, shop::Price> prices;

  troupe::task<shop::Price> operator()(const shop::Order& order) const {
    troupe::result<shop::Price> price = co_await prices.call(order);
    if (price) price->set_amount(price->amount() + 1);  // the postage
    co_return price;
  }
};

// It rejects unknown items instead of crashing.
struct careful_pricing {
  pricing known;

  troupe::result<shop::Price> operator()(const shop::Order& order) const {
    if (!known.price_list.contains(order.item()))
      return troupe::error{troupe::errc::bad_input, "we do not sell " + order.item()};
    return known(order);
  }
};

// It was released without its table of discounts.
struct discount_pricing {
  troupe::result<shop::Price> operator()(const shop::Order& /*order*/) const {
    return troupe::error{troupe::errc::internal, "the table of discounts is missing"};
  }
};

}  // namespace teashop
