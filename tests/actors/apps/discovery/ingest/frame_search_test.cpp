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
        "start=55aa,whole-lines", "size=8,checksum=crc-8/rohc",
        "size=8,checksum=sum-modulo-100:bcd",
        "start=1e,checksum=crc:bits=16:poly=0x5935:init=0x1234:reflected:xorout=0x01:le@1",
        "size=5,checksum=nibble-sum:bits=4:negated:low:own", "size=9,checksum=xor@3:at2:tail1",
        "length=u8@1+4,checksum=crc-byte:poly=0x1021:crc-bits=16:crc-shift=8:at3:header"}) {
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
  for (const std::string_view text : {"",
                                      "begin=aa",
                                      "start=a",
                                      "start=aa/",
                                      "length=u16@1",
                                      "length=u12be@1",
                                      "length=u8",
                                      "size=0",
                                      "pause=5",
                                      "checksum=md5",
                                      "checksum=xor:up",
                                      "escape=slip",
                                      "end=0a,end=0d",
                                      "size=4,length=u8@0",
                                      "lines=1",
                                      "checksum=crc:bits=12",
                                      "checksum=crc:poly=0x100",
                                      "checksum=sum:bits=4",
                                      "checksum=xor:own",
                                      "checksum=xor:header",
                                      "checksum=xor@256",
                                      "checksum=xor:hex:bcd",
                                      "checksum=fletcher"})
    EXPECT_FALSE(parse_framing(text)) << text;
}

TEST(frame_check, the_running_checksums_agree_with_the_parser) {
  const std::string bytes = test::drawn_protocol(1).noise(700) + std::string(9, '\xff');
  EXPECT_EQ(std::ranges::count_if(running_checksums(), &running_checksum::is_common), 16);
  std::vector<checksum_relation> rules{{.init = 7, .negated = true}, {.reflected = true}};
  for (const parser::named_checksum& entry : parser::checksum_catalogue())
    rules.push_back(entry.rule);
  for (const checksum_relation& rule : rules) {
    std::vector<std::uint32_t> values(bytes.size());
    running_checksum(rule, false).of_prefixes(bytes, values);
    for (const std::size_t size : {std::size_t{1}, std::size_t{300}, bytes.size()})
      EXPECT_EQ(values[size - 1], parser::checksum_function(rule)(as_bytes(bytes).first(size)))
          << parser::checksum_name(rule);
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
  // mark; a sum holds before a mark in the data; the only frame with an escape follows noise.
  for (const std::uint64_t seed : {810425U, 810481U, 920435U, 2040979U, 3100909U}) {
    test::drawn_protocol protocol(seed);
    const test::drawn_stream stream(protocol, protocol.between(30, 200));
    EXPECT_NE(find_framing({&stream.sample, 1}).doubt, "") << "seed " << seed;
  }
}

TEST(frame_search, a_weak_rule_with_a_checksum_yields_once_that_of_the_evident_rule_is_solved) {
  test::drawn_protocol protocol(920749);
  const test::drawn_stream stream(protocol, protocol.between(30, 200));
  const framing rule = find_framing({&stream.sample, 1}).rule.value_or(framing{.lines = true});
  EXPECT_TRUE(test::cut_frames(rule, stream.pieces) == stream.frames) << to_string(rule);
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

std::string little_endian_checksum(const checksum_relation& rule, std::string_view bytes) {
  const std::uint32_t value = parser::checksum_function(rule)(as_bytes(bytes));
  return rule.bits <= 8 ? byte_of(value) : byte_of(value) + byte_of(value >> 8U);
}

// Searches a recording of these frames, and cuts it by the rule as it is printed.
void expect_exact_frames(const strings& frames) {
  const finding found = search(in_pieces(frames, 1000), false);
  const std::string rule = found.rule ? to_string(*found.rule) : "lines";
  EXPECT_EQ(found.doubt, "") << rule;
  EXPECT_EQ(found.checked_frames, frames.size()) << rule;
  const auto digits = [](const std::string& frame) { return to_hex(frame); };
  EXPECT_TRUE(parts_of(rule, join(frames, "", digits)) == join(frames, " ", digits)) << rule;
}

TEST(frame_search, a_checksum_that_must_be_solved_confirms_a_bare_mark) {
  using enum checksum_relation::algorithm;
  for (const checksum_relation& rule :
       {checksum_relation{.kind = crc, .polynomial = 0x4d, .init = 0x3c, .reflected = true},
        checksum_relation{.kind = crc, .bits = 16, .polynomial = 0x6f63, .init = 0x1234},
        checksum_relation{.init = 0x5a, .negated = true}, checksum_relation{.modulus = 255},
        checksum_relation{.kind = internet, .bits = 16}}) {
    SCOPED_TRACE(parser::checksum_name(rule));
    expect_exact_frames(frames_of(120, [&](const std::string& data) {
      const std::string body = concat({"\xa5\x5a", data.substr(0, 4 + data.size() % 4)});
      return body + little_endian_checksum(rule, body);
    }));
  }
}

TEST(frame_search, a_checksum_is_solved_in_the_frames_although_their_cycle_recurs_as_well) {
  const checksum_relation rule{
      .kind = checksum_relation::algorithm::crc, .polynomial = 0x4d, .init = 0x3c};
  strings frames;
  for (std::size_t round = 0; round < 120; ++round)
    for (const std::string& body : {bytes_of("b711"), bytes_of("b7423344") + byte_of(round),
                                    bytes_of("b752"), bytes_of("b7636465") + byte_of(3 * round)})
      frames.push_back(body + little_endian_checksum(rule, body));
  expect_exact_frames(frames);
}

TEST(frame_search, a_checksum_in_the_header_confirms_a_bare_mark) {
  expect_exact_frames(frames_of(120, [](const std::string& data) {
    return concat({"\xa5\x5a", checksum_bytes("CRC-16/MODBUS", data), data});
  }));
}

TEST(frame_search, a_checksum_that_is_solved_in_whole_lines_joins_the_broken_ones) {
  const checksum_relation rule{
      .kind = checksum_relation::algorithm::crc, .bits = 16, .polynomial = 0x6f63, .init = 0x1234};
  const strings frames = frames_of(90, [&](const std::string& data) {
    const std::string body = data.substr(0, 6 + data.size() % 3);
    return body + little_endian_checksum(rule, body);
  });
  strings lines;
  for (std::size_t i = 0; i < frames.size(); ++i) {
    lines.push_back(frames[i].substr(0, i % 9 == 8 ? 4 : std::string::npos));
    if (i % 9 == 8) lines.push_back(frames[i].substr(4));
  }
  const finding found = search(lines);
  EXPECT_EQ(found.checked_frames, frames.size());
  EXPECT_EQ(found.changed_frames, 10U);
}

TEST(frame_cutter, a_checksum_may_have_four_bits_or_decimal_digits) {
  EXPECT_EQ(parts_of("size=2,checksum=nibble-sum:bits=4:low:own", "1236 2147 1111 1113"),
            "1236 2147 1111! 1113");
  EXPECT_EQ(parts_of("size=3,checksum=sum-modulo-100:bcd", "0a0515 630605 010109 0a0a20"),
            "0a0515 630605 010109! 0a0a20");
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
