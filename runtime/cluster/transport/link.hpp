#pragma once

#include "actors/cluster/calls/send_stream.hpp"
#include "actors/cluster/transport/link_stream.hpp"
#include "runtime/cluster/calls/link_calls.hpp"
#include "runtime/cluster/calls/link_server.hpp"
#include "runtime/cluster/calls/send_link.hpp"
#include "runtime/cluster/calls/stream_server.hpp"

namespace troupe::cluster {

/// One connection to another node, with its buffers and its open calls. A subclass moves the bytes.
///
/// Any thread encodes its frame straight into the buffer. One thread reads: it passes calls, sends and replies to the pool, and all other
/// frames to the cluster's actor. Nothing overtakes those, so while the actor has one, it gets the frames behind it too.
///
/// Thread-safe. It has a mutex because senders cannot wait for a message.
class link : public send_link, public std::enable_shared_from_this<link> {
 public:
  /// Why a connection is useless.
  struct ending {
    std::optional<rejection> fault;  // of the peer
    std::string reason;
    bool is_refused = false;  // Nothing listens at the address that was dialed.
  };
  struct actor_input {
    std::vector<wire::Frame> frames;
    std::optional<ending> end;  // It follows them.
    std::size_t bytes = 0;
  };

  link(connection_id id, bool is_outgoing, std::shared_ptr<link_home> home);

  /// Returns `unavailable` once it is closed, and else what `link_stream::send` does. A flush must follow.
  template <class Message, class... Payload>
  [[nodiscard]] error send(const Message& message, time_point now, const Payload&... payload) {
    const std::lock_guard hold(lock_);
    if (is_closed_) return {errc::unavailable, "the link was closed"};
    write_sends();
    error problem = stream_.send(message, now, payload...);
    if (problem.code == errc::overloaded) is_full_ = true;
    return problem;
  }
  // Sends are gathered until the next frame or flush, so nothing overtakes them.
  [[nodiscard]] const stream_name& own_stream() const final { return own_stream_; }
  [[nodiscard]] bool takes_send(std::size_t payload_bytes) const final {
    return payload_bytes < send_limit_.load(std::memory_order_relaxed);
  }
  void add_send(const std::shared_ptr<const send_kind>& kind, const streamed_send& send,
                position place) final;

  /// Writes what was sent.
  virtual void flush() = 0;
  void flush_soon(bool is_alone, std::size_t bytes) final;
  /// Whether it has rejected a frame, and has had no room since.
  [[nodiscard]] bool is_full() const noexcept { return is_full_.load(std::memory_order_relaxed); }
  [[nodiscard]] link_calls& calls() noexcept { return calls_; }
  [[nodiscard]] link_home& home() const noexcept { return *home_; }
  [[nodiscard]] connection_id id() const noexcept { return id_; }
  /// Once it is established.
  [[nodiscard]] const std::string& peer() const noexcept { return own_stream_.member; }

  // These are for the actor.
  void establish(const wire::Hello& hello, std::uint64_t seed);
  [[nodiscard]] actor_input take_input();
  /// Returns false if the frame is one for the actor.
  [[nodiscard]] bool dispatch(wire::Frame& frame, link_work& work);
  /// The actor has handled that. Returns whether more has come meanwhile.
  [[nodiscard]] bool end_input(const actor_input& handled);
  /// It sends and reports nothing more.
  void close();
  /// Writes what it can, and ends the connection.
  virtual void shut_down() = 0;
  [[nodiscard]] link_traffic traffic() const;
  [[nodiscard]] virtual bool may_use_name(const std::string& /*name*/) const { return true; }
  /// These two are for each Hello and Welcome. The second returns why the peer must not be linked.
  virtual void sign(wire::Frame& /*own*/) {}
  [[nodiscard]] virtual std::optional<ending> verify(const wire::Frame& /*of_peer*/) { return {}; }

 protected:
  // These two are for the thread that reads. They return whether the actor must be told to call `link_set::read`.
  [[nodiscard]] bool receive(std::string_view bytes);
  [[nodiscard]] bool receive(ending end);
  /// It is false while the actor is far behind.
  [[nodiscard]] bool wants_input() const;
  [[nodiscard]] std::string take_output(std::string spare = {});

 private:
  /// Sees to it that `flush` is called soon.
  virtual void request_flush() = 0;
  /// `wants_input` may have become true.
  virtual void resume_input() {}

  /// Returns false if no complete frame is left.
  [[nodiscard]] bool read_frame(link_work& work);
  // These need the lock.
  void write_sends() {
    if (!sends_.empty()) write_gathered_sends();
  }
  void write_gathered_sends();
  void publish_send_limit();

  const connection_id id_;
  const std::shared_ptr<link_home> home_;
  stream_name own_stream_;
  link_calls calls_{*this, *home_};
  link_server server_{*this, *home_};
  stream_server served_sends_{*this, *home_};
  std::atomic<bool> is_established_ = false;
  std::atomic<bool> is_flush_due_ = false;
  std::atomic<bool> is_full_ = false;
  std::atomic<std::size_t> send_limit_ = 0;

  mutable std::mutex lock_;
  link_stream stream_;
  sends_writer sends_;
  bool is_closed_ = false;
  bool has_ended_ = false;
  actor_input input_;
  std::size_t bytes_at_actor_ = 0;  // with those of `input_`
  bool is_actor_told_ = false;
};

}  // namespace troupe::cluster
