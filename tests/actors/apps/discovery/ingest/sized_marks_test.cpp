// Frames of a few types, each with its own mark and size, and rules that only seem to hold for them.
#include <gtest/gtest.h>
#include <troupe/support/text.hpp>

#include "actors/apps/discovery/ingest/frames/frame_check.hpp"
#include "actors/apps/discovery/ingest/frames/frame_doubts.hpp"
#include "actors/apps/discovery/ingest/frames/packet_fit.hpp"
#include "tests/support/drawn_stream.hpp"

namespace troupe::frames {
namespace {

using frame_list = std::vector<std::string>;

constexpr std::string_view three_marks = "start=9c41/b377/e508";

// The types have 19, 12 and 7 bytes. No byte states that, and there is no checksum.
std::string typed_frame(char type, test::drawn_protocol& source) {
  std::string frame = type == 'a' ? "\x9c\x41" : "\xb3\x77";
  if (type == 'c') frame = "\xe5\x08";
  frame.resize(type == 'a' ? 19 : 12, '\0');
  if (type == 'c') frame.resize(7);
  for (const std::size_t offset : {std::size_t{3}, frame.size() - 1})
    frame[offset] = static_cast<char>(source.between(1, 7));
  return frame;
}

frame_list cycles_of(std::string_view types, std::size_t count = 30) {
  test::drawn_protocol source(3);
  frame_list frames;
  while (count-- > 0)
    for (const char type : types) frames.push_back(typed_frame(type, source));
  return frames;
}

// A bridge sends the first byte at once, and then the rest with what has arrived by then.
frame_list bridged(const frame_list& frames, std::size_t period) {
  frame_list pieces;
  for (std::size_t i = 0; i < frames.size(); ++i) {
    if (i % period == period - 1) {
      pieces.back() += frames[i];
    } else {
      pieces.push_back(frames[i].substr(0, 1));
      pieces.push_back(frames[i].substr(1));
    }
  }
  return pieces;
}

stream_sample sample_of(const frame_list& pieces) {
  stream_sample sample;
  for (const std::string& piece : pieces) sample.add(piece);
  return sample;
}

finding found_in(const frame_list& pieces, bool pieces_may_be_frames = true) {
  const stream_sample sample = sample_of(pieces);
  return find_framing({&sample, 1}, {.pieces_may_be_frames = pieces_may_be_frames});
}

std::string outcome_of(const finding& found) {
  return (found.rule ? to_string(*found.rule) : "none") + (found.doubt.empty() ? "" : "; ") +
         found.doubt;
}

TEST(frame_marks, marks_with_a_size_each_cut_a_recording_without_a_checksum) {
  const frame_list frames = cycles_of("aacabbcb");
  const finding found = found_in({join(frames, "")}, false);
  ASSERT_EQ(outcome_of(found), three_marks);
  EXPECT_EQ(test::cut_frames(*found.rule, frames), frames);
  EXPECT_EQ(doubt_behind_sample(found, 0, 0), "");
  EXPECT_NE(doubt_behind_sample(found, 0, 1), "");
  frame_list blocks;
  for (std::string rest = join(frames, ""); !rest.empty(); rest.erase(0, 17))
    blocks.push_back(rest.substr(0, 17));
  EXPECT_EQ(outcome_of(found_in(blocks)), three_marks);
}

TEST(frame_marks, a_second_byte_that_is_a_length_also_skips_noise) {
  frame_list frames = cycles_of("aacabbcb");
  for (std::string& frame : frames) frame[1] = static_cast<char>(frame.size() - 3);
  frames[20] += "\x31\x32\x33";
  EXPECT_EQ(outcome_of(found_in(bridged(frames, 5))), "start=9c10/b309/e504,length=u8@1+3");
}

TEST(frame_marks, a_frame_of_an_unusual_size_is_in_doubt) {
  frame_list frames = cycles_of("aacabbcb");
  frames[100] += "\x31\x32\x33";
  EXPECT_EQ(found_in(frames, false).doubt, "1 of 240 frames have an unusual size for their mark");
}

TEST(frame_marks, a_type_that_always_follows_the_same_one_may_be_its_part) {
  for (const std::string_view types : {"aabbcabc", "abc"})
    EXPECT_NE(found_in({join(cycles_of(types), "")}, false).doubt, "") << types;
}

TEST(frame_marks, a_lone_first_byte_and_a_rest_with_further_frames_are_cut_anew) {
  for (const std::string_view types : {"aacabbcb", "abc"})
    EXPECT_EQ(outcome_of(found_in(bridged(cycles_of(types), 5))), three_marks) << types;
  const frame_list pieces = bridged(cycles_of("a", 100), 5);
  const finding found = found_in(pieces);
  EXPECT_EQ(test::cut_frames(found.rule.value(), pieces), cycles_of("a", 100)) << outcome_of(found);
}

TEST(frame_marks, pieces_that_may_be_messages_stay_and_a_warning_names_the_rule) {
  const frame_list frames = cycles_of("aacabbcb");
  EXPECT_EQ(outcome_of(found_in(frames)), "lines");
  frame_list records;
  for (std::size_t i = 0; i < frames.size(); ++i)
    (i % 3 == 2 ? records.back() : records.emplace_back()) += frames[i];
  EXPECT_EQ(outcome_of(found_in(records)),
            "lines; the bytes may have the framing " + std::string(three_marks));
  EXPECT_TRUE(outcome_of(found_in(bridged(cycles_of("a", 100), 1000)))
                  .starts_with("lines; the bytes may have the framing start=9c"));
}

// Frames of 6, 8 and 14 bytes with a mark and a length, and no checksum.
frame_list counted_frames() {
  test::drawn_protocol source(5);
  frame_list frames;
  for (std::size_t i = 0; i < 120; ++i) {
    const std::size_t size = std::array<std::size_t, 4>{8, 6, 8, 14}[i % 4];
    std::string& frame = frames.emplace_back("\xc3\x3c");
    frame += static_cast<char>(size - 3);
    while (frame.size() < size) frame += static_cast<char>(source.between(16, 40));
  }
  return frames;
}

TEST(frame_marks, a_length_joins_the_lines_that_a_logger_began_at_a_mark_within_data) {
  frame_list lines;
  for (const std::string& frame : counted_frames()) {
    lines.push_back(frame.substr(0, frame.size() == 14 ? 6 : frame.size()));
    if (frame.size() == 14) lines.push_back("\xc3\x3c\x01" + frame.substr(9));
  }
  EXPECT_EQ(outcome_of(found_in(lines)), "start=c33c,length=u8@2+3");
}

TEST(frame_marks, a_length_moves_one_mark_from_the_end_of_a_line_to_its_frame) {
  frame_list lines = counted_frames();
  lines[50] += lines[51].substr(0, 2);
  lines[51].erase(0, 2);
  EXPECT_EQ(outcome_of(found_in(lines)), "start=c33c,length=u8@2+3");
}

TEST(frame_marks, a_line_that_was_cut_short_is_not_filled_up_with_the_next_frame) {
  frame_list lines = counted_frames();
  for (std::string& line : lines)
    if (line.size() == 14) line.resize(6);
  EXPECT_EQ(found_in(lines).changed_frames, 0U);
}

TEST(frame_marks, a_constant_that_leads_over_frames_of_a_cycle_is_no_length) {
  frame_list frames = cycles_of("abcab");
  // As a length, byte 5 leads from the first frame to the fourth, from there to the fifth, and on to the next cycle.
  for (std::size_t i = 0; i < frames.size(); ++i) frames[i][5] = "\x26\0\0\x13\x0c"[i % 5];
  const stream_sample sample = sample_of(bridged(frames, 1000));
  for (const packet_fit& fit : packet_candidates({&sample, 1}))
    ADD_FAILURE() << to_string(fit.rule);
}

std::string with_modbus_crc(std::string body) {
  const std::uint32_t crc =
      parser::checksum_function(algorithm_of("CRC-16/MODBUS"))(as_bytes(body));
  return body.append({static_cast<char>(crc), static_cast<char>(crc >> 8U)});
}

TEST(frame_marks, noise_and_whole_frames_are_no_part_of_the_next_frame) {
  test::drawn_protocol source(6);
  frame_list frames;
  frame_list noisy;
  frame_list polled;
  for (int i = 0; i < 60; ++i) {
    frames.push_back(with_modbus_crc(source.noise(source.between(8, 14))));
    noisy.push_back(std::string(source.between(1, 2), "\x01\xfe\xff"[source.between(0, 2)]) +
                    frames.back());
    polled.push_back(with_modbus_crc("\x21\x43\x05\x06\x07\x08"));
    polled.push_back(with_modbus_crc("\x31\x32" + source.noise(6)));
  }
  EXPECT_EQ(test::cut_frames(found_in(noisy, false).rule.value(), noisy), frames);
  for (std::size_t i = 0; i < polled.size(); i += 2) polled[i] += "\xfe\xfe\xfe";
  const finding found = found_in(polled, false);
  EXPECT_EQ(found.frames, polled.size()) << outcome_of(found);
}

}  // namespace
}  // namespace troupe::frames
