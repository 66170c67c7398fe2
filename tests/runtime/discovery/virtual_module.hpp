#pragma once

#include <troupe/support/text.hpp>

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/apps/discovery/discovery_module.hpp"
#include "runtime/telemetry/metrics.hpp"
#include "tests/support/virtual_time.hpp"

namespace troupe::detail {

using text_lines = std::vector<std::string>;

/// Keeps each line as "warn event key=value ...". It is not thread-safe.
struct log_lines final : log_sink {
  [[nodiscard]] bool wants(log_level) const noexcept override { return true; }
  void write(log_level level, std::string_view event, std::span<const log_field> fields,
             const log_context& context) noexcept override {
    constexpr std::array levels{"trace", "debug", "info", "warn", "error"};
    auto line = concat({levels[static_cast<std::size_t>(level)], " ", event});
    for (const auto& field : fields) line += concat({" ", field.key, "=", field.value});
    if (context.request) line += " request=" + std::to_string(context.request.value);
    lines.push_back(std::move(line));
  }

  text_lines lines;
};

/// Stands in front of one actor of the tree. It records the messages for that actor, and can hold
/// them back.
struct interceptor {
  struct envelope {
    caf::strong_actor_ptr sender;
    caf::message_id id;
    caf::message content;
  };

  void receive(envelope message) {
    seen.push_back(message.content);
    held.push_back(std::move(message));
    if (!holds) pass_on();
  }

  /// Gives the actor all messages that were held back.
  void pass_on() {
    for (auto& message : std::exchange(held, {}))
      target->enqueue(message.sender, message.id, message.content, nullptr);
  }

  /// Responds to the oldest request that is held back, in place of the actor.
  template <class Response>
  void respond(Response response) {
    const auto request = held.at(0);
    held.pop_front();
    request.sender->enqueue(nullptr, request.id.response_id(),
                            caf::make_message(std::move(response)), nullptr);
  }

  template <class Message>
  [[nodiscard]] std::vector<Message> all() const {
    std::vector<Message> out;
    for (const auto& content : seen) {
      if (content.match_elements<Message>()) out.push_back(content.get_as<Message>(0));
    }
    return out;
  }

  bool holds = false;
  caf::actor target;
  std::deque<envelope> held;
  std::vector<caf::message> seen;
};

/// The calls that have reached the connection to the shared store.
struct store_calls {
  std::function<void(store_reply)> reply;
  std::vector<store_io::command>
      commands;  // Without forgets, the number of a call is its index plus one.
  int drops = 0;
  std::uint64_t last_call = 0;
};

class recording_store final : public store_io {
 public:
  explicit recording_store(std::shared_ptr<store_calls> calls) : calls_(std::move(calls)) {}

  void start(std::function<void(store_reply)> on_reply) override {
    calls_->reply = std::move(on_reply);
    calls_->reply({.type = store_reply::kind::up});
  }
  void submit(std::uint64_t call, command request) override {
    calls_->last_call = call;
    calls_->commands.push_back(std::move(request));
  }
  void drop() override { ++calls_->drops; }
  void stop() override {}

 private:
  std::shared_ptr<store_calls> calls_;
};

/// The discovery module with all its actors, in virtual time. The fixture plays the node. Its stages
/// succeed at once. A test changes `settings` and `parts`, and then calls `start`.
class virtual_module : public test::virtual_time {
 protected:
  using outcomes = std::shared_ptr<std::vector<discovery_outcome>>;
  static constexpr std::uint64_t model_version = 77;

  virtual_module() {
    scheduler().clock().current_time = time_point{} + std::chrono::hours(24);
    worker::stage_table stages;
    stages.fill([this](const worker::stage_input&, findings& found, bool&) {
      scheduler().clock().current_time += stage_cost;
      ++stage_runs;
      fill(found.stats, found.grammar, found.parse, found.protocol, found.validity);
      return error{};
    });
    parts.stages = std::make_shared<const worker::stage_table>(std::move(stages));
    parts.model_version = model_version;
  }

  ~virtual_module() override {
    if (root_) caf::anon_send(root_, supervision::stop_atom::value);
    settle();
    if (module) module->release();
    for (auto& [path, interceptor] : interceptors_) *interceptor = {};
  }

  /// Starts the actors, but leaves the node in its starting phase.
  void start_tree() {
    module = std::make_unique<discovery_module>(
        module_context{{settings, metrics, logger(log)}, node}, parts);
    auto children = module->children();
    supervisor_plan plan{{}, std::move(children.monitors), {}};
    for (auto& branch : children.branches) plan.children.push_back(std::move(branch));
    root_ = supervision::spawn_root(
        system(), std::move(plan),
        {.decorate = std::bind_front(&virtual_module::decorate, this), .single_threaded = true});
    request_now<caf::ok_atom>(root_, supervision::start_atom::value);
  }
  void start() {
    start_tree();
    EXPECT_TRUE(node.phase.finish_start());
  }

  void use_store() {
    parts.connect_store = [calls = store] { return std::make_unique<recording_store>(calls); };
  }
  /// Each batch that the warmer asks for adds its callback to `warm_reads`.
  void use_warm_source() {
    settings.cache.warm_from = "peer";
    parts.warm_from = [this](auto deliver) { warm_reads.push_back(std::move(deliver)); };
  }

  /// This must be called before `start`.
  interceptor& intercept(const std::string& path) {
    return *(interceptors_[path] = std::make_shared<interceptor>());
  }

