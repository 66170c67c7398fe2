#include "runtime/bridge/connection.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <caf/io/network/doorman_impl.hpp>

#include <fcntl.h>

#include "runtime/bridge/connection_table.hpp"

namespace troupe::bridge {
namespace {

error unreadable(const caf::error& reason) {
  constexpr std::size_t max_name_bytes = 256;
  if (reason != caf::sec::unknown_type || !reason.context().match_elements<std::string>()) {
    return {errc::bad_input,
            "the Troupe node cannot read the message: its types need the same members on both "
            "nodes"};
  }
  return {errc::bad_input,
          concat({"the Troupe node does not know the type '",
                  clean_text(reason.context().get_as<std::string>(0).substr(0, max_name_bytes)),
                  "': register it there with add_message_type, under this name"})};
}

class listener final : public network::doorman_impl {
 public:
  listener(multiplexer& loop, int socket, std::shared_ptr<connection_table> table)
      : doorman_impl(loop, socket), table_(std::move(table)) {}

  bool new_connection() override {
    multiplexer& loop = acceptor_.backend();
    std::optional<net::tls_stream> tls;
    if (table_->settings().tls) tls.emplace(table_->settings().tls, false);
    const auto accepted =
        caf::make_counted<connection>(loop, acceptor_.accepted_socket(), table_, std::move(tls));
    if (detached()) return false;
    parent()->add_scribe(caf::io::scribe_ptr(accepted));
    return doorman::new_connection(&loop, accepted->hdl());
  }

 private:
  const std::shared_ptr<connection_table> table_;
};

}  // namespace

connection::connection(multiplexer& loop, int socket, std::shared_ptr<connection_table> table,
                       std::optional<net::tls_stream> tls)
    : scribe(network::conn_hdl_from_socket(socket)),
      stream_(loop, socket, std::move(tls)),
      table_(std::move(table)) {
  // Plain nodes need not send heartbeats. Ours find a dead host, because it does not acknowledge them.
  if (!table_->settings().probes_peers) stream_.limit_write_time(table_->settings().timeout);
}

// BASP calls this with the size that a header announces.
void connection::configure_read(caf::io::receive_policy::config policy) {
  if (const std::size_t limit = table_->settings().message_limit_bytes; policy.second > limit) {
    return table_->drop(*this, concat({"it has sent a message of ", std::to_string(policy.second),
                                       " bytes, and the limit is ", std::to_string(limit)}));
  }
  stream_.configure_read(policy);
  if (id_ != 0) return;
  id_ = table_->add(*this);
  stream_.start(this);
}

bool connection::consume(caf::execution_unit* unit, const void* bytes, std::size_t size) {
  table_->current_frame() = {this, size};
  const bool goes_on = scribe::consume(unit, bytes, size);
  table_->current_frame() = {};
  has_left_loop_ = is_paused_;
  return goes_on && !is_paused_;
}

error connection::problem_of_message() {
  namespace basp = caf::io::basp;
  const basp::message_type type = broker().ctx.at(hdl()).hdr.operation;
  if (type != basp::message_type::direct_message && type != basp::message_type::routed_message)
    return {};
  caf::binary_deserializer reader(broker().context(), msg().buf);
  caf::node_id node;
  std::vector<caf::strong_actor_ptr> stages;
  caf::message content;
  const caf::error problem = caf::error::eval(
      [&] {
        return type == basp::message_type::routed_message ? reader(node, node) : caf::error();
      },
      [&] { return reader(stages); }, [&] { return content.load(reader); });
  return problem ? unreadable(problem) : error();
}

void connection::set_paused(bool is_paused) {
  is_paused_ = is_paused;
  if (is_paused || !std::exchange(has_left_loop_, false)) return;
  stream_.activate(this);
  // `activate` does nothing if the loop has yet to remove the stream.
  stream_.backend().add(network::operation::read, stream_.fd(), &stream_);
  // The stream may have read ahead. If it left the loop before that has added it, the loop would never release it.
  stream_.backend().post([this, alive = caf::io::scribe_ptr(this)] {
    if (!detached() && !has_left_loop_) stream_.handle_event(network::operation::read);
  });
}

// CAF's I/O thread does not end before all is written.
void connection::graceful_shutdown() {
  if (table_->settings().probes_peers) stream_.limit_write_time(std::chrono::seconds(2));
  stream_.graceful_shutdown();
  detach(&stream_.backend(), false);
}

void connection::detach_from(caf::io::abstract_broker* owner) {
  table_->remove(id_);
  scribe::detach_from(owner);
}

std::string connection::addr() const {
  const auto host = network::remote_addr_of_fd(stream_.fd());
  return host ? *host : std::string();
}

std::uint16_t connection::port() const {
  const auto number = network::remote_port_of_fd(stream_.fd());
  return number ? *number : std::uint16_t{0};
}

caf::io::doorman_ptr make_listener(multiplexer& backend, int socket,
                                   std::shared_ptr<connection_table> table) {
  return caf::make_counted<listener>(backend, socket, std::move(table));
}

result<caf::io::scribe_ptr> make_connection(multiplexer& backend, net::connector& opened,
                                            std::shared_ptr<connection_table> table) {
  const int duplicate = ::fcntl(opened.descriptor(), F_DUPFD_CLOEXEC, 0);
  if (duplicate < 0) return net::socket_error(errno);
  return caf::io::scribe_ptr(
      caf::make_counted<connection>(backend, duplicate, std::move(table), std::move(opened.tls())));
}

}  // namespace troupe::bridge
