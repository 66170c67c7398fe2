#pragma once

#include "actors/apps/discovery/cache/store_link_actor.hpp"

#include <troupe/module/actor_base.hpp>

#include "tests/actors/apps/discovery/cache/metric_values.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::test {

using namespace std::chrono_literals;
using kind = store_reply::kind;

/// Records what a link requests from the store's I/O. The test sends the replies itself.
struct io_script {
  std::function<void(store_reply)> notify;
  std::vector<std::uint64_t> calls;
  std::vector<store_io::command> commands;
  int drops = 0;
  bool stopped = false;
};

class scripted_io final : public store_io {
 public:
  explicit scripted_io(std::shared_ptr<io_script> script) : script_(std::move(script)) {}
  void start(std::function<void(store_reply)> notify) override {
    script_->notify = std::move(notify);
  }
  void submit(std::uint64_t call, command request) override {
    script_->calls.push_back(call);
    script_->commands.push_back(std::move(request));
  }
  void drop() override { ++script_->drops; }
  void stop() override { script_->stopped = true; }

 private:
  std::shared_ptr<io_script> script_;
};

/// Keeps each log line as "level event key=value".
struct recorded_log final : log_sink {
  [[nodiscard]] bool wants(log_level) const noexcept override { return true; }
  void write(log_level level, std::string_view event, std::span<const log_field> fields,
             const log_context&) noexcept override {
    constexpr std::array levels{"trace ", "debug ", "info ", "warn ", "error "};
    auto& line = lines.emplace_back(levels.at(static_cast<std::size_t>(level))).append(event);
    for (const auto& [key, value] : fields) line.append(" ").append(key).append("=").append(value);
  }

  std::vector<std::string> lines;
};

class store_link_test : public virtual_time {
 protected:
  store_link_test() { start({}); }

  // Starts a link with a connection of its own. The functions below use the latest link.
  void start(cache::store_pipeline::options limits) {
    io_ = std::make_shared<io_script>();
    cache::store_link_state::dependencies deps;
    deps.connect = [script = io_] { return std::make_unique<scripted_io>(script); };
    deps.metrics = std::make_shared<cache::store_metrics>(registry_);
    deps.log = logger(log_);
    deps.value_limit_bytes = 100;
    if (heir_) deps.invalidations = heir_;
    link_ = owned(system().spawn<actor_base<cache::store_link_state>>(limits, deps));
    settle();
  }
  ~store_link_test() override { io_->notify = {}; }

  void notify(store_reply reply) {
    io_->notify(std::move(reply));
    settle();
  }
  reply_ptr<store_value> get() { return request_now<store_value>(link_, store_get{{1, 2}, 3}); }

  void put(std::size_t bytes) {
    caf::anon_send(link_, store_put{.key = {1, 2},
                                    .model_version = 3,
                                    .bytes = std::make_shared<const std::string>(bytes, 'x'),
                                    .ttl = 1s});
    settle();
  }
  void forget(std::optional<std::uint64_t> model_version = 3) {
    caf::anon_send(link_, store_forget{model_version});
    settle();
  }
  void reply_to_last_call(kind type) {
    notify({.call = io_->calls.at(io_->calls.size() - 1), .type = type});
  }
  void disconnect(const std::string& reason) { notify({.type = kind::down, .reason = reason}); }
  breaker_status status() {
    return request_now<breaker_status>(link_, breaker_query{})->value.value();
  }
  metric_values counted_calls() { return nonzero_values(registry_, "troupe_store_calls_total"); }
  double gauge(const std::string& name) { return all_values(registry_).at(name); }
  static error error_of(const reply_ptr<store_value>& response) {
    return to_error(response->error.value_or(caf::error{}));
  }

  prometheus::Registry registry_;
  std::shared_ptr<recorded_log> log_ = std::make_shared<recorded_log>();
  std::shared_ptr<io_script> io_;
  std::shared_ptr<cache::pending_invalidations> heir_;  // null: each link has its own
  cache::store_link_state::handle link_;
};

}  // namespace troupe::test
