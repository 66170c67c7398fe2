// Plays docs/examples/bank.hpp on three nodes. `./dev check bank` plays 1,000 seeds.

#include <troupe/cluster_simulation.hpp>
#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include <bank.hpp>
#include <iostream>

#include "tests/support/sample_size.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view account_names = "abcde";

/// The other kinds act on what the bank lacks: caches, computations, a log file, isolated workers and servers.
constexpr std::pair<const char*, const char*> bank_faults[] = {
    {"node_crash", "name: kill, down: 1s"},
    {"node_crash", "name: long_kill, down: 5s"},
    {"node_crash", "name: stop, how: stop, down: 1s"},
    {"pause", "target: 'n2/*'"},
    {"partition", "name: alone, how: alone"},
    {"partition", "name: one_way, how: one_way"},
    {"store_stall", "name: store_down"},
    {"store_stall", "name: store_cut, target: 'n3/*'"},
    {"store_stall", "name: store_slow, delay: 200ms"},
    {"crash", "name: before, share: 20%, target: '*/accounts/workers/*'"},
    {"crash", "name: after, when: after, share: 20%, target: '*/accounts/workers/*'"},
    {"crash", "name: links, how: kill, target: '*/cluster/links'"},
    {"cascade", "target: '*/workers/*'"},
    {"hang", "target: '*/accounts/workers/*'"},
    {"sick_worker", "target: '*/accounts/workers/*'"},
    {"poison_request", "target: '*/accounts/workers/*'"},
    {"loss", "name: packets, kind: link, share: 10%"},
    {"loss", "name: responses, of: responses, share: 20%, target: '*/accounts/workers/*'"},
    {"latency", "kind: link, delay: 100ms"},
    {"duplication", "share: 20%, target: '*/accounts/*'"},
    {"reordering", "share: 20%, target: '*/accounts/*'"},
    {"clock_jump", "target: 'n1/*'"},
    {"clock_skew", "target: 'n3/*'"},
    {"overload", "factor: 3"},
    {"impatient_caller", "share: 50%"},
};

/// The customers. The id of a transfer begins with the name of its payer.
class bank_run {
 public:
  explicit bank_run(const simulation_options& options) : world_(options) {
    rng random(options.seed);
    for (const auto& [fault, settings] : bank_faults) {
      if (!random.chance(0.25)) continue;
      const std::uint64_t start_ms = random.below(6000);
      const std::uint64_t end_ms = start_ms + 500 + random.below(5000);
      world_.inject(fault, concat({settings, ", from: ", std::to_string(start_ms),
                                   "ms, until: ", std::to_string(end_ms), "ms"}));
    }
    for (const char* node : {"n1", "n2", "n3"}) {
      world_.load(cluster_.service<bank::Transfer, bank::Account>(node, "teller"),
                  {.rate = 2,
                   .request = std::bind_front(&bank_run::next_transfer, this),
                   .on_response = std::bind_front(&bank_run::record, this)});
    }
    world_.require("each transfer gets a decision",
                   [this] { return soon(&bank_run::repeat_open); });
    world_.require("each transfer has happened once, and the total is unchanged", [this] {
      if (!soon(&bank_run::books_agree)) return false;
      wait(35s);  // An outbox that nobody has loaded is found within this time.
      return soon(&bank_run::books_agree);
    });
  }

  simulation_report play() { return world_.run(12s); }
  /// The customers know nothing of this transfer.
  void plant(const bank::Transfer& transfer) {
    const auto payer = cluster_.service<bank::Transfer, bank::Account>("n1", "accounts", "a");
    EXPECT_TRUE(payer.call(transfer, 20s));
  }
  [[nodiscard]] std::size_t booked() const { return entries_.size() / 2; }

 private:
  static void install(group& node, cluster_handle& members) {
    node.add_function(
        "teller",
        [accounts = install_bank(members)](const bank::Transfer& transfer, call_context& context,
                                           const reply<bank::Account>& respond) {
          accounts.for_key(transfer.id().substr(0, 1))
              .with_attributes({.idempotency_key = transfer.id()})
              .call(transfer, context, respond);
        },
        {.breaker = {.enabled = false}});
  }

  bank::Transfer next_transfer(rng& random) {
    const auto any_account = [&] {
      return std::string(1, account_names[random.below(account_names.size())]);
    };
    bank::Transfer transfer;
    transfer.set_id(any_account().append(std::to_string(++transfers_)));
    transfer.set_to(any_account());
    transfer.set_amount(1 + static_cast<std::uint32_t>(random.below(300)));
    return open_[transfer.id()] = transfer;
  }

  void record(const bank::Transfer& transfer, const result<bank::Account>& response) {
    if (response || response.error().text == "not covered") open_.erase(transfer.id());
    if (!response) return;
    const std::string amount = std::to_string(transfer.amount());
    entries_.emplace(transfer.id().front(), concat({transfer.id(), ":-", amount}));
    entries_.emplace(transfer.to().front(), concat({transfer.id(), ":", amount}));
  }

  bool repeat_open() {
    const auto teller = cluster_.service<bank::Transfer, bank::Account>("n1", "teller");
    for (const auto& [id, transfer] : std::map(open_)) record(transfer, teller.call(transfer, 5s));
    return open_.empty();
  }

  bool books_agree() {
    entry_set found;
    std::int64_t total = 0;
    for (const char name : account_names) {
      const auto state =
          cluster_.service<bank::Transfer, bank::Account>("n2", "accounts", {name}).call({}, 5s);
      if (!state || state->balance() < 0) return false;
      total += state->balance();
      for (const std::string& entry : state->statement()) found.emplace(name, entry);
    }
    return found == entries_ && total == 1000 * std::ssize(account_names);
  }

  bool soon(bool (bank_run::*holds)()) {
    for (int round = 0; round < 60; ++round, wait(2s)) {
      if ((this->*holds)()) return true;
    }
    return false;
  }
  void wait(duration time) {
    cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, time);
  }

  using entry_set = std::multiset<std::pair<char, std::string>>;
  entry_set entries_;
  std::map<std::string, bank::Transfer> open_;
  std::uint64_t transfers_ = 0;
  simulation world_;
  cluster_simulation cluster_{world_, 3, install};
};

TEST(the_bank, books_each_transfer_once_whatever_fails) {
  std::size_t booked = 0;
  const std::uint32_t seeds = sample_size(3, 1000);
  const exploration found = explore(seeds, [&](const simulation_options& options) {
    bank_run run(options);
    simulation_report report = run.play();
    booked += run.booked();
    // Only among many seeds must each fault have an effect.
    if (seeds < 100)
      std::erase_if(report.faults, [](const auto& fault) { return fault.second == 0; });
    return report;
  });
  EXPECT_TRUE(found.passed()) << found;
  EXPECT_GT(booked, 20 * found.runs);
  std::cout << booked << " transfers in " << found.runs << " seeds\n";
}

TEST(the_check_of_the_bank, notices_one_transfer_too_many_although_the_total_is_right) {
  bank::Transfer transfer;
  transfer.set_to("b");
  transfer.set_amount(1);
  bank_run run(simulation_options{});
  run.plant(transfer);
  EXPECT_EQ(
      run.play().violations,
      std::vector<std::string>{"each transfer has happened once, and the total is unchanged"});
}

}  // namespace
}  // namespace troupe
