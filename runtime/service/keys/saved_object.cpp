#include "runtime/service/keys/saved_object.hpp"

#include <algorithm>
#include <exception>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "runtime/node/scheduler.hpp"
#include "runtime/service/calls/turn_output.hpp"

namespace troupe::detail {
namespace {

// The object is only looked at, so what its constructor emits is dropped.
bool is_first_state(const keyed_factory& make, const std::string& key,
                    const std::string& bytes) try {
  turn_output dropped;
  const output_scope holding(&dropped);
  return make(key)->save() == bytes;
} catch (const std::exception&) {
  return false;  // The entity is kept then.
}

}  // namespace

// Two constructions in a row get the same time from a coarse clock. So the first such entity is made again too.
bool key_origin::begins_with(const keyed_factory& make, const std::string& key,
                             const std::string& bytes) {
  std::unique_lock hold(lock_);
  if (varies_) return false;
  const std::shared_ptr<const beginning> earlier = first_;
  hold.unlock();
  const bool has_varied = earlier && !is_first_state(make, earlier->key, earlier->bytes);
  const bool is_repeated = !has_varied && is_first_state(make, key, bytes);
  hold.lock();
  varies_ |= has_varied;
  if (is_repeated && !first_) first_ = std::make_shared<const beginning>(key, bytes);
  return is_repeated;
}

void worker_owner::operator()(any_keyed_worker* /*address*/) {
  run_off_links([ending = std::move(worker)] {});
}

// Bytes with fields that this release does not save stay as they are until a request changes the state.
void note_first_state(worker_owner& object, const std::optional<std::string>& bytes) try {
  if (std::exchange(object.has_saved, true)) return;
  std::string saved = object.worker->save();
  if (saved != bytes) object.first_state = std::make_unique<const std::string>(std::move(saved));
} catch (const std::exception&) {
  return;  // It may need its first request. If it cannot save then either, that request fails.
}

bool is_unchanged(const worker_owner& object, const std::optional<std::string>& bytes) {
  const std::string saved = object.worker->save();
  return object.first_state ? saved == *object.first_state : saved == bytes;
}

// A `restore` may rely on a new object, and so add to what is there.
bool undo_changes(const worker_owner& object, const std::string& bytes) noexcept try {
  const std::string& before = object.first_state ? *object.first_state : bytes;
  if (object.worker->save() == before) return true;
  object.worker->restore(bytes);
  return object.worker->save() == before;
} catch (...) {
  return false;  // The next request makes a new object, and reports what that throws.
}

bool are_same_timers(const key_timers& first, const key_timers& second) {
  return std::ranges::equal(first, second, [](const auto& a, const auto& b) {
    return a.first == b.first && a.second.due == b.second.due &&
           a.second.request == b.second.request && a.second.period == b.second.period;
  });
}

error change_after_release() {
  return {errc::bad_input,
          "the request has changed its entity and has called release(), so the change would be "
          "lost: change the state in a request that does not release, or use a local variable"};
}

}  // namespace troupe::detail
