#include <troupe/cluster_simulation.hpp>
#include <troupe/linearizability.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

#include <array>
#include <deque>

#include "tests/support/bank_account.hpp"
#include "tests/support/sample_size.hpp"

namespace troupe {
namespace {

using namespace std::chrono_literals;
using sum_message = google::protobuf::Int64Value;

struct counter {
  sum_message sum;

  sum_message operator()(const sum_message& amount) {
    sum.set_value(sum.value() + amount.value());
    return sum;
  }
  [[nodiscard]] sum_message save() const { return sum; }
  void restore(const sum_message& saved) { sum = saved; }
};

history_report count_across_a_crash(key_recovery recovery) {
  call_history history;
  simulation world;
  const cluster_simulation cluster(world, 3, [&](group& /*node*/, cluster_handle& members) {
    members.add_keyed<counter>("counters", {.recovery = recovery});
  });
  world.inject("node_crash", "target: 'n2/*', from: 3025ms, down: 1s");
  for (int turn = 0; turn < 300; ++turn) {
    world.at(turn * 50ms, [&, key = std::to_string(turn % 11), adds = turn % 2 == 0] {
      sum_message amount;
      amount.set_value(adds ? 1 : 0);
      const std::size_t call = adds ? history.begin(key, "add", "1") : history.begin(key, "read");
      cluster.service<sum_message, sum_message>(adds ? "n1" : "n3", "counters", key)
          .call(amount, 1s, [&history, call](const result<sum_message>& sum) {
            if (sum) history.complete(call, std::to_string(sum->value()));
          });
    });
  }
  const simulation_report played = world.run(17s);
  EXPECT_TRUE(played.passed()) << played;
  return history.check(counter_model());
}

TEST(the_history_of_keys, is_linearizable_across_a_crash_between_calls_only_if_they_are_stored) {
  const history_report stored = count_across_a_crash(key_recovery::store);
  EXPECT_TRUE(stored.passed()) << stored;
  const history_report in_memory = count_across_a_crash(key_recovery::empty);
  EXPECT_EQ(in_memory.verdict, history_verdict::violated) << in_memory;
}

/// Clients of stored accounts. They repeat each operation, at any node, until the handler has responded or refused.
class retrying_clients {
 public:
  retrying_clients(const simulation_options& settings, bool sends_identities,
                   bool is_pipelined = false)
      : is_pipelined_(is_pipelined),
        world_(settings),
        random_(settings.seed),
        sends_identities_(sends_identities) {}

  simulation_report play() {
    world_.inject("latency", "kind: link, delay: 5ms, jitter: 20ms");
    for (int fault = 0; fault < 3; ++fault) inject_drawn_fault(fault);
    for (duration time = 0s; time < load_time; time += 100ms)
      world_.at(time, [this] { take_turn(); });
    world_.require("each operation ends", [this] { return finish(); });
    world_.require("the history is linearizable", [this] {
      const history_report report = history_.check(bank_account_model());
      if (!report.passed()) world_.violate(testing::PrintToString(report));
      return report.passed();
    });
    return world_.run(load_time);
  }

 private:
  static constexpr duration load_time = 12s;
  static constexpr std::uint64_t accounts = 4;

  struct operation {
    std::string key;
    sum_message amount;
    std::size_t call = 0;
    std::optional<std::string> outcome = {};
  };

  std::string drawn_node() { return concat({"n", std::to_string(1 + random_.below(3))}); }
  std::string drawn_time() { return std::to_string(100 + random_.below(6000)) + "ms"; }

  void inject_drawn_fault(int number) {
    constexpr std::array<std::pair<const char*, const char*>, 7> faults{
        {{"node_crash", "down: "},
         {"node_crash", "how: stop, down: "},
         {"pause", "lasts: "},
         {"partition", "how: one_way, lasts: "},
         {"partition", "how: alone, lasts: "},
         {"store_stall", "lasts: "},
         {"store_stall", "delay: 400ms, lasts: "}}};
    const auto [kind, settings] = faults[random_.below(faults.size())];
    const std::string target = kind == std::string_view("partition") ? "*" : drawn_node() + "/*";
    world_.inject(kind, concat({settings, drawn_time(), ", from: ", drawn_time(), ", target: '",
                                target, "', name: ", kind, std::to_string(number)}));
  }

