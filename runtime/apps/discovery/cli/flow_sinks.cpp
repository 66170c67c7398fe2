#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <map>
#include <ostream>

#include "actors/apps/discovery/pipeline/classifier/flow_tracker.hpp"
#include "actors/apps/discovery/pipeline/classifier/unknown_groups.hpp"
#include "actors/apps/explanation/decision_json.hpp"
#include "actors/apps/explanation/flow_explainer.hpp"
#include "runtime/apps/discovery/cli/explained_flows.hpp"
#include "runtime/apps/discovery/cli/report/explanation_report.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/report/input_report.hpp"
#include "runtime/apps/discovery/cli/sinks.hpp"
#include "runtime/cli/table.hpp"

namespace troupe::cli {
namespace {

/// A flow and the protocol that the classifier found for it.
struct named_flow {
  const traffic_group* group = nullptr;
  const flow* record = nullptr;
  const verdict* protocol = nullptr;  // null if the classifier has not evaluated the flow
  std::string unnamed_reason = {};    // why it has not
  std::uint64_t packets = 0;
  std::string tunnels = {};
  std::uint64_t unknown_group = 0;

  [[nodiscard]] std::string label() const {
    return protocol != nullptr ? clean_text(protocol->label.value_or("")) : "";
  }

  /// "TCP", "ICMP" or "CAN/0x123". With the endpoints it identifies the flow.
  [[nodiscard]] std::string l4() const {
    if (has_ports(group->l4) || group->l4 == transport::raw_ip || group->l4 == transport::none)
      return transport_name(*group);
    return group->name.substr(group->name.rfind(concat({to_string(group->l4), "/"})));
  }
};

named_flow name_flow(const wire::group_result& group, std::size_t index) {
  const auto& flow = group.input->flows[index];
  named_flow named{.group = group.input.get(),
                   .record = &flow,
                   .packets = flow.packets,
                   .tunnels = group.input->tunnels};
  if (!group.outcome) {
    named.unnamed_reason = group.outcome.error().text;
  } else if (*group.outcome == nullptr || (flow.opening.empty() && flow.declared.name.empty())) {
    const bool lost_openings = std::ranges::any_of(group.input->unused, [](const auto& unused) {
      return unused.reason.starts_with("opening");
    });
    named.unnamed_reason = lost_openings ? "no payload kept" : "no payload";
  } else if (const auto& found = (*group.outcome)->found.protocol; !found) {
    named.unnamed_reason = missing_stage_reason(**group.outcome, stage_id::classifier);
  } else if (index < found->flows.size() && found->flows[index] != verdict{}) {
    named.protocol = &found->flows[index];
  } else {
    named.unnamed_reason = found->cut_short ? "not reached in time" : "not classified";
  }
  return named;
}

// Returns false if both have names, and these differ. The flows of a log have no addresses and are always merged.
bool merge_flow(named_flow& kept, named_flow other) {
  const bool has_two_names =
      !kept.label().empty() && !other.label().empty() && kept.label() != other.label();
  if (has_two_names && kept.group->l4 != transport::none) return false;
  if (kept.protocol == nullptr || (kept.label().empty() && !other.label().empty()))
    std::swap(kept, other);
  kept.packets += other.packets;
  if (!other.tunnels.empty()) kept.tunnels = join(std::array{kept.tunnels, other.tunnels}, " + ");
  return true;
}

/// A flow that came in several ways, as with a tunnel for each direction, is listed once, unless its names differ.
std::vector<named_flow> merged_flows(std::span<const wire::group_result> groups) {
  std::vector<named_flow> flows;
  std::map<std::string, std::size_t> index_by_key;
  for (const auto& group : groups) {
    for (std::size_t index = 0; index < group.input->flows.size(); ++index) {
      auto flow = name_flow(group, index);
      const auto& [first, second] = std::minmax(flow.record->client, flow.record->server);
      const auto [known, is_new] =
          index_by_key.try_emplace(concat({flow.l4(), " ", first, " ", second}), flows.size());
      if (is_new || !merge_flow(flows[known->second], flow)) flows.push_back(std::move(flow));
    }
  }
  return flows;
}

/// Writes the flows of an input at its end, or those of a live stream as soon as they have payload.
class flow_sink : public result_sink {
 public:
  flow_sink(output output, std::string extension)
      : output_(std::move(output)), extension_(std::move(extension)) {}

  error begin(const std::string& path, const ingest_result& input) override {
    if (!tracker_) open(path);
    input_ = {tracker_ ? std::vector<traffic_group_ptr>() : input.groups, input.report};
    return {};
  }

  live_output while_live() const override { return live_output::flows; }

  void begin_interim(const std::string& path, std::uint64_t /*packets*/) override {
    if (tracker_) return;
    tracker_.emplace();
    open(path);
  }

  traffic_group_ptr unreported_part(const traffic_group_ptr& group) override {
    return tracker_ && group->l4 != transport::none ? tracker_->update(*group) : group;
  }

