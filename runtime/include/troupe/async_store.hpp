#pragma once

#include <troupe/blocking_pool.hpp>
#include <troupe/store.hpp>

#include <cstdint>
#include <string>
#include <utility>

namespace troupe {

/// A `durable_store` for coroutines. Its calls run on threads of their own, and end by the deadline of the
/// request; a write may then still take effect. Copies are the same store. Thread-safe.
///
///   troupe::async_store store(node, "database", node.store());
///   auto rows = co_await store.query("SELECT count FROM items WHERE name = $1", request.item);
class async_store {
 public:
  /// Adds a `blocking_pool` with this name to the group.
  async_store(group& parent, const std::string& name, durable_store store,
              std::uint32_t threads = 2)
      : pool_(parent, name, threads), store_(std::move(store)) {}

  /// Calls `work(const durable_store&)` like `blocking_pool::run`, for example for a transaction.
  template <class Work>
  [[nodiscard]] auto run(Work&& work) const {
    const auto job = [store = store_, work = std::forward<Work>(work)] { return work(store); };
    return pool_.run(job);
  }

  template <class... Values>
  task<store::sql_rows> query(const std::string& statement, const Values&... values) const {
    static_assert((!std::is_same_v<Values, store::blob> && ...),
                  "a blob does not own its bytes: capture them in a function for `run`");
    const auto job = [statement, ... owned = store::sql_value(values)](const durable_store& store) {
      return store.query(statement, {owned...});
    };
    return run(job);
  }
  template <class Row, class... Values>
  task<std::vector<Row>> select(const std::string& statement, const Values&... values) const {
    static_assert((!std::is_same_v<Values, store::blob> && ...),
                  "a blob does not own its bytes: capture them in a function for `run`");
    const auto job = [statement, ... owned = store::sql_value(values)](const durable_store& store) {
      return store.select<Row>(statement, {owned...});
    };
    return run(job);
  }
  task<stored_value> setting(const std::string& name) const {
    const auto job = [name](const durable_store& store) { return store.setting(name); };
    return run(job);
  }
  task<stored_value> get(const std::string& lease_name, const std::string& key) const {
    const auto job = [lease_name, key](const durable_store& store) {
      return store.get(lease_name, key);
    };
    return run(job);
  }
  task<success> put(const lease& held, const std::string& key, const std::string& value) const {
    const auto job = [held, key, value] { return held.put(key, value); };
    return pool_.run(job);
  }

 private:
  blocking_pool pool_;
  durable_store store_;
};

}  // namespace troupe
