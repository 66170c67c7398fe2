#pragma once

#include "runtime/apps/detection/streams/stream_sink.hpp"

namespace troupe::detection {

/// A socket for NetFlow, IPFIX and sFlow, as the source of one pipeline. It outlives the restarts of the worker, and
/// is closed by the drain. UDP cannot wait, so these datagrams are dropped and counted:
/// - the newest, while the buffer of the socket is full; they are also `stream_loss::overrun`;
/// - those under way at two crashes of the worker, which they may have caused. After the first they are given again.
struct netflow_listener {
  std::string endpoint;  // with the port that the system has chosen for 0
  source_of<traffic_piece> source;
};

/// `endpoint` is "ADDRESS:PORT", or a port on loopback. Throws std::invalid_argument if it cannot listen.
[[nodiscard]] netflow_listener listen_for_netflow(const std::string& endpoint,
                                                  const stream_parts& parts);

/// The pipeline "detection_netflow", in which all exporters are one stream.
[[nodiscard]] troupe::pipeline add_netflow_pipeline(group& parent,
                                                    const source_of<traffic_piece>& source,
                                                    const stream_parts& parts);

}  // namespace troupe::detection
