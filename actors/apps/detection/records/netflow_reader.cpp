#include "actors/apps/detection/records/netflow_reader.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/detection/records/packet_sample.hpp"

namespace troupe::detection {
namespace {

constexpr std::size_t v5_header_bytes = 24;
constexpr std::size_t v5_record_bytes = 48;
constexpr std::size_t v9_header_bytes = 20;
constexpr std::size_t set_header_bytes = 4;
constexpr std::uint64_t ipfix_version = 10;
constexpr std::uint64_t first_data_set = 256;

netflow_field read_field_specifier(netflow_cursor& cursor, bool is_ipfix) {
  constexpr std::uint64_t enterprise_bit = 0x8000;
  constexpr std::uint64_t reverse_enterprise = 29305;
  std::uint64_t element = cursor.number(2);
  const auto size = static_cast<std::uint16_t>(cursor.number(2));
  const bool is_reverse =
      is_ipfix && element >= enterprise_bit && cursor.number(4) == reverse_enterprise;
  if (is_reverse) element -= enterprise_bit;
  constexpr std::uint64_t early_asa_event = 40'005, firewall_event = 233;
  if (!is_ipfix && element == early_asa_event) element = firewall_event;
  if (element >= netflow_field::reverse) return {0, size};
  return {static_cast<std::uint16_t>(is_reverse ? element + netflow_field::reverse : element),
          size};
}

// A sample does not show that nothing came back.
void scale_counts(flow_record& flow, float sampling) {
  flow.sampling = sampling;
  if (sampling != 1 && flow.received.packets == 0) flow.received = {};
  if (!(sampling > 1)) return;
  for (flow_side* side : {&flow.sent, &flow.received})
    for (float* count : {&side->packets, &side->bytes, &side->payload_bytes}) *count *= sampling;
}

}  // namespace

bool netflow_reader::has_version(byte_view bytes) {
  const std::uint64_t version = netflow_cursor{bytes}.number(2);
  return version == 5 || version == 9 || version == ipfix_version || is_sflow(bytes);
}

std::size_t netflow_reader::message_size(byte_view bytes) {
  if (is_sflow(bytes)) return sflow_size(bytes);
  netflow_cursor cursor{bytes};
  const std::uint64_t version = cursor.number(2);
  if (version == 5) return v5_header_bytes + v5_record_bytes * cursor.number(2);
  if (version == ipfix_version) return std::max<std::size_t>(cursor.number(2), 16);
  // Version 9 states no length, but no set has an id that is the number of a version.
  std::size_t size = v9_header_bytes;
  while (size < bytes.size() && !has_version(bytes.subspan(size)))
    size += std::max(netflow_cursor{bytes.subspan(size)}.number(4) & 0xffffU, set_header_bytes);
  return size;
}

bool netflow_reader::is_message(byte_view datagram) {
  if (datagram.size() <= v5_header_bytes || !has_version(datagram) ||
      message_size(datagram) != datagram.size())
    return false;
  if (datagram[1] != 9) return true;
  const std::uint64_t first_set = netflow_cursor{datagram.subspan(v9_header_bytes)}.number(4);
  return (first_set & 0xffffU) > set_header_bytes &&
         (first_set >> 16U <= 1 || first_set >> 16U >= first_data_set);
}

error netflow_reader::read(byte_view message, const std::string& exporter,
                           std::optional<traffic_time> arrival) {
  if (!has_version(message))
    return {errc::bad_input, "it is not NetFlow 5, NetFlow 9, IPFIX or sFlow 5"};
  if (is_sflow(message)) {
    const result<sflow_losses> lost = read_sflow(message, arrival, sink_);
    if (!lost) return lost.error();
    losses_.unusable_records += lost->samples;
    losses_.bytes += lost->bytes;
    return {};
  }
  netflow_cursor cursor{message};
  const std::uint64_t version = cursor.number(2);
  cursor.take(2);  // count or length
  message_head head{.domain = {}, .is_ipfix = version == ipfix_version};
  const std::chrono::milliseconds uptime(head.is_ipfix ? 0 : cursor.number(4));
  head.clock.export_time = std::chrono::seconds(cursor.number(4));
  if (version == 5) head.clock.export_time += traffic_time(cursor.number(4));
  if (!head.is_ipfix) head.clock.boot_time = head.clock.export_time - uptime;
  head.sequence = cursor.number(4);
  const std::uint64_t domain = cursor.number(4);
  head.domain = concat({exporter, "/", std::to_string(version << 32U | domain)});
  if (cursor.is_cut || (version != 9 && message_size(message) != message.size())) {
    return {errc::bad_input,
            concat({"the message has ", std::to_string(message.size()),
                    " bytes, and its header needs ", std::to_string(message_size(message))})};
  }
  if (version == 5) {
    // The fixed record of version 5, in the elements of the later versions.
    static const data_layout layout{{{8, 4},
                                     {12, 4},
                                     {0, 8},
                                     {2, 4},
                                     {1, 4},
                                     {22, 4},
                                     {21, 4},
                                     {7, 2},
                                     {11, 2},
                                     {0, 1},
                                     {6, 1},
                                     {4, 1},
                                     {0, 9}},
                                    v5_record_bytes};
    domain_options options{.sampling = std::max(1.0F, static_cast<float>(domain & 0x3fffU))};
    read_records(cursor, layout, head, options);
    return {};
  }
  return read_sets(cursor, head);
}

error netflow_reader::read_sets(netflow_cursor sets, const message_head& head) {
  const auto has_more = [](byte_view rest) { return std::ranges::any_of(rest, std::identity()); };
  const std::uint64_t template_set = head.is_ipfix ? 2 : 0;  // That of options follows it.
  while (has_more(sets.rest)) {                              // Zeros are padding.
    const std::uint64_t id = sets.number(2);
    netflow_cursor body{sets.take(sets.number(2) - set_header_bytes)};
    if (sets.is_cut)
      return {errc::bad_input,
              concat({"the length of set ", std::to_string(id), " does not fit its message"})};
    if (id >= first_data_set) read_data_set(id, body.rest, head);
    if (id != template_set && id != template_set + 1) continue;
    while (body.rest.size() >= 4 && has_more(body.rest)) {
      if (error problem = read_template(body, head, id != template_set)) return problem;
    }
  }
  return {};
}

error netflow_reader::read_template(netflow_cursor& cursor, const message_head& head,
                                    bool is_options) {
  const std::uint64_t id = cursor.number(2);
  std::uint64_t count = cursor.number(2);
  if (head.is_ipfix && count == 0) return {};  // a withdrawal, which a collector ignores over UDP
  const std::uint64_t further = is_options ? cursor.number(2) : 0;
  if (is_options && !head.is_ipfix)
    count = (count + further) / 4;  // the bytes of scopes and options
  data_layout layout{.fields = {}, .is_options = is_options, .announced = announcements_++};
  for (std::uint64_t index = 0; index < count && !cursor.is_cut; ++index) {
    const netflow_field field = read_field_specifier(cursor, head.is_ipfix);
    if (field.size > 0) layout.fields.push_back(field);
    layout.min_bytes += field.size == netflow_field::variable_size ? 1U : field.size;
  }
  if (cursor.is_cut || id < first_data_set || layout.fields.empty() || count > max_fields) {
    return {errc::bad_input, concat({"template ", std::to_string(id),
                                     " must be whole, with an id from 256 and 1 to 512 fields"})};
  }
  add_template(id, std::move(layout), head);
  return {};
}

void netflow_reader::add_template(std::uint64_t id, data_layout layout, const message_head& head) {
  templates_[{head.domain, id}] = std::move(layout);
  if (templates_.size() > max_templates) {
    const auto oldest = std::ranges::min_element(
        templates_, {}, [](const auto& entry) { return entry.second.announced; });
    options_.erase(oldest->first.first);
    templates_.erase(oldest);
    ++losses_.evicted_templates;
  }
  waiting_.remove_if([&](const waiting_set& set) {
    const bool is_due = set.id == id && set.head.domain == head.domain;
    if (is_due) read_data_set(id, set.bytes, set.head);
    return is_due;
  });
}

void netflow_reader::read_data_set(std::uint64_t id, byte_view bytes, const message_head& head) {
  const auto layout = templates_.find({head.domain, id});
  if (layout != templates_.end())
    return read_records({bytes}, layout->second, head, options_[head.domain]);
  waiting_.push_back({head, id, {bytes.begin(), bytes.end()}});
  if (waiting_.size() <= max_waiting_sets) return;
  losses_.bytes += waiting_.front().bytes.size();
  waiting_.pop_front();
  ++losses_.sets_without_template;
}

void netflow_reader::read_records(netflow_cursor cursor, const data_layout& layout,
                                  const message_head& head, domain_options& options) {
  while (cursor.rest.size() >= layout.min_bytes) {
    const byte_view before = cursor.rest;
    record_.read(layout.fields, cursor);
    const byte_view bytes = before.first(before.size() - cursor.rest.size());
    if (const auto boot_time = record_.boot_time()) options.boot_time = boot_time;
    if (layout.is_options) {
      read_options(head, options);
      continue;
    }
    std::optional<flow_record> flow = record_.flow(
        {head.clock.export_time, head.is_ipfix ? options.boot_time : head.clock.boot_time});
    if (!flow || cursor.is_cut) {
      ++losses_.unusable_records;
      losses_.bytes += bytes.size();
      continue;
    }
    sensed_flow sensed{*std::move(flow), sampler_of_record(head), head.clock.export_time};
    scale_counts(sensed.flow, rate_of_record(sensed.exporter, options));
    sensed.awaits_rate =
        !(sensed.flow.sampling > 1) && !record_.sampling() && !rates_.contains(sensed.exporter);
    if (record_.is_packet_sample())
      sensed.sample = exporter_id(as_text(bytes)) ^ mix(head.sequence << 16U | before.size()) << 1U;
    sink_(std::move(sensed));
  }
}

// Each sampler counts as an exporter of its own.
std::uint64_t netflow_reader::sampler_of_record(const message_head& head) const {
  const std::uint64_t domain = exporter_id(head.domain);
  const std::optional<std::uint64_t> sampler = record_.sampler();
  return sampler ? mix(domain ^ *sampler) | 1U : domain;
}

void netflow_reader::read_options(const message_head& head, domain_options& options) {
  const std::optional<float> rate = record_.sampling();
  if (!rate) return;
  options.sampling = *rate;
  options.has_one_rate = !record_.sampler();
  for (const std::uint64_t sampler : {exporter_id(head.domain), sampler_of_record(head)}) {
    if (rates_.size() >= max_templates && !rates_.contains(sampler)) rates_.erase(rates_.begin());
    rates_.try_emplace(sampler, sampler_rates{*rate, *rate}).first->second.latest = *rate;
  }
}

// Exporters name the sampler 0 for an interface without one.
float netflow_reader::rate_of_record(std::uint64_t sampler, const domain_options& options) const {
  if (const std::optional<float> own = record_.sampling()) return *own;
  const std::optional<std::uint64_t> number = record_.sampler();
  if (!number) return options.sampling;
  if (const auto known = rates_.find(sampler); known != rates_.end()) return known->second.latest;
  if (options.has_one_rate) return options.sampling;
  return *number == 0 ? 1 : missing;
}

void netflow_reader::apply_late_rate(sensed_flow& sensed) const {
  if (!sensed.awaits_rate) return;
  if (const auto known = rates_.find(sensed.exporter); known != rates_.end())
    scale_counts(sensed.flow, known->second.first);
}

void netflow_reader::finish() {
  for (const waiting_set& set : waiting_) losses_.bytes += set.bytes.size();
  losses_.sets_without_template += waiting_.size();
  waiting_.clear();
}

}  // namespace troupe::detection
