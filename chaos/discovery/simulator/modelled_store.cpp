#include "chaos/discovery/simulator/modelled_store.hpp"

#include <deque>
#include <utility>

namespace troupe::chaos {

namespace {

constexpr duration response_time = std::chrono::microseconds(150);
constexpr const char* store_password = "secret";
// A forget then takes three steps, and ends within a millisecond.
constexpr std::uint64_t store_scan_slots = 1500;

}  // namespace

/// Does in virtual time what the thread and the socket of `make_redis_io` do.
class modelled_store::connection : public std::enable_shared_from_this<connection> {
 public:
  connection(std::shared_ptr<modelled_store> store, std::function<void(store_reply)> on_reply)
      : store_(std::move(store)), on_reply_(std::move(on_reply)) {}

  void tick() {
    client_.tick(now());
    execute_actions();
  }
  void submit(std::uint64_t call, const store_io::command& request) {
    client_.submit(call, request);
    execute_actions();
    if (store_->on_stalled_call_ && !client_.next_due()) store_->on_stalled_call_();
  }
  void drop() {
    client_.drop(now());
    execute_actions();
  }

  /// Plans the replies to all commands that were sent so far.
  void plan_replies() {
    if (commands_.empty() || store_->on_stalled_call_) return;
    call_at(now() + response_time, [last = sent_](connection& self) { self.reply_up_to(last); });
  }

 private:
  [[nodiscard]] time_point now() const { return store_->simulation_.now(); }

  template <class Action>
  void call_at(time_point time, Action action) {
    store_->simulation_.call_at(time, [weak_self = weak_from_this(), action] {
      if (const auto self = weak_self.lock()) action(*self);
    });
  }

  void execute_actions() {
    const auto sent_before = sent_;
    while (auto action = client_.next_action()) {
      if (auto* command = std::get_if<cache::redis_command>(&*action)) {
        commands_.emplace_back(++sent_, std::move(*command));
      } else if (auto* reply = std::get_if<store_reply>(&*action)) {
        on_reply_(std::move(*reply));
      } else {  // The socket is opened or closed.
        commands_.clear();
        is_authenticated_ = false;
      }
    }
    if (sent_ > sent_before) plan_replies();
    const auto due = client_.next_due();
    if (std::exchange(planned_tick_, due) != due && due)
      call_at(*due, [](connection& self) { self.tick(); });
  }

  void reply_up_to(std::uint64_t last) {
    while (!store_->on_stalled_call_ && !commands_.empty() && commands_.front().first <= last) {
      auto reply = store_->execute(commands_.front().second, is_authenticated_);
      commands_.pop_front();
      client_.handle_reply(std::move(reply), now());
      execute_actions();
    }
  }

  std::shared_ptr<modelled_store> store_;
  std::function<void(store_reply)> on_reply_;
  cache::redis_client client_{{.password = store_password}};
  std::deque<std::pair<std::uint64_t, cache::redis_command>>
      commands_;  // numbered, without a reply
  std::uint64_t sent_ = 0;
  std::optional<time_point> planned_tick_;
  bool is_authenticated_ = false;
};

class modelled_store::store_link final : public store_io {
 public:
  explicit store_link(std::shared_ptr<modelled_store> store) : store_(std::move(store)) {}

  void start(std::function<void(store_reply)> on_reply) override {
    connection_ = std::make_shared<connection>(store_, std::move(on_reply));
    store_->connections_.push_back(connection_);
    connection_->tick();
  }
  void submit(std::uint64_t call, command request) override { connection_->submit(call, request); }
  void drop() override { connection_->drop(); }
  void stop() override { connection_.reset(); }

 private:
  std::shared_ptr<modelled_store> store_;
  std::shared_ptr<connection> connection_;
};

modelled_store::modelled_store(simulation& simulation)
    : simulation_(simulation), server_(store_password, store_scan_slots) {}

std::unique_ptr<store_io> modelled_store::link() {
  return std::make_unique<store_link>(shared_from_this());
}

std::vector<std::shared_ptr<modelled_store::connection>> modelled_store::live_connections() {
  std::erase_if(connections_, [](const auto& client) { return client.expired(); });
  return {connections_.begin(), connections_.end()};
}

void modelled_store::stall(std::function<void()> on_call) {
  on_stalled_call_ = std::move(on_call);
  for (const auto& client : live_connections()) client->plan_replies();
}

cache::redis_reply modelled_store::execute(const cache::redis_command& command,
                                           bool& is_authenticated) {
  auto reply = server_.execute(command, is_authenticated, simulation_.now());
  if (transform_ && reply.type == cache::redis_reply::kind::string)
    reply.text = transform_(std::move(reply.text));
  return reply;
}

}  // namespace troupe::chaos
