#include "runtime/cluster/calls/bundle_server.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <ranges>
#include <span>
#include <utility>
#include <vector>

#include "actors/cluster/calls/send_bundle.hpp"
#include "runtime/cluster/calls/send_run.hpp"
#include "runtime/cluster/transport/link_set.hpp"

namespace troupe::cluster {

class bundle_server::arrived_bundle : public std::enable_shared_from_this<arrived_bundle> {
 public:
  /// Empty if any batch needs the actor.
  [[nodiscard]] static std::vector<sends_in_common> receivers_of(const wire::SendBundle& bundle,
                                                                 link_work& work) {
    const route_table& routes = work.routes();
    if (bundle.target() != routes.self || bundle.sends().receiver() != routes.node_id) return {};
    std::vector<sends_in_common> all;
    for (const wire::Call& call : bundle.commons()) {
      const std::shared_ptr<const local_service>& service = work.offered_service(call.service());
      if (!service || call.remaining_ns() <= 0 || !service->takes_from_link(call)) return {};
      const send_times times =
          incoming_sends::times_of(call, deadline_of(call, work.now), work.now);
      all.emplace_back(service, call, times);
    }
    return all;
  }

  arrived_bundle(bundle_server& server, wire::SendBundle& bundle,
                 std::vector<sends_in_common> commons, time_point now)
      : server_(&server),
        way_(server.link_->shared_from_this()),
        commons_(std::move(commons)),
        arrival_(now) {
    bundle_.Swap(&bundle);
  }

  /// On the thread that reads the link.
  void admit(link_work& work) {
    home().batches->forget(bundle_.sends());
    const int count = batch_count_of(bundle_);
    admitted_.reserve(static_cast<std::size_t>(count));
    for (int index = 0; index < count; ++index) {
      if (const bundled_batch batch = batch_at(bundle_, index); try_admit(batch))
        admitted_.push_back(batch);
    }
    const auto have_one_service = [](const bundled_batch& first, const bundled_batch& second) {
      return first.common == second.common;
    };
    for (const std::span<const bundled_batch> row :
         admitted_ | std::views::chunk_by(have_one_service))
      begin_later(row, work);
  }

 private:
  [[nodiscard]] link_home& home() const { return *server_->home_; }
  [[nodiscard]] const sends_in_common& common_of(const bundled_batch& batch) const {
    return commons_[static_cast<std::size_t>(batch.common)];
  }
  [[nodiscard]] batch_id id_of(const bundled_batch& batch) const {
    return {.sender = bundle_.sends().sender(), .number = batch.id};
  }
  [[nodiscard]] call_slots::slot slot_of(const bundled_batch& batch) const {
    const wire::SendBatch& sends = bundle_.sends();
    const std::size_t start = batch.first == 0 ? 0 : sends.ends(batch.first - 1);
    return {.bytes = sends.ends(batch.end - 1) - start + batch.key.size() +
                     (static_cast<std::size_t>(batch.end - batch.first) * bytes_of_send_ids)};
  }

  [[nodiscard]] bool try_admit(const bundled_batch& batch) {
    const wire::Call& common = bundle_.commons(batch.common);
    ++server_->open_;
    error problem = batch.key.size() > incoming_calls::max_key_bytes
                        ? error{errc::too_large, "a key has at most 512 bytes"}
                        : home().served_slots->acquire(slot_of(batch), common.priority());
    if (!problem && !home().batches->begin_new(id_of(batch), deadline_of(common, arrival_))) {
      home().served_slots->release(slot_of(batch));
      problem =
          call_slots::full_error();  // Nobody waits for this if a later attempt has come first.
    }
    if (!problem) return true;
    const wire::Reply reply = rejected(problem);
    server_->write({.id = batch.id, .tag = batch.tag}, &reply);
    return false;
  }

  // They have one service, and stay behind its earlier calls. To decode a send is code of the program.
  void begin_later(std::span<const bundled_batch> batches, link_work& work) {
    const local_service& service = *common_of(batches.front()).service;
    std::function<void()> begin = [self = shared_from_this(), batches] {
      for (const bundled_batch& batch : batches) self->begin(batch);
    };
    if (can_be_watched(service.offer)) return service.arrivals->run(std::move(begin));
    work.add(std::bind_front(&ordered_jobs::run, service.arrivals, std::move(begin)));
  }

