#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "actors/apps/discovery/ingest/input.hpp"

namespace troupe::cli {

/// Packets that own their bytes.
class packet_batch {
 public:
  void add(const ingest::raw_packet& packet);
  void pass_to(ingest::group_collector& collector) const;

  [[nodiscard]] std::size_t size() const noexcept { return packets_.size(); }
  [[nodiscard]] std::size_t used_bytes() const noexcept {
    return bytes_.size() + size() * sizeof(ingest::raw_packet);
  }
  /// The size that the packets have in a pcap.
  [[nodiscard]] std::size_t file_bytes() const noexcept { return bytes_.size() + 16 * size(); }
  /// The batch must not be empty.
  [[nodiscard]] duration latest_time() const { return packets_.back().time; }

 private:
  std::vector<ingest::raw_packet> packets_;  // Of their views, only the sizes are valid.
  std::string bytes_;
};

/// Reads a pipe or an interface on a thread of its own, so that its sender need not wait for an analysis. It drops
/// nothing: when `max_bytes` are waiting, it stops reading until some are taken.
class packet_stream {
 public:
  using opener = std::function<result<ingest::packet_input>(const std::stop_token&)>;

  packet_stream(const opener& open, std::size_t max_bytes)
      : max_bytes_(max_bytes),
        reader_([this, open](const std::stop_token& stop) { read(open, stop); }) {}

  /// Waits until a batch is full, but at most for `timeout`. Returns `nullopt` after the last batch.
  [[nodiscard]] std::optional<packet_batch> take(duration timeout);
  /// Ends the input. What was read can still be taken.
  void stop() { reader_.request_stop(); }
  /// Valid after `take` has returned `nullopt`.
  [[nodiscard]] const result<ingest_report>& report() const { return *report_; }
  /// How the messages of a log were cut; valid together with the report.
  [[nodiscard]] const framing& frames() const { return frames_; }

 private:
  void read(const opener& open, const std::stop_token& stop);

  std::size_t max_bytes_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<packet_batch> batches_{1};  // The last one is being filled.
  std::optional<result<ingest_report>> report_;
  framing frames_;
  std::jthread reader_;  // It uses the other members, so it is declared last.
};

/// Returns whether a path, or "-", is a pipe or a device, whose end may be far away.
[[nodiscard]] bool is_pipe(const std::string& path);

/// Returns 0 if the path, or "-", is no regular file.
[[nodiscard]] std::uint64_t size_of_file(const std::string& path);

}  // namespace troupe::cli
