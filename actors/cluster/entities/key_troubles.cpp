#include "actors/cluster/entities/key_troubles.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

namespace troupe::cluster {
namespace {

constexpr std::size_t max_failing_keys = 100;
constexpr duration failure_memory = std::chrono::minutes(10);
constexpr int max_circle_keys = 16;
constexpr int max_search_branches = 8;

error circle_error(const wire::Order& search) {
  std::string names;
  for (const wire::KeyHold& held : search.path())
    names = concat({held.service(), " '", held.key(), names.empty() ? "'" : "' -> ", names});
  return {errc::bad_input,
          concat({"these keys wait for each other: ", names,
                  "; call keys in one order, or release the key before the call"})};
}

}  // namespace

void key_troubles::begin_search(key_memory& keys, const std::string& key,
                                const wire::KeyHold& waiter) {
  const std::uint64_t hold = keys.waits_at(key).hold;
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
void key_troubles::find_circle(key_memory& keys, const wire::Order& search) {
  const wire::KeyHold& last = *search.path().rbegin();
  const key_waits waits = keys.waits_at(last.key());
  if (waits.hold != last.serial()) return;
  if (is_same_hold(last, search.path(0))) {
    // The call with which the search began fails.
    if (keys.reject_waiter(last.key(), search.path(1),
                           caused_by(failure_cause::circle, circle_error(search))))
      parts_.context.log.warn("keys_wait_in_circle", {{"service", service_}});
    return;
  }
  int branches = search.path_size() < max_circle_keys ? max_search_branches : 0;
  for (const wire::KeyHold& waiter : waits.waiters) {
    const auto seen = std::ranges::find_if(search.path(), std::bind_front(is_same_hold, waiter));
    if (seen == search.path().begin() || (seen == search.path().end() && --branches >= 0))
      send_search(search, waiter);
  }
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

void key_troubles::find_worst(const key_scan& scan, std::size_t count,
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
  scan(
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
