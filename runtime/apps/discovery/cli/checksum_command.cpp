#include <set>

#include "actors/apps/discovery/pipeline/parser/checksum_catalogue.hpp"
#include "actors/apps/discovery/pipeline/parser/checksum_code.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/question.hpp"
#include "runtime/apps/discovery/cli/report/checksum_report.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"

namespace troupe::cli {
namespace {

void print_checksums(const std::vector<checksum_tally>& tallies, const traffic_group& group,
                     const format& inferred, std::ostream& out) {
  if (tallies.empty()) {
    out << "No checksum was found in " << counted(group.messages.size(), "message")
        << ".\nSums and XOR of bytes and nibbles, Fletcher, Adler, CRCs of 8, 16 and 32 bits "
           "with any\n"
           "polynomial, single bytes of known CRCs, and digests with a key were tried, near the "
           "end and in\n"
           "the first 64 bytes, and four CRCs of 24 bits at the end. That takes about six "
           "different messages,\n"
           "each of them whole, and a dozen for a digest or a checksum of 4 bits.\n";
    const auto is_long = [](const auto& message) { return message.size > 500; };
    if (std::ranges::any_of(group.messages, is_long))
      out << "In messages of more than 500 bytes, the search for an unknown polynomial may stop\n"
             "before it has tried every position. It leaves out those of more than 2,048 bytes.\n";
    return;
  }
  for (const auto& tally : tallies) out << tally_text(tally, group, inferred) << '\n';
  // Message types mostly differ only in the range, and then share a function.
  std::set<std::string> functions;
  for (const auto& tally : tallies) {
    const auto& rule = tally.source->sums.value();
    if (!functions.insert(parser::checksum_in_c(rule, "")).second) continue;
    const auto name =
        functions.size() == 1 ? "checksum" : "checksum_" + std::to_string(functions.size());
    if (functions.size() > 1) out << "\n/* " << parser::checksum_name(rule) << " */\n";
    out << "/* C; `data` are the covered bytes */\n"
        << parser::checksum_in_c(rule, name) << "\n# Python\n"
        << parser::checksum_in_python(rule, name);
  }
}

nlohmann::ordered_json checksums_json(const std::vector<checksum_tally>& tallies) {
  auto out = nlohmann::ordered_json::array();
  for (const auto& tally : tallies) {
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
                   {"python", parser::checksum_in_python(rule, "checksum")}});
  }
  return out;
}

exit_code answer_checksum(question_request& request, console& io) {
  const invocation& call = request.call;
  request.thorough_checksum_search = true;
  const auto group = read_group(call.value("file"), call.value("--group"), request, io);
  const format inferred = infer_for_question(*group, request, io);
  const auto tallies = tally_checksums(*group, inferred);
  if (call.as_json()) {
    io.out << checksums_json(tallies).dump(2) << '\n';
  } else {
    print_checksums(tallies, *group, inferred, io.out);
  }
  return tallies.empty() ? exit_code::not_found : exit_code::done;
}

}  // namespace

void add_checksum_command(command_table& program) {
  add_question(program, "checksum", "Find the checksum of messages, with code that computes it",
               "  troupe checksum messages.hex\n  troupe checksum --group TCP/8899 capture.pcap",
               {argument("file", "FILE", "Anything that `troupe discover` reads")},
               answer_checksum);
}

}  // namespace troupe::cli
