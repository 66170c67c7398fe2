// The first line is a framing, and the others are pieces. If it is none, the search finds one. No byte may be lost
// or made up, and the parts must not depend on when they are taken.
#include <troupe/support/text.hpp>

#include <sstream>

#include "actors/apps/discovery/ingest/frames/frame_search.hpp"
#include "tests/fuzz/must.hpp"

namespace {

using namespace troupe::frames;

std::vector<std::string> parts_of(const framing& rule, const stream_sample& sample,
                                  bool takes_early) {
  frame_cutter cutter(rule);
  std::vector<std::string> parts;
  std::string bytes;
  const auto drain = [&](bool is_last) {
    while (const auto part = cutter.take(is_last)) {
      troupe::fuzz::must(!part->bytes.empty() && part->offset == bytes.size());
      bytes += part->bytes;
      parts.push_back(troupe::concat({part->is_frame ? "+" : "-", part->bytes}));
    }
  };
  for (std::size_t begin = 0; const stream_sample::piece& piece : sample.pieces) {
    cutter.add(std::string_view(sample.bytes).substr(begin, piece.end - begin), piece.time);
    begin = piece.end;
    if (takes_early) drain(false);
  }
  drain(true);
  troupe::fuzz::must(bytes == sample.bytes);
  return parts;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::istringstream text(std::string(data, data + size));
  std::string line;
  std::getline(text, line);
  const troupe::result<framing> stated = parse_framing(line);
  stream_sample sample;
  for (std::chrono::microseconds time{0}; std::getline(text, line);)
    if (!line.empty()) sample.add(line, time += std::chrono::milliseconds(line.back() & 15));
  const finding found = stated
                            ? evaluate_framing({&sample, 1}, *stated)
                            : find_framing({&sample, 1}, {.pieces_may_be_frames = size % 2 == 0});
  if (!found.rule) return 0;
  const troupe::result<framing> printed = parse_framing(to_string(*found.rule));
  troupe::fuzz::must(printed && *printed == *found.rule);
  troupe::fuzz::must(parts_of(*found.rule, sample, true) == parts_of(*found.rule, sample, false));
  return 0;
}
