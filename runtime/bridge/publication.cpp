#include "runtime/bridge/publication.hpp"

#include "runtime/service/calls/dispatcher.hpp"
#include "runtime/service/calls/service_client.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::bridge {
namespace {

// A send whose response is wanted is a call, and calls have less room than sends.
constexpr std::size_t max_open_sends_of_key = 64;

std::shared_ptr<detail::lost_messages> losses_of(const detail::service_client& client) {
  const auto* const hosted = dynamic_cast<const detail::hosted_client*>(&client);
  return hosted == nullptr ? nullptr : hosted->losses();
}

template <class... Integer>
std::optional<std::string> key_in(const caf::message& content) {
  if (content.empty()) return std::nullopt;
  if (content.match_element<std::string>(0)) return content.get_as<std::string>(0);
  std::optional<std::string> out;
  ((content.match_element<Integer>(0) ? out = std::to_string(content.get_as<Integer>(0)) : out),
   ...);
  return out;
}

}  // namespace

class publication::waiting_message final : public held_message {
 public:
  waiting_message(std::shared_ptr<publication> owner, message waiting, std::size_t size)
      : held_message(size), owner_(std::move(owner)), message_(std::move(waiting)) {}

  bool try_deliver() override { return owner_->deliver(message_, detail::send_mode::if_room); }
  // A request is passed on whether there is room or not.
  [[nodiscard]] bool is_receiver_stalled() const override {
    return owner_->is_stalled_ || (message_.waiting && message_.waiting->id.is_request());
  }
  void force() override { std::ignore = owner_->deliver(message_, detail::send_mode::plain); }
  void drop() override {
    const error reason{
        errc::overloaded,
        "the receiver has had no room for a minute, or as many messages of CAF actors wait as may"};
    if (!message_.waiting) return owner_->count_loss(reason);
    owner_->respond(*std::move(message_.waiting), reason);
  }

 private:
  const std::shared_ptr<publication> owner_;
  message message_;
};

std::shared_ptr<publication> publication::make(std::shared_ptr<basp_system> basp, inbox& waiting,
                                               detail::caf_target target, const rules& its_rules) {
  target.types->require_types(basp->system());
  auto out = std::make_shared<publication>(std::move(basp), waiting, std::move(target), its_rules);
  out->address_ = out->basp_->make_address(std::bind_front(&publication::receive, out));
  return out;
}

publication::publication(std::shared_ptr<basp_system> basp, inbox& waiting,
                         detail::caf_target target, const rules& its_rules)
    : basp_(std::move(basp)),
      inbox_(waiting),
      target_(std::move(target)),
      rules_(its_rules),
      losses_(losses_of(*target_.client)) {
  if (rules_.paces_sends &&
      dynamic_cast<detail::routed_service_client*>(target_.client.get()) != nullptr)
    window_.emplace();
}

void publication::receive(caf::mailbox_element& element) {
  if (element.content().match_elements<caf::exit_msg>()) {
    if (!address_) return;
    return static_cast<caf::monitorable_actor*>(address_->get())
        ->unlink_from(element.content().get_as<caf::exit_msg>(0).source);
  }
  result<message> next = read(element);
  if (!next) return respond({element.sender, element.mid, {}}, next.error());
  const held_messages::path way = inbox_.path_to(this, next->receiver->key_name());
  if (!inbox_.has(way) && deliver(*next, detail::send_mode::if_room)) return;
  inbox_.hold(way, std::make_unique<waiting_message>(shared_from_this(), *std::move(next),
                                                     basp_->connections().current_frame().bytes));
}

result<publication::message> publication::read(caf::mailbox_element& element) const {
  if (is_closed_) return error{errc::stopping, "the bridge is stopping"};
  caf::message content = element.move_content_to_message();
  message out{target_.client, nullptr, {}, std::nullopt};
  if (element.mid.is_request())
    out.deadline = detail::deadline_after(target_.client->now(), rules_.deadline);
  if (target_.takes_key) {
    auto key = key_in<std::int16_t, std::int32_t, std::int64_t, std::uint16_t, std::uint32_t,
                      std::uint64_t>(content);
    if (!key) {
      return error{errc::bad_input,
                   "the service is keyed: begin the message with a std::string or an integer"};
    }
    out.receiver = target_.client->client_of_key(std::move(key));
    if (!out.receiver) return error{errc::bad_input, "the service has no keys"};
    content = content.drop(1);
  }
  result<detail::caf_request> request = target_.types->read_request(content);
  if (!request) return std::move(request).error();
  out.content = std::move(request->content);
  const bool has_reader = element.sender || !element.stages.empty();
  if (element.mid.is_request() || (has_reader && request->has_response && rules_.responds_to_sends))
    out.waiting = {std::move(element.sender), element.mid, std::move(element.stages)};
  return out;
}

bool publication::deliver(message& next, detail::send_mode mode) {
  const bool may_wait = mode == detail::send_mode::if_room;
  if (!next.waiting && losses_ && !window_) {  // The receiver counts all other errors.
    const error problem =
        next.receiver->post(detail::any_value(next.content), target_.attributes, mode);
    return !may_wait || problem.code != errc::overloaded;
  }
  if (!next.waiting || !next.waiting->id.is_request()) return send_as_call(next, may_wait);
  call(next, {.content = std::move(next.content),
              .deadline = next.deadline,
              .attributes = target_.attributes});
  return true;
}

