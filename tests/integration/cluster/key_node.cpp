// The program of key_trials.py. The old nodes of an upgrade are this program of the last release.
//
//   key_test_node empty|store|shop-1|shop-2 KEY=VALUE...
// is a member, whose service "carts" has this recovery, or which runs this release of shop_clerk.hpp.
// For each line `ID SERVICE KEY AMOUNT MILLISECONDS IDENTITY` of its
// input it makes a call, and prints `ID done OUTCOME` or `ID failed REASON`. The identity "-" is none. It stops at the end.
//
//   key_test_node check
// reads a history of the lines `begin KEY AMOUNT` and `end CALL OUTCOME`, and prints its verdict.

#include <troupe/cluster.hpp>
#include <troupe/kafka_pipeline.hpp>
#include <troupe/load_options.hpp>
#include <troupe/module.hpp>
#include <troupe/pipeline.hpp>

#include <iostream>
#include <syncstream>

#include "tests/integration/cluster/shop_clerk.hpp"
#include "tests/support/bank_account.hpp"

namespace troupe {
namespace {

using amount_message = bank_account::amount_message;

amount_message amount_of(std::int64_t value) {
  amount_message amount;
  amount.set_value(value);
  return amount;
}

/// A positive request sets a timer of so many milliseconds. The response is how often one has rung.
struct reminder {
  amount_message rings;

  amount_message operator()(const amount_message& request, call_context& context) {
    if (request.value() > 0)
      this_key(context).set_timer("ring", std::chrono::milliseconds(request.value()),
                                  amount_of(-1));
    if (request.value() < 0) rings.set_value(rings.value() + 1);
    return rings;
  }
  [[nodiscard]] amount_message save() const { return rings; }
  void restore(const amount_message& saved) { rings = saved; }
};

void count_records(cluster_node& member) {
  const auto records =
      topic_source<amount_message>(member.find_module<kafka_handle>(), {.topic = "deposits"},
                                   [](const kafka_record&) { return amount_of(1); });
  add_pipeline(member, "deposits", records,
               stage("book", member.service<amount_message, amount_message>("accounts")),
               sink_function<amount_message>([](const amount_message&) {
                 std::osyncstream(std::cout) << "item" << std::endl;
               }));
}

void call_as_ordered(const cluster_node& member) {
  std::int64_t amount = 0;
  std::int64_t deadline_ms = 0;
  for (std::string id, name, key, identity;
       std::cin >> id >> name >> key >> amount >> deadline_ms >> identity;) {
    auto target = member.service<amount_message, amount_message>(name).for_key(key);
    if (identity != "-") target = target.with_attributes({.idempotency_key = identity});
    target.call(amount_of(amount), std::chrono::milliseconds(deadline_ms),
                [id](const result<amount_message>& response) {
                  const std::optional<std::string> outcome = booking_outcome(response);
                  std::string text = outcome ? *outcome : response.error().text;
                  std::ranges::replace(text, '\n', ' ');
                  std::osyncstream(std::cout)
                      << id << (outcome ? " done " : " failed ") << text << std::endl;
                });
  }
}

void run_member(std::string_view mode, std::span<char*> settings) {
  config_request request;
  for (const std::string_view setting : settings) {
    const std::size_t separator = setting.find('=');
    request.overrides.emplace_back(setting.substr(0, separator), setting.substr(separator + 1));
    if (setting.starts_with("kafka.")) request.modules = {kafka_module()};
  }
  const result<loaded_options> loaded = load_options(request);
  if (!loaded) throw std::invalid_argument(loaded.error().text);
  cluster_node member(loaded->values, request.modules);
  member.add_keyed<bank_account>("accounts", stored_options());
  member.add_keyed<bank_account>(
      "carts", {.recovery = mode == "store" ? key_recovery::store : key_recovery::empty});
  member.add_keyed<reminder>("reminders", stored_options(1));
  if (mode.starts_with("shop-")) install_shop(member, mode == "shop-1" ? 1 : 2);
  if (!request.modules.empty()) count_records(member);
  call_as_ordered(member);
}

void check_history() {
  call_history history;
  std::vector<std::size_t> calls;
  for (std::string event, subject, text;
       std::getline(std::cin >> event >> subject >> std::ws, text);) {
    if (event == "begin") calls.push_back(begin_booking(history, subject, std::stoll(text)));
    if (event == "end") history.complete(calls.at(std::stoul(subject)), text);
  }
  std::cout << history.check(bank_account_model());
}

}  // namespace
}  // namespace troupe

int main(int count, char** values) try {
  const std::string_view mode = count > 1 ? values[1] : "";
  std::cin.tie(nullptr);
  if (mode == "check") {
    troupe::check_history();
  } else if (mode == "empty" || mode == "store" || mode == "shop-1" || mode == "shop-2") {
    troupe::run_member(mode, {values + 2, values + count});
  } else {
    throw std::invalid_argument("the first argument is check, empty, store, shop-1 or shop-2");
  }
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 2;
}
