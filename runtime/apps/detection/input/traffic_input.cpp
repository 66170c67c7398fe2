#include "runtime/apps/detection/input/traffic_input.hpp"

#include <troupe/tables/saved_text.hpp>

#include <troupe/support/text.hpp>
#include "actors/apps/detection/records/record_file.hpp"
#include "actors/apps/discovery/ingest/input_steps.hpp"
#include "runtime/apps/detection/input/packet_flows.hpp"

namespace troupe::detection {
namespace {

void add_unused(const std::vector<unused_input>& all, input_report& report) {
  for (const unused_input& unused : all) {
    report.unused.push_back({unused.reason, unused.messages, 0, {}});
    // Events without flows are no loss, and must not hide one by their bulk.
    if (unused.reason.starts_with("events that are neither")) {
      report.bytes -= std::min(report.bytes, unused.bytes);
    } else {
      report.unused_bytes += unused.bytes;
    }
  }
}

bool has_two_address_cells(std::string_view line) {
  int count = 0;
  while (!line.empty()) {
    const std::string_view cell = line.substr(0, line.find_first_of("\t,;|\"\r"));
    line.remove_prefix(std::min(line.size(), cell.size() + 1));
    if (address::parse(trimmed(cell))) ++count;
  }
  return count >= 2;
}

// A table with pairs of addresses, such as a conn.log without its header, was meant to be read.
input_report skipped_file_report(std::string_view head) {
  input_report report{.is_skipped = true};
  if (tables::check_not_wide(head))
    report.problem = "files that are not UTF-8; convert them with `iconv -f ENCODING -t UTF-8`";
  while (!head.empty() && !head.starts_with('{') && report.problem.empty()) {
    const std::string_view line = take_flow_line(head);
    if (has_two_address_cells(line)) report.problem = "tables of addresses in an unknown form";
  }
  return report;
}

/// Reads one input to its end.
class traffic_reading {
 public:
  traffic_reading(const input_options& options, input_order order)
      : options_(options),
        own_order_([this](flow_record&& record) { deliver(std::move(record)); }, order),
        order_(options.recording != nullptr ? *options.recording : own_order_),
        flows_(options.max_open_flows, [this](flow_record&& record) {
          if (options_.name_protocol) options_.name_protocol(record);
          if ((options_.recording == nullptr || options_.on_packet) && !flows_.has_exports())
            return deliver(std::move(record));
          order_.add({.flow = std::move(record)});
        }) {}

  result<input_report> read(std::unique_ptr<ingest::byte_source> source, const std::string& name) {
    ingest::packet_input input = ingest::unpack_input(std::move(source), options_.limit_bytes);
    const std::string_view format = record_file::sniff(head_of(*input.reader));
    if (!format.empty()) {
      report_.format = concat({input.encodings, format});
      return read_records(*input.reader, name);
    }
    const bool is_whole = input.reader->problem().empty();
    const bool is_capture = begins_like_capture(as_text(input.reader->buffered()));
    if (options_.skips_other_files && is_whole && !is_capture && !options_.on_packet)
      return skipped_file_report(as_text(head_of(*input.reader)));
    result<ingest::packet_input> packets =
        ingest::recognise_input(std::move(input), name, options_.log);
    flows_.pass_exports_to(order_.exports());
    if (packets) return with_use(read_packets(*packets, name), name);
    packets.error().text +=
        ". Flows are also read from Zeek's logs, Suricata's EVE, NetFlow, IPFIX, sFlow, and the "
        "tables of nfdump, Argus and AWS VPC";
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
                "). A log of Zeek needs its line #fields, and a table comes from nfdump -o csv or "
                "ra -n -u -c ,; other messages need a baseline"})};
  }

  void deliver(flow_record&& record) {
    if (record.kind != record_kind::context) ++report_.records;
    if (options_.on_record) options_.on_record(std::move(record));
  }

  void notify_if_idle(ingest::byte_reader& reader) const {
    if (options_.on_idle && reader.buffered().empty() && reader.is_idle()) options_.on_idle();
  }

  result<input_report> read_records(ingest::byte_reader& reader, const std::string& name) {
    const result<tables::notation_options> notation = tables::notation_options::parse(
        options_.decimal_mark, options_.log.date_order, options_.log.time_unit);
    if (!notation) return notation.error();
    record_file file(order_, options_.zone, *notation);
    file.expect(reader.buffered());
    do {
      file.feed(reader.buffered());
      reader.skip(reader.buffered().size());
      notify_if_idle(reader);
    } while (!options_.stop.stop_requested() && reader.read_more());
    report_.bytes = reader.position();
    add_unused(file.finish(), report_);
    report_.notes = file.notes();
    report_.problem = reader.problem();
    if (report_.format.ends_with("sFlow"))
      report_.notes.emplace_back(
          "sFlow has no date, so its times count from the start of each agent; a capture of the "
          "datagrams has true times");
    const std::uint64_t usable = close_input();
    // Such are the other logs of Zeek.
    report_.is_skipped = options_.skips_other_files && usable == 0 && !file.has_rejections() &&
                         report_.problem.empty() && !report_.unused.empty();
    return report_.is_skipped ? input_report{.is_skipped = true} : outcome(usable, name);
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
    report_.bytes = input.reader ? input.reader->position() : 0;
    for (const unused_input& each : report_.unused)
      report_.unused_bytes +=
          report_.bytes / std::max<std::uint64_t>(report_.packets, 1) * each.messages;
    if (flows_.has_exports()) report_.format += ", exported flows";
    if (std::string hint = flows_.export_hint(); !hint.empty())
      report_.notes.push_back(std::move(hint));
    close_input();
    return outcome(report_.packets, name);
  }

  /// Returns the number of records. For a part of a recording, that is before they are joined.
  std::uint64_t close_input() {
    if (options_.recording == nullptr) {
      finish_recording(order_, options_, report_);
    } else {
      report_.records += order_.added() - added_before_;
    }
    return report_.records;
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
  record_order own_order_;
  record_order& order_;
  std::uint64_t added_before_ = order_.added();
  packet_flows flows_;
  input_report report_;
};

}  // namespace

bool begins_like_capture(std::string_view bytes) {
  constexpr std::array heads{"\xd4\xc3\xb2\xa1", "\xa1\xb2\xc3\xd4", "\x4d\x3c\xb2\xa1",
                             "\xa1\xb2\x3c\x4d", "\n\r\r\n"};
  return std::ranges::any_of(heads, [&](const char* head) { return bytes.starts_with(head); });
}

void finish_recording(record_order& recording, const input_options& options, input_report& report) {
  add_unused(recording.finish([&] {
    if (options.on_idle) options.on_idle();
    return !options.stop.stop_requested();
  }),
             report);
  std::ranges::move(recording.notes(), std::back_inserter(report.notes));
  if (report.problem.empty()) report.problem = recording.problem();
}

result<input_report> read_traffic(const std::string& path, const input_options& options) {
  auto source = ingest::open_file(path, options.on_progress, options.stop);
  if (!source) return source.error();
  return traffic_reading(options, path == "-" ? input_order::arrival : input_order::start)
      .read(*std::move(source), path == "-" ? "standard input" : path);
}

result<input_report> read_traffic(byte_view bytes, const std::string& name,
                                  const input_options& options) {
  return traffic_reading(options, input_order::start).read(ingest::open_memory(bytes), name);
}

result<input_report> watch_interface(const std::string& name, const std::string& filter,
                                     const input_options& options) {
  return traffic_reading(options, input_order::arrival).watch(name, filter);
}

}  // namespace troupe::detection
