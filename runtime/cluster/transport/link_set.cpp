#include "runtime/cluster/transport/link_set.hpp"

#include <troupe/support/mix.hpp>

namespace troupe::cluster {
namespace {

// The search for late calls looks at all, so it takes those along that will soon be late.
constexpr duration min_time_between_searches = std::chrono::milliseconds(5);

bool is_greeting(const wire::Frame& frame) { return frame.has_hello() || frame.has_welcome(); }

/// For a frame that its link has not dispatched.
std::optional<link::ending> reason_to_end(link& source, const wire::Frame& frame) {
  if (is_greeting(frame)) return source.verify(frame);
  if ((!frame.has_sends() && !frame.has_outcomes()) || source.peer().empty()) return std::nullopt;
  return link::ending{rejection::malformed, "it breaks the rules of the stream of sends"};
}

std::uint64_t take_count(std::atomic<std::uint64_t>& count) {
  return count.load(std::memory_order_relaxed) == 0 ? 0 : count.exchange(0);
}

class node_of_sends final : public sending_node {
 public:
  explicit node_of_sends(std::shared_ptr<const cluster_hub> hub) : hub_(std::move(hub)) {}

  [[nodiscard]] time_point now() const override { return hub_->now(); }
  void wake_actor() override {
    hub_->post({[counted = hub_->count_post()](cluster_state&) {}});
  }
  void count_losses(const std::string& service, const error& reason, std::size_t count) override {
    hub_->losses_of(service)->count(reason, count);
  }
  void begin_sending() override { hub_->open_calls()->add(); }
  void end_sending() override { hub_->open_calls()->remove(); }

 private:
  std::shared_ptr<const cluster_hub> hub_;
};

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): only if memory runs out
link_set::~link_set() {
  home_->hub->publish_routes(std::make_shared<route_table>());
  for (const auto& [id, open] : links_) open->close();
  for (const auto& [id, open] : links_) std::ignore = open->calls().take_due(time_point::max());
  home_->hub->order()->detach();
}

void link_set::attach(cluster_state& state) {
  state_ = &state;
  home_->hub->order()->attach(std::make_shared<node_of_sends>(home_->hub));
}

std::shared_ptr<link> link_set::find(connection_id id) const {
  const auto found = links_.find(id);
  return found == links_.end() ? nullptr : found->second;
}

void link_set::begin_run() {
  cluster_context& context = state_->context();
  const std::uint64_t sent = take_count(home_->sent_calls);
  const std::uint64_t served = take_count(home_->served_calls);
  context.count(event::call_sent, sent + take_count(home_->further_sent));
  context.count(event::call_served, served + take_count(home_->further_served));
  state_->outgoing().count_first_attempts(sent);
  state_->incoming().count_first_attempts(served);
  if (context.now < next_due()) return;
  home_->next_due = time_point::max();
  for (const auto& [id, open] : links_) adopt_due(*open, context.now + min_time_between_searches);
}

std::uint64_t link_set::hash_of_ways() const {
  std::uint64_t hash = 0;
  for (const auto& [name, peer] : state_->members().table().all()) {
    if (peer.is_reachable()) hash = mix(hash, state_->links().link_to(name).value_or(0));
  }
  return hash;
}

void link_set::end_run() {
  const cluster_context& context = state_->context();
  const std::uint64_t version = state_->members().table().version();
  if (version == published_version_ && context.now < next_review_) return;
  next_review_ = context.now + context.interval / 4;
  const std::uint64_t ways = hash_of_ways();
  const bool has_other_ways = std::exchange(published_ways_, ways) != ways;
  if (std::exchange(published_version_, version) != version || has_other_ways) {
    home_->hub->publish_routes(std::make_shared<route_table>(
        state_->members(), state_->directory(), [this](const std::string& member) {
          const std::optional<connection_id> id = state_->links().link_to(member);
          return id ? find(*id) : nullptr;
        }));
  }
  adopt_from_suspects();
  if (context.now < next_review_of_streams_) return;
  next_review_of_streams_ = context.now + std::chrono::seconds(1);
  home_->streams->review(context.now);
}

// They may get another attempt elsewhere.
void link_set::adopt_from_suspects() {
  for (const auto& [name, peer] : state_->members().table().all()) {
    const auto id = peer.is_reachable() ? std::nullopt : state_->links().link_to(name);
    if (id) adopt_due(*links_.at(*id), time_point::max());
  }
}

void link_set::adopt(link_calls::open_call open) {
  if (open.payload) open.call->request.call.set_payload(*open.payload);
  state_->outgoing().adopt(open.call->take_for(home_->actor), open.attempt);
}

void link_set::adopt(connection_id id, std::uint64_t call_id) {
  const std::shared_ptr<link> source = find(id);
  if (auto open = source ? source->calls().take(call_id) : std::nullopt) adopt(*std::move(open));
}

void link_set::adopt_due(link& source, time_point last_deadline) {
  for (link_calls::open_call& open : source.calls().take_due(last_deadline)) adopt(std::move(open));
}

// Each frame may end the connection, or change which keys are admitted.
void link_set::read(connection_id id) {
  const std::shared_ptr<link> source = find(id);
  if (!source) return;
  link::actor_input input = source->take_input();
  link_work work(*home_->hub, state_->context().now);
  for (wire::Frame& frame : input.frames) {
    if (!links_.contains(id)) break;
    if (source->dispatch(frame, work)) continue;
    if (const std::optional<link::ending> objection = reason_to_end(*source, frame)) {
      end(id, *objection);
      break;
    }
    if (frame.has_reply()) adopt(id, frame.reply().id());
    state_->links().received(id, std::move(frame));
    state_->apply_records();
  }
  if (input.end) end(id, *input.end);
  if (source->end_input(input)) home_->post([id](link_set& links) { links.read(id); });
  work.run();
}

void link_set::end(connection_id id, const link::ending& reason) {
  if (!links_.contains(id)) return;
  if (reason.fault) return state_->links().reject(id, {*reason.fault, reason.reason});
  close(id);
  if (reason.is_refused) state_->links().refused(id);
  state_->links().closed(id, reason.reason);
}

void link_set::establish(connection_id id, const wire::Hello& hello) {
  links_.at(id)->establish(hello, mix(state_->members().self().record.node_id(), id));
  next_review_ = {};
}

error link_set::send(connection_id id, const wire::Frame& frame) {
  if (unflushed_.empty() || unflushed_.back() != id) unflushed_.push_back(id);
  link& target = *links_.at(id);
  if (!is_greeting(frame)) return target.send(frame, state_->context().now);
  wire::Frame greeting = frame;
  target.sign(greeting);
  return target.send(greeting, state_->context().now);
}

void link_set::flush() {
  for (const connection_id id : unflushed_) {
    if (const auto found = links_.find(id); found != links_.end()) found->second->flush();
  }
  unflushed_.clear();
}

// `outgoing_calls::link_down` follows.
void link_set::close(connection_id id) {
  const std::shared_ptr<link> ended = std::move(links_.extract(id).mapped());
  ended->close();
  ended->shut_down();
  adopt_due(*ended, time_point::max());
  state_->sends().settle(ended->own_stream());
  next_review_ = {};
}

}  // namespace troupe::cluster
