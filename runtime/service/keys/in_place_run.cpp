#include "runtime/service/keys/in_place_run.hpp"

#include "runtime/service/worker/handler_runner.hpp"

namespace troupe::detail {

// NOLINTNEXTLINE(bugprone-exception-escape): it reads the error of a result only after a check
in_place_run::~in_place_run() {
  if (session_ != nullptr) turns_.leave(*session_);
}

inline void in_place_run::begin(entity_cell& cell, const key_message& message) noexcept {
  call_.ids = message.ids;
  cell_ = &cell;
  message_ = &message;
}

in_place_run::outcome in_place_run::run(entity_cell& cell, key_message& message,
                                        const request_times& times, any_value* returned) {
  const series single(*this, times, returned);
  begin(cell, message);
  return run_code([&] {
    auto* const present = static_cast<any_keyed_worker*>(cell.worker.get());
    any_keyed_worker& object = present != nullptr ? *present : make_worker();
    if (message.kind != message_kind::start) [[likely]]
      return object.run(content_of(message), *this);
    return object.start(*static_cast<const actor_start*>(content_of(message)), *this);
  });
}

in_place_run::outcome in_place_run::run(const residence& home, const key_message& message,
                                        const void* content, std::uint64_t span) {
  begin(*home.cell, message);
  if (span != 0) call_.ids.trace.position.span = span;
  return run_code([&] { return home.object->run(content, *this); });
}

in_place_run::outcome in_place_run::run_call(const residence& home, quick_call& call) {
  room = &call.room_of_response;
  const outcome reached = run(home, call, call.request.get(), 0);
  room = nullptr;
  return reached;
}

template <class Code>
in_place_run::outcome in_place_run::run_code(const Code& code) {
  try {
    const outcome reached = code();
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
    const void* const object = saves_ ? borrowed_object_.get() : cell_->worker.get();
    session_->make_request = static_cast<const any_keyed_worker*>(object)->maker_of_requests();
    session_->max_timers = keys_.setup().runners.max_timers;
    session_->may_release = saves_;
    session_->borrower = this;
  }
  entity_cell& cell = *cell_;
  call_context& context = session_->context();
  context.reuse_for(call_.ids, times_->deadline, message_->attributes, *times_->origin);
  session_->key = &cell.name;
  key_of_thread = {.session = session_, .client = &cell};
  session_->must_fetch_timers = !saves_;
  if (!has_saved_timers_) return context;
  const std::lock_guard hold(cell.lock);
  if (cell.has_timers()) session_->timers = cell.extras->timers;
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
  has_context_ = session_->must_fetch_timers = false;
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
    cell.lock.lock_quietly();
    const std::lock_guard hold(cell.lock, std::adopt_lock);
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
    any_value* returned) {
  if (borrowed_.get() != &cell) borrowed_ = cell.self;
  has_saved_timers_ = cell.has_timers();
  key_effects effects;
  borrowed_object_ = keys_.lifecycle().lend_to_lane(cell, message, now, effects);
  cell.lock.unlock();
  keys_.turns().notify(effects);
  any_keyed_worker& worker = *static_cast<any_keyed_worker*>(borrowed_object_.get());
  const series single(*this, times, returned);
  begin(cell, message);
  outcome reached = outcome::failed;
  try {
    const output_scope holding(&output_);
    reached = worker.run(content_of(message), *this);
    if (has_context_ && reached == outcome::succeeded) reached = check_session();
    const bool ends_state = has_context_ && (session_->is_erased || session_->is_released);
    if (reached == outcome::succeeded && !ends_state && !worker.only_reads(content_of(message)))
      changed_.bytes = worker.save();
    if (reached == outcome::succeeded && keys_.setup().cluster) reached = check_in_cluster();
  } catch (...) {
    reached = crash();
  }
  return reached == outcome::failed && !failure_ ? refuse() : reached;
}

[[gnu::hot, gnu::noinline, gnu::flatten]] bool in_place_run::give_back(outcome& reached) {
  const call_scope in_call(call_);
  const bool keeps_key = store(*cell_, reached);
  changed_.bytes.reset();
  output_.clear();
  if (has_context_) {
    session_->is_erased = false;
    session_->timers.clear();
    renew_session();
  }
  borrowed_object_.reset();
  return keeps_key;
}

inline in_place_run::outcome in_place_run::check_session() {
  const bool is_released = session_->is_released;
  if (session_->is_erased && !is_released)
    static_cast<any_keyed_worker*>(borrowed_object_.get())->end({}, context());
  if (!session_->sends.empty()) {
    failure = check_no_outbox(session_->sends);
    return outcome::failed;
  }
  if (!is_released) [[likely]]
    return outcome::succeeded;
  const key_state before = std::exchange(at_release_, {});
  if (!session_->is_erased && are_same_timers(session_->timers, before.timers) &&
      is_unchanged(*std::get_deleter<worker_owner>(borrowed_object_), before.bytes))
    return outcome::succeeded;
  failure = change_after_release();
  return outcome::failed;
}

[[gnu::noinline]] in_place_run::outcome in_place_run::refuse() {
  entity_cell& cell = *cell_;
  const auto is_own = [&] { return cell.extras && cell.extras->borrower == message_; };
  cell_lock hold(cell.lock);
  const std::optional<std::string> bytes = is_own() ? cell.extras->bytes : std::nullopt;
  hold.unlock();
  if (bytes && undo_changes(*std::get_deleter<worker_owner>(borrowed_object_), *bytes)) {
    hold.lock();
    if (is_own()) cell.worker.swap(borrowed_object_);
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

in_place_run::outcome in_place_run::check_response(const remote_request& remote,
                                                   const any_value& returned) {
  error problem = remote.take_response(returned);
  if (!problem) return outcome::succeeded;
  failure = std::move(problem);
  return fail();
}

inline bool in_place_run::end_borrow(entity_cell& cell) const {
  if (!cell.extras || cell.extras->borrower != message_) return false;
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
  const remote_request* const remote =
      message_->is_call()
          ? envelope_of<remote_request>(static_cast<const key_request*>(message_)->request)
          : streamed_send_in(*message_);
  if (remote != nullptr) remote->on_release();
}

// After a failure the key keeps its bytes and timers. The effects of a success leave before the next handler begins.
inline bool in_place_run::store(entity_cell& cell, outcome& reached) {
  cell_lock hold(cell.lock);
  if (!end_borrow(cell)) {
    hold.unlock();
    if (reached == outcome::succeeded && !has_released_key()) {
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
  cell.worker.swap(borrowed_object_);
  if (changed_.bytes) cell.extras->bytes = std::move(changed_.bytes);
  ++cell.extras->version;
  if (has_context_) cell.extras->timers.swap(session_->timers);
  hold.unlock();
  output_.release();
  return true;
}

}  // namespace troupe::detail
