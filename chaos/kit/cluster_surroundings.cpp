#include "chaos/kit/cluster_surroundings.hpp"

#include <troupe/module/child_spec.hpp>
#include <troupe/support/mix.hpp>

#include <algorithm>
#include <utility>

namespace troupe::chaos {

class cluster_surroundings::node_links final : public detail::simulated_links,
                                               private socket_owner {
 public:
  node_links(cluster_surroundings& owner, std::uint32_t node, std::string name)
      : owner_(owner), node_(node), name_(std::move(name)) {}

  [[nodiscard]] std::string name() const override { return name_; }
  [[nodiscard]] std::string address() const override {
    return simulated_network::address_of(node_);
  }
  [[nodiscard]] std::vector<std::string> seeds() const override { return owner_.addresses_; }
  void listen(listener events) override {
    events_ = std::move(events);
    owner_.network_.attach(node_, *this);
  }
  void shut_down() override {
    owner_.network_.detach(node_);
    events_ = {};
  }
  [[nodiscard]] std::uint64_t connect(const std::string& target) override {
    return owner_.network_.connect(node_, target);
  }
  void send(std::uint64_t socket, std::string_view bytes) override {
    owner_.network_.send(socket, bytes);
  }
  void close(std::uint64_t socket) override { owner_.network_.close(socket); }

 private:
  void accepted(std::uint64_t socket, const std::string& peer) override {
    events_.accepted(socket, peer);
  }
  void received(std::uint64_t socket, std::string bytes) override {
    events_.received(socket, std::move(bytes));
  }
  void closed(std::uint64_t socket) override { events_.closed(socket); }

  cluster_surroundings& owner_;
  const std::uint32_t node_;
  const std::string name_;
  listener events_;
};

class cluster_surroundings::node_store final : public detail::simulated_store {
 public:
  node_store(const cluster_surroundings& owner, std::uint32_t node, duration timeout,
             std::function<void(duration)> spend, std::function<bool()> is_cut_off)
      : owner_(owner.alive_),
        node_(node),
        timeout_(timeout),
        spend_(std::move(spend)),
        is_cut_off_(std::move(is_cut_off)) {}

  [[nodiscard]] time_point now() const override { return wall_time_of(0); }
  [[nodiscard]] time_point host_time() const override { return wall_time_of(node_); }
  [[nodiscard]] std::uint64_t generation() const override {
    const std::size_t failovers = *owner_ == nullptr ? 0 : (*owner_)->lost_periods_.size();
    return failovers == 0 ? 1 : mix(failovers) | 1U;
  }
  void allow_failover(void (*copy)(const std::string&, const std::string&)) override {
    if (*owner_ != nullptr) (*owner_)->copy_database_ = copy;
  }

  // Half of the calls that fail have taken effect.
  [[nodiscard]] error use(const std::function<void()>& call) override {
    if (*owner_ == nullptr) return {errc::unavailable, "the simulation has ended"};
    if (is_cut_off_()) return {errc::unavailable, "the node has crashed"};
    cluster_surroundings& owner = **owner_;
    const duration time =
        owner.world_.faults().delay_of(dependency::store, node_).value_or(timeout_);
    spend_(std::min(time, timeout_));
    if (time < timeout_ || owner.random_.chance(0.5)) call();
    if (time < timeout_) return {};
    return {errc::unavailable, "the simulated store did not respond within store.timeout"};
  }

 private:
  [[nodiscard]] time_point wall_time_of(std::uint32_t node) const {
    return *owner_ == nullptr ? time_point{} : (*owner_)->now() + (*owner_)->clock_errors_[node];
  }

  const std::shared_ptr<cluster_surroundings*> owner_;
  const std::uint32_t node_;
  const duration timeout_;
  const std::function<void(duration)> spend_;
  const std::function<bool()> is_cut_off_;
};

cluster_surroundings::cluster_surroundings(simulation& clock, faulty_world& world,
                                           std::uint64_t seed)
    : clock_(clock),
      world_(world),
      random_(supervision::seed_for(seed, "surroundings")),
      network_(*this, random_()) {
  network_.transit = std::bind_front(&cluster_surroundings::transit, this);
}

std::shared_ptr<detail::simulated_links> cluster_surroundings::links_of(std::uint32_t node,
                                                                        const std::string& name) {
  addresses_.push_back(simulated_network::address_of(node));
  return std::make_shared<node_links>(*this, node, name);
}

std::shared_ptr<detail::simulated_store> cluster_surroundings::store_of(
    std::uint32_t node, duration timeout, std::function<void(duration)> spend,
    std::function<bool()> is_cut_off) {
  return std::make_shared<node_store>(*this, node, timeout, std::move(spend),
                                      std::move(is_cut_off));
}

std::string cluster_surroundings::shared_file() {
  if (!folder_) folder_.emplace();
  return folder_->path + "/store.sqlite";
}

bool cluster_surroundings::detach_standby() {
  if (!has_members() || copy_database_ == nullptr) return false;
  copy_database_(shared_file(), shared_file() + ".standby");
  detached_since_ = now();
  return true;
}

void cluster_surroundings::promote_standby() {
  const std::optional<time_point> since = std::exchange(detached_since_, std::nullopt);
  if (!since) return;
  copy_database_(shared_file() + ".standby", shared_file());
  lost_periods_.emplace_back(*since, now());
}

bool cluster_surroundings::step_wall_clock(std::uint32_t node, duration by) {
  if (has_members()) clock_errors_[node] += by;
  return has_members();
}

void cluster_surroundings::serve(const std::string& url, simulated_server server) {
  servers_[url.substr(0, url.find_last_not_of('/') + 1)] = std::move(server);
}

simulated_response cluster_surroundings::answer(std::uint32_t node, http_request request,
                                                rng& random) const {
  for (const auto& [url, server] : servers_) {
    if (request.path != url && !request.path.starts_with(url + '/')) continue;
    request.path.erase(0, url.size());
    const std::optional<duration> delay = world_.faults().delay_of(dependency::server, node);
    if (!delay) return {error{errc::unavailable, "the server is frozen"}, std::chrono::years(1)};
    simulated_response response = server(request, random);
    response.delay += *delay;
    return response;
  }
  return {
      error{errc::unavailable, "nobody answers there in this simulation; see simulation::serve"}};
}

std::optional<duration> cluster_surroundings::transit(std::size_t from, std::size_t to) {
  if (!world_.faults().any_on()) return duration{0};
  return world_.faults().transit(
      link_target(static_cast<std::uint32_t>(from), static_cast<std::uint32_t>(to)));
}

}  // namespace troupe::chaos
