#include "actors/apps/detection/baseline/learned_protocol.hpp"

#include <fmt/core.h>
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/parser/export_text.hpp"
#include "actors/apps/discovery/pipeline/statistics/statistics.hpp"

namespace troupe::detection {
namespace {

using parser::parse_tree;

format format_of_beginning(traffic_group group, const grammar::grammar_model& model) {
  group.messages.resize(group.messages.size() - group.messages.size() / 4);
  const work_context work{.effort = quality_mode::accurate};
  return grammar::infer_format(group, statistics::compute_statistics(group, work), work, model);
}

// The items of a list share their checks.
std::pair<validation_level, std::string> check_of(const violation& broken) {
  return {broken.level, broken.path.substr(0, broken.path.find('['))};
}

std::string first_bytes_text(byte_view bytes) {
  constexpr std::size_t max_shown = 32;
  return concat({to_hex(bytes.first(std::min(bytes.size(), max_shown)), " "),
                 bytes.size() > max_shown ? " ..." : ""});
}

std::string leaf_text(const parse_tree& tree, const parse_tree::leaf& leaf,
                      std::string_view reason) {
  return fmt::format("field {} at offset {} is {}; {}", tree.path_of(leaf), leaf.offset,
                     first_bytes_text(tree.bytes.subspan(leaf.offset, leaf.size)), reason);
}

}  // namespace

std::string_view host_of(std::string_view endpoint) {
  const bool has_port = endpoint.starts_with('[') || std::ranges::count(endpoint, '.') == 3;
  return has_port ? endpoint.substr(0, endpoint.rfind(':')) : endpoint;
}

learned_protocol::learned_protocol(const traffic_group& group, const grammar::grammar_model& model)
    : parser_(format_of_beginning(group, model)),
      frames_(group.frames),
      types_(message_format().types.size()) {
  for (const flow& ends : group.flows) pairs_.emplace(host_of(ends.client), host_of(ends.server));
  workspace buffers;
  std::vector<flow_position> positions(group.flows.size());
  for (const message& item : group.messages) {
    const flow& ends = group.flows.at(item.flow);
    const std::string& sender = item.dir == direction::client_to_server ? ends.client : ends.server;
    learn({group.payload(item), item.dir, host_of(sender)}, positions[item.flow], buffers);
  }
  // That is one in a hundred of the messages that inference has not seen.
  expects_new_types_ = other_types_.size() > 1 + group.messages.size() / 400;
}

std::vector<violation> learned_protocol::parse(const sent_message& item, workspace& buffers) const {
  if (!buffers.validate) buffers.validate = validator::strict_check(message_format());
  parser_.parse_into(buffers.tree, item.bytes, item.dir);
  std::vector<violation> violations = buffers.validate(item.bytes, item.dir);
  // Layouts and relations last. Values and sizes drift, so the profiles take the validator's place.
  std::erase_if(violations, [](const violation& each) {
    return each.level == validation_level::standard ||
           (each.level == validation_level::strict && each.path.empty());
  });
  std::stable_partition(violations.begin(), violations.end(), [](const violation& each) {
    return each.level == validation_level::strict;
  });
  return violations;
}

std::string learned_protocol::type_key(const parse_tree& tree, direction dir) const {
  return join(message_format().type_selector.keywords, ", ", [&](const keyword& part) {
    if (part.from == keyword::source::direction) return std::string(to_string(dir));
    std::string value;
    parser::keyword_value(part, tree.bytes, dir, value);
    if (part.from == keyword::source::bytes)
      return fmt::format("{} at offset {}", value.empty() ? "nothing" : to_hex(value, " "),
                         part.offset);
    const bool is_size = part.from == keyword::source::size || part.from == keyword::source::length;
    return concat({is_size ? "class of size " : "", parser::shown_bytes(value)});
  });
}

void learned_protocol::learn(const sent_message& item, flow_position& position,
                             workspace& buffers) {
  const std::vector<violation> violations = parse(item, buffers);
  const parse_tree& tree = buffers.tree;
  const flow_position previous = std::exchange(position, std::nullopt);
  max_message_bytes_ = std::max(max_message_bytes_, item.bytes.size());
  if (!tree.type.known) {
    other_types_.insert(type_key(tree, item.dir));
    return;
  }
  position = tree.type.type;
  if (previous)
    types_[*previous].known_successor.add(types_[*previous].successors.insert(*position).second);
  type_profile& type = types_.at(*position);
  type.senders.emplace(item.sender);
  type.known_size.add(type.sizes.insert(tree.bytes.size()).second);
  for (const violation& each : violations) type.dropped_checks.insert(check_of(each));
  for (const parse_tree::leaf& leaf : tree.leaves) {
    if (leaf.source == nullptr) continue;
    fields_.try_emplace(leaf.source, *leaf.source)
        .first->second.add(tree.bytes.subspan(leaf.offset, leaf.size));
  }
}

std::optional<learned_protocol::deviation> learned_protocol::check_structure(
    const parse_tree& tree, std::span<const violation> violations) const {
  const type_profile& type = types_[tree.type.type];
  const auto broken = std::ranges::find_if(violations, [&](const violation& each) {
    return !type.dropped_checks.contains(check_of(each));
  });
  const bool has_new_size = !message_format().is_text && type.known_size.is_closed() &&
                            !type.sizes.contains(tree.bytes.size());
  const auto leaf = broken == violations.end()
                        ? tree.leaves.end()
                        : std::ranges::find(tree.leaves, broken->offset, &parse_tree::leaf::offset);
  if (leaf != tree.leaves.end()) {
    const bool is_checksum = leaf->kind == field_kind::checksum && !has_new_size;
    return deviation{is_checksum ? "wrong_checksum" : "wrong_length",
                     leaf_text(tree, *leaf, broken->reason)};
  }
  if (broken != violations.end()) {
    return deviation{"wrong_length", fmt::format("field {} at offset {}: {}", broken->path,
                                                 broken->offset, broken->reason)};
  }
  if (!has_new_size) return std::nullopt;
  return deviation{"wrong_length",
                   fmt::format("it never had {} bytes; usual: {} to {}", tree.bytes.size(),
                               *type.sizes.begin(), *type.sizes.rbegin())};
}

std::optional<learned_protocol::deviation> learned_protocol::check_values(
    const parse_tree& tree) const {
  const auto profile_of = [&](std::size_t index) -> const field_profile* {
    const auto found =
        fields_.find(index < tree.leaves.size() ? tree.leaves[index].source : nullptr);
    return found == fields_.end() ? nullptr : &found->second;
  };
  const auto carry_of = [&](std::size_t index) {
    const field_profile* profile = profile_of(index);
    return profile == nullptr ? 0 : profile->max_carry();
  };
  for (std::size_t index = 0; index < tree.leaves.size(); ++index) {
    const field_profile* profile = profile_of(index);
    if (profile == nullptr) continue;
    const byte_view value = tree.bytes.subspan(tree.leaves[index].offset, tree.leaves[index].size);
    const std::string reason = profile->objection(value);
    // The high byte of a number looks like a field of its own until the first carry.
    if (!reason.empty() && !profile->is_near_known(value, carry_of(index - 1), carry_of(index + 1)))
      return deviation{"unusual_value", leaf_text(tree, tree.leaves[index], reason)};
  }
  return std::nullopt;
}

std::optional<learned_protocol::deviation> learned_protocol::check_context(
    std::uint32_t type, std::string_view sender, flow_position previous) const {
  if (!sender.empty() && !types_[type].senders.contains(sender))
    return deviation{"new_sender", concat({sender, " never sent this type"})};
  if (!previous || !types_[*previous].known_successor.is_closed() ||
      types_[*previous].successors.contains(type))
    return std::nullopt;
  return deviation{"unusual_order",
                   concat({"it never came after ", message_format().types[*previous].name})};
}

std::optional<evidence> learned_protocol::check(const sent_message& item, flow_position& position,
                                                workspace& buffers) const {
  const std::vector<violation> violations = parse(item, buffers);
  const parse_tree& tree = buffers.tree;
  const flow_position previous = std::exchange(position, std::nullopt);
  std::optional<deviation> found;
  if (tree.type.known) {
    found = check_structure(tree, violations);
    if (!found) found = check_values(tree);
    if (!found) found = check_context(tree.type.type, item.sender, previous);
    if (!found) position = tree.type.type;
  } else if (auto key = type_key(tree, item.dir);
             !expects_new_types_ && !other_types_.contains(key)) {
    found = {"new_type", std::move(key)};
  }
  if (!found) return std::nullopt;
  const std::string type =
      tree.type.known ? message_format().types[tree.type.type].name : "new type";
  return evidence{.engine = engine_kind::baseline,
                  .kind = threat::anomaly,
                  .is_sure = true,
                  .detector = std::string(found->detector),
                  .summary = fmt::format("{}: {} (message: {})", type, found->text,
                                         first_bytes_text(tree.bytes))};
}

}  // namespace troupe::detection
