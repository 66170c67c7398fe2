#include "chaos/cluster/simulated_member.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <utility>

#include "chaos/cluster/simulated_memory.hpp"
#include "runtime/cluster/entities/store_requests.hpp"
#include "runtime/store/migrations.hpp"
#include "runtime/store/sqlite.hpp"

namespace troupe::chaos {
namespace {

using namespace std::chrono_literals;

// The table `history` is for the checker. The product does not know it.
std::unique_ptr<store::sql_connection> open_recorded_store(const event_queue& events) {
  auto connection = store::open_sqlite(":memory:", 1s,
                                       [&events] { return events.now().time_since_epoch() / 1ms; });
  store::upgrade(*connection);
  connection->execute_script("CREATE TABLE history (lease, value, fencing, time_ms)");
  constexpr std::string_view record =
      " ON troupe_values BEGIN INSERT INTO history VALUES (NEW.lease, substr(NEW.value, 1, 40), "
      "NEW.fencing, troupe_now()); END";
  for (const auto* change : {"INSERT", "UPDATE"}) {
    connection->execute_script(
        concat({"CREATE TRIGGER record_", change, " AFTER ", change, record}));
  }
  return connection;
}

class member_log final : public log_sink {
 public:
  member_log(cluster_world& world, std::string name, std::map<std::string, std::uint64_t>& logged)
      : world_(world), name_(std::move(name)), logged_(logged) {}

  [[nodiscard]] bool wants(log_level) const noexcept override { return world_.keeps_log; }
  void write(log_level level, std::string_view event, std::span<const log_field> fields,
             const log_context&) noexcept override {
    ++logged_[std::string(event)];
    // Clocks are wrong on purpose, and of two nodes that dial each other one fails.
    if (level >= log_level::warn && event != "clock_skew" && event != "connect_failed")
      ++world_.warnings;
    world_.write_log(name_, concat({event, " ", join(fields, " ", [](const log_field& field) {
                                      return concat({field.key, "=", field.value});
                                    })}));
  }

