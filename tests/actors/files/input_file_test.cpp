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

TEST(input_files, packed_text_in_utf16_becomes_utf8) {
  const std::string packed = packed_with_gzip(std::string_view("\xff\xfe\xe4\0\r\0\n\0", 8));
  unpacked_input input = unpack(open_memory(as_bytes(packed)));
  EXPECT_EQ(input.packing, "gzip");
  const tables::text_encoding encoding = tables::encoding_of(as_text(input.reader->peek(8)));
  EXPECT_EQ(as_text(as_utf8(std::move(input.reader), encoding)->peek(8)), "ä\n");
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
