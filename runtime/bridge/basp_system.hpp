#pragma once

#include <mutex>
#include <stop_token>
#include <thread>

#include "runtime/bridge/connection_table.hpp"

namespace troupe::bridge {

/// Loads and sets what `basp_system` needs of its actor system.
void load_basp(caf::actor_system_config& config);

/// BASP in one actor system: its ports, its connections and its I/O thread. The other parts keep their state on that
/// thread, which they reach with `post`. Services share this object for that, and may keep it after the system has ended.
/// So each part releases its actor handles at `close`. Thread-safe.
class basp_system : public std::enable_shared_from_this<basp_system> {
 public:
  using function = std::function<void()>;
  using receiver = std::function<void(caf::mailbox_element&)>;

  basp_system(caf::actor_system& system, connection_settings settings);

  /// Calls the function on the I/O thread, in order. Returns false, and does not, after `close`.
  bool post(function posted);
  /// The same after a time.
  void post_after(duration delay, function posted);

  /// Calls a last function on the I/O thread, and closes all ports and connections behind the messages that it sent.
  void close(const function& last);
  [[nodiscard]] bool is_open() const;
  [[nodiscard]] bool is_io_thread() const noexcept {
    return std::this_thread::get_id() == io_thread_;
  }

  /// It is valid while this is open.
  [[nodiscard]] caf::actor_system& system() const noexcept { return system_; }
  [[nodiscard]] connection_table& connections() const noexcept { return *connections_; }
  /// For the I/O thread: the live handle of the actor that passes on the messages of a group.
  [[nodiscard]] result<caf::actor> broker_of(const caf::group& target) const;

  /// For the I/O thread: like `enqueue`, but a message to another node is written at once, without the mailbox of the broker.
  /// Returns false if that node cannot be reached.
  // NOLINTNEXTLINE(modernize-use-nodiscard): nobody waits for a response to such a node
  bool send(caf::abstract_actor& receiver, const caf::strong_actor_ptr& sender, caf::message_id id,
            const caf::message& content,
            const std::vector<caf::strong_actor_ptr>& stages = {}) const;

  /// A handle whose messages go to a function on the I/O thread. Unlike an actor, it cannot be killed by
  /// an exit message from another node.
  [[nodiscard]] caf::strong_actor_ptr make_address(receiver receive);
  /// Fires the monitors and links of such a handle.
  static void end_address(const caf::strong_actor_ptr& address, caf::error reason);

  /// Whether the host needs no TLS, or has it.
  [[nodiscard]] bool allows(const std::string& host) const;
  /// Returns the port. Throws std::runtime_error.
  std::uint16_t publish(const caf::strong_actor_ptr& target, std::set<std::string> signatures,
                        const net::endpoint& address);
  /// Blocks, and returns whether the port was open.
  [[nodiscard]] bool unpublish(std::uint16_t port);
  /// Returns the actor that is published there. Blocks for DNS, and then for the timeout at each address
  /// of the host, or until `stop`.
  [[nodiscard]] result<caf::actor> connect(const bridge_address& address,
                                           const std::stop_token& stop);

 private:
  [[nodiscard]] caf::actor broker() const { return caf::actor_cast<caf::actor>(broker_.ctrl()); }
  void run_posted();
  void await_end_of_peers();
  /// Waits until the broker has handled its earlier messages, and then calls the function on the I/O thread.
  void run_behind_broker(const function& next);
  [[nodiscard]] result<caf::actor> connect_to(const net::endpoint& host,
                                              const bridge_address& address,
                                              const std::stop_token& stop);
  [[nodiscard]] result<caf::actor> shake_hands(caf::io::scribe_ptr opened, std::uint16_t port,
                                               time_point deadline);

  caf::actor_system& system_;
  multiplexer& backend_;
  const std::thread::id io_thread_ = backend_.thread_id();
  caf::io::basp_broker& broker_;
  const std::shared_ptr<connection_table> connections_;
  mutable std::mutex
      lock_;  // Any thread posts, and CAF's own queue costs a system call for each function.
  std::vector<function> posted_;
  std::set<std::uint16_t> ports_;
  bool is_open_ = true;
};

}  // namespace troupe::bridge