// A send whose handler keeps its reply may wait for later ones, so it takes no room from them.
bool publication::has_room_for_send(detail::service_client& receiver) {
  const auto* const hosted = dynamic_cast<detail::hosted_client*>(&receiver);
  if (hosted != nullptr && !hosted->has_room_for_sender()) return false;
  const auto found = open_sends_.find(receiver.key_name());
  const std::size_t open = found == open_sends_.end() ? 0 : found->second;
  if (window_) {
    const auto& service = static_cast<detail::routed_service_client&>(receiver);
    const auto& workers = service.parts().calls;
    const std::size_t max_open = window_->size(service.now()) + (workers ? workers->capacity() : 0);
    return open < max_open || open < max_open + service.suspended_requests();
  }
  if (open < max_open_sends_of_key) return true;
  const std::shared_ptr<detail::entity_cell> key = receiver.key_in_memory();
  if (!key || key->keys().setup().saves()) return false;
  const std::lock_guard hold(key->lock);
  return key->mailbox.waiting() < max_open_sends_of_key;
}

bool publication::send_as_call(message& next, bool may_wait) {
  if (may_wait && !has_room_for_send(*next.receiver)) return false;
  const auto* const hosted = dynamic_cast<detail::hosted_client*>(next.receiver.get());
  detail::outgoing_request request{
      .content = next.content,
      .deadline = detail::deadline_after(next.receiver->now(), rules_.deadline),
      .attributes = target_.attributes};
  if (hosted != nullptr)
    request = hosted->request_for_send(std::move(request.content), target_.attributes);
  waiting_send_ = may_wait ? last_key_ + 1 : 0;
  call(next, std::move(request));
  if (may_wait && std::exchange(waiting_send_, 0) == 0) {
    open_.erase(last_key_);
    return false;
  }
  ++open_sends_[open_.at(last_key_).key = next.receiver->key_name()];
  return true;
}

// The loss of a send is counted where it ends, since the I/O thread may be gone by then.
void publication::call(const message& next, detail::outgoing_request request) {
  const std::uint64_t key = ++last_key_;
  const bool is_send =
      !open_.emplace(key, next.waiting.value_or(sender())).first->second.id.is_request();
  const auto on_response = [self = shared_from_this(), key, is_send,
                            is_wanted =
                                next.waiting.has_value()](const detail::any_result& response) {
    if (!response && response.error().code == errc::overloaded && self->basp_->is_io_thread() &&
        self->waiting_send_ == key) {
      self->waiting_send_ = 0;
      return;
    }
    result<caf::message> encoded =
        response ? result<caf::message>(caf::message()) : response.error();
    if (response && is_wanted) encoded = self->target_.types->write_response(*response);
    if (!encoded && is_send) self->count_loss(encoded.error());
    self->basp_->post([self, key, encoded = std::move(encoded)] { self->finish(key, encoded); });
  };
  next.receiver->send(std::move(request), on_response);
}

void publication::finish(std::uint64_t key, const result<caf::message>& response) {
  auto entry = open_.extract(key);
  if (!entry) return;
  if (!entry.mapped().id.is_request() && --open_sends_.at(entry.mapped().key) == 0)
    open_sends_.erase(entry.mapped().key);
  if (window_ && !entry.mapped().id.is_request()) {
    is_stalled_ = !response && response.error().code == errc::deadline_exceeded;
    if (!is_stalled_) window_->note_end(target_.client->now());
  }
  if (response || entry.mapped().id.is_request()) respond(std::move(entry.mapped()), response);
  end_if_idle();
}

// An error that a CAF actor has not asked for would end it.
void publication::respond(sender waiting, const result<caf::message>& response) const {
  if (!response && !waiting.id.is_request()) return count_loss(response.error());
  const caf::message content =
      response ? *response : caf::make_message(to_caf_error(response.error()));
  if (response && !waiting.stages.empty()) {
    const caf::strong_actor_ptr next = std::move(waiting.stages.back());
    waiting.stages.pop_back();
    if (next) basp_->send(*next->get(), waiting.handle, waiting.id, content, waiting.stages);
  } else if (waiting.handle && waiting.id.is_request()) {
    basp_->send(*waiting.handle->get(), nullptr, waiting.id.response_id(), content);
  } else if (waiting.handle) {
    basp_->send(*waiting.handle->get(), address_, waiting.id, content);
  }
}

void publication::count_loss(const error& reason) const {
  losses_ ? losses_->count(reason) : basp_->connections().settings().count_loss(reason);
}

void publication::end(caf::error reason) {
  end_reason_ = std::move(reason);
  end_if_idle();
}

void publication::end_if_idle() {
  if (end_reason_ && address_ && open_.empty())
    basp_system::end_address(std::exchange(address_, nullptr), *std::move(end_reason_));
}

void publication::close() {
  is_closed_ = true;
  while (!open_.empty())
    finish(open_.begin()->first, error{errc::stopping, "the bridge is stopping"});
  end(caf::exit_reason::user_shutdown);
}

}  // namespace troupe::bridge
