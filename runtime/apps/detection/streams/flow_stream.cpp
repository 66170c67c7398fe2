#include "runtime/apps/detection/streams/flow_stream.hpp"

#include <fmt/core.h>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <bit>

#include "actors/apps/detection/records/flow_lines.hpp"
#include "actors/apps/packets/capture_file.hpp"

namespace troupe::detection {
namespace {

constexpr std::size_t fingerprint_buckets = 1U << 15U;
constexpr std::size_t bucket_fingerprints = 8;
constexpr std::uint64_t max_unpacked_record_bytes = 64U << 20U;
// After this long without input, a flow no longer waits for its other direction.
constexpr duration quiet_time = std::chrono::seconds(5);

std::uint64_t fingerprint_of(const flow_record& flow) {
  const std::hash<std::string_view> hash;
  const flow_key& key = flow.key;
  std::uint64_t out = 0;
  for (const std::uint64_t part : std::initializer_list<std::uint64_t>{
           hash(as_text(key.source.bytes)), hash(as_text(key.target.bytes)), key.source_port,
           key.target_port, key.transport, static_cast<std::uint64_t>(flow.start.count()),
           static_cast<std::uint64_t>(flow.end.count()),
           std::bit_cast<std::uint32_t>(flow.sent.bytes), hash(flow.sent.opening),
           hash(flow.received.opening), flow.dns ? hash(flow.dns->name) + flow.dns->type : 0,
           hash(flow.server_name), hash(flow.http_host), hash(flow.url),
           flow.alert ? hash(flow.alert->id) : 0, flow.facts.bits(), flow.certificate})
    out = mix(out ^ part);
  // Suricata may write a row for each address of one answer.
  if (flow.dns && !flow.dns->addresses.empty())
    out = mix(out ^ hash(as_text(flow.dns->addresses.front().bytes)));
  return out;
}

bool has_packets(std::string_view value) {
  return begins_like_capture(value) || (value.starts_with('{') && flow_log::sniff(value).empty() &&
                                        value.find("\"hex\"") != std::string_view::npos);
}

}  // namespace

flow_stream::flow_stream(stream_parts parts, std::string input, const stream_post& post,
                         std::function<void(traffic_time)> on_flow)
    : parts_(std::move(parts)),
      input_(std::move(input)),
      on_flow_(std::move(on_flow)),
      pipeline_(own_options()),
      records_(std::bind_front(&flow_stream::add, this), input_order::arrival),
      recent_flows_(fingerprint_buckets * bucket_fingerprints),
      address_(std::make_shared<stream_address>(
          stream_address{input_, parts_.is_simulated ? nullptr : post, this, end_.get_future()})) {
  if (parts_.learned) {
    monitor_.emplace(*parts_.learned, [this](const evidence& reason, const flow_record& flow) {
      if (!is_erased(flow)) pipeline_.add_evidence(reason, flow);
    });
  }
  parts_.running->update([&](stream_addresses& all) { all.push_back(address_); });
  try {
    if (parts_.on_begin) parts_.on_begin(*this);
    if (!parts_.read_erasures || input_ == netflow_input) return;
    static_cast<void>(parts_.read_erasures());  // A failure degrades the node, and is repeated.
    erased_ = parts_.erased->get();
  } catch (...) {
    unlist();
    throw;
  }
}

flow_stream::~flow_stream() {
  report(false);
  if (parts_.on_end) parts_.on_end(*this);
  unlist();
}

void flow_stream::unlist() {
  address_->stream = nullptr;
  parts_.running->update([&](stream_addresses& all) { std::erase(all, address_); });
  end_.set_value();
}

void flow_stream::forget(const erasure& request) {
  if (erased_) erased_ = parts_.erased->get();
  pipeline_.forget(request);
  counts_.last_problem = reported_.last_problem = "";
  if (monitor_) monitor_->forget(request.hosts);
}

pipeline_options flow_stream::own_options() {
  pipeline_options out = parts_.make_options(input_);
  out.on_opened = [this](const incident& opened) {
    opened_.push_back(opened);
    parts_.board->open({opened, input_});
  };
  out.on_closed = [this](const incident& closed) {
    parts_.board->update({&closed, 1}, input_, false);
  };
  return out;
}

bool flow_stream::is_erased(const flow_record& flow) const {
  const std::chrono::system_clock::time_point start(flow.start);
  if (!erased_ || start > erased_->latest) return false;
  return erased_->occur_in(
      fmt::format("{} {} {} {} {} {} {}", flow.key.source.text(), flow.key.target.text(),
                  flow.dns ? flow.dns->name : "", flow.server_name, flow.http_host, flow.url,
                  flow.alert ? flow.alert->text : ""),
      start);
}

// A producer that sends a record twice must not double the counts of a window.
void flow_stream::add(flow_record&& flow) {
  if (is_erased(flow)) {
    ++counts_[stream_loss::erased];
    return;
  }
  const std::uint64_t fingerprint = fingerprint_of(flow);
  const auto bucket =
      std::span(recent_flows_)
          .subspan(fingerprint % fingerprint_buckets * bucket_fingerprints, bucket_fingerprints);
  if (std::ranges::count(bucket, fingerprint) > 0) {
    ++counts_[stream_loss::repeated];
    return;
  }
  std::shift_right(bucket.begin(), bucket.end(), 1);
  bucket.front() = fingerprint;
  if (on_flow_) on_flow_(flow.end);
  pipeline_.add(std::move(flow));
}

error flow_stream::counted(error problem) {
  quiet_since_.reset();
  if (!problem) return {};
  ++counts_[stream_loss::unreadable];
  counts_.last_problem = fmt::format("{}: {}", input_, problem.text);
  return problem;
}

error flow_stream::read_netflow(byte_view message, const std::string& exporter,
                                std::optional<traffic_time> arrival) {
  return counted(records_.exports().read(message, exporter, arrival));
}

error flow_stream::read_any(std::string_view value, const std::string& exporter,
                            std::optional<traffic_time> arrival) {
  if (netflow_reader::has_version(as_bytes(value)))
    return read_netflow(as_bytes(value), exporter, arrival);
  return counted(has_packets(value) ? read_packets(as_bytes(value)) : read_lines(value));
}

void flow_stream::read_logs(std::span<const flow_record> flows, const stream_counts& losses) {
  next_report_ = {};
  for (const flow_record& flow : flows) records_.add({.flow = flow});
  for (std::size_t index = 0; index < losses.losses.size(); ++index)
    counts_.losses[index] += losses.losses[index];
  if (!losses.last_problem.empty()) counts_.last_problem = losses.last_problem;
}

// A header holds only within its value, because the next owner of the partition would not see it.
error flow_stream::read_lines(std::string_view text) {
  flow_lines log(parts_.zone);
  log.expect(text);
  error first_problem;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = take_flow_line(text);
    const auto kind = log.read(line, std::bind_front(&record_order::add, &records_));
    if (kind && *kind == flow_log::line_kind::other_event) ++counts_[stream_loss::other_event];
    if (!kind && !first_problem)
      first_problem = {errc::bad_input, fmt::format("line {}: {}", number, kind.error().text)};
  }
  return first_problem;
}

