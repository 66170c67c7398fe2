#include "actors/files/input_file.hpp"

#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include "messages/codecs/deflate.hpp"

namespace troupe::ingest {
namespace {

std::string packed_with_gzip(std::string_view plain) {
  std::string packed;
  codecs::append_gzip(packed, plain);
  return packed;
}

/// Gives one byte at a time, as a slow pipe may.
class dripping_source final : public byte_source {
 public:
  explicit dripping_source(std::string_view bytes) : source_(open_memory(as_bytes(bytes))) {}
  std::size_t read(std::span<std::uint8_t> buffer) override {
    return source_->read(buffer.first(1));
  }

 private:
  std::unique_ptr<byte_source> source_;
};

/// Returns the text, followed by the problem.
std::string decoded_from_pipe(std::string_view bytes) {
  const auto reader = decode_text(unpack(std::make_unique<dripping_source>(bytes)).reader);
  const std::string text(as_text(reader->peek(1U << 16U)));
  return text + reader->problem();
}

TEST(input_files, characters_marks_and_line_ends_may_cross_the_pieces_of_a_text) {
  const std::string head(300, 'x');
  const std::string file = "\ufeff" + head + "\r\n\ufeffä€\U0001f321\r";
  EXPECT_EQ(decoded_from_pipe(file), head + "\nä€\U0001f321\n");
  EXPECT_EQ(decoded_from_pipe(packed_with_gzip(file)), head + "\nä€\U0001f321\n");
}

TEST(input_files, a_text_ends_before_a_byte_that_is_not_utf8_and_says_why) {
  const std::string head(300, 'x');
  const std::string advice = " is not UTF-8; convert the file with `iconv -f ENCODING -t UTF-8`";
  EXPECT_EQ(decoded_from_pipe(head + "\nK\xfchl\nz\n"), head + "\nKline 2" + advice);
  EXPECT_EQ(decoded_from_pipe(head + "\n\xe2\x82"),
            head + "\nline 2" + advice + ", unless it ends in the middle");
  EXPECT_EQ(decoded_from_pipe(packed_with_gzip(std::string_view("\xff\xfex\0y\0z\0\n\0", 10))),
            "line 1 is not UTF-8; convert the file with `iconv -f UTF-16 -t UTF-8`");
}

TEST(input_files, a_cut_archive_is_the_reason_for_a_cut_character) {
  const std::string packed = packed_with_gzip("x\xc3");
  EXPECT_EQ(decoded_from_pipe(std::string_view(packed).substr(0, packed.size() - 1)),
            "xthe gzip data ends in the middle");
}

TEST(input_files, the_limit_counts_the_unpacked_bytes) {
  const std::string packed = packed_with_gzip(std::string(1000, 'a'));
  for (const std::uint64_t limit : {999U, 1000U}) {
    const unpacked_input input = unpack(open_memory(as_bytes(packed)), {.max_bytes = limit});
    EXPECT_EQ(input.reader->peek(2000).size(), limit);
    EXPECT_EQ(input.reader->problem().empty(), limit == 1000);
  }
}

TEST(input_files, another_compression_is_named_and_left_as_it_is) {
  const unpacked_input input = unpack(open_memory(as_bytes(std::string_view("BZh91AY&SY"))));
  EXPECT_EQ(input.packing, "");
  EXPECT_EQ(packing_of(*input.reader), "bzip2");
}

}  // namespace
}  // namespace troupe::ingest
