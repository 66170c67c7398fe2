#include "actors/apps/discovery/ingest/group_framing.hpp"

#include <troupe/support/text.hpp>

#include "actors/apps/discovery/ingest/carriers/carrier.hpp"
#include "actors/apps/discovery/ingest/group_build.hpp"
#include "actors/apps/discovery/ingest/piece_framer.hpp"

namespace troupe::ingest {
namespace {

bool has_pieces(const traffic_group& group) {
  if (!group.layers.outer) return group.frames.kind == framing::method::datagram;
  return group.frames.kind == framing::method::preframed &&
         group.layers.path.back() != carriers::http_page_layer;
}

piece_kind piece_kind_of(const traffic_group& group) {
  const auto is_channel = [&](std::string_view name) {
    return group.name.find(name) != std::string::npos;
  };
  const bool is_serial = group.l4 == transport::bluetooth && !group.layers.outer &&
                         (is_channel("/ATT 0x") || is_channel("/RFCOMM "));
  return is_serial ? piece_kind::serial_packet : piece_kind::packet;
}

/// One pass of a framer over the messages of a group. The `line` of a record is the index of its message.
class group_cut {
 public:
  group_cut(const traffic_group& group, const sender_rules& stated, const ingest_options& options)
      : group_(group), options_(options), framer_(stated, piece_kind_of(group)) {
    for (std::size_t index = 0; index < group.messages.size();) {
      logs::record_queue records = next_records(index);
      framer_.process(records, index == group.messages.size());
      if (!framer_.has_rule()) break;
      for (const logs::log_record& frame : records) keep(frame);
    }
  }

  [[nodiscard]] const piece_framer& framer() const { return framer_; }

  [[nodiscard]] traffic_group_ptr finish() {
    auto cut = std::make_shared<traffic_group>(group_);
    cut->frames = framer_.frames();
    cut->frames.kind = framing::method::direction_and_pause;
    cut->messages.clear();
    cut->bytes.clear();
    cut->layers.ranks.clear();
    cut->messages_seen = frames_;
    if (cut->frames.skipped_bytes > 0)
      cut->unused.push_back(
          {.reason = std::string(unframed_reason),
           .messages = 0,
           .bytes = cut->frames.skipped_bytes,
           .first_place = concat(
               {source_prefix(), std::to_string(group_.messages[framer_.first_skip()].source)})});
    pool_.shrink(options_.group_budget_bytes, options_.group_budget_messages);
    fill_messages(*cut, pool_, std::vector(group_.flows.size(), false), options_, source_prefix(),
                  group_.layers.outer != nullptr);
    cut->start_time += group_.start_time;
    return cut;
  }

 private:
  [[nodiscard]] std::string source_prefix() const {
    return group_.l4 == transport::none ? "line " : "packet ";
  }

  // The framer learns from the first records, so they are enough to fill the samples of both senders.
  logs::record_queue next_records(std::size_t& index) const {
    logs::record_queue records;
    for (std::size_t bytes = 0;
         index < group_.messages.size() && bytes < 4 * frames::stream_sample::max_bytes; ++index) {
      const message& piece = group_.messages[index];
      const byte_view payload = group_.payload(piece);
      records.push_back({.bytes = {payload.begin(), payload.end()},
                         .line = index,
                         .dir = piece.dir,
                         .seconds = std::chrono::duration<double>(piece.since_start).count(),
                         .flow = std::to_string(piece.flow)});
      bytes += piece.size;
    }
    return records;
  }

  void keep(const logs::log_record& frame) {
    const message& first = group_.messages[frame.line];
    ++frames_;  // A group has less than 2^32 bytes.
    pool_.add({.order = frame.line << 32U | frames_,
               .serial = group_.layers.outer ? group_.layers.ranks[frame.line] : frames_,
               .source = first.source,
               .time = first.since_start,
               .flow = first.flow,
               .from_a = first.dir == direction::client_to_server},
              frame.bytes, options_.seed);
    if (pool_.messages().size() / 2 > options_.group_budget_messages)
      pool_.shrink(options_.group_budget_bytes, options_.group_budget_messages);
  }

  const traffic_group& group_;
  const ingest_options& options_;
  piece_framer framer_;
  message_pool pool_;
  std::uint64_t frames_ = 0;
};

// Removes the rules that leave most bytes of their sender over, and returns whether any is left.
bool keep_fitting_rules(sender_rules& rules, const traffic_group& group,
                        const ingest_options& options, ingest_report& report) {
  const group_cut cut(group, rules, options);
  for (const std::string& note : drop_unfit_rules(rules, cut.framer().surplus_bytes()))
    report.notes.push_back(concat({group.name, ": ", note}));
  return std::ranges::any_of(group.messages, [&](const message& piece) {
    return rules[piece.dir == direction::client_to_server ? 0 : 1].has_value();
  });
}

// The sample is drawn from the whole input, so its pieces are no neighbours.
void report_sample(const traffic_group& group, bool is_stated, ingest_report& report) {
  constexpr std::string_view advice =
      "give a shorter capture, or raise ingest.group_budget_messages and ingest.group_budget_bytes";
  if (is_stated)
    return add_warning(
        report, concat({group.name, ": --framing cannot join a sample of its messages; ", advice}));
  report.notes.push_back(concat({group.name, ": no frames were sought in the sample of its ",
                                 std::to_string(group.messages_seen),
                                 " messages; if they are pieces of a stream, ", advice}));
}

}  // namespace

traffic_group_ptr framed(const traffic_group_ptr& group, const ingest_options& options,
                         ingest_report& report) {
  if (!has_pieces(*group) || options.log.keeps_lines) return group;
  sender_rules stated = *parse_sender_rules(options.log.framing);
  const bool is_stated = stated[0] || stated[1];
  // The frames of CAN are too short to show a rule, and a bus has hundreds of groups.
  if (!is_stated && group->l4 == transport::can) return group;
  if (group->messages.size() < group->messages_seen) {
    report_sample(*group, is_stated, report);
    return group;
  }
  if (is_stated && !keep_fitting_rules(stated, *group, options, report)) return group;
  group_cut cut(*group, stated, options);
  cut.framer().describe(report, concat({group->name, ": "}));
  return cut.framer().has_rule() ? cut.finish() : group;
}

}  // namespace troupe::ingest
