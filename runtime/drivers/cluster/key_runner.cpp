#include "runtime/drivers/cluster/key_runner.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "runtime/node/scheduler.hpp"

namespace troupe::cluster {
namespace {

using detail::any_keyed_worker;
using detail::any_result;
using detail::any_value;

const keyed_request& job_in(const any_value& content) {
  return static_cast<const keyed_request&>(*detail::envelope_of<detail::key_envelope>(content));
}

struct running_session : detail::key_session {
  std::weak_ptr<const void> content;  // The program may keep the session for any time.
};

/// The deleter of a key's worker.
struct worker_owner {
  std::shared_ptr<any_keyed_worker> worker;
  std::shared_ptr<const void> origin;  // see `key_runner_setup`
  // What it saved before its first request, if the key has other bytes or none, and until a request changes it.
  std::unique_ptr<const std::string> first_state = {};

  void operator()(any_keyed_worker* /*address*/) {
    detail::run_off_links([ending = std::move(worker)] {});
  }
};

std::unique_ptr<const std::string> first_state_of(any_keyed_worker& worker,
                                                  const key_state& key) try {
  std::string saved = worker.save();
  return saved == key.bytes ? nullptr : std::make_unique<const std::string>(std::move(saved));
} catch (const std::exception&) {
  return nullptr;  // It may need its first request. If it cannot save then either, that request fails.
}

// A request that changes nothing leaves the bytes as they are, with the fields that this release does not know.
key_state state_after(const std::shared_ptr<any_keyed_worker>& worker, const key_state& before) {
  auto& first_state = std::get_deleter<worker_owner>(worker)->first_state;
  key_state after{.bytes = worker->save(), .worker = worker};
  after.is_unchanged = first_state ? after.bytes == *first_state : after.bytes == before.bytes;
  if (!after.is_unchanged) first_state.reset();
  if (first_state && before.bytes) after.bytes = before.bytes;
  return after;
}

/// Brings a response from any thread to a function on the runner, where the state can be saved.
class posted_response final : public detail::late_response {
 public:
  posted_response(const call_context& context, std::function<void(any_result)> receive)
      : scope_(context.scope()), key_(context.open_request_key()), receive_(std::move(receive)) {}
  ~posted_response() override {
    if (!delivered_)
      deliver(error{errc::unavailable, "the worker dropped the request without a response"});
  }

  void deliver(any_result response) override {
    if (!delivered_.exchange(true))
      scope_->post(key_, std::bind_front(std::move(receive_), std::move(response)));
  }

 private:
  const std::shared_ptr<detail::worker_scope> scope_;
  const std::uint64_t key_;
  std::function<void(any_result)> receive_;
  std::atomic<bool> delivered_ = false;
};

class key_runner final : public detail::isolating_worker {
 public:
  explicit key_runner(key_runner_setup setup) : setup_(std::move(setup)) {}

  [[nodiscard]] std::optional<any_result> handle(const any_value& content, call_context& context,
                                                 const make_late_response& later) override {
    const keyed_request& job = job_in(content);
    job.depends_on_key = false;
    const attempt current{content, worker_for(job), session_for(content)};
    context.set_key(current.session);
    const auto keep_open = [&] { return keep(current, later(), context); };
    try {
      auto response = current.worker->handle(job.request, context, keep_open);
      if (!response) return std::nullopt;
      return conclude(current, *std::move(response));
    } catch (...) {
      current.session->is_over = true;
      throw;
    }
  }

  void discard(std::uint64_t open_request_key) override {
    const auto found = open_.find(open_request_key);
    if (found == open_.end()) return;
    found->second.expiry.cancel();
    found->second.session->is_over = true;
    open_.erase(found);
  }

 private:
  struct attempt {
    any_value content;
    std::shared_ptr<any_keyed_worker> worker;
    std::shared_ptr<detail::key_session> session;
    std::shared_ptr<detail::late_response> response = {};
    worker_timer expiry = {};
  };

  [[nodiscard]] std::shared_ptr<any_keyed_worker> worker_for(const keyed_request& job) const {
    if (!job.is_worker_taken.exchange(true) && job.state.worker) {
      auto live = std::static_pointer_cast<any_keyed_worker>(std::exchange(job.state.worker, {}));
      if (std::get_deleter<worker_owner>(live)->origin == setup_.origin) return live;
    }
    std::shared_ptr<any_keyed_worker> fresh = setup_.make(job.key);
    if (job.state.bytes) fresh->restore(*job.state.bytes);
    auto* const address = fresh.get();
    auto first_state = first_state_of(*fresh, job.state);
    return {address, worker_owner{std::move(fresh), setup_.origin, std::move(first_state)}};
  }