error flow_stream::read_packets(byte_view bytes) {
  if (!monitor_ && bytes.front() == '{')
    return {errc::bad_input,
            "a message without addresses can only be checked with detection.baseline"};
  const auto on_packet = [this](const ingest::raw_packet& packet) {
    if (on_flow_) on_flow_(packet.time);
    if (monitor_) monitor_->add(packet);
  };
  const result<input_report> report = read_traffic(
      bytes, "the record",
      {.on_record = std::bind_front(&flow_stream::add, this),
       .on_packet = on_packet,
       .name_protocol =
           parts_.name_protocol ? protocol_namer(std::ref(parts_.name_protocol)) : protocol_namer(),
       .limit_bytes = max_unpacked_record_bytes});
  if (!report) return report.error();
  for (const unused_input& each : report->unused)
    counts_[stream_loss::other_event] += each.messages;
  return report->problem.empty() ? error{} : error{errc::bad_input, report->problem};
}

std::vector<incident> flow_stream::evaluate(time_point now, bool is_last) {
  if (erased_) erased_ = parts_.erased->get();
  if (!quiet_since_) quiet_since_ = now;
  if (is_last || now - *quiet_since_ >= quiet_time) pairing().flush();
  if (parts_.silences && parts_.silences() != silences_) {
    silences_ = parts_.silences();
    pipeline_.set_silences(*silences_);
  }
  pipeline_.flush();
  if (now >= next_report_) {
    next_report_ = now + std::chrono::seconds(1);
    report(true);
  }
  return std::exchange(opened_, {});
}

void flow_stream::alert(const incident& opened) const {
  parts_.board->mark_alerted(opened, input_);
  if (parts_.on_alert) parts_.on_alert(opened, input_);
}

void flow_stream::report(bool is_open) {
  const std::vector<incident> open = pipeline_.open_incidents();
  for (const incident* grown : parts_.board->update(open, input_, is_open))
    if (parts_.on_growth) parts_.on_growth(*grown, input_);
  const pipeline_counts measured = pipeline_.counts();
  const netflow_losses& lost = records_.exports().losses();
  stream_counts now = counts_;
  now.records = measured.records;
  now.messages = monitor_ ? monitor_->counts().messages : 0;
  now.engines = measured.engines;
  now[stream_loss::repeated] += records_.copies();
  if (const auto warning = records_.clock_warning(); warning && !std::exchange(has_warned_, true)) {
    parts_.log.warn("sensor_clocks_differ", {{"input", input_}, {"reason", *warning}});
    now.last_problem = counts_.last_problem = fmt::format("{}: {}", input_, *warning);
  }
  now[stream_loss::late] = measured.late_records;
  now[stream_loss::evicted] = measured.evicted + lost.evicted_templates;
  now[stream_loss::unreadable] += lost.unusable_records;
  now[stream_loss::no_template] = lost.sets_without_template;
  (is_open ? now.waiting_sets : now[stream_loss::no_template]) += records_.exports().waiting_sets();
  parts_.board->add_counts(std::exchange(reported_, now), now);
}

}  // namespace troupe::detection
