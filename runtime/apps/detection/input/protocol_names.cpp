#include "runtime/apps/detection/input/protocol_names.hpp"

#include <troupe/support/text.hpp>
#include "actors/apps/detection/base/recent_table.hpp"

namespace troupe::detection {
namespace {

class service_names {
 public:
  explicit service_names(flow_namer name_flow) : name_flow_(std::move(name_flow)) {}

  void operator()(flow_record& record) {
    const flow_key& key = record.key;
    const bool has_payload = record.sent.data_packets + record.received.data_packets > 0;
    if (!record.protocol.empty() || !has_payload ||
        (key.transport != ip_tcp && key.transport != ip_udp))
      return;
    named_service& service = services_.touch(table_key(key.target, key.target_port, key.transport));
    // Floods and scans are lone packets to ever new ports.
    const bool is_lone = ++service.flows == 1 && record.sent.packets + record.received.packets == 1;
    if (!is_lone && (service.flows <= 3 || service.flows % 64 == 0)) classify(record, service);
    record.protocol = service.protocol;
    record.protocol_confidence = service.confidence;
  }

 private:
  struct named_service {
    std::string protocol;
    float confidence = missing;
    std::uint32_t flows = 0;
  };

  void classify(const flow_record& record, named_service& service) {
    std::string bytes;
    std::vector<segment> segments;
    const auto add = [&](const flow_side& side, direction dir) {
      if (side.opening.empty()) return;
      const auto wire_size = static_cast<std::uint32_t>(side.first_payload_bytes);
      segments.push_back(
          {.dir = dir,
           .offset = static_cast<std::uint32_t>(bytes.size()),
           .size = std::min(wire_size, static_cast<std::uint32_t>(side.opening.size())),
           .wire_size = wire_size});
      bytes += side.opening;
    };
    add(record.sent, direction::client_to_server);
    add(record.received, direction::server_to_client);
    if (segments.empty()) return;
    const verdict named =
        name_flow_({.l4 = record.key.transport == ip_tcp ? transport::tcp : transport::udp,
                    .segments = segments,
                    .bytes = as_bytes(bytes),
                    .ports = {record.key.source_port, record.key.target_port}});
    if (!named.label) return;
    service.protocol = *named.label == "FTP_CONTROL" ? "ftp" : *named.label;
    for (char& letter : service.protocol)
      letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
    service.confidence = static_cast<float>(named.confidence);
  }

  flow_namer name_flow_;
  recent_table<named_service> services_{65'536};
};

}  // namespace

protocol_namer classifier_namer(const classifier_ptr& model) {
  if (!model) return {};
  return service_names(model->namer());
}

}  // namespace troupe::detection
