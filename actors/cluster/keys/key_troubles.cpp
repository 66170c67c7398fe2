#include "actors/cluster/keys/key_troubles.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

#include "actors/cluster/keys/key_table.hpp"

namespace troupe::cluster {
namespace {

constexpr std::size_t max_failing_keys = 100;
constexpr duration failure_memory = std::chrono::minutes(10);
constexpr int max_circle_keys = 16;
constexpr int max_search_branches = 8;

bool is_same_hold(const wire::KeyHold& a, const wire::KeyHold& b) {
  return a.serial() == b.serial() && a.key() == b.key() && a.service() == b.service();
}

error circle_error(const wire::Order& search) {
  std::string names;
  for (const wire::KeyHold& held : search.path())
    names = concat({held.service(), " '", held.key(), names.empty() ? "'" : "' -> ", names});
  return {errc::bad_input,
          concat({"these keys wait for each other: ", names,
                  "; call keys in one order, or release the key before the call"})};
}

}  // namespace

void key_troubles::begin_search(const key_table& keys, const std::string& key,
                                const wire::KeyHold& waiter) {
  const std::uint64_t hold = keys.holder_of(key).hold;
  if (hold == 0) return;
  wire::Order search;
  wire::KeyHold& own = *search.add_path();
  own.set_service(service_);
  own.set_key(key);
  own.set_serial(hold);
  send_search(std::move(search), waiter);
}

// If a search is lost, the deadlines end the circle.
void key_troubles::send_search(wire::Order search, const wire::KeyHold& next) {
  wire::Call call = order_call(wire::Order::FIND_CIRCLE, next.service(), next.key());
  *search.add_path() = next;
  call.mutable_order()->MergeFrom(search);
  parts_.calls.start({.call = std::move(call),
                      .deadline = parts_.context.now + std::chrono::seconds(1),
                      .done = [](const wire::Reply&) {},
                      .has_one_attempt = true});
}

// Edge chasing, from a key to those that wait for it (Chandy, Misra, Haas, "Distributed Deadlock Detection", 1983).
void key_troubles::find_circle(const key_table& keys, const wire::Order& search) {
  const wire::KeyHold& last = *search.path().rbegin();
  const key_holder holder = keys.holder_of(last.key());
  if (holder.hold != last.serial()) return;
  const auto found = keys.entries().find(last.key());
  key_entry without_requests;
  key_entry& key = found ? *found : without_requests;
  if (is_same_hold(last, search.path(0))) return break_circle(key, search);
  int branches = search.path_size() < max_circle_keys ? max_search_branches : 0;
  const auto follow = [&](const wire::KeyHold& waiter) {
    const auto seen = std::ranges::find_if(search.path(), std::bind_front(is_same_hold, waiter));
    if (seen == search.path().begin() || (seen == search.path().end() && --branches >= 0))
      send_search(search, waiter);
  };
  if (holder.awaited_by) follow(*holder.awaited_by);
  for (const waiting_request& each : key.waiting) {
    if (each.call.has_awaited_by() && !each.cancel.stop_requested() &&
        each.deadline > parts_.context.now)
      follow(each.call.awaited_by());
  }
}

// Fails the call with which the search began.
void key_troubles::break_circle(key_entry& key, const wire::Order& search) {
  const auto found = std::ranges::find_if(key.waiting, [&](const waiting_request& each) {
    return is_same_hold(each.call.awaited_by(), search.path(1));
  });
  if (found == key.waiting.end()) return;
  parts_.context.log.warn("keys_wait_in_circle", {{"service", service_}});
  key.waiting.take(found).done(rejected(caused_by(failure_cause::circle, circle_error(search))));
}

void key_troubles::count_failure(const std::string& key, errc code, std::uint32_t count) {
  if (failing_.size() >= max_failing_keys && !failing_.contains(key)) {
    failing_.erase(std::ranges::min_element(failing_, {}, [](const auto& named) {
      return std::pair(named.second.failures, named.second.last_failure);
    }));
  }
  key_report& report = failing_[key];
  report = {key, report.failures + count, code, parts_.context.now};
}

void key_troubles::forget_old_failures() {
  std::erase_if(failing_, [this](const auto& named) {
    return parts_.context.now - named.second.last_failure >= failure_memory;
  });
}

void key_troubles::find_worst(key_table& keys, std::size_t count,
                              std::function<void(std::vector<key_report>)> done) const {
  struct ranking {
    std::size_t count = 0;
    std::map<std::string, key_report> unlisted;
    std::vector<key_report> worst = {};

    void add(key_report report) {
      const auto badness = [](const key_report& each) {
        return std::pair(each.failures + each.waiting, each.busy_time);
      };
      const auto position =
          std::ranges::upper_bound(worst, badness(report), std::greater(), badness);
      worst.insert(position, std::move(report));
      if (worst.size() > count) worst.pop_back();
    }
  };
  const auto found = std::make_shared<ranking>(ranking{count, failing_});
  keys.scan(
      [found](const key_summary& key) {
        auto failed = found->unlisted.extract(key.name);
        key_report report = failed ? std::move(failed.mapped()) : key_report{key.name};
        report.waiting = key.waiting;
        report.busy_time = key.busy_time;
        found->add(std::move(report));
      },
      [found, done = std::move(done)] {
        for (const auto& [name, report] : found->unlisted) found->add(report);
        done(std::move(found->worst));
      });
}

}  // namespace troupe::cluster
