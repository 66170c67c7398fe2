#pragma once

#include <troupe/module/actor_base.hpp>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "actors/apps/discovery/coordinator/coordinator_actor.hpp"
#include "tests/support/observed_metrics.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {

using namespace std::chrono_literals;
using outcome = stage_report::outcome;

/// Script of a stage: it answers its jobs, rejects them, or holds them until it gets a tick.
struct stage_script {
  std::vector<stage_job> jobs;
  std::vector<stage_id> hangs;
  std::optional<error> rejection;
  bool reports_nonsense = false;
  bool answers_another_job = false;
  std::function<void(stage_run&)> edit_run = [](stage_run&) {};
};

class scripted_stage {
 public:
  using handle = stage_actor::extend<caf::reacts_to<tick_atom>>;
  static constexpr const char* name = "scripted_stage";

  scripted_stage(handle::pointer self, std::shared_ptr<stage_script> script)
      : self_(self), script_(std::move(script)) {}

  handle::behavior_type make_behavior() {
    return {[this](const stage_job& job) -> caf::result<stage_response> {
              script_->jobs.push_back(job);
              const auto hangs = [&](stage_id stage) {
                return std::find(script_->hangs.begin(), script_->hangs.end(), stage) !=
                       script_->hangs.end();
              };
              if (std::any_of(job.stages.begin(), job.stages.end(), hangs)) {
                held_.emplace_back(job, self_->make_response_promise<stage_response>());
                return held_.back().second;
              }
              if (script_->rejection) return make_error(*script_->rejection);
              return answer_to(job);
            },
            [this](tick_atom) {
              for (auto& [job, promise] : std::exchange(held_, {})) promise.deliver(answer_to(job));
            }};
  }

 private:
  [[nodiscard]] stage_response answer_to(const stage_job& job) const {
    stage_response out{job.so_far, {}, job.content};
    if (script_->answers_another_job) out.content.low ^= 1;
    for (const auto stage : job.stages) {
      switch (stage) {
        case stage_id::statistics: out.found.stats = std::make_shared<traffic_statistics>(); break;
        case stage_id::grammar: out.found.grammar = std::make_shared<format>(); break;
        case stage_id::parser: out.found.parse = std::make_shared<parse_report>(); break;
        case stage_id::classifier: out.found.protocol = std::make_shared<classification>(); break;
        case stage_id::validator: out.found.validity = std::make_shared<validation>(); break;
      }
      const auto reported = script_->reports_nonsense ? static_cast<stage_id>(99) : stage;
      out.runs.push_back({.stage = reported, .elapsed = 1us, .cut_short = false, .error = {}});
      script_->edit_run(out.runs.back());
    }
    return out;
  }

  handle::pointer self_;
  std::shared_ptr<stage_script> script_;
  std::vector<std::pair<stage_job, caf::typed_response_promise<stage_response>>> held_;
};

/// Script of a cache shard that holds at most one entry.
struct shard_script {
  std::optional<std::pair<content_hash, discovery_result_ptr>> entry;
  bool hangs = false;     // holds the latest lookup until it gets a tick
  cache_response answer;  // the response to each lookup; a matching entry adds its result
  std::vector<cache_lookup> lookups;
  std::vector<cache_insert> inserts;
  std::vector<cache_abandon> abandoned;
};

class scripted_shard {
 public:
  using handle = cache_shard_actor;
  static constexpr const char* name = "scripted_shard";

  scripted_shard(handle::pointer self, std::shared_ptr<shard_script> script)
      : self_(self), script_(std::move(script)) {}