  [[nodiscard]] std::shared_ptr<detail::key_session> session_for(const any_value& content) const {
    const keyed_request& job = job_in(content);
    auto session = std::make_shared<running_session>(running_session{
        {{}, job.key, setup_.request_type, setup_.max_timers, job.state.timers}, content});
    // A timer may set itself again, whatever the options of this release are.
    if (job.is_timer)
      session->max_timers =
          std::max(setup_.max_timers, static_cast<std::uint32_t>(job.state.timers.size() + 1));
    if (!job.release) return session;
    session->release = [weak = session->content] {
      const any_value alive = weak.lock();
      const auto* request = alive ? &job_in(alive) : nullptr;
      if (request != nullptr && !request->is_released.exchange(true)) request->release();
    };
    return session;
  }

  // A coroutine always ends by itself. A worker that keeps its `reply` may not.
  std::shared_ptr<detail::late_response> keep(attempt current,
                                              std::shared_ptr<detail::late_response> response,
                                              const call_context& context) {
    const std::uint64_t id = context.open_request_key();
    const auto expire = [this, id](call_context&) {
      open_.at(id).session->is_over = true;
      if (!open_.at(id).worker->has_open_tasks()) open_.erase(id);
    };
    current.response = std::move(response);
    current.expiry = {context.scope(),
                      context.scope()->start_timer({.due = context.deadline(), .call = expire})};
    open_.emplace(id, std::move(current));
    return std::make_shared<posted_response>(context, [this, id](any_result outcome) {
      const auto found = open_.find(id);
      if (found == open_.end()) return;
      found->second.response->deliver(conclude(found->second, std::move(outcome)));
      discard(id);
    });
  }

  [[nodiscard]] any_result conclude(const attempt& ended, any_result response) {
    if (!response) return response;
    const keyed_request& job = job_in(ended.content);
    if (job.is_released && !ended.session->is_released)
      return error{errc::unavailable, "an earlier attempt at the request has released its key"};
    key_state state;
    if (ended.session->is_erased) {
      state = {.bytes = std::string(), .is_erased = true};
    } else if (!job.is_released) {
      state = state_after(ended.worker, job.state);
      if (state.is_unchanged && !job.state.bytes)
        state.is_unchanged = is_usual_beginning(job.key, state.bytes.value_or(""));
      state.timers = std::move(ended.session->timers);
    }
    if (job.is_released && !ended.session->sends.empty())
      return error{errc::bad_input, "a request that has released its key cannot use its outbox"};
    state.sends = std::move(ended.session->sends);
    return detail::enclose(*response, std::make_shared<const keyed_response>(keyed_response{
                                          *response, std::move(state), job.request}));
  }

  // An id or a time from a constructor cannot be made again, so it must be stored.
  [[nodiscard]] bool is_usual_beginning(const std::string& key, const std::string& bytes) {
    if (!first_new_key_) first_new_key_.emplace(key, bytes);
    return bytes.empty() || (key != first_new_key_->first && bytes == first_new_key_->second);
  }

  const key_runner_setup setup_;
  std::optional<std::pair<std::string, std::string>>
      first_new_key_;                      // that was only read, and its state
  std::map<std::uint64_t, attempt> open_;  // by the keys of their open requests
};

}  // namespace

std::weak_ptr<const keyed_request> link_to_awaiting_key(wire::Call& call) {
  const auto* session =
      static_cast<const running_session*>(std::exchange(detail::awaiting_key::of_thread, nullptr));
  const any_value content = session == nullptr ? nullptr : session->content.lock();
  if (!content || call.key().empty()) return {};
  const keyed_request& job = job_in(content);
  job.depends_on_key = true;
  if (!session->is_released) {
    wire::KeyHold& held = *call.mutable_awaited_by();
    held.set_service(job.service);
    held.set_key(job.key);
    held.set_serial(job.hold);
  }
  return std::shared_ptr<const keyed_request>(content, &job);
}

std::unique_ptr<detail::any_worker> make_key_runner(key_runner_setup setup) {
  return std::make_unique<key_runner>(std::move(setup));
}

}  // namespace troupe::cluster
