#include "runtime/bridge/connection_table.hpp"

#include <troupe/support/text.hpp>

#include <stdexcept>

namespace troupe::bridge {
namespace {

std::shared_ptr<SSL_CTX> make_tls_context(const bridge_options& options, std::string_view owner) {
  if (options.certificate_file.empty() && options.key_file.empty() && options.ca_file.empty()) {
    return nullptr;
  }
  const auto named = [owner](std::string_view option, const std::string& path) {
    return net::tls_file{path, concat({owner, option, " '", path, "'"})};
  };
  const auto context =
      net::make_tls_context({.certificate = named("certificate_file", options.certificate_file),
                             .key = named("key_file", options.key_file),
                             .authorities = named("ca_file", options.ca_file)});
  if (!context) {
    throw std::invalid_argument(
        concat({context.error().text, ": TLS needs a certificate, its key and a CA"}));
  }
  // caf_openssl closes without a notice. BASP has frames, so it sees a message that was cut off.
  SSL_CTX_set_options(context->get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
  return *context;
}

// The I/O thread of a plain node responds to a monitor of an unknown actor, however busy its actors are.
void send_probe(connection& open, const caf::node_id& peer) {
  open.broker().instance.write_monitor_message(&open.stream().backend(), open.wr_buf(), peer,
                                               std::numeric_limits<caf::actor_id>::max());
  open.flush();
}

}  // namespace

connection_settings::connection_settings(const bridge_options& options, std::string_view owner)
    : tls(make_tls_context(options, owner)),
      timeout(options.timeout),
      message_limit_bytes(options.message_limit_bytes) {}

std::uint64_t connection_table::add(connection& added) {
  entries_[++last_id_].open = &added;
  size_.set(entries_.size());
  return last_id_;
}

void connection_table::remove(std::uint64_t id) {
  entries_.erase(id);
  size_.set(entries_.size());
}

std::vector<caf::intrusive_ptr<connection>> connection_table::all() const {
  std::vector<caf::intrusive_ptr<connection>> out;
  out.reserve(entries_.size());
  for (const auto& [id, each] : entries_) out.emplace_back(each.open);
  return out;
}

connection* connection_table::route_to(const caf::node_id& node) const {
  if (entries_.empty()) return nullptr;
  caf::io::basp_broker& broker = entries_.begin()->second.open->broker();
  const auto route = broker.instance.tbl().lookup(node);
  for (const auto& [id, each] : entries_) {
    if (route && each.open->hdl() == route->hdl) return each.open;
  }
  return nullptr;
}

void connection_table::pause_if(const std::function<bool(std::uint64_t id)>& must_pause) {
  for (const auto& open : all()) {
    if (!open->detached()) open->set_paused(must_pause(open->id()));
  }
  paused_ = static_cast<std::size_t>(std::ranges::count_if(
      entries_, [](const auto& numbered) { return numbered.second.open->is_paused(); }));
}

bool connection_table::end_writing() {
  bool has_progress = false;
  for (const auto& [id, each] : entries_) {
    each.open->stream().graceful_shutdown();
    has_progress |= each.open->stream().take_progress();
  }
  return has_progress;
}

void connection_table::close_all() {
  for (const auto& open : all()) {
    if (open->peer()) {
      settings_.log.warn(
          "caf_connection_dropped",
          {{"address", open->remote_address()},
           {"reason", "this node stops, and it has not read all that was sent to it"}});
    }
    caf::io::basp_broker& broker = open->broker();
    broker.connection_cleanup(open->hdl(), caf::sec::none);
    broker.close(open->hdl());
  }
}

// A peer with two connections writes to only one of them.
void connection_table::probe() {
  losses_.clear();
  std::set<caf::node_id> alive;
  for (const auto& [id, each] : entries_) {
    if (each.open->stream().take_sign_of_life() || each.open->is_paused())
      alive.insert(each.open->peer());
  }
  for (auto& [id, each] : entries_) {
    const caf::node_id peer = each.open->peer();
    each.missed_probes = peer && alive.contains(peer) ? 0 : each.missed_probes + 1;
    if (each.missed_probes == probes_in_timeout + 1) {
      drop(*each.open, peer ? "it has not responded for `caf.timeout`: its process hangs, or its "
                              "host cannot be reached"
                            : "it has not made the handshake within `caf.timeout`");
    } else if (each.missed_probes > 0 && peer) {
      send_probe(*each.open, peer);
    }
  }
}

void connection_table::drop(connection& dropped, std::string reason) {
  settings_.log.warn("caf_connection_dropped",
                     {{"address", dropped.remote_address()}, {"reason", reason}});
  if (settings_.probes_peers) losses_[dropped.peer()] = std::move(reason);
  dropped.stream().reject();
}

std::string connection_table::reason_of_loss(const caf::node_id& node) const {
  const auto found = losses_.find(node);
  return found == losses_.end() ? std::string() : found->second;
}

}  // namespace troupe::bridge
