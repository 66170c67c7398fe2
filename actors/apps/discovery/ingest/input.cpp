#include <troupe/discovery/capture.hpp>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <filesystem>
#include <limits>
#include <memory>
#include <string_view>
#include <utility>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/input_steps.hpp"
#include "actors/apps/discovery/ingest/logs/parser_options.hpp"
#include "actors/apps/discovery/ingest/message_folder.hpp"
#include "actors/apps/discovery/ingest/packed_messages.hpp"
#include "actors/apps/discovery/ingest/recording.hpp"
#include "actors/apps/discovery/ingest/timed_reading.hpp"
#include "actors/apps/packets/link_type.hpp"
#include "actors/files/input_file.hpp"

namespace troupe::ingest {
namespace {

constexpr auto readable_forms =
    "give a capture (pcap, pcapng, btsnoop), a log with bytes (55 AA, 55AA, 55:AA, 0x55, 85 170, "
    "\\x55, bits, base64, pulses), a dump (xxd, hexdump, "
    "tshark -x or -T json), CSV, JSON, a folder of messages, an export of candump, sigrok or Saleae, or raw bytes with "
    "--framing; see `troupe help inputs`";

constexpr std::string_view unfit_framing = "--framing fits none of its groups";

error reject(const std::string& name, const std::string& reason, const std::string& advice) {
  return {errc::bad_input, name + ": " + reason + "; " + advice};
}

std::string summarize(const std::vector<unused_input>& records) {
  constexpr std::size_t max_shown = 3;
  std::string text;
  for (std::size_t i = 0; i < records.size() && i < max_shown; ++i) {
    if (i > 0) text += ", ";
    text += records[i].reason + " (" + std::to_string(records[i].messages) + ", first at " +
            records[i].first_place + ")";
  }
  return text;
}

// Caps the budgets, because offsets into a group's bytes have 32 bits.
ingest_options within_limits(ingest_options options) {
  constexpr std::uint64_t max_budget = std::numeric_limits<std::uint32_t>::max() / 2;
  for (auto* budget : {&options.group_budget_bytes, &options.total_budget_bytes,
                       &options.opening_budget_bytes, &options.held_budget_bytes}) {
    *budget = std::min(*budget, max_budget);
  }
  options.message_limit_bytes =
      std::max(options.message_limit_bytes, stream_cutter::min_limit_bytes);
  return options;
}

std::string log_name(const std::string& path) {
  const std::string_view without_slashes(path.data(), path.find_last_not_of('/') + 1);
  const auto file_name = std::filesystem::path(without_slashes).filename().string();
  return file_name == "." || file_name == ".." ? "folder" : file_name.substr(0, file_name.find('.'));
}

struct reading_options {
  logs::parser_options parser;
  sender_rules stated;
  bool reads_recordings = false;
};

framing frames_of_all(capture_file* file) {
  const auto* framed = dynamic_cast<const framed_file*>(file);
  if (framed == nullptr) return {.delimiter = {}, .explained_share = 0};
  for (bool has_more = true; has_more;) has_more = file->next().has_value();
  return framed->frames();
}

// A protocol in text has numbers that pass for bytes. The stated rule shows which of the two it means.
bool is_text_recording(byte_view buffered, const reading_options& options) {
  const std::optional<frames::framing>& rule = options.stated[0];
  if (!rule) return false;
  const byte_view sample = at_most(buffered, frames::stream_sample::max_bytes);
  byte_reader text(open_memory(sample));
  std::string refusal;
  if (frames_of_all(open_recording(text, options.stated, refusal).get()).explained_share <= 0.5)
    return false;
  byte_reader lines(open_memory(sample));
  const framing logged =
      frames_of_all(open_log(lines, options.parser, options.stated, refusal).get());
  // A size or a line end fits the text of any log, so then that must have few bytes.
  return logged.explained_share < 0.5 &&
         (!rule->starts.empty() || rule->checksum || logged.skipped_bytes * 16 < sample.size());
}

std::unique_ptr<capture_file> open_text(packet_input& input, const reading_options& options,
                                        std::string& refusal) {
  const bool may_be_raw = options.reads_recordings && options.parser.columns.empty() &&
                          !options.parser.encoding && !options.parser.keeps_lines &&
                          options.parser.data_key.empty();
  std::string excess;
  auto log = open_log(*input.reader, options.parser, options.stated, excess);
  if (!excess.empty()) refusal = excess;
  if (!may_be_raw || (log && !is_text_recording(input.reader->buffered(), options)))
    return log;
  return open_recording(*input.reader, options.stated, refusal);
}

result<std::unique_ptr<capture_file>> open_packets(packet_input& input,
                                                   const reading_options& options,
                                                   std::string& refusal) {
  byte_reader& reader = *input.reader;
  const byte_view head = reader.peek(8);
  if (looks_like_pcap(head)) return open_pcap(reader);
  if (looks_like_pcapng(head)) return open_pcapng(reader);
  if (looks_like_btsnoop(head)) return open_btsnoop(reader);
  if (!packing_of(reader).empty()) return std::unique_ptr<capture_file>();
  // A log is read as bytes, since devices write any. One in UTF-16 would pass for a recording.
  if (error problem = tables::check_not_wide(as_text(reader.buffered()))) return problem;
  return open_text(input, options, refusal);
}

error not_recognised(const std::string& name, byte_reader& reader, const log_options& log,
                     const std::string& refusal) {
  if (const std::string_view packed = packing_of(reader); !packed.empty())
    return reject(name, concat({"it is packed with ", packed}),
                  "unpack it, or save a workbook as CSV; one layer of gzip, zstd or xz is read");
  const std::string head = to_hex(reader.peek(8), " ");
  if (!reader.problem().empty()) return reject(name, reader.problem(), readable_forms);
  if (!log.data_key.empty())
    return reject(name, concat({"it is no JSON with bytes in ", tables::quoted_cell(log.data_key)}),
                  "--data-key takes the key's own name, without those around it");
  if (!log.encoding.empty())
    return reject(name, concat({"no line has bytes in --encoding ", log.encoding}), readable_forms);
  return reject(name, "not a capture or a log with bytes, it begins with " + head,
                refusal.empty() ? readable_forms : concat({refusal, "; ", readable_forms}));
}

result<packet_input> recognise(packet_input input, const std::string& name, const log_options& log,
                               bool reads_recordings) {
  const auto options = logs::parser_options::parse(log);
  if (!options) return options.error();
  const result<sender_rules> stated = parse_sender_rules(log.framing);
  if (!stated) return stated.error();
  if (log.keeps_lines && !log.framing.empty())
    return error{errc::bad_config, "--framing: it cuts the lines anew; leave out --keep-lines"};
  auto& reader = input.reader;
  if (reader->peek(8).empty())
    return reject(name, reader->problem().empty() ? "it is empty" : reader->problem(),
                  readable_forms);
  std::string refusal;
  auto packets = open_packets(input, {*options, *stated, reads_recordings}, refusal);
  if (!packets) return error{errc::bad_input, concat({name, ": ", packets.error().text})};
  input.packets = *std::move(packets);
  if (!input.packets) return not_recognised(name, *reader, log, refusal);
  return input;
}

result<packet_input> open_folder(const std::string& path, const log_options& log,
                                 const progress_callback& on_progress,
                                 const std::stop_token& stop) {
  const result<sender_rules> stated = parse_sender_rules(log.framing);
  if (!stated) return stated.error();
  auto files = open_message_folder(path, *stated, on_progress, stop);
  if (!files) return files.error();
  packet_input input;
  input.packets = *std::move(files);
  return input;
}

result<ingest_result> read_all(const result<packet_input>& input, const std::string& name,
                               const ingest_options& options, bool cuts_packets = true) {
  if (!input) return input.error();
  group_collector collector(name, options, cuts_packets);
  std::uint64_t count = 0;
  for (; const auto packet = input->packets->next(); ++count) collector.add(*packet);
  auto collected = collector.finish(input->report(count), input->frames());
  if (collected.groups.empty()) return nothing_usable(name, collected.report);
  const auto* file = dynamic_cast<const framed_file*>(input->packets.get());
  // The groups are not shared yet, so they may still change.
  for (const traffic_group_ptr& group : collected.groups)
    std::const_pointer_cast<traffic_group>(group)->lacks_time_zone =
        file != nullptr && file->lacks_time_zone();
  return collected;
}

result<ingest_result> read_source(std::unique_ptr<byte_source> source, const std::string& name,
                                  const ingest_options& options,
                                  const std::function<bool()>& is_late = {}) {
  return read_all(
      open_input(std::move(source), name, options.input_limit_bytes, options.log, is_late), name,
      options);
}

result<ingest_result> read_path(const std::string& path, const ingest_options& options,
                                const progress_callback& on_progress, const std::stop_token& stop,
                                bool cuts_packets) {
  if (std::error_code unknown; path != "-" && std::filesystem::is_directory(path, unknown))
    return read_all(open_folder(path, options.log, on_progress, stop), path, options, cuts_packets);
  auto opened = open_file(path, on_progress, stop);
  if (!opened) return opened.error();
  const std::string name = name_of_input(path);
  return read_all(open_input(*std::move(opened), name, options.input_limit_bytes, options.log),
                  name, options, cuts_packets);
}

}  // namespace

result<ingest_result> read_with_whole_packets(const std::string& path,
                                              const ingest_options& options) {
  return read_path(path, options, {}, {}, false);
}

packet_input unpack_input(std::unique_ptr<byte_source> source, std::uint64_t limit_bytes) {
  unpacked_input content = unpack(std::move(source), {.max_bytes = limit_bytes});
  packet_input input;
  input.reader = std::move(content.reader);
  if (!content.packing.empty()) input.encodings = concat({content.packing, ", "});
  return input;
}

result<packet_input> open_input(std::unique_ptr<byte_source> source, const std::string& name,
                                std::uint64_t limit_bytes, const log_options& log,
                                const std::function<bool()>& is_late) {
  packet_input input = unpack_input(std::move(source), limit_bytes);
  auto& reader = input.reader;
  if (is_late)
    reader =
        std::make_unique<byte_reader>(std::make_unique<timed_source>(std::move(reader), is_late));
  return recognise(std::move(input), name, log, true);
}

result<packet_input> recognise_input(packet_input input, const std::string& name,
                                     const log_options& log) {
  return recognise(std::move(input), name, log, false);
}

framing packet_input::frames() const {
  const auto* file = dynamic_cast<const framed_file*>(packets.get());
  return file == nullptr ? framing() : file->frames();
}

ingest_report packet_input::report(std::uint64_t packet_count) const {
  ingest_report summary;
  summary.packets = packet_count;
  summary.bytes = reader ? reader->position() : 0;
  summary.problem = packets->problem();
  summary.rejected = packets->rejected().records();
  for (const auto type : packets->link_types()) summary.link_types.push_back(link_type_name(type));
  packets->describe(summary);
  summary.format.insert(0, encodings);
  const auto packet_facts =
      summary.link_types.empty()
          ? ""
          : concat({" (", join(summary.link_types, ", "), "), ", std::to_string(packet_count),
                    packet_count == 1 ? " packet" : " packets"});
  summary.read_as =
      concat({summary.format, packet_facts, summary.read_as.empty() ? "" : ", ", summary.read_as});
  return summary;
}

group_collector::group_collector(const std::string& name, const ingest_options& options,
                                 bool cuts_packets)
    : options_(within_limits(options)),
      builder_(options_),
      log_(log_name(name), options_),
      cuts_packets_(cuts_packets) {}

void group_collector::add(const raw_packet& packet) {
  if (packet.link_type == link_log_message) return log_.add(packet, builder_.rejected());
  builder_.add(packet);
}

ingest_result group_collector::finish(ingest_report report, framing frames) {
  auto groups = builder_.finish();
  if (auto group = log_.finish(std::move(frames))) groups.push_back(std::move(group));
  std::ranges::move(builder_.rejected().take(), std::back_inserter(report.rejected));
  std::ranges::move(builder_.notes(), std::back_inserter(report.notes));
  builder_.describe_framing(report);
  ingest_result collected{std::move(groups), std::move(report)};
  if (!options_.keeps_messages || collected.groups.empty()) return collected;
  const bool is_applied = open_innermost_groups(collected, options_, cuts_packets_);
  if (is_applied || trimmed(options_.log.framing).empty()) return collected;
  const std::string names = join(std::exchange(collected.groups, {}), ", ",
                                 [](const traffic_group_ptr& group) { return group->name; });
  add_warning(collected.report, concat({unfit_framing, " (", names.substr(0, 200), ")"}));
  return collected;
}

result<ingest_result> read_capture_in_time(byte_view bytes, const std::string& name,
                                           const ingest_options& options,
                                           const std::function<bool()>& is_late) {
  bool was_cut = false;
  auto read = read_source(open_memory(bytes), name, options, [&] { return was_cut = is_late(); });
  if (!was_cut) return read;
  return error{errc::deadline_exceeded,
               name + ": the deadline passed while it was read; raise deadline_ms, or send less"};
}

error nothing_usable(const std::string& name, const ingest_report& report) {
  if (!report.problem.empty())
    return reject(name, report.problem, "capture it again or repair the file");
  if (!report.warnings.empty() && report.warnings.back().starts_with(unfit_framing))
    return reject(name, join(report.warnings, "; "),
                  "a rule must explain half of what one side sends, within the innermost layer or "
                  "with --no-layers; `troupe messages` without it shows the bytes");
  // Lines were read then, but the framing left nothing of them.
  for (const std::string& warning : report.warnings)
    if (warning.starts_with("the frames are in doubt"))
      return reject(name, concat({"it has no messages as ", report.format}), warning);
  if (!report.warnings.empty() && report.rejected.empty())
    return reject(name, "it has no messages", report.warnings.back());
  const auto reasons = report.rejected.empty() ? "it has no messages" : summarize(report.rejected);
  if (report.format.starts_with("folder"))
    return reject(name, concat({"none of its files is a message: ", reasons}),
                  "give captures and logs by their own names");
  if (report.link_types.empty() && !report.format.ends_with("pcapng"))
    return reject(name, concat({"no line could be used as ", report.format, ": ", reasons}),
                  readable_forms);
  if (report.packets == 0)
    return reject(name, "the capture has no packets", "give one with traffic in it");
  return reject(
      name,
      concat({"none of its ", std::to_string(report.packets), " packets could be used: ", reasons}),
      "supported are Ethernet, raw IP, Linux cooked, loopback, PPP, Cisco HDLC, 802.11, CAN, "
      "802.15.4, Bluetooth HCI and USB; "
      "`editcap -T user0` makes each packet of any link a message");
}

}  // namespace troupe::ingest

namespace troupe {

result<ingest_result> read_capture(const std::string& path, const ingest_options& options,
                                   const progress_callback& on_progress,
                                   const std::stop_token& stop) {
  return ingest::read_path(path, options, on_progress, stop, true);
}

result<ingest_result> read_capture(std::span<const std::uint8_t> bytes, const std::string& name,
                                   const ingest_options& options) {
  return ingest::read_source(ingest::open_memory(bytes), name, options);
}

}  // namespace troupe
