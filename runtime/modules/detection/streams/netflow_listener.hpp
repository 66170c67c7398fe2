#pragma once

#include <troupe/module/supervised_loop.hpp>

#include "runtime/modules/detection/streams/stream_parts.hpp"

namespace troupe::detection {

class flow_stream;

/// Receives NetFlow and IPFIX over UDP, on a supervised task because socket and engines block. All
/// exporters are one stream. The destructor evaluates what has arrived.
class netflow_listener {
 public:
  /// `endpoint` is "ADDRESS:PORT", or a port on loopback. Throws std::invalid_argument if it cannot listen.
  /// The task is the member "detection_netflow" of `parent`.
  netflow_listener(group& parent, const std::string& endpoint, stream_parts parts);
  netflow_listener(const netflow_listener&) = delete;
  netflow_listener& operator=(const netflow_listener&) = delete;
  ~netflow_listener();

  /// With the port that the system has chosen for 0.
  [[nodiscard]] const std::string& endpoint() const noexcept { return endpoint_; }

 private:
  void step(bool is_last);
  void receive(flow_stream& stream) const;

  stream_parts parts_;
  int socket_;
  std::string endpoint_;
  std::unique_ptr<flow_stream> stream_;
  supervised_loop loop_;
};

}  // namespace troupe::detection