  void begin(const bundled_batch& batch) {
    begin_sends({.common = {shared_from_this(), &common_of(batch)},
                 .columns = &bundle_.sends(),
                 .key = batch.key,
                 .first = batch.first,
                 .end = batch.end},
                [this, &batch](int succeeded, std::optional<wire::Reply> failure) {
                  finish(batch, succeeded, std::move(failure));
                });
  }

  void finish(const bundled_batch& batch, int succeeded, std::optional<wire::Reply> failure) {
    if (const int tried = succeeded + (failure ? 1 : 0); tried > 0) {
      ++home().served_calls;
      if (tried > 1) home().further_served += static_cast<std::uint64_t>(tried - 1);
    }
    const batch_name name{.id = batch.id, .tag = batch.tag};
    const bool is_whole = batch.first + succeeded == batch.end;
    if (is_whole && home().batches->try_succeed(id_of(batch), succeeded))
      return server_->respond(name, nullptr, slot_of(batch));
    if (!failure && !is_whole &&
        (succeeded == 0 || home().hub->host->now() <= common_of(batch).times.last_start))
      return leave_to_actor(batch, succeeded);
    const batch_ledger::answer outcome =
        home().batches->finish(id_of(batch), succeeded, std::move(failure));
    if (outcome.done)
      home().post([outcome](link_set&) { outcome.done(wire::Reply(outcome.reply)); });
    server_->respond(name, &outcome.reply, slot_of(batch));
  }

  // Its next send could not enter the mailbox.
  void leave_to_actor(const bundled_batch& batch, int succeeded) {
    wire::Call call = call_of(bundle_, batch);
    const time_point deadline = deadline_of(call, arrival_);
    send_series rest = incoming_sends::series_of(std::move(call), deadline, arrival_);
    rest.first = succeeded;
    const reply_callback done = [self = shared_from_this(), batch](const wire::Reply& reply) {
      self->server_->respond({.id = batch.id, .tag = batch.tag}, &reply, self->slot_of(batch));
    };
    home().post(
        [rest, done](link_set& links) { links.state().incoming().sends().take_over(rest, done); });
  }

  bundle_server* server_;
  const std::shared_ptr<link> way_;  // It keeps the server and the home.
  const std::vector<sends_in_common> commons_;
  const time_point arrival_;
  wire::SendBundle bundle_;
  std::vector<bundled_batch> admitted_;
};

bool bundle_server::serve(wire::SendBundle& bundle, link_work& work) {
  if (!is_valid(bundle)) return false;
  std::vector<sends_in_common> commons = arrived_bundle::receivers_of(bundle, work);
  if (commons.empty()) return false;
  std::make_shared<arrived_bundle>(*this, bundle, std::move(commons), work.now)->admit(work);
  return true;
}

void bundle_server::serve_by_actor(const wire::SendBundle& bundle, cluster_state& state) {
  home_->batches->forget(bundle.sends());
  for (int index = 0; index < batch_count_of(bundle); ++index) {
    const bundled_batch batch = batch_at(bundle, index);
    ++open_;
    state.incoming().serve(call_of(bundle, batch), {},
                           [this, way = link_->shared_from_this(),
                            name = batch_name{.id = batch.id, .tag = batch.tag}](
                               const wire::Reply& reply) { write(name, &reply); });
  }
}

// If the link has ended, the sender asks the ledger.
void bundle_server::write(batch_name name, const wire::Reply* reply) {
  link_->add_outcome(name.id, name.tag, reply);
  link_->flush_soon(--open_ == 0, 0);
}

void bundle_server::respond(batch_name name, const wire::Reply* reply, call_slots::slot slot) {
  if (home_->hub->posts->value() == 0) {
    write(name, reply);
    return home_->served_slots->release(slot);
  }
  home_->post(
      [this, name, slot, way = link_->shared_from_this(),
       kept = reply != nullptr ? std::make_shared<wire::Reply>(*reply) : nullptr](link_set&) {
        write(name, kept.get());
        home_->served_slots->release(slot);
      });
}

}  // namespace troupe::cluster
