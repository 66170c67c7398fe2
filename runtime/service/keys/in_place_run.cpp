#include "runtime/service/keys/in_place_run.hpp"

#include "runtime/service/worker/handler_runner.hpp"

namespace troupe::detail {

// NOLINTNEXTLINE(bugprone-exception-escape): it reads the error of a result only after a check
in_place_run::~in_place_run() {
  if (session_ != nullptr) turns_.leave(*session_);
}

in_place_run::outcome in_place_run::run(entity_cell& cell, key_message& message,
                                        const request_times& times, bool may_have_timers,
                                        any_value* returned) {
  const series one(*this, times, returned);
  if (message.kind != message_kind::start) [[likely]]
    return run_object(cell, message, content_of(message), may_have_timers);
  return run_code(cell, message, may_have_timers, [&](any_keyed_worker& object) {
    return object.start(*static_cast<const actor_start*>(content_of(message)), *this);
  });
}

in_place_run::outcome in_place_run::run_object(entity_cell& cell, key_message& message,
                                               const void* content, bool may_have_timers) {
  return run_code(cell, message, may_have_timers,
                  [&](any_keyed_worker& object) { return object.run(content, *this); });
}

template <class Code>
in_place_run::outcome in_place_run::run_code(entity_cell& cell, key_message& message,
                                             bool may_have_timers, const Code& code) {
  call_.ids = message.ids;
  cell_ = &cell;
  message_ = &message;
  may_have_timers_ = may_have_timers;
  try {
    auto* const object = static_cast<any_keyed_worker*>(cell.worker.get());
    const outcome reached = code(object != nullptr ? *object : make_worker());
    return has_context_ || reached != outcome::succeeded ? end_unusually(reached) : reached;
  } catch (...) {
    return end_with_exception();
  }
}

[[gnu::hot, gnu::noinline]] in_place_run::outcome in_place_run::end_unusually(outcome reached) {
  if (has_context_) reached = end_session(*cell_, reached);
  return reached == outcome::failed ? fail() : reached;
}

[[gnu::noinline]] in_place_run::outcome in_place_run::end_with_exception() {
  std::ignore = crash();
  end_key(*cell_, key_end::by_exception());  // The state may be half changed.
  return outcome::failed;
}

[[gnu::noinline]] any_keyed_worker& in_place_run::make_worker() {
  const key_setup& setup = keys_.setup();
  cell_->worker = setup.runners.make(cell_->name);
  auto& object = *static_cast<any_keyed_worker*>(cell_->worker.get());
  any_value* const of_handler = std::exchange(response, nullptr);
  std::ignore = object.start({}, *this);  // It returns nothing, since it does not suspend.
  response = of_handler;
  return object;
}

void in_place_run::open() { throw std::logic_error("a handler that suspends needs a record"); }

std::shared_ptr<late_response> in_place_run::open_reply() {
  open();
  return nullptr;
}

[[gnu::hot]] call_context& in_place_run::context() {
  if (std::exchange(has_context_, true))
    return session_->context();  // A hook shares it with the handler.
  if (session_ == nullptr) [[unlikely]] {
    session_ = &turns_.take();
    const void* const object = saves_ ? borrowed_worker_ : cell_->worker.get();
    session_->make_request = static_cast<const any_keyed_worker*>(object)->maker_of_requests();
    session_->max_timers = keys_.setup().runners.max_timers;
    session_->may_release = saves_;
    session_->borrower = this;
  }
  entity_cell& cell = *cell_;
  call_context& context = session_->context();
  context.reuse_for(message_->ids, times_->deadline, message_->attributes, *times_->origin);
  session_->key = &cell.name;
  key_of_thread = {.session = session_, .client = &cell};
  if (!may_have_timers_) return context;
  const std::lock_guard hold(cell.lock);
  if (cell.has_timers() && saves_) session_->timers = cell.extras->timers;
  if (cell.has_timers() && !saves_) session_->timers.swap(cell.extras->timers);
  return context;
}

inline in_place_run::outcome in_place_run::end_session(entity_cell& cell, outcome reached) {
  const bool has_sends = !session_->sends.empty();
  if (has_sends) failure = check_no_outbox(session_->sends);
  if (session_->is_erased || !session_->timers.empty()) apply_session(cell);
  renew_session();
  return has_sends ? outcome::failed : reached;
}

inline void in_place_run::renew_session() {
  has_context_ = false;
  key_of_thread = {};
  if (session_->is_unshared() && session_->sends.empty() && !session_->is_released &&
      !session_->is_over) {
    session_->key = nullptr;
    return;
  }
  session_->borrower = nullptr;
  turns_.leave(*std::exchange(session_, nullptr));
}

void in_place_run::apply_session(entity_cell& cell) {
  if (std::exchange(session_->is_erased, false)) {
    session_->timers.clear();
    return end_key(cell, {end_reason::finished});
  }
  {
    const std::lock_guard hold(cell.lock);
    if (!cell.is_cleared) return cell.more().timers.swap(session_->timers);
  }
  session_->timers.clear();
}

[[gnu::noinline]] void in_place_run::end_key(entity_cell& cell, const key_end& reason) const {
  key_effects effects;
  cell_lock hold(cell.lock);
  keys_.lifecycle().end(cell, reason, effects);
  if (!cell.is_paused) effects.worker = std::move(cell.worker);
  hold.unlock();
  keys_.turns().notify(effects);
}

[[gnu::noinline]] in_place_run::outcome in_place_run::fail() {
  failure_ = handler_failure(std::exchange(failure, {}));
  return outcome::failed;
}

[[gnu::noinline]] caf::error in_place_run::report_crash(request_id request) {
  return report_isolated_crash(*setup_.scope, setup_.queue->path, request, crash_lines_);
}

// Handles the current exception.
[[gnu::noinline]] in_place_run::outcome in_place_run::crash() {
  failure_ = report_crash(call_.ids.request);
  if (has_context_) {
    session_->is_over = true;
    session_->timers.clear();
    renew_session();
  }
  return outcome::failed;
}

bool in_place_run::may_borrow(const entity_cell& cell) const {
  const worker_owner* const owner = std::get_deleter<worker_owner>(cell.worker);
  return owner != nullptr && cell.has_bytes() && !cell.is_stored() && !owner->first_state &&
         owner->has_saved && owner->origin == keys_.setup().runners.origin;
}

[[gnu::hot, gnu::noinline, gnu::flatten]] in_place_run::outcome in_place_run::run_borrowed(
    entity_cell& cell, key_message& message, const request_times& times, time_point now,
    bool& keeps_key) {
  if (borrowed_.get() != &cell) borrowed_ = cell.self;
  may_have_timers_ = cell.has_timers();
  key_effects effects;
  std::shared_ptr<void> borrowed_worker = keys_.lifecycle().lend_to_lane(cell, this, now, effects);
  cell.lock.unlock();
  keys_.turns().notify(effects);
  any_keyed_worker& worker = *static_cast<any_keyed_worker*>(borrowed_worker.get());
  call_.ids = message.ids;
  cell_ = &cell;
  message_ = &message;
  borrowed_worker_ = &worker;
  const series one(*this, times, nullptr);
  std::optional<std::string>& bytes = changed_.bytes;
  outcome reached = outcome::failed;
  try {
    const output_scope holding(&output_);
    reached = worker.run(content_of(message), *this);
    if (has_context_ && reached == outcome::succeeded) reached = check_session(borrowed_worker);
    const bool ends_state = has_context_ && (session_->is_erased || session_->is_released);
    if (reached == outcome::succeeded && !ends_state && !worker.only_reads(content_of(message)))
      bytes = worker.save();
    if (reached == outcome::succeeded && keys_.setup().cluster) reached = check_in_cluster();
  } catch (...) {
    reached = crash();
  }
  if (reached == outcome::failed && !failure_) reached = refuse(cell, borrowed_worker);
  keeps_key = give_back(cell, borrowed_worker, bytes, reached);
  bytes.reset();
  output_.clear();
  if (has_context_) {
    session_->is_erased = false;
    session_->timers.clear();
    renew_session();
  }
  return reached;
}

inline in_place_run::outcome in_place_run::check_session(const std::shared_ptr<void>& worker) {
  const bool is_released = session_->is_released;
  if (session_->is_erased && !is_released) borrowed_worker_->end({}, context());
  if (!session_->sends.empty()) {
    failure = check_no_outbox(session_->sends);
    return outcome::failed;
  }
  if (!is_released) [[likely]]
    return outcome::succeeded;
  const key_state before = std::exchange(at_release_, {});
  if (!session_->is_erased && are_same_timers(session_->timers, before.timers) &&
      is_unchanged(*std::get_deleter<worker_owner>(worker), before.bytes))
    return outcome::succeeded;
  failure = change_after_release();
  return outcome::failed;
}

[[gnu::noinline]] in_place_run::outcome in_place_run::refuse(entity_cell& cell,
                                                             std::shared_ptr<void>& worker) {
  const auto is_own = [&] { return cell.extras && cell.extras->borrower == this; };
  cell_lock hold(cell.lock);
  const std::optional<std::string> bytes = is_own() ? cell.extras->bytes : std::nullopt;
  hold.unlock();
  if (bytes && undo_changes(*std::get_deleter<worker_owner>(worker), *bytes)) {
    hold.lock();
    if (is_own()) cell.worker.swap(worker);
    hold.unlock();
  }
  return fail();
}

inline in_place_run::outcome in_place_run::check_in_cluster() {
  if (has_context_) changed_.timers.swap(session_->timers);
  error problem = keys_.setup().cluster->check(changed_, false);
  if (has_context_) changed_.timers.swap(session_->timers);
  if (!problem) return outcome::succeeded;
  failure = std::move(problem);
  return outcome::failed;
}

inline bool in_place_run::end_borrow(entity_cell& cell) const {
  if (!cell.extras || cell.extras->borrower != this) return false;
  cell.extras->borrower = nullptr;
  cell.phase = key_phase::running;
  return true;
}

void in_place_run::release_key(const key_session& session) {
  if (key_of_thread.session != &session) return;
  const output_scope outside(nullptr);
  cell_->lock.lock();
  if (!end_borrow(*cell_)) return cell_->lock.unlock();
  at_release_ = {.bytes = cell_->extras->bytes, .timers = cell_->extras->timers};
  keys_.turns().leave(*cell_);
}

// After a failure the key keeps its bytes and timers. The effects of a success leave before the next handler begins.
inline bool in_place_run::give_back(entity_cell& cell, std::shared_ptr<void>& worker,
                                    std::optional<std::string>& bytes, outcome& reached) {
  cell_lock hold(cell.lock);
  if (!end_borrow(cell)) {
    hold.unlock();
    if (reached == outcome::succeeded && !(has_context_ && session_->is_released)) {
      failure = lost_key();
      reached = fail();
    }
    if (reached == outcome::succeeded) output_.release();
    return false;
  }
  if (reached == outcome::failed) return true;
  if (has_context_ && session_->is_erased) {
    hold.unlock();
    output_.release();
    end_key(cell, {end_reason::finished, false});
    return true;
  }
  cell.worker.swap(worker);
  if (bytes) cell.extras->bytes = std::move(bytes);
  ++cell.extras->version;
  if (has_context_) cell.extras->timers.swap(session_->timers);
  hold.unlock();
  output_.release();
  return true;
}

}  // namespace troupe::detail
