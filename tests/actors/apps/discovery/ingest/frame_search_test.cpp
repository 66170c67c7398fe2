// The search for frames, the cutter, and the syntax of a framing.
#include <gtest/gtest.h>
#include <troupe/support/hex.hpp>

#include "actors/apps/discovery/ingest/frames/frame_check.hpp"
#include "actors/apps/discovery/ingest/frames/frame_doubts.hpp"
#include "tests/support/drawn_stream.hpp"

namespace troupe::frames {
namespace {

using strings = std::vector<std::string>;

std::string bytes_of(std::string_view digits) {
  std::size_t error_offset = 0;
  return from_hex(digits, error_offset).value();
}

std::string byte_of(std::size_t value) { return std::string(1, static_cast<char>(value)); }

std::string checksum_bytes(std::string_view name, std::string_view bytes) {
  const checksum_relation rule =
      std::ranges::find(parser::checksum_catalogue(), name, &parser::named_checksum::name)->rule;
  const std::uint32_t value = parser::checksum_function(rule)(as_bytes(bytes));
  return rule.bits == 8 ? byte_of(value) : byte_of(value) + byte_of(value >> 8U);
}

strings in_pieces(const strings& frames, std::size_t size) {
  std::string bytes;
  for (const std::string& frame : frames) bytes += frame;
  strings pieces;
  for (std::size_t offset = 0; offset < bytes.size(); offset += size)
    pieces.push_back(bytes.substr(offset, size));
  return pieces;
}

finding search(const strings& pieces, bool pieces_may_be_frames = true) {
  stream_sample sample;
  for (const std::string& piece : pieces) sample.add(piece);
  return find_framing({&sample, 1}, {.pieces_may_be_frames = pieces_may_be_frames});
}

// Returns `count` frames, each made of random data of 3 to 40 bytes.
template <class Wrap>
strings frames_of(std::size_t count, Wrap wrap) {
  test::drawn_protocol source(7);
  strings frames;
  while (frames.size() < count) frames.push_back(wrap(source.noise(source.between(3, 40))));
  return frames;
}

// Returns the parts in hex: a frame as it is, a damaged one with !, and skipped bytes in brackets.
std::string parts_of(std::string_view rule, std::string_view digits) {
  frame_cutter cutter(*parse_framing(rule));
  cutter.add(bytes_of(digits));
  strings parts;
  while (const auto part = cutter.take(true))
    parts.push_back(part->is_frame ? concat({to_hex(part->bytes), part->is_damaged ? "!" : ""})
                                   : concat({"[", to_hex(part->bytes), "]"}));
  return join(parts, " ");
}

TEST(frame_syntax, a_framing_is_printed_as_it_was_stated) {
  for (const std::string_view text :
       {"lines", "pause=5ms", "pause=1750us,checksum=crc-16/modbus:le", "start=d1/b4,length=u8@1-1",
        "start=b562,length=u16le@4+8,checksum=fletcher-16-modulo-256:le@2",
        "start=24,end=0d0a,checksum=xor:hex@1:gap1:tail2", "size=16", "end=c0,escape=slip",
        "start=55aa,whole-lines"}) {
    const result<framing> rule = parse_framing(text);
    ASSERT_TRUE(rule) << rule.error().text;
    EXPECT_EQ(to_string(*rule), text);
  }
  EXPECT_EQ(describe(*parse_framing("start=A55A, length=u8@3, checksum=SUM-8")),
            "the start mark a5 5a, the length at 3 and SUM-8");
}

TEST(frame_syntax, an_error_names_the_part_and_shows_how_to_write_it) {
  EXPECT_EQ(parse_framing("start=aa,size=65601").error().text,
            "the framing is wrong at 'size=65601': write 1 to 65600 bytes, as in size=16");
  EXPECT_TRUE(parse_framing("size=65600"));
  for (const std::string_view text :
       {"", "begin=aa", "start=a", "start=aa/", "length=u16@1", "length=u12be@1", "length=u8",
        "size=0", "pause=5", "checksum=md5", "checksum=xor:up", "escape=slip", "end=0a,end=0d",
        "size=4,length=u8@0", "lines=1"})
    EXPECT_FALSE(parse_framing(text)) << text;
}

TEST(frame_check, the_running_checksums_agree_with_the_parser) {
  const std::string bytes = test::drawn_protocol(1).noise(700) + std::string(9, '\xff');
  EXPECT_EQ(std::ranges::count_if(running_checksums(), &running_checksum::is_common), 16);
  for (const running_checksum& checksum : running_checksums()) {
    const auto found = std::ranges::find(parser::checksum_catalogue(), checksum.name(),
                                         &parser::named_checksum::name);
    ASSERT_NE(found, parser::checksum_catalogue().end()) << checksum.name();
    const parser::named_checksum& entry = *found;
    EXPECT_EQ(checksum.of(bytes), parser::checksum_function(entry.rule)(as_bytes(bytes)))
        << entry.name;
  }
}

TEST(frame_cutter, it_skips_cut_frames_and_noise_and_keeps_a_damaged_frame) {
  constexpr std::string_view rule = "start=aa,length=u8@1+3,checksum=sum-8@1";
  EXPECT_EQ(parts_of(rule, "0506 aa010506 aa77 aa010607 aa0107ff aa010809 aa05"),
            "[0506] aa010506 [aa77] aa010607 aa0107ff! aa010809 [aa05]");
  EXPECT_EQ(parts_of("start=55aa,length=u8@2+3", "55aa0401 55aa0102 55aa0103"),
            "[55aa0401] 55aa0102 55aa0103");
  EXPECT_EQ(parts_of("length=u8@1+3,checksum=sum-8", "01010507 000000000000 02010609"),
            "01010507 [000000000000] 02010609");
}

TEST(frame_cutter, a_mark_in_the_data_does_not_end_a_frame) {
  EXPECT_EQ(parts_of("start=02,end=03,checksum=sum-8@1:tail1", "020103050903 0207080f03"),
            "020103050903 0207080f03");
  EXPECT_EQ(parts_of("start=1002,end=1003,escape=dle", "1002101003041003 1002051003"),
            "1002101003041003 1002051003");
  EXPECT_EQ(parts_of("end=00,escape=cobs,checksum=sum-8:tail1", "020103020300 020103020400"),
            "020103020300 020103020400!");
  EXPECT_EQ(parts_of("end=7e", "7e017e027e7e037e"), "7e017e 027e 7e037e");
}

TEST(frame_cutter, only_a_longer_pause_ends_a_frame) {
  frame_cutter cutter(*parse_framing("pause=2ms"));
  for (const int time : {0, 2000, 4001}) cutter.add("x", std::chrono::microseconds(time));
  EXPECT_EQ(cutter.take(false).value().bytes, "xx");
  EXPECT_FALSE(cutter.take(false));
  EXPECT_EQ(cutter.take(true).value().first_piece, 2U);
}

TEST(frame_search, drawn_streams_are_framed_exactly_or_with_a_doubt) {
  constexpr std::uint64_t streams = 24;
  std::uint64_t exact = 0;  // and without a doubt
  for (std::uint64_t seed = 5000; seed < 5000 + streams; ++seed) {
    test::drawn_protocol protocol(seed);
    const test::drawn_stream stream(protocol, 60);
    const finding found = find_framing({&stream.sample, 1});
    const strings frames = test::cut_frames(found.rule.value(), stream.pieces);
    EXPECT_TRUE(frames == stream.frames || !found.doubt.empty()) << "seed " << seed;
    EXPECT_EQ(frames.size(), found.frames) << "seed " << seed;
    EXPECT_EQ(*parse_framing(to_string(*found.rule)), found.rule) << "seed " << seed;
    if (frames == stream.frames && found.doubt.empty()) ++exact;
  }
  EXPECT_GE(exact, streams - 1);
}

// Returns frames of 13 and 18 bytes that state no length.
strings frames_of_two_sizes() {
  test::drawn_protocol source(8);
  strings frames;
  while (frames.size() < 60) {
    const std::string data = source.noise(frames.size() % 3 == 0 ? 14 : 9);
    frames.push_back(concat({"\x92\xe8\x0d", data, checksum_bytes("XOR", data)}));
  }
  return frames;
}

TEST(frame_search, noise_gives_a_doubt_only_if_it_passes_the_checksum_of_a_frame) {
  strings frames = frames_of_two_sizes();
  const auto doubt = [&] { return search(in_pieces(frames, 50)).doubt; };
  frames[31] += "\x11\x22\x34";
  EXPECT_EQ(doubt(), "");
  frames[31].back() = '\x33';
  EXPECT_EQ(doubt(),
            "1 of 60 frames may be wrong, since the bytes allow another cut, first at byte 458");
}

TEST(frame_search, a_frame_that_is_split_at_a_mark_in_its_data_gives_a_doubt) {
  strings frames = frames_of_two_sizes();
  for (std::string& frame : frames) {
    const std::string data = concat({"\x92", frame.substr(3, frame.size() - 4)});
    frame = data + checksum_bytes("XOR", data);
  }
  const auto search_frames = [&] { return search(in_pieces(frames, 50)); };
  EXPECT_EQ(search_frames().doubt, "");
  frames[30] = bytes_of("92 01 02 04 95  92 10 20 30 40 50 60 70 80 90 82");
  EXPECT_EQ(search_frames().frames, 61U);
  EXPECT_TRUE(search_frames().doubt.starts_with("1 of 61 frames may be wrong"));
}

TEST(frame_search, behind_the_sample_a_doubt_says_how_many_frames_chance_may_split) {
  const finding found{
      .rule = *parse_framing("start=5e,checksum=sum-8"), .bytes = 1000, .chance_cuts = 0.01};
  EXPECT_EQ(doubt_behind_sample(found, 0, 9000), "");
  EXPECT_EQ(doubt_behind_sample(found, 0, 250'000),
            "frames state no length, so the checksum may end about 3 of them too early by chance");
  EXPECT_EQ(doubt_behind_sample(found, 2, 0),
            "frames state no length, so those next to noise may be wrong, in 2 places");
}

TEST(frame_search, a_first_frame_of_zeros_may_be_the_end_of_a_cut_one) {
  strings frames = frames_of(60, [](const std::string& data) {
    const std::string body = byte_of(data.size()) + data;
    return concat({"\xaa", body, checksum_bytes("SUM-8", body)});
  });
  frames[1] = bytes_of("aa0000");
  EXPECT_EQ(search(in_pieces(frames, 50)).doubt, "");
  frames.erase(frames.begin());
  EXPECT_EQ(search(in_pieces(frames, 50)).doubt,
            "the first frame has only zeros, so it may be the end of a cut one");
}

TEST(frame_search, streams_that_chance_makes_misleading_get_a_doubt) {
  // Noise passes for a damaged frame; it hides the first frame; a part of the start mark passes for an end
  // mark; a weak rule with a checksum outranks the evident one; a sum holds before a mark in the data; the only
  // frame with an escape follows noise.
  for (const std::uint64_t seed : {810425U, 810481U, 920435U, 920749U, 2040979U, 3100909U}) {
    test::drawn_protocol protocol(seed);
    const test::drawn_stream stream(protocol, protocol.between(30, 200));
    EXPECT_NE(find_framing({&stream.sample, 1}).doubt, "") << "seed " << seed;
  }
}

TEST(frame_search, a_rule_that_is_shifted_by_constant_bytes_gets_a_doubt) {
  // The beginning of the mark passes for a tail, with and without a length; two flags pass for one mark.
  for (const std::uint64_t seed : {2044418U, 2050123U, 2050667U, 2043477U}) {
    test::drawn_protocol protocol(seed);
    const test::drawn_stream stream(protocol, protocol.between(30, 200));
    EXPECT_NE(find_framing({&stream.sample, 1}).doubt, "") << "seed " << seed;
  }
}

TEST(frame_search, random_bytes_get_no_framing) {
  for (const std::size_t size : {0U, 1U, 40U, 300U, 2000U, 40'000U}) {
    const strings pieces = in_pieces({test::drawn_protocol(size).noise(size)}, 50);
    EXPECT_FALSE(search(pieces, false).rule) << size;
    const finding found = search(pieces);
    EXPECT_EQ(to_string(found.rule.value()) + found.doubt, "lines") << size;
  }
}

TEST(frame_search, the_usual_serial_protocols_are_found_in_any_pieces) {
  const std::vector<std::pair<std::string_view, strings>> protocols{
      {"start=b562,length=u16le@4+8,checksum=fletcher-16-modulo-256:le@2",
       frames_of(12,
                 [](const std::string& data) {
                   const std::string covered =
                       concat({data.substr(0, 2), byte_of(data.size()), byte_of(0), data});
                   return concat(
                       {"\xb5\x62", covered, checksum_bytes("Fletcher-16 modulo 256", covered)});
                 })},
      // The checksum of MAVLink goes on over a byte that is not sent.
      {"start=fe,length=u8@1+8", frames_of(20,
                                           [](const std::string& data) {
                                             return concat({"\xfe", byte_of(data.size()), data,
                                                            data.substr(0, 3), data.substr(0, 3)});
                                           })},
      {"checksum=crc-16/modbus:le", frames_of(12,
                                              [](const std::string& data) {
                                                return data + checksum_bytes("CRC-16/MODBUS", data);
                                              })},
      {"length=u8@1+3,checksum=crc-8/smbus",
       frames_of(60,
                 [](const std::string& data) {
                   const std::string covered =
                       concat({byte_of(0xd1 + data.size() % 3), byte_of(data.size()), data});
                   return covered + checksum_bytes("CRC-8/SMBUS", covered);
                 })},
      {"end=0d0a", frames_of(12, [](const std::string& data) { return to_hex(data) + "\r\n"; })},
  };
  for (const auto& [rule, frames] : protocols) {
    for (const std::size_t size : {1U, 23U}) {
      const finding found = search(in_pieces(frames, size));
      EXPECT_EQ(to_string(found.rule.value()) + found.doubt, rule) << size;
      EXPECT_EQ(test::cut_frames(*found.rule, in_pieces(frames, size)), frames) << rule;
    }
    EXPECT_TRUE(search(frames).rule.value().lines) << rule;
  }
}

TEST(frame_search, one_chance_byte_is_no_escape) {
  std::size_t count = 0;
  const strings frames = frames_of(20, [&](const std::string& data) {
    const std::string covered = to_hex(data) + (++count == 9 ? "}" : "");
    return concat({"~", covered, checksum_bytes("CRC-16/X-25", covered), "~"});
  });
  const finding found = search(in_pieces(frames, 64), false);
  EXPECT_EQ(found.rule.value().escape, escaping::none);
  EXPECT_EQ(found.checked_frames, 20U);
}

TEST(frame_search, pauses_frame_what_nothing_else_does) {
  stream_sample sample;
  std::chrono::microseconds time{0};
  for (const std::string& frame : frames_of(6, std::identity())) {
    time += std::chrono::milliseconds(20);
    for (const char byte : frame) sample.add({&byte, 1}, time += std::chrono::milliseconds(1));
  }
  EXPECT_EQ(to_string(find_framing({&sample, 1}, {.pieces_may_be_frames = false}).rule.value()),
            "pause=2ms");
}

TEST(frame_search, a_mark_alone_is_a_guess_and_changes_no_lines) {
  const strings frames =
      frames_of(20, [](const std::string& data) { return "\x55\xaa\x01" + data; });
  const finding guess = search(in_pieces(frames, 32), false);
  EXPECT_EQ(guess.frames, 20U);
  EXPECT_EQ(guess.doubt, "no checksum or length confirms where frames begin");
  const finding kept = search(in_pieces(frames, 32));
  EXPECT_TRUE(kept.rule.value().lines);
  EXPECT_TRUE(kept.doubt.starts_with("the bytes may have the framing start=55aa")) << kept.doubt;
}

TEST(frame_search, whole_messages_that_take_turns_have_a_prefix_or_count_stay) {
  std::size_t count = 0;
  const auto in_turns = [&](const std::string& data) {
    const std::string covered =
        (++count % 2 == 0 ? "\xaa\x55\x06" : "\xbb\x66\x06") + data.substr(0, 1);
    return covered + checksum_bytes("XOR", covered);
  };
  const auto prefixed = [&](const std::string& data) {
    const std::string covered = "\xf7\x03" + data;
    return concat(
        {++count % 2 == 0 ? "\xaa\x55" : "", covered, checksum_bytes("CRC-16/MODBUS", covered)});
  };
  const auto counting = [&](const std::string&) {
    std::string bytes;
    for (std::size_t step = 0; step < 32; ++step) bytes += byte_of(count++);
    return bytes;
  };
  for (const strings& lines :
       {frames_of(40, in_turns), frames_of(40, prefixed), frames_of(200, counting)}) {
    const finding found = search(lines);
    EXPECT_EQ(to_string(found.rule.value()) + found.doubt, "lines");
  }
}

TEST(frame_search, a_stated_framing_that_fits_badly_is_in_doubt) {
  stream_sample sample;
  sample.add(bytes_of("aa01 ffffffffffff aa02 aa03"));
  const finding found = evaluate_framing({&sample, 1}, *parse_framing("start=aa,size=2"));
  EXPECT_EQ(found.skipped_bytes, 6U);
  EXPECT_EQ(found.doubt, "50 % of the bytes fit no frame");
}

}  // namespace
}  // namespace troupe::frames