  error add(const wire::group_result& group) override {
    if (!tracker_) {
      groups_.push_back(group);
      return {};
    }
    for (auto& flow : merged_flows({&group, 1})) {
      if (!tracker_->record_label(*flow.group, *flow.record, flow.label())) continue;
      group_if_unknown(flow);
      write_flow(flow);
    }
    stream_->flush();
    return {};
  }

  void end(const error& error) override {
    auto flows = merged_flows(groups_);
    for (auto& flow : flows) group_if_unknown(flow);
    write(input_, flows, error);
    groups_.clear();
    input_ = {};
    tracker_.reset();
    stream_->flush();
    output_.end_part();
  }

  void reject(const std::string&, const error&) override {}
  error finish(bool has_results) override { return output_.close(has_results); }
  bool abandoned() const override { return output_.abandoned(); }

  void explain_with(std::shared_ptr<const classifier::classifier_model> model) {
    model_ = std::move(model);
    if (model_) explainer_.emplace(*model_);
  }

 protected:
  [[nodiscard]] bool explains() const { return explainer_.has_value(); }

  [[nodiscard]] result<explanation::decision> explain(const named_flow& flow) {
    if (flow.protocol == nullptr) return error{errc::unavailable, flow.unnamed_reason};
    return explainer_->explain(*flow.group, *flow.record, *flow.protocol);
  }

  virtual void write_flow(const named_flow& flow) = 0;
  virtual void write(const ingest_result& input, std::span<const named_flow> flows,
                     const error& error) = 0;

  [[nodiscard]] const classifier::unknown_groups& unknown() const { return unknown_; }

  [[nodiscard]] std::ostream& stream() { return *stream_; }
  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  void open(const std::string& path) {
    path_ = path;
    stream_ = &output_.stream_for(stem_of(path), extension_);
  }

  void group_if_unknown(named_flow& flow) {
    if (flow.protocol != nullptr && !flow.protocol->label)
      flow.unknown_group =
          unknown_.add(classifier::opening_of(*flow.group, *flow.record), flow.group->name);
  }

  output output_;
  std::string extension_;
  std::string path_;
  std::ostream* stream_ = nullptr;
  ingest_result input_;
  std::vector<wire::group_result> groups_;
  std::optional<classifier::flow_tracker> tracker_;  // set while the input is live
  classifier::unknown_groups unknown_;               // of all inputs
  std::shared_ptr<const classifier::classifier_model> model_;
  std::optional<explanation::flow_explainer> explainer_;
};

class flow_lines : public flow_sink {
 public:
  explicit flow_lines(output output) : flow_sink(std::move(output), ".jsonl") {}

 protected:
  void write_flow(const named_flow& flow) override {
    const auto& protocol = flow.protocol != nullptr ? *flow.protocol : verdict{};
    nlohmann::ordered_json line;
    line["file"] = clean_text(base_name(path()));
    line["l4"] = flow.l4();
    line["endpoint_a"] = std::min(flow.record->client, flow.record->server);
    line["endpoint_b"] = std::max(flow.record->client, flow.record->server);
    line["label"] = nullptr;
    line["confidence"] = protocol.confidence;
    line["packets"] = flow.packets;
    line["packets_used"] = protocol.packets_used;
    if (!flow.tunnels.empty()) line["tunnels"] = flow.tunnels;
    if (flow.unknown_group != 0) line["unknown_group"] = flow.unknown_group;
    if (protocol.label) {
      line["label"] = flow.label();
      line["named_by"] = to_string(protocol.named_by);
      for (const auto& sentence : protocol.evidence)
        line["evidence"].push_back(clean_text(sentence));
    } else {
      line["why"] =
          clean_text(protocol.evidence.empty() ? flow.unnamed_reason : protocol.evidence.back());
    }
    if (explains()) {
      const auto explained = explain(flow);
      line["explanation"] =
          explained ? nlohmann::ordered_json::parse(to_json(*explained))
                    : nlohmann::ordered_json{{"missing", clean_text(explained.error().text)}};
    }
    stream() << line.dump() << '\n';
  }

  void write(const ingest_result& /*input*/, std::span<const named_flow> flows,
             const error& /*error*/) override {
    for (const auto& flow : flows) write_flow(flow);
  }
};

class flow_table : public flow_sink {
 public:
  flow_table(output output, style style) : flow_sink(std::move(output), ".txt"), style_(style) {}

 protected:
  // The widths are fixed, because later rows are not known. A longer cell moves the others.
  void write_flow(const named_flow& flow) override {
    if (std::exchange(first_, false))
      write_row({{""}, {"client"}, {"server"}, {"protocol"}, {"sure"}, {"packets so far"}});
    write_row(cells_of(flow));
    write_explanation(flow);
  }

  // The row of a flow without a verdict has the reason.
  void write_explanation(const named_flow& flow) {
    if (!explains() || flow.protocol == nullptr) return;
    const auto explained = explain(flow);
    stream() << (explained ? decision_report(*explained, style_)
                           : concat({"  No explanation: ", explained.error().text, "\n"}));
  }

