#pragma once

#include <troupe/topic.hpp>

#include <google/protobuf/struct.pb.h>
#include <google/protobuf/wrappers.pb.h>

#include <cstdlib>

namespace troupe {

/// With PIPELINED_COMMITS in the environment it has that option.
inline keyed_options stored_options(std::uint32_t max_timers = 1, std::uint32_t max_outbox = 100) {
  keyed_options options{
      .recovery = key_recovery::store, .max_timers = max_timers, .max_outbox = max_outbox};
  options.pipelined_commits = std::getenv("PIPELINED_COMMITS") != nullptr;
  return options;
}

/// The worker of each service of the shop in shop_trials.py. A request is `steps` times a price, plus a step. Each key adds
/// up the prices for each step, and the price 0 reads that sum.
///
///   traders: purchase --> sale at the partner --> receipt at the buyer
///   parcels:                '--> packing --timer--> shipment, which erases the key --topic--> notice at each subscriber
///
/// Release 2 sends `express_sale`, which release 1 refuses, and has one more service that subscribes.
struct shop_clerk {
  using number = google::protobuf::Int64Value;
  enum step : std::uint8_t {
    purchase,
    sale,
    express_sale,
    receipt,
    packing,
    shipment,
    notice,
    subscription,
    steps
  };

  std::string service_name;
  int release;
  topic<number> shipments;
  google::protobuf::ListValue sums = {};

  static number number_of(std::int64_t value) {
    number message;
    message.set_value(value);
    return message;
  }

  result<number> operator()(const number& request, call_context& context) {
    const auto current = static_cast<step>(request.value() % steps);
    const std::int64_t price = request.value() / steps;
    while (sums.values_size() < steps) sums.add_values();
    google::protobuf::Value& sum = *sums.mutable_values(current == express_sale ? sale : current);
    if (price == 0) return number_of(static_cast<std::int64_t>(sum.number_value()));
    sum.set_number_value(sum.number_value() + static_cast<double>(price));
    if (error problem = begin_next_step(current, price, this_key(context))) return problem;
    return number();
  }

  [[nodiscard]] error begin_next_step(step current, std::int64_t price,
                                      const key_context& key) const {
    const auto request = [price](step next) { return number_of(price * steps + next); };
    const std::string partner = std::to_string(std::stoull(key.name()) ^ 1U);
    if (current == express_sale && release == 1) return {errc::bad_input, "no such step"};
    if (current == purchase)
      key.send("traders", partner, request(release == 1 ? sale : express_sale));
    if (current == sale || current == express_sale) {
      key.send("traders", partner, request(receipt));
      key.send("parcels", std::to_string(price), request(packing));
    }
    if (current == packing) key.set_timer("ship", std::chrono::seconds(3), request(shipment));
    if (current == subscription) shipments.subscribe_stored(service_name, key);
    if (current != shipment) return {};
    key.erase();
    return shipments.publish_stored(key, request(notice));
  }

  [[nodiscard]] google::protobuf::ListValue save() const { return sums; }
  void restore(const google::protobuf::ListValue& saved) { sums = saved; }
};

inline void install_shop(cluster_handle& members, int release) {
  const topic<shop_clerk::number> shipments(members, "shipments", {.stored = true});
  for (const std::string name : {"traders", "parcels", "journals", "points"}) {
    if (name == "points" && release == 1) continue;
    members.add_keyed<shop_clerk>(name, stored_options(1, 100), [=](const std::string&) {
      return shop_clerk{name, release, shipments};
    });
  }
}

}  // namespace troupe
