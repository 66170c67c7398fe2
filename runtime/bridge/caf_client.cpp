#include "runtime/bridge/caf_client.hpp"

#include "runtime/node/scheduler.hpp"
#include "runtime/service/calls/held_output.hpp"
#include "runtime/service/keys/distant_watches.hpp"

namespace troupe::bridge {
namespace {

constexpr std::size_t max_in_node = 250'000;  // of unsent messages, of open calls and of watches
constexpr std::size_t max_unsent_of_waiting_sender = 256;
constexpr std::size_t full_buffer_bytes = 1U << 20U;
constexpr std::size_t max_buffer_bytes = 256U << 20U;
constexpr const char* watched_service = "!caf";  // No service has this name.

error stopping() { return detail::not_run({errc::stopping, "the node is stopping"}); }

/// Null unless the actor is a key that stays on its node.
std::shared_ptr<detail::entity_cell> resident_key(detail::service_client& actor) {
  std::shared_ptr<detail::entity_cell> cell = actor.key_in_memory();
  return cell && !cell->keys().setup().cluster ? cell : nullptr;
}

}  // namespace

struct caf_client::open_call {
  std::move_only_function<void(detail::any_result)> done;
  std::size_t index = 0;  // of its message
  std::shared_ptr<const void> counted;
  std::optional<std::stop_callback<std::function<void()>>> on_cancel;
};

caf_client::caf_client(std::shared_ptr<node_parts> parts, destination target,
                       const detail::caf_sender& types)
    : standalone_client(parts->host, parts->settings.deadline, parts->log),
      parts_(std::move(parts)),
      target_(std::move(target)),
      types_(types) {
  types.require_types(parts_->basp->system());
}

error caf_client::with_actor(remote_link::user function) {
  const bool is_posted =
      parts_->basp->post([this, alive = shared_from_this(), function = std::move(function)] {
        parts_->use(target_, [alive, function](const auto& found) { function(found); });
      });
  return is_posted ? error() : stopping();
}

error caf_client::post(detail::any_value&& message, const detail::shared_attributes& attributes,
                       detail::send_mode mode) {
  if (detail::is_output_held())
    return detail::hold_send(*this, std::move(message), attributes, mode);
  const bool may_wait = mode == detail::send_mode::if_room;
  error problem = begin_send(message, may_wait);
  if (!problem) return problem;
  if (!may_wait || problem.code != errc::overloaded) losses()->count(problem);
  return detail::not_run(std::move(problem));
}

error caf_client::begin_send(const detail::any_value& message, bool may_wait) {
  if (error problem = target_.link != nullptr ? target_.link->problem() : error())
    return error_of_peer(target_.description(), std::move(problem));
  if (parts_->unsent.value() >= max_in_node / (may_wait ? 2 : 1) ||
      (may_wait &&
       (unsent_.value() >= max_unsent_of_waiting_sender || behind_full_buffer_.value() > 0)))
    return {errc::overloaded, "as many sends wait for CAF nodes as may: use send_when_ready"};
  result<caf::message> encoded = types_.write_request(message);
  if (!encoded) return std::move(encoded).error();
  if (target_.is_group) encoded = caf::make_message(caf::forward_atom::value, *std::move(encoded));
  return with_actor([this, content = *std::move(encoded), in_node = parts_->unsent.add(),
                     in_client = unsent_.add(), may_wait](const result<caf::actor>& receiver) {
    write(receiver, content, in_node, may_wait);
  });
}

void caf_client::write(const result<caf::actor>& receiver, const caf::message& message,
                       const std::shared_ptr<const void>& counted, bool has_waited) const {
  const auto lose = [this](error reason) {
    losses()->count(error_of_peer(target_.description(), std::move(reason)));
  };
  if (!receiver) return lose(receiver.error());
  auto& actor = *caf::actor_cast<caf::abstract_actor*>(*receiver);
  connection* const route = parts_->basp->connections().route_to(actor.node());
  // A waiting sender learns only from this message that others have filled the buffer.
  if (route != nullptr && route->wr_buf().size() >= max_buffer_bytes * (has_waited ? 2 : 1))
    return lose({errc::overloaded, "256 MiB wait for its connection: use send_when_ready"});
  if (actor.getf(caf::abstract_actor::is_terminated_flag) ||
      !parts_->basp->send(actor, nullptr, caf::make_message_id(), message))
    return lose(end_of_actor(*parts_->basp, actor.node(), {}));
  if (route == nullptr || route->wr_buf().size() < full_buffer_bytes) return;
  route->stream().keep_until_written(counted);
  route->stream().keep_until_written(behind_full_buffer_.add());
}

error caf_client::try_send(detail::outgoing_request& request,
                           std::move_only_function<void(detail::any_result)>& done) {
  if (const auto permit = request.id ? host().enter_nested() : host().enter(); !permit)
    return permit.error();
  if (error problem = detail::check_attributes(request.attributes)) return problem;
  if (target_.is_group) return {errc::bad_input, "a group gives no response: send to it"};
  if (parts_->open_calls.value() >= max_in_node)
    return {errc::overloaded, "a node has at most 250,000 open calls to CAF actors"};
  result<caf::message> encoded = types_.write_request(request.content);
  if (!encoded) return std::move(encoded).error();

  const auto call = std::make_shared<open_call>();
  call->done = std::move(done);
  call->index = types_.index_of(request.content);
  call->counted = parts_->open_calls.add();
  const bool is_posted = parts_->basp->post(
      std::bind_front(&caf_client::begin_call, self(), call, *std::move(encoded), request.deadline,
                      detail::or_defaults(request.attributes).cancel));
  if (is_posted) return {};
  done = std::move(call->done);
  return stopping();
}

void caf_client::begin_call(const std::shared_ptr<open_call>& call, const caf::message& request,
                            time_point deadline, const std::stop_token& cancel) {
  outgoing_calls& calls = parts_->calls;
  const auto on_response = [client = self(), call](result<caf::message> response) {
    call->on_cancel.reset();
    // The callback may stop the node, which waits for the I/O thread.
    detail::run_on_pool(client->parts_->basp->system(),
                        std::bind_front(&caf_client::end_call, client, call, std::move(response)));
  };
  const std::uint64_t key = calls.open(target_.description(), deadline, on_response);
  if (cancel.stop_possible()) {
    call->on_cancel.emplace(cancel, [basp = parts_->basp, &calls, key] {
      basp->post([&calls, key] { calls.fail(key, {errc::cancelled, "the call was cancelled"}); });
    });
  }
  parts_->use(target_,
              [&calls, key, request](const auto& found) { calls.send(key, found, request); });
}

void caf_client::end_call(const std::shared_ptr<open_call>& call,
                          const result<caf::message>& response) const {
  detail::any_result value =
      response ? types_.read_response(call->index, *response) : response.error();
  if (response && !value) value = error_of_peer(target_.description(), value.error());
  detail::deliver_response(std::move(call->done), std::move(value), parts_->log);
}

error caf_client::watch_key(const std::shared_ptr<detail::service_client>& watcher,
                            const detail::any_value& notice) {
  if (detail::is_output_held()) return detail::hold_watch(*this, watcher, notice);
  caf_watch watch{.name = target_.name};
  if (const std::shared_ptr<detail::entity_cell> cell = resident_key(*watcher)) {
    auto stand_in = detail::watch_stand_in(*cell, watched_service, target_.name, notice);
    if (!stand_in) return std::move(stand_in).error();
    watch.stand_in = *std::move(stand_in);
  } else if (parts_->open_watches.value() >= max_in_node) {
    return {errc::overloaded, "services and keys of a cluster watch at most 250,000 CAF actors"};
  } else {
    watch = {.name = target_.name,
             .watcher = watcher,
             .notice = notice,
             .counted = parts_->open_watches.add()};
  }
  return with_actor([this, watch = std::move(watch)](const result<caf::actor>& watched) {
    parts_->watches.add(watched, watch);
  });
}

void caf_client::unwatch_key(const std::shared_ptr<detail::service_client>& watcher) {
  if (detail::is_output_held()) return detail::hold_unwatch(*this, watcher);
  if (const std::shared_ptr<detail::entity_cell> cell = resident_key(*watcher))
    return detail::unwatch_stand_ins(*cell, watched_service, target_.name);
  std::ignore = with_actor([this, watcher](const result<caf::actor>& watched) {
    parts_->watches.remove(watched, target_.name, *watcher);
  });  // A node that has stopped has no watches.
}

}  // namespace troupe::bridge
