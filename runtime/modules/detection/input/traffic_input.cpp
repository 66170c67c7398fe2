#include "runtime/modules/detection/input/traffic_input.hpp"

#include <troupe/support/text.hpp>
#include "actors/detection/records/record_file.hpp"
#include "actors/discovery/ingest/input_steps.hpp"
#include "runtime/modules/detection/input/packet_flows.hpp"

namespace troupe::detection {
namespace {

/// Reads one input to its end.
class traffic_reading {
 public:
  explicit traffic_reading(const input_options& options)
      : options_(options), flows_(options.max_open_flows, [this](flow_record&& record) {
          if (options_.name_protocol) options_.name_protocol(record);
          deliver(std::move(record));
        }) {}

  result<input_report> read(std::unique_ptr<ingest::byte_source> source, const std::string& name) {
    ingest::packet_input input = ingest::unpack_input(std::move(source), options_.limit_bytes);
    const std::string_view mark = as_text(input.reader->peek(8));
    if (mark.starts_with("\xff\xfe") || mark.starts_with("\xfe\xff"))
      ingest::decode_wide_text(input);
    const std::string_view format = record_file::sniff(head_of(*input.reader));
    if (!format.empty()) {
      report_.format = concat({input.encodings, format});
      return read_records(*input.reader, name);
    }
    result<ingest::packet_input> packets =
        ingest::recognise_input(std::move(input), name, options_.log);
    if (packets) return with_use(read_packets(*packets, name), name);
    packets.error().text +=
        ". Flows are also read from Zeek's logs, Suricata's EVE, NetFlow and IPFIX";
    return packets.error();
  }

  result<input_report> watch(const std::string& name, const std::string& filter) {
    // The kernel has delivered all packets that are a second old.
    const auto on_idle = [this] {
      if (options_.wall_time) flows_.advance(options_.wall_time() - std::chrono::seconds(1));
      if (options_.on_idle) options_.on_idle();
    };
    auto capture = ingest::open_interface(name, filter, options_.stop, on_idle);
    if (!capture) return capture.error();
    return read_packets({{}, nullptr, *std::move(capture)}, name);
  }

 private:
  // Does not wait for more than a slow pipe has.
  static byte_view head_of(ingest::byte_reader& reader) {
    constexpr std::size_t head_bytes = 4096;
    while (reader.buffered().size() < head_bytes && !reader.is_idle())
      if (!reader.read_more()) break;
    return ingest::at_most(reader.buffered(), head_bytes);
  }

  // Many texts pass for a log of messages. "No incident" would claim that they were checked.
  [[nodiscard]] result<input_report> with_use(result<input_report> report,
                                              const std::string& name) const {
    if (!report || report->records > 0 || options_.on_packet ||
        report->format.find("pcap") != std::string::npos)
      return report;
    return error{
        errc::bad_input,
        concat({name, ": it has no flows of IP (read as ", report->format,
                "). A log of Zeek needs its line #fields; other messages need a baseline"})};
  }

  void deliver(flow_record&& record) {
    ++report_.records;
    if (options_.on_record) options_.on_record(std::move(record));
  }

  void notify_if_idle(ingest::byte_reader& reader) const {
    if (options_.on_idle && reader.buffered().empty() && reader.is_idle()) options_.on_idle();
  }

  result<input_report> read_records(ingest::byte_reader& reader, const std::string& name) {
    record_file file([this](flow_record&& record) { deliver(std::move(record)); });
    do {
      file.feed(reader.buffered());
      reader.skip(reader.buffered().size());
      notify_if_idle(reader);
    } while (!options_.stop.stop_requested() && reader.read_more());
    for (const unused_records& unused : file.finish())
      report_.unused.push_back({unused.reason, unused.count, 0, {}});
    report_.problem = reader.problem();
    return outcome(report_.records, name);
  }

  result<input_report> read_packets(const ingest::packet_input& input, const std::string& name) {
    while (const std::optional<ingest::raw_packet> packet = input.packets->next()) {
      if (options_.on_packet) options_.on_packet(*packet);
      flows_.add(*packet);
      // A busy interface is never idle, and its caller must still get a turn.
      if (++report_.packets % 65'536 == 0 && options_.on_idle) options_.on_idle();
      if (options_.stop.stop_requested()) break;
    }
    ingest_report summary = input.report(report_.packets);
    report_.format = std::move(summary.format);
    report_.problem = std::move(summary.problem);
    report_.unused = flows_.finish();
    std::ranges::move(summary.rejected, std::back_inserter(report_.unused));
    return outcome(report_.packets, name);
  }

  result<input_report> outcome(std::uint64_t usable, const std::string& name) {
    if (report_.problem.empty() && report_.format != "live capture" &&
        options_.stop.stop_requested())
      report_.problem = "reading was stopped";
    if (usable > 0 || (report_.problem.empty() && report_.unused.empty()))
      return std::move(report_);
    return error{errc::bad_input, concat({name, ": nothing could be used as ", report_.format, ": ",
                                          report_.problem.empty() ? report_.unused.front().reason
                                                                  : report_.problem})};
  }

  const input_options& options_;
  packet_flows flows_;
  input_report report_;
};

}  // namespace

result<input_report> read_traffic(const std::string& path, const input_options& options) {
  auto source = ingest::open_file(path, options.on_progress, options.stop);
  if (!source) return source.error();
  return traffic_reading(options).read(*std::move(source), path == "-" ? "standard input" : path);
}

result<input_report> read_traffic(byte_view bytes, const std::string& name,
                                  const input_options& options) {
  return traffic_reading(options).read(ingest::open_memory(bytes), name);
}

result<input_report> watch_interface(const std::string& name, const std::string& filter,
                                     const input_options& options) {
  return traffic_reading(options).watch(name, filter);
}

}  // namespace troupe::detection