  template <class Handle>
  [[nodiscard]] Handle actor_at(const std::string& path) const {
    return caf::actor_cast<Handle>(actors_.at(path));
  }
  template <class Message>
  void send(const std::string& path, Message message) {
    caf::anon_send(actors_.at(path), std::move(message));
    settle();
  }
  template <class Response, class Message>
  test::reply_ptr<Response> ask(const std::string& path, Message message) {
    return request_now<Response>(actors_.at(path), std::move(message));
  }
  /// Returns the paths of the actors that are started as a consequence.
  text_lines kill(const std::string& path) {
    started.clear();
    caf::anon_send_exit(actors_.at(path), caf::exit_reason::kill);
    settle();
    return started;
  }

  /// Requests with different seeds have different keys in the caches.
  [[nodiscard]] static discovery_request request_with(std::uint64_t seed,
                                                      duration budget = std::chrono::seconds(10)) {
    discovery_request request;
    request.input = std::make_shared<traffic_group>();
    request.budget = budget;
    request.seed = seed;
    return request;
  }
  outcomes discover(discovery_request request) {
    auto out = std::make_shared<std::vector<discovery_outcome>>();
    module->discover(std::move(request),
                     [out](discovery_outcome outcome) { out->push_back(std::move(outcome)); });
    settle();
    return out;
  }
  outcomes discover(std::uint64_t seed) { return discover(request_with(seed)); }

  /// Returns "open", "whole", "partial", "cached", or the code and the text of the error.
  [[nodiscard]] static std::string summary(const outcomes& call) {
    if (call->size() != 1) return call->empty() ? "open" : "answered more than once";
    const auto& outcome = call->front();
    if (!outcome) return concat({to_string(outcome.error().code), ": ", outcome.error().text});
    return (*outcome)->from_cache ? "cached" : (*outcome)->partial ? "partial" : "whole";
  }

  /// Returns the value of a sample, such as `name{label="value"}`, or -1 if there is none.
  [[nodiscard]] double metric(const std::string& sample) const {
    const auto page = metrics->text();
    const auto position = page.find("\n" + sample + " ");
    return position == std::string::npos ? -1
                                         : std::stod(page.substr(position + sample.size() + 2));
  }
  [[nodiscard]] text_lines take_log() { return std::exchange(log->lines, {}); }

  /// A thread that waits lets virtual time pass.
  struct waiting_clock final : thread_clock {
    explicit waiting_clock(virtual_module& test) : fixture(test) {}

    [[nodiscard]] time_point now() const override { return fixture.now() + (ahead += step); }
    [[nodiscard]] time_point prepare_wait(const std::function<bool()>& is_done,
                                          time_point until) const override {
      fixture.settle();
      while (!is_done() && fixture.now() < until)
        fixture.advance(std::min<duration>(until - fixture.now(), std::chrono::milliseconds(1)));
      return {};
    }

    virtual_module& fixture;
    duration step{0};  // Each reading is this much further ahead of the clock of the actors.
    mutable duration ahead{0};
  };

  struct fake_node final : running_actors {
    fake_node(caf::actor_system& actor_system, std::shared_ptr<const thread_clock> node_clock)
        : actors(actor_system), time(std::move(node_clock)) {}

    [[nodiscard]] const node_lifecycle& lifecycle() const noexcept override { return phase; }
    [[nodiscard]] caf::actor_system& system() const noexcept override { return actors; }
    [[nodiscard]] const std::shared_ptr<const thread_clock>& clock() const noexcept override {
      return time;
    }
    [[nodiscard]] bool is_running() const noexcept override { return phase.live(); }

    caf::actor_system& actors;
    std::shared_ptr<const thread_clock> time;
    node_lifecycle phase;
  };

  options settings;
  node_parts parts;
  duration stage_cost{0};
  int stage_runs = 0;
  text_lines started;  // the paths of the actors, in the order of their starts
  std::shared_ptr<store_calls> store = std::make_shared<store_calls>();
  std::vector<std::function<void(warm_batch)>> warm_reads;
  std::shared_ptr<log_lines> log = std::make_shared<log_lines>();
  std::shared_ptr<telemetry::metrics> metrics = std::make_shared<telemetry::metrics>();
  std::shared_ptr<waiting_clock> clock = std::make_shared<waiting_clock>(*this);
  fake_node node{system(), clock};
  std::unique_ptr<discovery_module> module;

 private:
  template <class... Findings>
  static void fill(std::shared_ptr<const Findings>&... found) {
    ((found = std::make_shared<const Findings>()), ...);
  }

  caf::actor decorate(const std::string& path, const caf::actor& spawned) {
    started.push_back(path);
    actors_[path] = owned(spawned);
    if (!interceptors_.contains(path)) return spawned;
    const auto interceptor = interceptors_.at(path);
    interceptor->target = spawned;
    return owned(system().spawn([interceptor](caf::event_based_actor* self) -> caf::behavior {
      self->set_default_handler(
          [interceptor](caf::scheduled_actor* receiver,
                        caf::message_view& view) -> caf::result<caf::message> {
            const auto& element = *receiver->current_mailbox_element();
            interceptor->receive({element.sender, element.mid, view.move_content_to_message()});
            return caf::delegated<caf::message>{};
          });
      return {[](caf::ok_atom) {}};  // An actor without any handler would end.
    }));
  }

  supervision::supervisor root_;
  std::map<std::string, caf::actor> actors_;
  std::map<std::string, std::shared_ptr<interceptor>> interceptors_;
};

}  // namespace troupe::detail
