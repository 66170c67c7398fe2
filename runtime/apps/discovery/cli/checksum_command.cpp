#include <troupe/support/clean_text.hpp>

#include <memory>
#include <set>
#include <sstream>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/checksum_code.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/question.hpp"
#include "runtime/apps/discovery/cli/report/checksum_report.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"

namespace troupe::cli {
namespace {

/// The checksums of one group. They refer to its format.
struct group_checksums {
  traffic_group_ptr group;
  std::unique_ptr<const format> inferred;
  std::vector<checksum_tally> tallies;
};

/// Says what was searched.
void print_nothing(const std::vector<traffic_group_ptr>& groups, std::ostream& out) {
  std::size_t messages = 0;
  bool has_long_messages = false;
  for (const traffic_group_ptr& group : groups) {
    messages += group->messages.size();
    for (const message& entry : group->messages) has_long_messages |= entry.size > 500;
  }
  out << "No checksum was found in " << counted(messages, "message")
      << (groups.size() > 1 ? " of " + counted(groups.size(), "group") : "")
      << ".\nSums and XOR of bytes and nibbles, Fletcher, Adler, CRCs of 8, 16 and 32 bits "
         "with any\n"
         "polynomial, single bytes of known CRCs, and digests with a key were tried, near the "
         "end and in\n"
         "the first 64 bytes, and four CRCs of 24 bits at the end. That takes about six "
         "different messages,\n"
         "each of them whole, and a dozen for a digest or a checksum of 4 bits.\n";
  if (has_long_messages)
    out << "In messages of more than 500 bytes, the search for an unknown polynomial may stop\n"
           "before it has tried every position. It leaves out those of more than 2,048 bytes.\n";
}

void print_checksums(const std::vector<group_checksums>& found, bool names_groups,
                     std::ostream& out) {
  // Message types and groups mostly differ only in the range, and then share a function.
  std::set<std::string> functions;
  std::ostringstream code;
  for (const auto& [group, inferred, tallies] : found) {
    for (const checksum_tally& tally : tallies) {
      out << tally_text(tally, *group, *inferred);
      if (names_groups) out << "  group       " << clean_text(group->name) << '\n';
      out << '\n';
      const auto& rule = tally.source->sums.value();
      if (!functions.insert(parser::checksum_in_c(rule, "")).second) continue;
      const auto name =
          functions.size() == 1 ? "checksum" : "checksum_" + std::to_string(functions.size());
      if (functions.size() > 1) code << "\n/* " << parser::checksum_name(rule) << " */\n";
      code << "/* C; `data` are the covered bytes */\n"
           << parser::checksum_in_c(rule, name) << "\n# Python\n"
           << parser::checksum_in_python(rule, name);
    }
  }
  out << code.str();
}

nlohmann::ordered_json checksums_json(const std::vector<group_checksums>& found) {
  auto out = nlohmann::ordered_json::array();
  for (const auto& [group, inferred, tallies] : found) {
    for (const checksum_tally& tally : tallies) {
      const auto& rule = tally.source->sums.value();
      out.push_back({{"name", parser::checksum_name(rule)},
                     {"parameters", parser::checksum_parameters(rule)},
                     {"from", rule.from},
                     {"skip_at_end", rule.skip_at_end},
                     {"ends_at_field", rule.ends_at_field},
                     {"written", to_string(rule.written)},
                     {"position", tally.position},
                     {"right", tally.right},
                     {"wrong", tally.wrong},
                     {"c", parser::checksum_in_c(rule, "checksum")},
                     {"python", parser::checksum_in_python(rule, "checksum")},
                     {"group", clean_text(group->name)}});
    }
  }
  return out;
}

exit_code answer_checksum(question_request& request, console& io) {
  const invocation& call = request.call;
  request.thorough_checksum_search = true;
  const auto groups = read_all_groups(call.value("file"), call.value("--group"), request, io);
  const auto infer = inference_for(request, io);
  std::vector<group_checksums> found;
  for (const traffic_group_ptr& group : groups) {
    if (io.poll_signal()) return exit_code::too_late;
    auto inferred = std::make_unique<const format>(infer(*group));
    std::vector<checksum_tally> tallies = tally_checksums(*group, *inferred);
    if (!tallies.empty()) found.push_back({group, std::move(inferred), std::move(tallies)});
  }
  if (call.as_json())
    io.out << checksums_json(found).dump(2) << '\n';
  else if (found.empty())
    print_nothing(groups, io.out);
  else
    print_checksums(found, groups.size() > 1, io.out);
  return found.empty() ? exit_code::not_found : exit_code::done;
}

}  // namespace

void add_checksum_command(command_table& program) {
  add_question(program, "checksum", "Find the checksum of messages, with code that computes it",
               "  troupe checksum messages.hex\n  troupe checksum --group TCP/8899 capture.pcap",
               {argument("file", "FILE", "Anything that `troupe discover` reads")}, answer_checksum,
               "all that are no carriers");
}

}  // namespace troupe::cli
