// The functions of the public interface for programs that use CAF (runtime/include/troupe/caf.hpp).

#include <troupe/caf.hpp>
#include <troupe/module/external_request.hpp>

#include <memory>
#include <stdexcept>

#include "messages/respond.hpp"
#include "runtime/service/calls/lost_messages.hpp"
#include "runtime/service/supervised_group.hpp"

namespace troupe {

namespace {

/// A handle whose messages go to a function on the thread of their sender.
class address final : public caf::monitorable_actor {
 public:
  using receive_function = std::function<void(caf::mailbox_element_ptr, caf::execution_unit*)>;

  address(caf::actor_config& config, receive_function receive)
      : caf::monitorable_actor(config), receive_(std::move(receive)) {}

  void enqueue(caf::mailbox_element_ptr message, caf::execution_unit* context) override {
    receive_(std::move(message), context);
  }

 private:
  const receive_function receive_;
};

/// Counts itself as lost unless its receiver looks at it. CAF drops the mailbox of an actor that ends without a notice.
class counted_message final : public caf::mailbox_element {
 public:
  counted_message(caf::mailbox_element_ptr original, std::shared_ptr<detail::lost_messages> losses)
      : mailbox_element(std::move(original->sender), original->mid, std::move(original->stages)),
        original_(std::move(original)),
        losses_(std::move(losses)) {}
  ~counted_message() override {
    if (!was_read_) losses_->count({errc::unavailable, "the actor has ended"});
  }

  caf::type_erased_tuple& content() override { return read().content(); }
  [[nodiscard]] const caf::type_erased_tuple& content() const override { return read().content(); }
  caf::message move_content_to_message() override { return read().move_content_to_message(); }
  [[nodiscard]] caf::message copy_content_to_message() const override {
    return read().copy_content_to_message();
  }

 private:
  [[nodiscard]] caf::mailbox_element& read() const {
    was_read_ = true;
    return *original_;
  }

  const caf::mailbox_element_ptr original_;
  const std::shared_ptr<detail::lost_messages> losses_;
  mutable bool was_read_ = false;
};

caf::strong_actor_ptr make(caf::actor_system& system, address::receive_function receive) {
  caf::actor_config config;
  return caf::make_actor<address, caf::strong_actor_ptr>(system.next_actor_id(), system.node(),
                                                         &system, config, std::move(receive));
}

const detail::hosted_client& hosted(const detail::service_client& client) {
  return dynamic_cast<const detail::hosted_client&>(client);
}

supervision::restart_type restart_type_of(restart_rule rule) {
  switch (rule) {
    case restart_rule::always: return supervision::restart_type::permanent;
    case restart_rule::after_failure: return supervision::restart_type::transient;
    case restart_rule::never: return supervision::restart_type::temporary;
  }
  return supervision::restart_type::permanent;
}

}  // namespace

caf::actor_system& actor_system_of(const group& members) {
  return members.implementation()->environment().host->system();
}

caf::error to_caf_error(const error& reason) { return make_error(reason); }

caf::actor add_actor(group& parent, const std::string& name,
                     std::function<caf::actor(actor_context&)> spawn,
                     const actor_options& options) {
  auto child = supervision::actor_child(
      name, [spawn = std::move(spawn)](supervision::spawn_context& context) {
        actor_context described{.system = context.system,
                                .path = context.path,
                                .incarnation = context.incarnation.value,
                                .seed = context.seed,
                                .stop = context.stop,
                                .heir = context.heir};
        return spawn(described);
      });
  child.spec.restart = restart_type_of(options.restart);
  child.spec.restart_backoff = {.base = options.pause,
                                .max = options.max_pause,
                                .after_failed_start = std::chrono::milliseconds(100)};
  child.spec.shutdown_time = options.shutdown_time;
  auto& members = *parent.implementation();
  const auto slot = std::make_shared<detail::actor_slot>();
  members.add_actor(std::move(child), slot);
  const auto permit = members.environment().host->enter();
  if (!permit) throw std::runtime_error(permit.error().text);
  const auto& host = members.environment().host;
  const auto losses =
      std::make_shared<detail::lost_messages>(host, members.path() + "/" + name, host->parts().log);
  const auto forward = [slot, losses](caf::mailbox_element_ptr message,
                                      caf::execution_unit* context) {
    if (message->mid.is_async())  // The sender of a request gets an error.
      message = caf::mailbox_element_ptr(new counted_message(std::move(message), losses));
    if (const auto current = slot->get()) return current->enqueue(std::move(message), context);
    respond_to(*message, nullptr, caf::make_error(caf::sec::request_receiver_down));
  };
  return caf::actor_cast<caf::actor>(make(host->system(), forward));
}

namespace detail {

result<caf::message> call_actor(const group& caller, const caf::actor& target, duration max_time,
                                caf::message content) {
  auto& host = *caller.implementation()->environment().host;
  if (auto problem = host.check_blocking()) return problem;
  using outcome = result<caf::message>;
  const auto response = std::make_shared<awaited_value<outcome>>();
  {
    const auto permit = host.enter();
    if (!permit) return permit.error();
    const auto finish = [response](caf::type_erased_tuple* received) {
      if (received == nullptr) {
        return response->set(error{errc::unavailable, "the actor has ended"});
      }
      if (received->match_elements<caf::error>()) {
        return response->set(troupe::to_error(received->get_as<caf::error>(0)));
      }
      response->set(caf::message::copy(*received));
    };
    send_request(host.system(), target, finish, std::move(content));
  }
  if (auto received = wait_for(host, *response, deadline_after(host.now(), max_time)))
    return *std::move(received);
  return error{errc::deadline_exceeded, "no response in time"};
}

void waiting_sender::respond(caf::message response) const {
  if (!sender || !id.is_request()) return;
  sender->get()->enqueue(
      caf::make_mailbox_element(nullptr, id.response_id(), {}, std::move(response)),
      current_unit(*sender->home_system));
}

caf::strong_actor_ptr make_address(
    const service_client& client,
    std::function<void(const caf::type_erased_tuple&, const waiting_sender&)> receive) {
  const auto& host = hosted(client).host();
  const auto permit = host.enter();
  if (!permit) throw std::runtime_error(permit.error().text);
  return make(host.system(), [receive = std::move(receive)](caf::mailbox_element_ptr message,
                                                            caf::execution_unit*) {
    receive(message->content(), {std::move(message->sender), message->mid});
  });
}

// It is asked for each request, and `make_address` has checked the type.
duration deadline_of(const service_client& client) {
  return static_cast<const hosted_client&>(client).deadline();
}

}  // namespace detail

}  // namespace troupe
