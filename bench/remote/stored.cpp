// Calls and sends to stored entities of one member on SQLite, and the same writes on the bare database. See README.md.

#include <troupe/actors.hpp>
#include <troupe/cluster.hpp>

#include <SQLiteCpp/SQLiteCpp.h>
#include <google/protobuf/wrappers.pb.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <latch>
#include <list>
#include <string>
#include <vector>

#include "bench/remote/commands.hpp"
#include "runtime/store/shared_state.hpp"

namespace troupe::bench::remote {
namespace {

using number = google::protobuf::Int64Value;
using hops = google::protobuf::UInt32Value;

constexpr std::size_t entity_count = 256;
constexpr std::size_t hot_calls_in_flight = 64;

struct account {
  using requests = one_of<google::protobuf::StringValue, google::protobuf::BoolValue, number, hops,
                          google::protobuf::DoubleValue>;

  number operator()(const number& change) {
    balance.set_value(balance.value() + change.value());
    return balance;
  }
  /// It passes a token on to the next entity.
  void operator()(hops left, call_context& context) {
    balance.set_value(balance.value() + 1);
    if (left.value() == 1) return (*arrived)->count_down();
    left.set_value(left.value() - 1);
    this_key(context).send("accounts", next, left);
  }
  void operator()(const google::protobuf::StringValue& /*unused*/) {}
  void operator()(const google::protobuf::BoolValue& /*unused*/) {}
  void operator()(const google::protobuf::DoubleValue& /*unused*/) {}
  [[nodiscard]] number save() const { return balance; }
  void restore(const number& saved) { balance = saved; }

  std::string next;
  std::latch** arrived = nullptr;
  number balance = {};
};

number change_of(std::int64_t value) {
  number change;
  change.set_value(value);
  return change;
}

options stored_options() {
  options settings;
  settings.log.level = "error";
  settings.node.scheduler_threads = 1;
  settings.store.file = "troupe.sqlite";
  return settings;
}

class stored_node {
 public:
  stored_node() {
    const auto make = [this](const std::string& key) {
      return account{std::to_string((std::stoul(key) + 1) % entity_count), &arrived_};
    };
    const auto accounts =
        host_.add_keyed<account>("accounts", {.recovery = key_recovery::store}, make);
    for (std::size_t key = 0; key < entity_count; ++key)
      entities_.push_back(accounts.for_key(std::to_string(key)));
    const keyed_options pipelined{.recovery = key_recovery::store, .pipelined_commits = true};
    hot_.assign(hot_calls_in_flight, host_.add_keyed<account>("hot", pipelined, make).for_key("0"));
    host_.store().implementation()->pool.observe(
        [this](duration /*wait*/, duration /*use*/) { ++requests_; });
  }

  /// Returns the number of requests to the database.
  std::size_t run(const std::string& workload, std::size_t count) {
    const std::size_t before = requests_;
    if (workload == "calls" || workload == "hot_calls") {
      call_all(workload == "calls" ? entities_ : hot_, count);
    } else if (workload == "sends" || workload == "hot_sends") {
      send_all(workload == "sends" ? entities_ : std::vector{hot_.front()}, count);
    } else if (workload == "outbox") {
      pass_tokens(count);
    } else {
      fail("there is no workload " + workload);
    }
    return requests_ - before;
  }

 private:
  using handles = std::vector<actor_ref<account>>;

  static void call_next(const actor_ref<account>& entity, std::size_t left, std::latch& running) {
    if (left == 0) return running.count_down();
    entity.call(change_of(1), call_timeout,
                [&entity, left, &running](const result<number>& response) {
                  if (!response) fail(response.error().text);
                  call_next(entity, left - 1, running);
                });
  }
  void call_all(const handles& callers, std::size_t count) {
    std::latch& running = latches_.emplace_back(std::ssize(callers));
    for (const actor_ref<account>& entity : callers)
      call_next(entity, count / callers.size(), running);
    running.wait();
  }

  /// A call waits for the sends before it.
  void send_all(const handles& receivers, std::size_t count) {
    constexpr std::size_t max_burst = 16'384;
    for (std::size_t sent = 0; sent < count;) {
      for (const std::size_t end = std::min(count, sent + max_burst); sent < end; ++sent) {
        if (const error problem = receivers[sent % receivers.size()].send(change_of(1)))
          fail(problem.text);
      }
      call_all(receivers, receivers.size());
    }
  }

  void pass_tokens(std::size_t count) {
    arrived_ = &latches_.emplace_back(entity_count);
    hops token;
    token.set_value(static_cast<std::uint32_t>(count / entity_count));
    for (const actor_ref<account>& entity : entities_) {
      if (const error problem = entity.send(token)) fail(problem.text);
    }
    arrived_->wait();
  }

  std::atomic<std::size_t> requests_ = 0;
  std::list<std::latch> latches_;  // A latch is in use until `count_down` has returned.
  std::latch* arrived_ = nullptr;
  cluster_node host_{stored_options()};
  handles entities_;
  handles hot_;
};

/// One row for each message, in a table without triggers, and one commit for all entities.
class bare_database {
 public:
  std::size_t run(std::size_t count) {
    for (std::size_t written = 0; written < count; written += entity_count) {
      SQLite::Transaction commit(database_);
      const std::string state = change_of(++rounds_).SerializeAsString();
      for (std::size_t key = 0; key < entity_count; ++key) {
        write_.bind(1, std::to_string(key));
        write_.bind(2, state.data(), static_cast<int>(state.size()));
        write_.exec();
        write_.reset();
      }
      commit.commit();
    }
    return count / entity_count;
  }

 private:
  static SQLite::Database open() {
    SQLite::Database opened("bare.sqlite", SQLite::OPEN_READWRITE | SQLite::OPEN_CREATE);
    opened.exec(
        "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;"
        "CREATE TABLE states (key TEXT PRIMARY KEY, value BLOB) WITHOUT ROWID");
    return opened;
  }

  SQLite::Database database_ = open();
  SQLite::Statement write_{
      database_,
      "INSERT INTO states VALUES (?, ?) ON CONFLICT DO UPDATE SET value = excluded.value"};
  std::int64_t rounds_ = 0;
};

[[noreturn]] void execute_stored_commands() {
  stored_node node;
  bare_database bare;
  std::cout << "ready\n" << std::flush;
  for (std::string command; std::cin >> command;) {
    std::string response = "done";
    if (command == "instrument") {
      start_counting();
    } else if (command == "dump") {
      dump_counts();
    } else {
      const std::size_t count = read_number();
      if (count == 0 || count % entity_count != 0) fail("a count is a multiple of 256");
      response = std::to_string(command == "bare" ? bare.run(count) : node.run(command, count));
    }
    std::cout << response << '\n' << std::flush;
  }
  std::_Exit(0);
}

}  // namespace
}  // namespace troupe::bench::remote

int main() try {
  troupe::bench::remote::execute_stored_commands();
} catch (const std::exception& problem) {
  troupe::bench::remote::fail(problem.what());
}