  void write_row(const std::vector<cell>& cells) {
    constexpr std::size_t widths[] = {4, 21, 21, 18, 5, 3, 0};
    for (std::size_t index = 0; const auto& [text, meaning] : cells)
      stream() << ' '
               << paint(style_, meaning, fitted(text, std::max(widths[index++], columns_of(text))));
    stream() << '\n';
  }

  void write(const ingest_result& input, std::span<const named_flow> flows,
             const error& error) override {
    if (!std::exchange(first_, false)) stream() << '\n';
    stream() << input_header(path(), input.report, input.groups, style_);
    std::vector<column> columns{{""},         {"client"},     {"server"},
                                {"protocol"}, {"sure", true}, {"packets", true}};
    if (is_wide()) columns.push_back({"why", false, true});
    table rows(std::move(columns));
    std::set<std::string> explained;
    std::set<std::uint64_t> unknown_numbers;
    for (const auto& flow : flows) {
      rows.add(cells_of(flow));
      if (!is_wide() && !flow.label().empty() && explained.insert(flow.label()).second)
        rows.note(evidence_text(flow), 1);
      unknown_numbers.insert(flow.unknown_group);
    }
    if (!flows.empty()) stream() << rows.text(style_, 2);
    for (const auto& flow : flows) write_explanation(flow);
    write_unknown_groups(unknown_numbers);
    if (error) stream() << incomplete_line(error, style_);
  }

 private:
  [[nodiscard]] bool is_wide() const { return style_.width >= 120; }

  [[nodiscard]] std::vector<cell> cells_of(const named_flow& flow) const {
    cell name{clean_text(flow.unnamed_reason), ink::dim};
    cell confidence;
    if (flow.unknown_group != 0) {
      name = {"unknown group " + std::to_string(flow.unknown_group), ink::doubtful};
    } else if (const auto* protocol = flow.protocol) {
      constexpr const char* remarks[] = {"", " (with port)", " (header)",
                                         " (own)"};  // by `verdict::source`
      name = {flow.label() + remarks[static_cast<std::size_t>(protocol->named_by)], ink::strong};
      confidence = {percent(protocol->confidence), score_ink(protocol->confidence)};
    }
    std::vector<cell> cells{{join(std::array{flow.tunnels, flow.l4()}, " / "), ink::dim},
                            {flow.record->client},
                            {flow.record->server},
                            name,
                            confidence,
                            {std::to_string(flow.packets)}};
    if (is_wide()) cells.push_back({evidence_text(flow), ink::dim});
    return cells;
  }

  static std::string evidence_text(const named_flow& flow) {
    const auto* protocol = flow.protocol;
    if (protocol == nullptr || protocol->evidence.empty()) return {};
    if (protocol->label || protocol->candidates.empty())
      return clean_text(protocol->evidence.front());
    if (protocol->confidence < 0.1) return "like no known protocol";
    return concat({"closest: ", clean_text(protocol->candidates.front().label), " ",
                   percent(protocol->confidence)});
  }

  // Without numbers, as after a live stream, all groups are considered.
  void write_unknown_groups(const std::set<std::uint64_t>& numbers) {
    constexpr std::size_t max_shown = 12;
    auto groups = unknown().largest_first();
    std::erase_if(groups, [&](const auto& group) {
      return !numbers.empty() && !numbers.contains(group.number);
    });
    if (groups.empty()) return;
    stream() << '\n';
    for (const auto& group : std::span(groups).first(std::min(groups.size(), max_shown))) {
      const auto& bytes = group.first_bytes[0];
      stream() << "unknown group " << group.number << ", " << counted(group.flows, "flow")
               << ": the first is in " << clean_text(group.service) << " and begins "
               << (std::ranges::all_of(bytes, is_text_byte) ? cli::quoted(bytes, 24)
                                                            : hex_bytes(bytes, 8))
               << '\n';
    }
    if (groups.size() > max_shown) stream() << "There are smaller groups too.\n";
    stream() << "To name one: troupe train classifier --add NAME=CAPTURE --group '"
             << clean_text(groups.front().service) << "'\n";
  }

  style style_;
  bool first_ = true;
};

}  // namespace

std::unique_ptr<result_sink> explained_flows_sink(
    output output, style style, bool as_lines,
    std::shared_ptr<const classifier::classifier_model> model) {
  auto sink =
      as_lines ? flow_lines_sink(std::move(output)) : flow_table_sink(std::move(output), style);
  static_cast<flow_sink&>(*sink).explain_with(std::move(model));
  return sink;
}

std::unique_ptr<result_sink> flow_table_sink(output output, style style) {
  return std::make_unique<flow_table>(std::move(output), style);
}

std::unique_ptr<result_sink> flow_lines_sink(output output) {
  return std::make_unique<flow_lines>(std::move(output));
}

}  // namespace troupe::cli
