#pragma once

// A keyed worker that refuses some requests, and its model for histories.

#include <troupe/linearizability.hpp>
#include <troupe/result.hpp>

#include <google/protobuf/wrappers.pb.h>

namespace troupe {

/// Adds an amount to its balance, unless that would be negative. A refusal names the balance, so a stale one shows.
struct bank_account {
  using amount_message = google::protobuf::Int64Value;

  amount_message balance;

  result<amount_message> operator()(const amount_message& amount) {
    if (balance.value() + amount.value() < 0)
      return error{errc::bad_input, "only " + std::to_string(balance.value())};
    balance.set_value(balance.value() + amount.value());
    return balance;
  }
  [[nodiscard]] amount_message save() const { return balance; }
  void restore(const amount_message& saved) { balance = saved; }
};

[[nodiscard]] inline sequential_model bank_account_model() {
  return {"0", [](std::string& balance, std::string_view /*operation*/, std::string_view amount) {
            const std::int64_t sum = std::stoll(balance) + std::stoll(std::string(amount));
            if (sum < 0) return "only " + balance;
            return balance = std::to_string(sum);
          }};
}

[[nodiscard]] inline std::size_t begin_booking(call_history& history, const std::string& key,
                                               std::int64_t amount) {
  return amount == 0 ? history.begin(key, "read")
                     : history.begin(key, "add", std::to_string(amount));
}

/// The response in the words of the model, or `nullopt` after an error that leaves it open.
[[nodiscard]] inline std::optional<std::string> booking_outcome(
    const result<bank_account::amount_message>& response) {
  if (response) return std::to_string(response->value());
  if (response.error().code == errc::bad_input) return response.error().text;
  return std::nullopt;
}

}  // namespace troupe
