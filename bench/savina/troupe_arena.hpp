#pragma once

#include <troupe/actors.hpp>
#include <troupe/node.hpp>
#include <troupe/task.hpp>

#include <any>
#include <future>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>

#include "bench/savina/problems.hpp"

namespace troupe::bench::savina::keys {

/// Adds the partial results of a run.
struct adder {
  struct start {
    number missing = 0;
    std::shared_ptr<std::promise<number>> total;
  };
  using requests = one_of<start, number>;

  start run;
  number sum = 0;

  void operator()(const start& message) { run = message; }
  void operator()(number part) {
    sum += part;
    if (--run.missing == 0) run.total->set_value(sum);
  }
};

/// Runs one program at a time. A class becomes a keyed service at its first use, and each run takes new keys of it.
class arena {
 public:
  explicit arena(node& host) : host_(host) {}

  template <class Worker>
  keyed_service<Worker> service_of(const std::string& name,
                                   const keyed_options& settings = keyed_options()) {
    std::any& known = services_[name];
    if (!known.has_value()) known = host_.add_keyed<Worker>(name, settings);
    return std::any_cast<keyed_service<Worker>>(known);
  }
  /// The same for a class whose actors are only spawned, which needs no default constructor.
  template <class Worker>
  keyed_service<Worker> spawned(const std::string& name) {
    std::any& known = services_[name];
    if (!known.has_value()) known = host_.add_spawned<Worker>(name);
    return std::any_cast<keyed_service<Worker>>(known);
  }
  template <class Worker>
  actor_ref<Worker> spawn(const std::string& name) {
    return service_of<Worker>(name).new_key();
  }
  template <class Worker>
  std::vector<actor_ref<Worker>> spawn(const std::string& name, number count) {
    std::vector<actor_ref<Worker>> actors(count);
    for (actor_ref<Worker>& actor : actors) actor = spawn<Worker>(name);
    return actors;
  }

  /// The run ends when this actor has so many parts.
  actor_ref<adder> sum_of(number parts) {
    const auto promise = std::make_shared<std::promise<number>>();
    total_ = promise->get_future();
    actor_ref<adder> total = spawn<adder>("adders");
    total.send(adder::start{parts, promise});
    return total;
  }
  number wait() {
    if (total_.wait_for(std::chrono::minutes(1)) != std::future_status::ready)
      throw std::runtime_error("the program has no result after a minute");
    return total_.get();
  }

 private:
  node& host_;
  std::map<std::string, std::any> services_;
  std::future<number> total_;
};

}  // namespace troupe::bench::savina::keys
