#include "runtime/service/keys/key_runner.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "runtime/node/scheduler.hpp"
#include "runtime/service/keys/local_keys.hpp"
#include "runtime/service/keys/running_session.hpp"

namespace troupe::detail {
namespace {

/// The deleter of a key's worker.
struct worker_owner {
  std::shared_ptr<any_keyed_worker> worker;
  std::shared_ptr<const void> origin;  // see `key_runner_setup`
  // What it saved before its first request, if the key has other bytes or none, and until a request changes it.
  std::unique_ptr<const std::string> first_state = {};
  bool has_saved = false;

  void operator()(any_keyed_worker* /*address*/) {
    run_off_links([ending = std::move(worker)] {});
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

// A new key saves once, since it exists only with its bytes.
key_state state_after_read(const std::shared_ptr<any_keyed_worker>& worker,
                           const key_state& before) {
  return {.bytes = before.bytes ? before.bytes : worker->save(),
          .worker = worker,
          .is_unchanged = true,
          .was_only_read = true};
}

class key_runner final : public isolating_worker {
 public:
  explicit key_runner(key_runner_setup setup) : setup_(std::move(setup)) {}

  [[nodiscard]] std::optional<any_result> handle(const any_value& content, call_context& context,
                                                 const make_late_response& later) override {
    const keyed_request& job = job_in(content);
    job.depends_on_key = false;
    attempt current{content, worker_for(job)};
    current.session = session_for(content, *current.worker);
    current.only_reads = current.worker->only_reads(job.request);
    worker_owner& owner = *std::get_deleter<worker_owner>(current.worker);
    if (!current.only_reads && !std::exchange(owner.has_saved, true))
      owner.first_state = first_state_of(*current.worker, job.state);
    context.set_key(current.session);
    const auto keep_open = [&] { return keep(current, later(), context); };
    try {
      auto response = current.worker->handle(job.request, context, std::cref(keep_open));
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
    std::shared_ptr<key_session> session = {};
    bool only_reads = false;
    std::shared_ptr<late_response> response = {};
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
    return {address, worker_owner{std::move(fresh), setup_.origin}};
  }

  [[nodiscard]] std::shared_ptr<key_session> session_for(const any_value& content,
                                                         const any_keyed_worker& worker) const {
    const keyed_request& job = job_in(content);
    auto session = std::make_shared<running_session>(setup_, content, job, worker);
    session->timers = job.state.timers;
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
  std::shared_ptr<late_response> keep(attempt current, std::shared_ptr<late_response> response,
                                      const call_context& context) {
    const std::uint64_t id = context.open_request_key();
    const auto expire = [this, id](call_context&) {
      open_.at(id).session->is_over = true;
      if (!open_.at(id).worker->has_open_tasks()) open_.erase(id);
    };
    if (key_turn* const turn = turn_of(job_in(current.content))) turn->keys->suspend(*turn);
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
      state = (ended.only_reads ? state_after_read : state_after)(ended.worker, job.state);
      if (state.is_unchanged && !job.state.bytes)
        state.is_unchanged = is_usual_beginning(job.key, state.bytes.value_or(""));
      state.timers = std::move(ended.session->timers);
    }
    if (job.is_released && !ended.session->sends.empty())
      return error{errc::bad_input, "a request that has released its key cannot use its outbox"};
    state.sends = std::move(ended.session->sends);
    return enclose(*response, std::make_shared<const keyed_response>(
                                  keyed_response{*response, std::move(state), job.request}));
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

error check_keyed_response(const keyed_response* response, const void* request) {
  if (response != nullptr && response->request.get() == request) return {};
  return {errc::crashed, "an interceptor cannot respond for a keyed service"};
}

std::shared_ptr<const keyed_request> take_awaiting_request() {
  const auto* session =
      static_cast<const running_session*>(std::exchange(awaiting_key::of_thread, nullptr));
  const any_value content = session == nullptr ? nullptr : session->content.lock();
  return {content, content ? &job_in(content) : nullptr};
}

std::unique_ptr<any_worker> make_key_runner(key_runner_setup setup) {
  return std::make_unique<key_runner>(std::move(setup));
}

}  // namespace troupe::detail
