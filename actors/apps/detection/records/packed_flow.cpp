#include "actors/apps/detection/records/packed_flow.hpp"

#include <cstring>

namespace troupe::detection {
namespace {

class flow_packer {
 public:
  explicit flow_packer(std::string& bytes) : bytes_(bytes) {}

  template <class... Values>
  void plain(const Values&... values) {
    std::array<char, (sizeof(Values) + ...)> block;
    char* next = block.data();
    ((std::memcpy(next, &values, sizeof values), next += sizeof values), ...);
    bytes_.append(block.data(), block.size());
  }
  void text(const std::string& value) {
    if (!has(!value.empty())) return;
    plain(static_cast<std::uint32_t>(value.size()));
    bytes_ += value;
  }
  void list(const std::vector<address>& hosts) {
    plain(static_cast<std::uint32_t>(hosts.size()));
    for (const address& host : hosts) plain(host);
  }
  bool has(bool is_present) {
    bytes_ += static_cast<char>(is_present);
    return is_present;
  }
  template <class Holder>
  auto content(const Holder& holder) -> decltype(&*holder) {
    return has(static_cast<bool>(holder)) ? &*holder : nullptr;
  }
  void end_after(traffic_time start, traffic_time end) { plain(end - start); }

 private:
  std::string& bytes_;
};

class flow_unpacker {
 public:
  explicit flow_unpacker(const char* next) : next_(next) {}

  template <class... Values>
  void plain(Values&... values) {
    ((std::memcpy(&values, next_, sizeof values), next_ += sizeof values), ...);
  }
  void text(std::string& value) {
    if (!has(false)) return;
    std::uint32_t size = 0;
    plain(size);
    value.assign(next_, size);
    next_ += size;
  }
  void list(std::vector<address>& hosts) {
    std::uint32_t size = 0;
    plain(size);
    hosts.resize(size);
    for (address& host : hosts) plain(host);
  }
  bool has(bool /*is_present*/) { return *next_++ != 0; }
  template <class Value>
  Value* content(std::optional<Value>& holder) {
    return has(false) ? &holder.emplace() : nullptr;
  }
  outside_alert* content(std::shared_ptr<const outside_alert>& holder) {
    if (!has(false)) return nullptr;
    const auto alert = std::make_shared<outside_alert>();
    holder = alert;
    return alert.get();
  }
  void end_after(traffic_time start, traffic_time& end) {
    plain(end);
    end += start;
  }

 private:
  const char* next_;
};

// The bindings name every member, so that a new one does not compile until it is listed here.
template <class Archive, class Side>
void transfer_side(Archive& archive, Side& side) {
  auto& [packets, bytes, payload_bytes, flags, data_packets, first_payload_bytes, sizes, gaps,
         opening] = side;
  archive.plain(packets, bytes, payload_bytes);
  if (auto* value = archive.content(flags)) archive.plain(*value);
  if (archive.has(!std::isnan(data_packets)))
    archive.plain(data_packets, first_payload_bytes, sizes, gaps);
  archive.text(opening);
}

// The order of the bytes is that of records with one start. Addresses come late, so that they rarely decide.
template <class Archive, class Sensed>
void transfer_flow(Archive& archive, Sensed& sensed) {
  auto& [key, kind, start, end, sent, received, protocol, protocol_confidence, response_seconds,
         incomplete_datagrams, dns, server_name, rejected_logins, sampling, is_denied, http_host,
         url, alert, facts, certificate, is_inspected, odd_echoes] = sensed.flow;
  archive.plain(start, kind, key.source_port, key.target_port, key.transport);
  archive.end_after(start, end);
  transfer_side(archive, sent);
  transfer_side(archive, received);
  archive.plain(protocol_confidence, response_seconds, incomplete_datagrams, rejected_logins,
                sampling, is_denied, key.source, key.target);
  for (auto* text : {&protocol, &server_name, &http_host, &url}) archive.text(*text);
  if (archive.has(!facts.empty() || certificate != 0)) archive.plain(facts, certificate);
  if (auto* question = archive.content(dns)) {
    auto& [name, type, response_code, answers, uncaptured_bytes, addresses] = *question;
    archive.text(name);
    archive.plain(type, answers, uncaptured_bytes);
    if (auto* value = archive.content(response_code)) archive.plain(*value);
    archive.list(addresses);
  }
  if (auto* outside = archive.content(alert)) {
    auto& [engine, id, summary, category, priority, is_informational, is_response, attacker] =
        *outside;
    for (auto* text : {&engine, &id, &summary, &category}) archive.text(*text);
    archive.plain(priority, is_informational, is_response);
    if (auto* value = archive.content(attacker)) archive.plain(*value);
  }
  archive.plain(sensed.is_cut_by_timer, is_inspected);
  if (archive.has(!std::isnan(odd_echoes))) archive.plain(odd_echoes);
  if (archive.has(sensed.exporter != 0))
    archive.plain(sensed.exporter, sensed.sample, sensed.awaits_rate);
}

}  // namespace

void pack_flow(const sensed_flow& sensed, std::string& bytes) {
  flow_packer packer(bytes);
  transfer_flow(packer, sensed);
}

sensed_flow unpack_flow(std::string_view bytes) {
  sensed_flow sensed;
  flow_unpacker unpacker(bytes.data());
  transfer_flow(unpacker, sensed);
  return sensed;
}

}  // namespace troupe::detection
