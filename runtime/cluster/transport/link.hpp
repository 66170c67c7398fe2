#pragma once

#include "actors/cluster/calls/send_bundle.hpp"
#include "actors/cluster/transport/link_stream.hpp"
#include "runtime/cluster/calls/bundle_server.hpp"
#include "runtime/cluster/calls/link_calls.hpp"
#include "runtime/cluster/calls/link_server.hpp"

namespace troupe::cluster {

/// One connection to another node, with its buffers and its open calls. A subclass moves the bytes.
///
/// Any thread encodes its frame straight into the buffer. One thread reads: it passes calls and replies to the pool, and all other
/// frames to the cluster's actor. Nothing overtakes those, so while the actor has one, it gets the frames behind it too.
///
/// Thread-safe. It has a mutex because senders cannot wait for a message.
class link : public interface, public std::enable_shared_from_this<link> {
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
  template <class Message>
  [[nodiscard]] error send(const Message& message, time_point now) {
    const std::lock_guard hold(lock_);
    if (is_closed_) return {errc::unavailable, "the link was closed"};
    write_gathered();
    error problem = stream_.send(message, now);
    if (problem.code == errc::overloaded) is_full_ = true;
    return problem;
  }
  // Batches and their outcomes are gathered until the next frame or flush, so nothing overtakes them.
  /// False once it is closed, and while too much waits for the peer.
  [[nodiscard]] bool takes_batches() const;
  /// Returns `too_large` beyond the limit of either side. A flush must follow these two.
  [[nodiscard]] error add_batch(const outgoing_batch& batch, time_point now);
  /// Without `reply`, all sends of the batch have succeeded.
  void add_outcome(std::uint64_t id, std::uint64_t tag, const wire::Reply* reply);
  /// See `bundle_writer::confirm`.
  void confirm(std::uint64_t batch);

  /// Writes what was sent.
  virtual void flush() = 0;
  /// A small frame that `is_alone` is written at once. Others wait for the thread of the link, so that they share a system call.
  void flush_soon(bool is_alone, std::size_t bytes);
  /// Whether it has rejected a frame, and has had no room since.
  [[nodiscard]] bool is_full() const noexcept { return is_full_.load(std::memory_order_relaxed); }
  [[nodiscard]] link_calls& calls() noexcept { return calls_; }
  [[nodiscard]] bundle_server& bundles() noexcept { return bundles_; }
  [[nodiscard]] link_home& home() const noexcept { return *home_; }
  [[nodiscard]] connection_id id() const noexcept { return id_; }
  /// Once it is established.
  [[nodiscard]] const std::string& peer() const noexcept { return peer_; }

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
  void write_gathered() {
    if (!bundle_.empty() || outcome_bytes_ > 0) write_bundle_and_outcomes();
  }
  void write_bundle_and_outcomes();
  [[nodiscard]] error write_bundle();

  const connection_id id_;
  const std::shared_ptr<link_home> home_;
  std::string peer_;
  link_calls calls_{*this, *home_};
  link_server server_{*this, *home_};
  bundle_server bundles_{*this, *home_};
  std::atomic<bool> is_established_ = false;
  std::atomic<bool> is_flush_due_ = false;
  std::atomic<bool> is_full_ = false;

  mutable std::mutex lock_;
  link_stream stream_;
  bundle_writer bundle_;
  wire::BundleOutcomes outcomes_;
  std::size_t outcome_bytes_ = 0;
  bool is_closed_ = false;
  bool has_ended_ = false;
  actor_input input_;
  std::size_t bytes_at_actor_ = 0;  // with those of `input_`
  bool is_actor_told_ = false;
};

}  // namespace troupe::cluster
