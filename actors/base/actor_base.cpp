#include <troupe/module/actor_base.hpp>
#include <troupe/support/private_text.hpp>

namespace troupe {

std::string text_of(const std::exception_ptr& thrown) noexcept {
  try {
    if (!thrown) return "no exception";
    std::rethrow_exception(thrown);
  } catch (const std::exception& error) {
    return as_private(error.what());
  } catch (...) {
    return "an exception that is no std::exception";
  }
}

caf::error crash_error(const std::exception_ptr& thrown, request_id killer, bool was_request) {
  return crash_error_with(text_of(thrown), killer, was_request);
}

caf::error crash_error_with(const std::string& reason, request_id killer, bool was_request) {
  return make_error(errc::crashed, reason, killer.value, was_request);
}

std::optional<crash_report> crash_in(const caf::error& error) {
  if (code_of(error) != errc::crashed || error.category() != errc_category) return {};
  const auto& context = error.context();
  if (!context.match_elements<std::string, std::uint64_t, bool>()) return {};
  return crash_report{{context.get_as<std::uint64_t>(1)}, context.get_as<bool>(2)};
}

std::uint64_t mailbox_gauge::mailbox_length() const noexcept {
  // Read `taken_` first. In the other order, a message that arrives and is taken in between would
  // be subtracted without having been added.
  const auto taken_count = taken_.load(std::memory_order_relaxed);
  const auto arrived_count = arrived_.load(std::memory_order_relaxed);
  return arrived_count > taken_count ? arrived_count - taken_count : 0;
}

std::uint64_t mailbox_length_of(const caf::actor& handle) {
  const auto* gauge =
      dynamic_cast<const mailbox_gauge*>(caf::actor_cast<caf::abstract_actor*>(handle));
  return gauge == nullptr ? 0 : gauge->mailbox_length();
}

held_resources held_by(const caf::actor& handle) {
  const auto* holder =
      dynamic_cast<const resource_holder*>(caf::actor_cast<caf::abstract_actor*>(handle));
  return holder == nullptr ? held_resources() : holder->held();
}

caf::result<caf::message> detail::answer_held(caf::scheduled_actor* self,
                                              caf::message_view& message) {
  if (!message.content().match_elements<held_atom>()) return caf::print_and_drop(self, message);
  return caf::make_message(dynamic_cast<const resource_holder&>(*self).held());
}

}  // namespace troupe