  handle::behavior_type make_behavior() {
    return {
        [this](const cache_lookup& lookup) -> caf::result<cache_response> {
          script_->lookups.push_back(lookup);
          if (script_->hangs) {
            held_ = self_->make_response_promise<cache_response>();
            return held_;
          }
          auto out = script_->answer;
          const auto& entry = script_->entry;
          if (entry && entry->first == lookup.key) out.result = entry->second;
          return out;
        },
        [](const cache_sample_request&) { return cache_sample_response{}; },
        [](const cache_warm&) { return warm_counts{}; },
        [this](const cache_insert& insert) {
          script_->inserts.push_back(insert);
          script_->entry.emplace(insert.key, insert.result);
        },
        [this](const cache_abandon& request) { script_->abandoned.push_back(request); },
        [](const cache_invalidate&) {},
        [](const store_route&) {},
        [this](tick_atom) { held_.deliver(script_->answer); },
    };
  }

 private:
  handle::pointer self_;
  std::shared_ptr<shard_script> script_;
  caf::typed_response_promise<cache_response> held_;
};

class coordinator_test : public virtual_time {
 protected:
  coordinator_test() {
    rules_.stale_if_error = 1h;
    rules_.run.fuse_below = 0ns;  // each stage gets a job of its own
  }

  void start(std::size_t shards = 1, std::uint32_t waiting_limit = 100) {
    auto& rules = rules_;
    rules.waiting_limit = waiting_limit;
    rules.admission_options.limit.initial = rules.admission_options.limit.min = max_running_;
    rules.admission_options.limit.max = max_running_;
    discovery::coordinator_state::dependencies deps;
    router_ = owned(system().spawn<actor_base<scripted_stage>>(stages_));
    deps.routes.stages.fill(router_);
    shard_ = owned(system().spawn<actor_base<scripted_shard>>(cache_));
    deps.routes.shards.assign(shards, shard_);
    deps.costs = costs_;
    deps.metrics = metrics_.get();
    coordinator_ = owned(system().spawn<actor_base<discovery::coordinator_state>>(rules, deps));
  }

  [[nodiscard]] coordinator_job job(std::uint64_t id = 1, duration budget = 100ms) {
    coordinator_job out;
    out.request.id = {id};
    out.request.input = input_;
    out.input = {5, 5};
    out.accepted = now();
    out.deadline = now() + budget;
    return out;
  }

  reply_ptr<discovery_result_ptr> send(const coordinator_job& job) {
    return request_now<discovery_result_ptr>(coordinator_, job);
  }

  /// Lets the stages answer the jobs that they hold, and all later ones.
  void resume_stages() {
    stages_->hangs.clear();
    caf::anon_send(router_, tick_atom::value);
    settle();
  }

  /// Lets time pass in one step, as if the machine stood still. Timers fire late.
  void pause_machine(duration pause) {
    scheduler().clock().advance_time(pause);
    settle();
  }

  /// The jobs that began with this stage, in the order of their arrival.
  [[nodiscard]] std::vector<stage_job> jobs_of(stage_id stage) const {
    auto jobs = stages_->jobs;
    std::erase_if(jobs, [stage](const stage_job& sent) { return sent.stages.front() != stage; });
    return jobs;
  }

  /// Later requests have 1000 messages, 100 bytes and 2 flows. Statistics are predicted to take
  /// 305.8 us, and grammar 20.31 ms in mode ACCURATE.
  void use_large_input() {
    auto group = std::make_shared<traffic_group>();
    group->messages.resize(1000);
    group->bytes.resize(100);
    group->flows.resize(2);
    input_ = group;
  }

  static const stage_report& report_of(const discovery_result_ptr& result, stage_id stage) {
    return result->stages.at(static_cast<std::size_t>(stage));
  }

  discovery::coordinator_state::options rules_;
  double max_running_ = 20;
  traffic_group_ptr input_ = std::make_shared<traffic_group>();
  std::shared_ptr<stage_script> stages_ = std::make_shared<stage_script>();
  std::shared_ptr<shard_script> cache_ = std::make_shared<shard_script>();
  std::shared_ptr<discovery::cost_model> costs_ = std::make_shared<discovery::cost_model>();
  observed_metrics<discovery::discovery_metrics> metrics_{"c"};
  scripted_stage::handle router_;
  cache_shard_actor shard_;
  coordinator_actor coordinator_;
};

}  // namespace troupe::test
