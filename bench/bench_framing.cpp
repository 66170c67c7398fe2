// Measures the search for frames on drawn protocols: bench_framing FIRST_SEED STREAMS
// It prints the streams that are not exact, a line for each family and each range of confidence, and the
// speed in processor time.

#include <fmt/core.h>

#include <ctime>
#include <map>

#include "actors/apps/discovery/ingest/framing_choice.hpp"
#include "tests/support/drawn_stream.hpp"

namespace {

using namespace troupe;

double seconds_since(std::clock_t start) {
  return static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC;
}

std::string_view confidence_range(const frames::finding& found) {
  framing rule{.delimiter = {}, .skipped_bytes = found.skipped_bytes};
  std::ignore = ingest::settle_framing(rule, found.bytes - found.skipped_bytes, found.doubt);
  if (rule.confidence <= 0.45) return "confidence up to 0.45";
  if (rule.confidence <= 0.5) return "confidence up to 0.5";
  return rule.confidence <= 0.99 ? "confidence up to 0.99" : "confidence up to 1";
}

void measure_accuracy(std::uint64_t first_seed, std::uint64_t streams) {
  std::map<std::string_view, std::array<int, 3>> counts;  // exact, in doubt, wrong in silence
  int needless_doubts = 0;
  const std::clock_t start = std::clock();
  for (std::uint64_t seed = first_seed; seed < first_seed + streams; ++seed) {
    test::drawn_protocol protocol(seed);
    const test::drawn_stream stream(protocol, protocol.between(30, 200));
    const frames::finding found = frames::find_framing({&stream.sample, 1});
    const std::vector<std::string> cut = test::cut_frames(*found.rule, stream.pieces);
    const bool is_exact = cut == stream.frames;
    const std::size_t failure = found.doubt.empty() ? 2 : 1;
    for (const std::string_view name :
         {protocol.family_name(), std::string_view("all"), confidence_range(found)})
      ++counts[name].at(is_exact ? 0 : failure);
    if (is_exact && !found.doubt.empty()) ++needless_doubts;
    if (!is_exact)
      fmt::print("seed {} ({}): {} for {} frames by {}; {}\n", seed, protocol.family_name(),
                 cut.size(), stream.frames.size(), to_string(*found.rule), found.doubt);
  }
  for (const auto& [name, count] : counts)
    fmt::print("{}: {} exact, {} in doubt, {} wrong in silence\n", name, count[0], count[1],
               count[2]);
  fmt::print("{} exact ones are in doubt; {:.0f} ms for a stream\n", needless_doubts,
             1000 * seconds_since(start) / static_cast<double>(streams));
}

void measure_speed(std::uint64_t seed) {
  test::drawn_protocol protocol(seed);
  const test::drawn_stream stream(protocol, 300'000);
  double bytes = 0;
  for (const std::string& piece : stream.pieces) bytes += static_cast<double>(piece.size());
  const std::clock_t start = std::clock();
  const frames::finding found = frames::find_framing({&stream.sample, 1});
  const std::size_t count = test::cut_frames(*found.rule, stream.pieces).size();
  fmt::print("{}: {} frames of {:.1f} MB at {:.0f} MB/s with the search\n", protocol.family_name(),
             count, bytes / 1e6, bytes / 1e6 / seconds_since(start));
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 3) throw std::runtime_error("usage: bench_framing FIRST_SEED STREAMS");
  const std::uint64_t first_seed = std::stoull(argv[1]);
  measure_accuracy(first_seed, std::stoull(argv[2]));
  for (std::uint64_t family = 0; family < test::drawn_protocol::family_names.size(); ++family)
    measure_speed(first_seed + family);
} catch (const std::exception& failure) {
  fmt::print(stderr, "{}\n", failure.what());
  return 1;
}