 private:
  cluster_world& world_;
  std::string name_;
  std::map<std::string, std::uint64_t>& logged_;
};

cluster_section settings_of(const member_options& options) {
  auto settings = options.settings;
  settings.join = join(options.seeds, ",", simulated_network::address_of);
  return settings;
}

}  // namespace

cluster_world::cluster_world(std::uint64_t seed)
    : random(seed),
      network(events, random()),
      tables({.connect = [this] { return open_recorded_store(events); }}) {}

void cluster_world::write_log(std::string_view source, std::string_view text) {
  const auto seconds = in_milliseconds(events.now() - event_queue().now()) / 1000;
  log.push_back(concat({fixed_number(seconds, 3), " ", source, " ", text}));
}

void cluster_world::require(bool holds, std::string_view rule) {
  if (holds) return;
  write_log("VIOLATED:", rule);
  violations.push_back(log.back());
}

simulated_member::simulated_member(cluster_world& world, std::size_t host,
                                   const member_options& options)
    : world_(world),
      host_(host),
      name_(options.name.empty() ? concat({"node-", std::to_string(host)}) : options.name),
      owner_(concat({name_, "#", std::to_string(world.random())})),
      state_({.settings = settings_of(options),
              .peers = *this,
              .services = *this,
              .store = *this,
              .log = logger(std::make_shared<member_log>(world, name_, logged)),
              .random = rng(world.random()),
              .now = world.events.now(),
              .clock = cluster::wall_clock(options.clock_error),
              .protocol = options.protocol},
             {name_, simulated_network::address_of(host), "simulated"}) {
  std::vector<std::string> seeds;
  std::ranges::transform(options.seeds, std::back_inserter(seeds), simulated_network::address_of);
  state_.links().schedule().set_seeds(seeds);
  state_.recall(options.remembered);
  if (options.shares_store) state_.arbiter().expect_shared_store();
}

void simulated_member::run(event_queue::action work) {
  if (is_paused_) return postponed_.push_back(std::move(work));
  state_.run(world_.events.now(), work);
  const auto due = state_.next_due();
  if (!alarms_.empty() && *alarms_.begin() <= due) return;
  alarms_.insert(due);
  run_after(due - world_.events.now(), [this, due] { alarms_.erase(due); });
}

void simulated_member::run_after(duration delay, event_queue::action work) {
  world_.events.after(delay, [process = weak_from_this(), work = std::move(work)]() mutable {
    if (const auto alive = process.lock()) alive->run(std::move(work));
  });
}

void simulated_member::resume() {
  if (!std::exchange(is_paused_, false)) return;
  resumed_ = world_.events.now();
  for (auto& work : std::exchange(postponed_, {})) run(std::move(work));
}

cluster::connection_id simulated_member::connect(const std::string& address) {
  const std::uint64_t socket = world_.network.connect(host_, address);
  streams_.try_emplace(socket, true, state_.context().settings.message_limit_bytes);
  return socket;
}

error simulated_member::send(cluster::connection_id socket, const cluster::wire::Frame& frame) {
  if (world_.on_frame) world_.on_frame(frame);
  error problem = streams_.at(socket).send(frame, world_.events.now());
  flush(socket);
  return problem;
}

void simulated_member::flush(std::uint64_t socket) {
  if (const std::string bytes = streams_.at(socket).take_output(); !bytes.empty())
    world_.network.send(socket, bytes);
}

void simulated_member::close(cluster::connection_id socket) {
  streams_.erase(socket);
  world_.network.close(socket);
}

void simulated_member::accepted(std::uint64_t socket, const std::string& address) {
  run([this, socket, address] {
    streams_.try_emplace(socket, false, state_.context().settings.message_limit_bytes);
    state_.links().accepted(socket, address);
  });
}

void simulated_member::received(std::uint64_t socket, std::string bytes) {
  run([this, socket, bytes = std::move(bytes)] { read(socket, bytes); });
}

// Each frame may end the connection.
void simulated_member::read(std::uint64_t socket, std::string_view bytes) {
  if (streams_.contains(socket)) streams_.at(socket).receive(bytes, world_.events.now());
  while (streams_.contains(socket)) {
    cluster::wire::Frame frame;
    auto next = streams_.at(socket).next();
    if (next && !*next) return flush(socket);
    if (const error problem =
            next ? cluster::link_stream::parse(**std::move(next), frame) : next.error())
      return state_.links().reject(socket, cluster::objection_to(problem));
    streams_.at(socket).accept(frame);
    state_.links().received(socket, std::move(frame));
  }
}

void simulated_member::closed(std::uint64_t socket) {
  run([this, socket] {
    streams_.erase(socket);
    state_.links().refused(socket);  // Only that ends a connection before its first frame here.
    state_.links().closed(socket, "the connection was closed");
  });
}

void simulated_member::respond_after_cost(event_queue::action respond) {
  ++open_requests_;
  run_after(world_.random.between(max_cost / 2, max_cost), [this, respond = std::move(respond)] {
    --open_requests_;
    respond();
  });
}

void simulated_member::execute(cluster::wire::Call&& call, time_point /*deadline*/,
                               cluster::call_control /*control*/, local_services::callback done) {
  cluster::wire::Reply reply;
  reply.set_payload(name_ + call.payload());
  if (const auto problem = world_.on_execution(host_, call)) reply = cluster::failure(problem);
  respond_after_cost([done = std::move(done), reply] { done(cluster::wire::Reply(reply)); });
}

void simulated_member::run_key(const cluster::wire::Call& call, time_point deadline,
                               cluster::key_state key, cluster::turn_callback done) {
  cluster::wire::Reply reply;
  if (const auto problem = world_.on_execution(host_, call)) {
    reply = cluster::failure(problem);
    key = {};
  } else {
    world_.require(world_.events.now() < deadline, "no request begins on a key after its deadline");
    // The state is the list of the requests that have changed it.
    const auto change = concat({"<", std::to_string(call.request_id()), ">"});
    const auto changes = key.bytes.value_or("");
    world_.require(call.request_id() == 0 || changes.find(change) == std::string::npos,
                   "no request changes a key twice");
    world_.on_change(call,
                     changes.empty() ? 0 : std::stoull(changes.substr(changes.rfind('<') + 1)));
    key.bytes = changes + change;
    reply.set_payload(std::to_string(std::ranges::count(*key.bytes, '>')));
  }
  respond_after_cost([done = std::move(done), reply, key] {
    done(cluster::wire::Reply(reply), {.holds_key = true, .changed = key});
  });
}

std::unique_ptr<cluster::key_memory> simulated_member::memory_of(const std::string& /*service*/) {
  return std::make_unique<simulated_memory>(simulated_memory::dependencies{
      .run = std::bind_front(&simulated_member::run_key, this),
      .context = state_.context(),
      .post = [this](std::function<void()> work) { run_after({}, std::move(work)); }});
}

void simulated_member::set_lease(const std::string& service, std::uint64_t fencing,
                                 time_point valid_until) {
  valid_until_ = valid_until;
  const bool is_new = std::exchange(fencing_, fencing) != fencing;
  if (fencing == 0) return;
  check_lease(service);
  if (is_new) write_as_singleton(service, fencing);
}

void simulated_member::check_lease(const std::string& service) {
  const auto rows = world_.tables.query([&](store::sql_connection& connection) {
    return connection.execute(
        "SELECT 1 FROM troupe_leases WHERE name = $1 AND owner = $2 AND fencing = $3 AND "
        "expires_ms > $4",
        {service, owner_, static_cast<std::int64_t>(fencing_),
         valid_until_.time_since_epoch() / 1ms});
  });
  world_.require(rows && !rows->empty() && world_.events.now() < valid_until_,
                 "a member trusts a lease only for as long as the store has granted it");
}

// The write follows its check much later, as it does in a thread that is paused between the two.
void simulated_member::write_as_singleton(const std::string& service, std::uint64_t fencing) {
  if (fencing != fencing_) return;
  run_after(200ms, [this, service, fencing] {
    execute({.kind = cluster::store_request::action::write_key,
             .lease = service,
             .fencing = fencing,
             .value = owner_},
            [this, service, fencing](const auto&) { write_as_singleton(service, fencing); });
  });
}

// The database executes a request even if its client has ended since. While it is down, half of the
// requests take effect without a response.
void simulated_member::execute(cluster::store_request request, lease_store::callback done) {
  using action = cluster::store_request::action;
  if (request.kind != action::identify && request.kind != action::find_due_keys &&
      request.kind != action::build_indexes && request.kind != action::decide_split)
    ++store_writes;
  world_.events.after(
      world_.random.between(100us, world_.max_store_latency),
      [&world = world_, process = weak_from_this(), owner = owner_, host = host_,
       lease_time = state_.context().settings.lease_time, request = std::move(request),
       done = std::move(done)] {
        const error down{errc::unavailable, "the store is down"};
        const bool is_down = world.is_store_down || world.hosts_without_store.contains(host);
        const bool is_lost = is_down && world.random.chance(0.5);
        auto response =
            is_lost ? down : cluster::execute_in(world.tables, request, owner, lease_time);
        if (is_down) response = down;
        if (const auto alive = process.lock())
          alive->run_after(world.random.between(100us, world.max_store_latency),
                           std::bind_front(done, response));
      });
}

}  // namespace troupe::chaos
