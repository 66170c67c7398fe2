#include <troupe/support/clean_text.hpp>
#include "actors/apps/discovery/pipeline/formats/format_diff.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/refine_group.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"

namespace troupe::cli {
namespace {

/// The differences between the old and the new format of one group.
struct group_changes {
  std::string name;
  std::uint32_t version_before = 0;  // 0 if there is no such format
  std::uint32_t version_after = 0;
  std::vector<formats::format_change> changes;
};

using format_list = std::vector<stored_format>;

const stored_format* find_format(const format_list& stored_formats, const std::string& group) {
  for (const auto& stored : stored_formats)
    if (stored.group == group) return &stored;
  return nullptr;
}

/// Matches the formats by the name of their group. If both files hold exactly one format, these two
/// are compared whatever the names of their groups are.
std::vector<group_changes> compare(const format_list& before, const format_list& after) {
  const bool single = before.size() == 1 && after.size() == 1;
  std::vector<group_changes> out;
  for (const auto& stored : after) {
    const auto* previous = single ? &before.front() : find_format(before, stored.group);
    if (previous == nullptr)
      out.push_back(
          {.name = stored.group,
           .version_before = 0,
           .version_after = stored.definition.version,
           .changes = {{formats::format_change::operation::added, {}, {}, {}, "the format"}}});
    else
      out.push_back({.name = stored.group,
                     .version_before = previous->definition.version,
                     .version_after = stored.definition.version,
                     .changes = formats::changes_between(previous->definition, stored.definition)});
  }
  for (const auto& stored : before)
    if (!single && find_format(after, stored.group) == nullptr)
      out.push_back(
          {.name = stored.group,
           .version_before = stored.definition.version,
           .version_after = 0,
           .changes = {{formats::format_change::operation::removed, {}, {}, "the format", {}}}});
  return out;
}

std::string changes_text(const std::vector<group_changes>& compared_groups) {
  std::string text;
  for (const auto& group : compared_groups) {
    text += clean_text(group.name) + ": ";
    text += group.changes.empty() ? "the same" : counted(group.changes.size(), "change");
    text += ", version " + std::to_string(group.version_before) + " -> " +
            std::to_string(group.version_after) + '\n';
    for (const auto& change : group.changes)
      text += "  " + clean_text(formats::to_text(change)) + '\n';
  }
  return text;
}

std::string as_json(const std::vector<group_changes>& compared_groups) {
  auto groups = nlohmann::ordered_json::array();
  for (const auto& group : compared_groups) {
    auto changes = nlohmann::ordered_json::array();
    for (const auto& change : group.changes)
      changes.push_back({{"change", to_string(change.kind)},
                         {"type", clean_text(change.type)},
                         {"field", clean_text(change.field)},
                         {"before", clean_text(change.before)},
                         {"after", clean_text(change.after)}});
    groups.push_back({{"group", clean_text(group.name)},
                      {"version_before", group.version_before},
                      {"version_after", group.version_after},
                      {"changes", std::move(changes)}});
  }
  return nlohmann::ordered_json{{"groups", std::move(groups)}}.dump(2) + '\n';
}

exit_code diff(invocation& call, console& io) {
  call.fail_with(exit_code::bad_input);
  const format_list before = value_or_throw(read_stored_formats(call.value("old")));
  const auto compared_groups =
      compare(before, value_or_throw(read_stored_formats(call.value("new"))));
  io.out << (call.as_json() ? as_json(compared_groups) : changes_text(compared_groups));
  const bool same = std::all_of(compared_groups.begin(), compared_groups.end(),
                                [](const auto& group) { return group.changes.empty(); });
  return same ? exit_code::done : exit_code::differs;
}

}  // namespace

void add_diff_command(command_table& program) {
  program.add(
      {.notes = "Exit codes: 0 the formats are the same, 1 they differ, 2 usage, 3 a file holds no "
                "format."},
      "diff", "Tell what changed between two stored formats",
      "  troupe discover --format json --output monday.json monday.pcap\n"
      "  troupe discover --format json --refine monday.json --output tuesday.json tuesday.pcap\n"
      "  troupe diff monday.json tuesday.json",
      {argument("old", "OLD.json", "As `troupe discover --format json` wrote it"),
       argument("new", "NEW.json", "The same, later")},
      diff);
}

}  // namespace troupe::cli
