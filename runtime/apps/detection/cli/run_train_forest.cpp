#include <fmt/core.h>

#include <ostream>

#include <troupe/detection.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/output_file.hpp>
#include "actors/apps/detection/models/flow_forest.hpp"
#include "actors/apps/detection/statistics/statistics.hpp"
#include "runtime/apps/detection/cli/input_session.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"

namespace troupe::detection {
namespace {

struct forest_training {
  void add(const flow_batch& batch) {
    for (const measured_flow& flow : batch) {
      const std::optional<forest_point> point = forest_point_of(flow);
      if (!point) continue;
      if (suspected_threats(flow).is_empty()) {
        sample.add(*point, random);
      } else {
        ++suspected_flows;
      }
    }
  }

  rng random;
  flow_sample sample = {};
  std::uint64_t suspected_flows = 0;
};

void report_forest(const flow_forest& forest, std::uint64_t suspected_flows,
                   cli::invocation& call) {
  call.facts() = {{"file", call.value("--output")},
                  {"flows", forest.sample().flows},
                  {"suspected_flows", suspected_flows},
                  {"threshold", forest.threshold()}};
  call.text() << fmt::format(
      "Fitted to {} flows, without {} that the statistics suspect.\n"
      "It suspects a flow above an isolation of {:.3f}. The medians are:\n",
      forest.sample().flows, suspected_flows, forest.threshold());
  for (std::size_t axis = 0; axis < forest_features.size(); ++axis) {
    const float median = std::expm1(forest.median()[axis]);
    call.facts()["medians"][std::string(name_of(forest_features[axis]))] =
        median < 0 ? NAN : median;
    call.text() << fmt::format("  {:21}{}\n", name_of(forest_features[axis]),
                               median < 0 ? "unknown" : fmt::format("{:.4g}", median));
  }
  call.text() << "Wrote " << clean_text(call.value("--output")) << ".\n";
}

error train_forest(const detect_request& request, input_session& session, cli::invocation& call) {
  for (const std::string& input : request.files) {
    if (std::error_code absent; std::filesystem::equivalent(input, call.value("--output"), absent))
      return {errc::bad_input, "the output is one of the recordings; name another file"};
  }
  const auto file = output_file::open(call.value("--output"));
  if (!file) return file.error();
  forest_training training{rng(call.number<std::uint32_t>("--seed"))};
  for (const std::vector<std::string>& names : session.recordings()) {
    pipeline flows({.max_tracked = session.settings().of<detection_settings>().max_tracked,
                    .on_batch = std::bind_front(&forest_training::add, &training),
                    .home = session.home()});
    session.read(names, flows);
    flows.finish();
  }
  if (session.was_stopped() && !request.files.empty())
    return {errc::bad_input, "stopped; no forest was written"};
  if (!training.sample.is_full())
    return {errc::bad_input, fmt::format("a forest needs {} flows that are not suspected, and the "
                                         "input has {}; record for longer",
                                         forest_sample_flows, training.sample.flows)};
  const forest_ptr forest = flow_forest::fit(std::move(training.sample), training.random);
  (*file)->stream() << forest->bytes();
  if (error problem = (*file)->commit()) return problem;
  report_forest(*forest, training.suspected_flows, call);
  return {};
}

}  // namespace

cli::exit_code run_train_forest(cli::invocation& call, cli::console& io) {
  cli::require_input(call);
  const detect_request request = request_of(call);
  input_session session(request, io);
  cli::throw_if(session.load(), cli::exit_code::usage);
  cli::throw_if(train_forest(request, session, call), cli::exit_code::bad_input);
  return session.outcome();
}

}  // namespace troupe::detection
