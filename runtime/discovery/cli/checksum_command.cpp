#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "actors/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/discovery/pipeline/parser/checksum_code.hpp"
#include "actors/discovery/pipeline/parser/checksums.hpp"
#include "actors/discovery/pipeline/parser/export_text.hpp"
#include "actors/discovery/pipeline/parser/parser.hpp"
#include "runtime/discovery/cli/commands.hpp"
#include "runtime/discovery/cli/question.hpp"
#include "runtime/discovery/cli/report/formatting.hpp"

namespace troupe::cli {
namespace {

/// One rule, and how it fares in the messages that have it.
struct checksum_tally {
  const field* source = nullptr;
  std::string position = {};
  std::string example = {};
  std::size_t right = 0;
  std::vector<std::uint64_t> wrong = {};  // lines or packets

  void add(std::span<const std::uint8_t> bytes, const parser::parse_tree::leaf& leaf,
           std::uint64_t origin) {
    const auto& rule = source->sums.value();
    const auto stored = bytes.subspan(leaf.offset, leaf.size);
    const auto expected = parser::expected_checksum(rule, bytes, leaf.offset, leaf.size);
    if (!expected || expected != parser::stored_checksum(rule.written, stored, leaf.order))
      return wrong.push_back(origin);
    ++right;
    const auto behind = bytes.size() - leaf.offset - leaf.size;
    if (!example.empty() || rule.from + rule.skip_at_end >= bytes.size()) return;
    position = counted(leaf.size, "byte") +
               (behind >= rule.skip_at_end ? " at offset " + std::to_string(leaf.offset)
                : behind == 0              ? " at the end"
                                           : " before the last " + counted(behind, "byte"));
    if (rule.bits > 8)
      position += leaf.order == byte_order::big ? ", big-endian" : ", little-endian";
    if (behind >= rule.skip_at_end && rule.from <= leaf.offset) position += "; they count as zero";
    example = hex_bytes(bytes.subspan(rule.from, bytes.size() - rule.from - rule.skip_at_end), 32) +
              " gives 0x" + hex_number(*expected, rule.bits / 4) + ", written as " +
              to_hex(stored, " ");
  }
};

std::vector<checksum_tally> tally_checksums(const traffic_group& group, const format& inferred) {
  std::vector<checksum_tally> tallies;
  const auto reader = parser::message_parser::borrowing(inferred);
  parser::parse_tree tree;
  for (const auto& message : group.messages) {
    reader.parse_into(tree, group.payload(message), message.dir);
    for (const auto& leaf : tree.leaves) {
      if (leaf.source == nullptr || !leaf.source->sums) continue;
      const auto known = std::ranges::find(tallies, leaf.source->sums,
                                           [](const auto& tally) { return tally.source->sums; });
      (known != tallies.end() ? *known : tallies.emplace_back(checksum_tally{leaf.source}))
          .add(tree.bytes, leaf, message.source);
    }
  }
  return tallies;
}

void print_checksums(const std::vector<checksum_tally>& tallies, const traffic_group& group,
                     const format& inferred, std::ostream& out) {
  if (tallies.empty()) {
    out << "No checksum was found in " << counted(group.messages.size(), "message")
        << ".\nSums, XOR, Fletcher, Adler and CRCs of 8, 16 and 32 bits with any polynomial were "
           "tried, at the\nend and in the first 24 bytes. That takes about six different messages, "
           "each of them whole.\n";
    const auto is_long = [](const auto& message) { return message.size > 500; };
    if (std::ranges::any_of(group.messages, is_long))
      out << "In messages of more than 500 bytes, the search for an unknown polynomial may stop\n"
             "before it has tried every position. It leaves out those of more than 2,048 bytes.\n";
    return;
  }
  for (const auto& tally : tallies) {
    const auto& rule = tally.source->sums.value();
    out << parser::describe(rule) << "\n  stands in   " << tally.position << "\n  parameters  "
        << parser::checksum_parameters(rule) << "\n  right in    " << tally.right << " of "
        << counted(tally.right + tally.wrong.size(), "message") << '\n';
    if (const auto checked = tally.right + tally.wrong.size(); checked < group.messages.size())
      out << "  absent in   " << counted(group.messages.size() - checked, "other message") << '\n';
    if (!tally.wrong.empty())
      out << "  wrong in    " << (group.l4 == transport::none ? "line " : "packet ")
          << truncated(join(tally.wrong, ", ", [](auto origin) { return std::to_string(origin); }),
                       60)
          << '\n';
    if (inferred.escapes) out << "  beforehand  " << parser::describe(*inferred.escapes) << '\n';
    out << "  example     " << tally.example << "\n\n";
  }
  const auto& rule = tallies.front().source->sums.value();
  // Message types may differ in the range, but not in the function.
  out << "/* C; `data` are the covered bytes */\n"
      << parser::checksum_in_c(rule, "checksum") << "\n# Python\n"
      << parser::checksum_in_python(rule, "checksum");
}

nlohmann::ordered_json checksums_json(const std::vector<checksum_tally>& tallies) {
  auto out = nlohmann::ordered_json::array();
  for (const auto& tally : tallies) {
    const auto& rule = tally.source->sums.value();
    out.push_back({{"name", parser::checksum_name(rule)},
                   {"parameters", parser::checksum_parameters(rule)},
                   {"from", rule.from},
                   {"skip_at_end", rule.skip_at_end},
                   {"written", to_string(rule.written)},
                   {"position", tally.position},
                   {"right", tally.right},
                   {"wrong", tally.wrong},
                   {"c", parser::checksum_in_c(rule, "checksum")},
                   {"python", parser::checksum_in_python(rule, "checksum")}});
  }
  return out;
}

struct checksum_request : question_request {
  std::string file;
};

exit_code answer_checksum(checksum_request& request, console& io) {
  const auto group = read_group(request.file, request.group, request, io);
  if (!group) return reject_question(io, group.error());
  const auto inferred = infer_for_question(**group, request, io);
  if (!inferred) return reject_question(io, inferred.error());
  const auto tallies = tally_checksums(**group, *inferred);
  if (request.format == "json") {
    io.out << checksums_json(tallies).dump(2) << '\n';
  } else {
    print_checksums(tallies, **group, *inferred, io.out);
  }
  return tallies.empty() ? exit_code::not_found : exit_code::done;
}

}  // namespace

void add_checksum_command(CLI::App& program, chosen_command& chosen) {
  auto request = std::make_shared<checksum_request>();
  request->thorough_checksum_search = true;
  auto& command = *program.add_subcommand(
      "checksum", "Find the checksum of messages, with code that computes it");
  command.footer(
      concat({"Examples:\n  troupe checksum messages.hex\n  troupe checksum --group TCP/8899 "
              "capture.pcap\n\n",
              question_exit_codes}));
  command.add_option("file", request->file, "Anything that `troupe discover` reads")
      ->required()
      ->type_name("FILE");
  add_question_options(command, *request, false);
  command.callback([request, &chosen] {
    chosen = [request](console& io) { return request->with_doubts(answer_checksum(*request, io)); };
  });
}

}  // namespace troupe::cli
