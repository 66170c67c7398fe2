#include "chaos/programs/actor_book.hpp"

#include <fmt/format.h>

#include <utility>

namespace troupe::chaos::programs {
namespace {

using message_kind = actor_message::kind;

bool is_failure(action step) { return step == action::refuse || step == action::crash; }

}  // namespace

actor_book::actor_book(const program& played, actor_plan plan,
                       std::function<void(const std::string&)> violate)
    : plan_(std::move(plan)),
      has_fault_(played.find(trouble_kind::fault) != nullptr),
      has_burst_(played.find(trouble_kind::burst) != nullptr),
      is_calm_(!has_fault_ && played.find(trouble_kind::deploy) == nullptr),
      violate_(std::move(violate)) {}

void actor_book::violate(const std::string& text) {
  if (violate_) std::exchange(violate_, nullptr)(text);
}

std::string actor_book::name_of(std::size_t id) const {
  constexpr std::array kinds{"send", "call", "timer", "notice"};
  const actor_message& named = message(id);
  return fmt::format("{} {} ({}) of {}", kinds.at(static_cast<std::size_t>(named.via)), id,
                     action_names.at(static_cast<std::size_t>(named.step)), named.sender);
}

std::size_t actor_book::issue(actor_message message) {
  entries_.push_back({std::move(message)});
  return entries_.size() - 1;
}

// A fault may delay a message on its way until its sender has given it up. Local keys have no such way.
void actor_book::begin(std::size_t id, const std::string& receiver) {
  entry& begun = entries_.at(id);
  const actor_message& sent = begun.message;
  const bool is_local_key = plan_.service.kind == service_kind::local;
  if (std::exchange(begun.has_begun, true)) {
    if ((is_local_key && !plan_.saves) || (is_calm_ && sent.step != action::crash))
      violate(fmt::format("conservation: {} has run twice", name_of(id)));
    return;
  }
  if (begun.rejection && sent.via != message_kind::call)
    violate(fmt::format("conservation: {} was rejected, and has run", name_of(id)));
  if (sent.via == message_kind::notice && is_calm_ && is_promised(entries_.at(sent.cause)) &&
      !entries_.at(sent.cause).has_finished)
    violate(fmt::format("watch: {} has come before the end of its key", name_of(id)));
  if (sent.via > message_kind::call || (has_fault_ && !is_local_key)) return;
  if (const std::size_t later = std::exchange(latest_[{sent.sender, receiver}], id); later > id)
    violate(fmt::format("order: at {}, {} has passed {}", receiver, name_of(later), name_of(id)));
}

void actor_book::finish(std::size_t id, const std::string& receiver) {
  entries_.at(id).has_finished = true;
  const actor_message& done = message(id);
  if (done.via != message_kind::notice && !is_failure(done.step)) ++states_[receiver];
  if (done.step == action::erase || (done.step == action::crash && !plan_.saves))
    states_.erase(receiver);
}

void actor_book::check_state(const std::string& receiver, std::uint64_t errands) {
  const bool may_expire =
      has_option("keys.idle_time") && plan_.service.kind != service_kind::stored;
  if (may_expire && errands == 0) states_.erase(receiver);
  if (is_calm_ && has_keys(plan_.service.kind) && states_[receiver] != errands)
    violate(fmt::format("conservation: {} has done {} errands, and knows of {}", receiver,
                        states_[receiver], errands));
}

// Timers end with their key, and a notice begins no watcher anew.
bool actor_book::is_promised(const entry& sent) const {
  const bool is_bounded = has_option("keys.max_messages") || has_option("keys.max_keys") ||
                          has_option("service.waiting_limit");
  const bool keys_end = plan_.has(action::erase) || (plan_.has(action::crash) && !plan_.saves);
  if (!is_calm_) return false;
  if (sent.message.via == message_kind::timer) return !keys_end;
  if (sent.message.via == message_kind::notice)
    return !keys_end && !is_bounded && !has_option("keys.idle_time") &&
           (plan_.is_local() || !sent.rejection);
  // The services of a node share `cluster.max_calls`, so a burst at another one may shut out a new call.
  if (sent.message.via == message_kind::call && has_burst_ &&
      sent.rejection.text.ends_with("(cluster.max_calls)"))
    return false;
  // Only the sender's own node can reject at once, and not the send of a handler with `save`, which leaves later.
  return !is_bounded ||
         (plan_.is_local() && !plan_.saves && !sent.rejection && !has_option("keys.max_keys"));
}

// Under a fault, a message may count as lost although its handler has finished.
void actor_book::settle(std::optional<std::uint64_t> counted) {
  std::uint64_t min_lost = 0;
  std::uint64_t max_lost = 0;
  for (std::size_t id = 0; id < entries_.size(); ++id) {
    const entry& sent = entries_[id];
    if (!sent.has_finished && is_promised(sent))
      violate(
          fmt::format("conservation: {} was not handled. {}", name_of(id), sent.rejection.text));
    if (sent.has_finished && !is_failure(sent.message.step)) continue;
    ++max_lost;
    if (sent.message.via == message_kind::send) ++min_lost;
  }
  if (counted && (*counted < min_lost || (is_calm_ && *counted > max_lost)))
    violate(fmt::format("conservation: {} to {} messages were lost, and {} counted", min_lost,
                        max_lost, *counted));
}

}  // namespace troupe::chaos::programs
