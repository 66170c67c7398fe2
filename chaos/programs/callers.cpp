#include "chaos/programs/callers.hpp"

#include <troupe/stream.hpp>

#include "chaos/kit/service_world.hpp"
#include "chaos/programs/option_table.hpp"
#include "runtime/shared/copyable.hpp"

namespace troupe::chaos::programs {

using namespace std::chrono_literals;

/// Lets a load of the simulation choose a node and a key for each call, and retry.
class drawn_callers::steady_client final : public detail::service_client {
 public:
  steady_client(drawn_callers& callers, bool retries) : callers_(callers), retries_(retries) {}

  [[nodiscard]] time_point now() const override {
    return detail::world_of(callers_.world_).clock().now();
  }
  void send(detail::outgoing_request request,
            std::move_only_function<void(detail::any_result)> done) override {
    attempt(*static_cast<const Work*>(request.content.get()), request.deadline - now(),
            request.trace, retries_, [done = copyable(std::move(done))](result<Applied> response) {
              done(detail::to_any_result(std::move(response)));
            });
  }
  [[nodiscard]] detail::any_result call(detail::outgoing_request /*request*/) override {
    throw std::logic_error("a load does not block");
  }
  void count_rejection() override {}

 private:
  void attempt(const Work& work, duration max_time, trace_id trace, bool may_retry,
               const callback& done) {
    callers_.call(work, max_time, {.idempotency_key = retries_ ? work.id() : ""}, trace,
                  [=, this](const result<Applied>& response) {
                    if (response || !may_retry || !is_retryable(response.error().code))
                      return done(response);
                    detail::world_of(callers_.world_).clock().call_after(100ms, [=, this] {
                      attempt(work, max_time, trace, false, done);
                    });
                  });
  }

  drawn_callers& callers_;
  const bool retries_;
};

Work drawn_callers::make_work(std::size_t root, std::uint32_t caller, std::uint32_t keys) {
  Work work;
  work.set_id(std::to_string(++requests_));
  work.set_operation(static_cast<std::uint32_t>(root));
  work.set_caller(caller);
  work.set_key(static_cast<std::uint32_t>(random_.below(keys)));
  return work;
}

service<Work, Applied> drawn_callers::handle(std::uint32_t node, std::size_t index,
                                             const std::string& key) const {
  const std::string name = "n" + std::to_string(node);
  if (!detail::world_of(world_).named(name).is_up()) return {};
  if (run_.played.services[index].kind == service_kind::local)
    return handle_for(run_.local_keys[{name, index}], key);
  const call_options chosen = options_of(run_.played.services[index]).calls;
  return world_.find_service<cluster_handle>(name, [index, key, chosen](cluster_handle& cluster) {
    const auto found = cluster.service<Work, Applied>(service_name(index), chosen);
    return key.empty() ? service<Work, Applied>(found) : found.for_key(key);
  });
}

void drawn_callers::call(const Work& work, duration max_time, call_attributes attributes,
                         trace_id trace, const callback& done) {
  const operation& root = run_.played.operations[work.operation()];
  attributes.caller = "caller" + std::to_string(work.caller());
  const auto node = static_cast<std::uint32_t>(1 + random_.below(run_.played.nodes));
  const service<Work, Applied> target =
      handle(node, root.service, run_.key_of(work)).with_attributes(std::move(attributes));
  const callback respond = [this, work, done,
                            index = responses_.size()](const result<Applied>& response) {
    ++responses_[index];
    if (response) run_.book.confirm(work);
    if (done) done(response);
  };
  responses_.push_back(0);
  run_.book.issue(work);
  if (run_.played.kind_of(root) != service_kind::streaming)
    return target.call(work, target.client()->now() + max_time, {{}, trace}, respond);
  call_streamed(
      target, work, max_time, [](const Applied& /*chunk*/, const chunk_taken& taken) { taken(); },
      respond);
}

void drawn_callers::add_load(const load_plan& load) {
  world_.load(service<Work, Applied>(std::make_shared<steady_client>(*this, load.retries)),
              {.rate = load.rate, .request = [this, load](rng& /*random*/) {
                 return make_work(load.root, 0, load.keys);
               }});
}

void drawn_callers::add_trouble(std::size_t index) {
  const trouble_plan& trouble = run_.played.troubles.at(index);
  const auto call_at = [&](duration time, duration max_time) {
    const Work work = make_work(trouble.root, static_cast<std::uint32_t>(index + 1), trouble.keys);
    call_attributes attributes;
    if (trouble.kind == trouble_kind::gives_up) {
      std::stop_source patience;
      attributes.cancel = patience.get_token();
      world_.at(time + std::exchange(max_time, 1h),
                [patience]() mutable { patience.request_stop(); });
    }
    world_.at(time, [=, this] { call(work, max_time, attributes, {}, {}); });
  };
  if (trouble.kind == trouble_kind::burst) {
    for (std::uint32_t left = trouble.amount; left > 0; --left)
      call_at(trouble.from, trouble.lasts);
    return;
  }
  for (duration time{0}; time < trouble.lasts; time += duration(1s) / trouble.amount)
    call_at(trouble.from + time, 1s);
}

result<Applied> drawn_callers::read_state(std::size_t index, const std::string& key) const {
  chaos::simulation& clock = detail::world_of(world_).clock();
  result<Applied> state = handle(1, index, key).call({}, 10s);
  for (int left = 10; !state && left > 0; --left) {  // A rate limit may be in the way.
    clock.run_until(clock.now() + 1s);
    state = handle(1, index, key).call({}, 10s);
  }
  return state;
}

bool drawn_callers::has_one_response_each() const {
  return std::ranges::all_of(responses_, [](std::uint32_t count) { return count == 1; });
}

}  // namespace troupe::chaos::programs
