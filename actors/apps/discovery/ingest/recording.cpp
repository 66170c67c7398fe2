#include "actors/apps/discovery/ingest/recording.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/packets/link_type.hpp"

namespace troupe::ingest {
namespace {

constexpr std::size_t block_bytes = frames::stream_sample::max_bytes;

logs::record_queue as_records(byte_view block) {
  if (block.empty()) return {};
  return {{.bytes = {block.begin(), block.end()}, .lacks_boundaries = true}};
}

// Text has lines, which would pass for frames. Text in any language has few control characters.
bool has_control_bytes(byte_view bytes) {
  const auto is_unusual = [](char c) { return is_control(c) && !is_text_byte(c) && c != '\x1b'; };
  return std::ranges::count_if(as_text(bytes), is_unusual) * 100 > std::ssize(bytes);
}

std::string refusal_of(const piece_framer& framer) {
  ingest_report report;
  framer.describe(report);
  std::string text = "as a raw recording, it has no sure framing";
  if (framer.has_rule()) text += concat({": the best is ", framing_option(framer.frames())});
  return report.warnings.empty() ? text : concat({text, " (", report.warnings.front(), ")"});
}

class recording final : public framed_file {
 public:
  /// `framer` has made `ready` of the bytes before the reader's position.
  recording(byte_reader& reader, piece_framer framer, logs::record_queue ready)
      : reader_(reader), framer_(std::move(framer)), ready_(std::move(ready)) {}

  std::optional<raw_packet> next() override {
    while (ready_.empty() && !ended_) read_block();
    if (ready_.empty()) return std::nullopt;
    frame_ = std::move(ready_.front().bytes);
    ready_.pop_front();
    return raw_packet{.number = ++frames_,
                      .link_type = link_log_message,
                      .bytes = frame_,
                      .wire_bytes = static_cast<std::uint32_t>(frame_.size())};
  }

  void describe(ingest_report& report) const override {
    report.format = "raw recording";
    report.read_as = concat({std::to_string(frames_), frames_ == 1 ? " frame" : " frames",
                             ", no directions, no times"});
    framer_.describe(report);
  }

  [[nodiscard]] framing frames() const override { return framer_.frames(); }

 private:
  void read_block() {
    ended_ = reader_.buffered().empty() && !reader_.read_more();
    const byte_view block = at_most(reader_.buffered(), block_bytes);
    ready_ = as_records(block);
    reader_.skip(block.size());
    framer_.process(ready_, ended_);
    if (ended_) problem_ = reader_.problem();
  }

  byte_reader& reader_;
  piece_framer framer_;
  logs::record_queue ready_;
  logs::byte_string frame_;
  std::uint64_t frames_ = 0;
  bool ended_ = false;
};

}  // namespace

std::unique_ptr<framed_file> open_recording(byte_reader& reader, const sender_rules& stated,
                                            std::string& refusal) {
  // A slow pipe would need long to fill the sample, so it is tried whenever it has doubled.
  std::size_t min_bytes = 512;
  for (bool has_more = true;; has_more = reader.read_more()) {
    const byte_view sample = at_most(reader.buffered(), block_bytes);
    const bool is_final = !has_more || sample.size() == block_bytes;
    if (!is_final && (sample.size() < min_bytes || !reader.is_idle())) continue;
    piece_framer framer(stated, piece_kind::block);
    if (!framer.is_stated() && !has_control_bytes(sample)) return nullptr;
    logs::record_queue ready = as_records(sample);
    framer.process(ready, false);
    // Programs and pictures have recurring bytes too, so a guess is not enough.
    if (framer.is_credible() && (is_final || framer.frames().confidence > 0.5)) {
      reader.skip(sample.size());
      return std::make_unique<recording>(reader, std::move(framer), std::move(ready));
    }
    if (is_final) {
      refusal = refusal_of(framer);
      return nullptr;
    }
    min_bytes = 2 * sample.size();
  }
}

}  // namespace troupe::ingest
