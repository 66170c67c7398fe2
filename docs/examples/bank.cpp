// bank [CONFIG]    runs a node. The line "alice bob 30 ID" moves money, and "alice" shows an account.

#include "bank.hpp"

#include <troupe/load_options.hpp>

#include <iostream>
#include <sstream>

int main(int count, char** arguments) {
  troupe::cluster_node node(troupe::load_options(count > 1 ? arguments[1] : ""));
  const auto accounts = install_bank(node);
  for (std::string line; std::getline(std::cin, line);) {
    std::string from;
    std::uint32_t amount = 0;
    bank::Transfer transfer;
    std::istringstream(line) >> from >> *transfer.mutable_to() >> amount >> *transfer.mutable_id();
    transfer.set_amount(amount);
    // After an error, the same line may be repeated on any node.
    const auto payer = accounts.for_key(from).with_attributes({.idempotency_key = transfer.id()});
    const auto response = payer.call(transfer, std::chrono::seconds(1));
    std::cout << (response ? "ok " : "error ")
              << (response ? response->ShortDebugString() : response.error().text) << std::endl;
  }
}