  operation& begin(std::uint64_t account, std::int64_t amount) {
    operation& begun = operations_.emplace_back();
    begun.key = std::to_string(account);
    begun.amount.set_value(amount);
    begun.call = begin_booking(history_, begun.key, amount);
    return begun;
  }

  service<sum_message, sum_message> target_of(const operation& open) {
    return cluster_.service<sum_message, sum_message>(drawn_node(), "accounts", open.key)
        .with_attributes({.idempotency_key = sends_identities_ ? std::to_string(open.call) : ""});
  }

  void record(operation& open, const result<sum_message>& response) {
    const std::optional<std::string> outcome = booking_outcome(response);
    if (!outcome) return;
    if (!open.outcome) history_.complete(open.call, open.outcome = outcome);
    if (open.outcome != outcome)
      world_.violate("two attempts of an operation have different responses");
  }

  // A client does not wait for the deadline, so its attempts may overlap.
  void take_turn() {
    operation*& open = clients_[random_.below(clients_.size())];
    if (open == nullptr || open->outcome) {
      const std::uint64_t account = random_.below(accounts);
      open = &begin(account, static_cast<std::int64_t>(random_.below(10)) - 5);
    }
    target_of(*open).call(
        open->amount, random_.below(8) == 0 ? 25ms : 1000ms,
        [this, open](const result<sum_message>& response) { record(*open, response); });
  }

  bool repeat(operation& open) {
    for (int attempt = 0; attempt < 20 && !open.outcome; ++attempt) {
      record(open, target_of(open).call(open.amount, 5s));
      if (!open.outcome)
        cluster_.handle("n1").wait_until([](const cluster_view&) { return false; }, 1s);
    }
    return open.outcome.has_value();
  }

  bool finish() {
    bool has_ended = true;
    for (operation& open : operations_) has_ended &= repeat(open);
    for (std::uint64_t account = 0; account < accounts; ++account)
      has_ended &= repeat(begin(account, 0));
    return has_ended;
  }

  call_history history_;
  std::deque<operation> operations_;
  std::array<operation*, 6> clients_{};  // the latest operation of each
  const bool is_pipelined_;
  simulation world_;
  cluster_simulation cluster_{
      world_, 3, [this](group& /*node*/, cluster_handle& members) {
        members.add_keyed<bank_account>(
            "accounts", {.recovery = key_recovery::store, .pipelined_commits = is_pipelined_});
      }};
  rng random_;
  bool sends_identities_;
};

TEST(the_history_of_keys, is_linearizable_if_clients_retry_with_idempotency_keys) {
  for (std::uint64_t seed = 1; seed <= sample_size(3, 1000); ++seed) {
    const simulation_report played =
        retrying_clients({.seed = seed, .records_traces = false}, true).play();
    EXPECT_TRUE(played.passed()) << played;
  }
}

TEST(the_history_of_keys, is_linearizable_with_pipelined_commits) {
  for (std::uint64_t seed = 1; seed <= sample_size(3, 1000); ++seed) {
    const simulation_report played =
        retrying_clients({.seed = seed, .records_traces = false}, true, true).play();
    EXPECT_TRUE(played.passed()) << played;
  }
}

TEST(the_history_of_keys, is_not_linearizable_if_clients_retry_without_them) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    const simulation_report played =
        retrying_clients({.seed = seed, .records_traces = false}, false).play();
    if (testing::PrintToString(played).find("not linearizable") != std::string::npos) return;
  }
  FAIL() << "no operation took effect twice";
}

}  // namespace
}  // namespace troupe
