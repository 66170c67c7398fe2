#include "runtime/service/keys/in_place_run.hpp"

namespace troupe::detail {

inline in_place_run::outcome in_place_run::handle(any_keyed_worker& worker, key_cell& cell,
                                                  key_message& message) {
  cell_ = &cell;
  worker_ = &worker;
  message_ = &message;
  return worker.handle_at_once(content_of(message), *this);
}

in_place_run::outcome in_place_run::run(key_cell& cell, key_message& message, any_value* returned) {
  response = returned;
  call_.ids = message.ids;
  try {
    if (!cell.worker && !make_worker(cell, message)) [[unlikely]]
      return outcome::not_run;
    outcome reached = handle(*static_cast<any_keyed_worker*>(cell.worker.get()), cell, message);
    if (has_context_) [[unlikely]]
      reached = end_session(cell, reached);
    if (reached == outcome::failed) [[unlikely]]
      return fail();
    return reached;
  } catch (...) {
    std::ignore = crash();
    end_key(cell, key_end::by_exception());  // The state may be half changed.
    return outcome::failed;
  }
}

[[gnu::noinline]] bool in_place_run::make_worker(key_cell& cell, key_message& message) {
  const key_setup& setup = keys_.setup();
  const bool has_hook = setup.worker().has_start_hook;
  if (has_hook && setup.suspends(content_of(message))) return false;
  cell.worker = setup.runners.make(cell.name);
  if (!has_hook) return true;
  cell_ = &cell;
  worker_ = static_cast<any_keyed_worker*>(cell.worker.get());
  message_ = &message;
  worker_->start({}, context());
  return true;
}

[[gnu::noinline]] void in_place_run::make_context() {
  session_ = std::make_shared<running_session>(keys_.setup().runners, *worker_);
  // The program may keep the session. It counts only while its handler runs.
  if (saves_) {
    session_->release = [this, own = session_.get()] {
      if (key_of_thread.session == own) release_key();
    };
  }
  context_.emplace(request_id{}, trace_id{}, time_point{}, runner_.shared_scope());
  context_->set_key(session_);
}

[[gnu::hot]] call_context& in_place_run::context() {
  key_cell& cell = *cell_;
  if (!context_) make_context();
  call_context& context =
      *context_;  // NOLINT(bugprone-unchecked-optional-access): it was just made
  if (std::exchange(has_context_, true)) return context;  // A hook shares it with the handler.
  if (session_->key.size() != cell.name.size()) session_->key.resize(cell.name.size());
  std::ranges::copy(cell.name, session_->key.begin());
  context.reuse_for(message_->ids, deadline_, message_->attributes, *origin_);
  key_of_thread = {session_.get(), saves_ ? &borrowed_ : &cell.self};
  const std::lock_guard hold(cell.lock);
  if (cell.has_timers() && saves_) session_->timers = cell.extras->timers;
  if (cell.has_timers() && !saves_) session_->timers.swap(cell.extras->timers);
  return context;
}

[[gnu::noinline]] in_place_run::outcome in_place_run::end_session(key_cell& cell, outcome reached) {
  const bool has_sends = !session_->sends.empty();
  if (has_sends) failure = check_no_outbox(session_->sends);
  if (session_->is_erased || !session_->timers.empty()) apply_session(cell);
  renew_session();
  return has_sends ? outcome::failed : reached;
}

// The program may have copied the context, moved from it or assigned to it.
inline void in_place_run::renew_session() {
  has_context_ = false;
  key_of_thread = {};
  if (session_.use_count() == 2 && context_ && context_->key() == session_ &&
      session_->sends.empty() && !session_->is_released)
    return;
  context_.reset();
  session_.reset();
}

void in_place_run::apply_session(key_cell& cell) {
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

[[gnu::noinline]] void in_place_run::end_key(key_cell& cell, const key_end& reason) const {
  key_effects effects;
  cell_lock hold(cell.lock);
  keys_.lifecycle().end(cell, reason, effects);
  if (!cell.is_paused) effects.worker = std::move(cell.worker);
  hold.unlock();
  keys_.turns().notify(effects);
}

[[gnu::noinline]] in_place_run::outcome in_place_run::fail() {
  failure_ = runner_.responses().failure(std::exchange(failure, {}));
  return outcome::failed;
}

// Handles the current exception.
[[gnu::noinline]] in_place_run::outcome in_place_run::crash() {
  failure_ = runner_.report_isolated_crash(call_.ids.request);
  if (std::exchange(has_context_, false)) {
    key_of_thread = {};
    session_->is_over = true;
    session_->timers.clear();
    context_.reset();
    session_.reset();
  }
  return outcome::failed;
}

bool in_place_run::may_borrow(const key_cell& cell) const {
  const worker_owner* const owner = std::get_deleter<worker_owner>(cell.worker);
  return owner != nullptr && cell.has_bytes() && !owner->first_state && owner->has_saved &&
         owner->origin == keys_.setup().runners.origin;
}

[[gnu::hot, gnu::noinline]] in_place_run::outcome in_place_run::run_borrowed(key_cell& cell,
                                                                             key_message& message,
                                                                             time_point now,
                                                                             bool& keeps_key) {
  borrowed_ = cell.self;
  key_effects effects;
  std::shared_ptr<void> borrowed_worker = keys_.lifecycle().lend_to_lane(cell, this, now, effects);
  cell.lock.unlock();
  keys_.turns().notify(effects);
  any_keyed_worker& worker = *static_cast<any_keyed_worker*>(borrowed_worker.get());
  response = nullptr;
  call_.ids = message.ids;
  std::optional<std::string> bytes;
  outcome reached = outcome::failed;
  try {
    reached = handle(worker, cell, message);
    if (has_context_ && session_->is_erased && !session_->is_released &&
        reached == outcome::succeeded)
      worker.end({}, context());
    if (has_context_ && !session_->sends.empty()) {
      failure = check_no_outbox(session_->sends);
      reached = outcome::failed;
    }
    const bool ends_state = has_context_ && (session_->is_erased || session_->is_released);
    if (reached == outcome::succeeded && !ends_state &&
        !worker.only_reads(any_value(any_value(), content_of(message))))
      bytes = worker.save();
    if (reached == outcome::failed) std::ignore = fail();
  } catch (...) {
    reached = crash();
  }
  keeps_key = give_back(cell, borrowed_worker, bytes, reached);
  if (has_context_) {
    session_->is_erased = false;
    session_->timers.clear();
    renew_session();
  }
  return reached;
}

inline bool in_place_run::end_borrow(key_cell& cell) const {
  if (!cell.extras || cell.extras->borrower != this) return false;
  cell.extras->borrower = nullptr;
  cell.phase = key_phase::running;
  return true;
}

void in_place_run::release_key() {
  cell_->lock.lock();
  end_borrow(*cell_) ? keys_.turns().leave(*cell_) : cell_->lock.unlock();
}

// After a failure the key keeps its bytes and timers, but not the worker.
inline bool in_place_run::give_back(key_cell& cell, std::shared_ptr<void>& worker,
                                    std::optional<std::string>& bytes, outcome& reached) {
  cell_lock hold(cell.lock);
  if (!end_borrow(cell)) {
    hold.unlock();
    if (reached == outcome::succeeded && !(has_context_ && session_->is_released)) {
      failure = lost_key();
      reached = fail();
    }
    return false;
  }
  if (reached == outcome::failed) return true;
  if (has_context_ && session_->is_erased) {
    hold.unlock();
    end_key(cell, {end_reason::finished, false});
    return true;
  }
  cell.worker.swap(worker);
  if (bytes) cell.extras->bytes.swap(bytes);
  if (has_context_) cell.extras->timers.swap(session_->timers);
  return true;
}

}  // namespace troupe::detail
