#pragma once

#include <troupe/cluster.hpp>

#include "bank.pb.h"

/// The debit and the order to credit are one commit, so no money is lost or doubled.
struct bank_account {
  bank::Account state;

  bank_account() { state.set_balance(1000); }

  troupe::result<bank::Account> operator()(bank::Transfer transfer, troupe::call_context& context) {
    const std::int64_t amount = transfer.amount();
    if (amount == 0) return state;  // Only a query gets the account as its response.
    if (transfer.is_credit()) return book(transfer.id(), amount);
    if (amount > state.balance()) return troupe::error{troupe::errc::bad_input, "not covered"};
    transfer.set_is_credit(true);
    troupe::this_key(context).send("accounts", transfer.to(), transfer);
    return book(transfer.id(), -amount);
  }
  bank::Account book(const std::string& id, std::int64_t amount) {
    state.set_balance(state.balance() + amount);
    state.add_statement(id + ':' + std::to_string(amount));
    return {};
  }
  bank::Account save() const { return state; }
  void restore(const bank::Account& saved) { state = saved; }
};

inline auto install_bank(troupe::cluster_handle& cluster) {
  return cluster.add_keyed<bank_account>(
      "accounts", {.recovery = troupe::key_recovery::store, .max_outbox = 100});
}
