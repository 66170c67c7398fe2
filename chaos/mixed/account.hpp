#pragma once

#include <troupe/keyed.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <nlohmann/json.hpp>

namespace troupe::chaos::mixed {

/// All services of the workload take and return JSON in this message.
using document = google::protobuf::StringValue;

[[nodiscard]] inline document to_document(const nlohmann::json& content) {
  document message;
  message.set_value(content.dump());
  return message;
}

/// A key whose state lists the items that were appended, each with the nanoseconds by which it was begun after the
/// `deadline` in its request. That needs nodes on one machine, which share their monotonic clock.
struct account {
  result<document> operator()(const document& message, call_context& context) {
    const nlohmann::json request = nlohmann::json::parse(message.value());
    const std::string operation = request.at("operation");
    if (operation == "read") return save();
    // An error that depends on the state, like "the balance is too low".
    if (operation == "reject") return error{errc::bad_input, entries.dump()};
    if (operation == "remind") {
      this_key(context).set_timer(
          "remind", timer_delay,
          to_document({{"operation", "append"}, {"item", request.at("item")}}));
      return document();
    }
    const duration::rep now = context.now().time_since_epoch().count();
    entries.push_back(
        {request.at("item"), std::max<duration::rep>(0, now - request.value("deadline", now))});
    return message;
  }
  [[nodiscard]] document save() const { return to_document(entries); }
  void restore(const document& saved) { entries = nlohmann::json::parse(saved.value()); }

  duration timer_delay{0};
  nlohmann::json entries = nlohmann::json::array();
};

}  // namespace troupe::chaos::mixed
