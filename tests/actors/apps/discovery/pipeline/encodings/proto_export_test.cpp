#include "actors/apps/discovery/pipeline/encodings/proto_export.hpp"

#include <gtest/gtest.h>

#include "tests/actors/apps/discovery/pipeline/encodings/wire_writer.hpp"

namespace troupe::encodings {
namespace {

TEST(proto_export, nests_messages_and_leaves_out_what_protoc_would_reject) {
  const std::string first =
      test::delimited_field(1, test::varint_field(2, 5)) + test::varint_field(3, 1);
  const std::string second = test::delimited_field(3, "x") + test::varint_field(19'000, 1);
  proto_message message{
      .group = "UDP/1\n",
      .type = {.name = "type_35, type_36", .where = {.kind = encoding::protobuf}}};
  message.type.schema = infer_protobuf_schema(std::vector{as_bytes(first), as_bytes(second)});
  const std::string text = export_proto({&message, 1});
  for (const auto* part : {"// UDP/1\\x0a: Protocol Buffers from byte 0",
                           "message Type_35 {\n  optional Type_35_F1 field_1 = 1;\n",
                           "// Field 3 (string) is left out: it has several wire types",
                           "// Field 19000 (int64) is left out: its number is reserved",
                           "message Type_35_F1 {\n  optional int64 field_2 = 2;\n}\n"})
    EXPECT_NE(text.find(part), std::string::npos) << part << '\n' << text;
}

TEST(proto_export, says_of_a_varying_string_that_it_may_be_packed_numbers) {
  const std::string name = test::delimited_field(1, "battery");
  const std::string first = name + test::delimited_field(2, "<Kb") + test::delimited_field(3, "a");
  const std::string second =
      name + test::delimited_field(2, "=J`") + test::delimited_field(3, "\xc3\xa9");
  proto_message message{.group = "UDP/1", .type = {.where = {.kind = encoding::protobuf}}};
  message.type.schema = infer_protobuf_schema(std::vector{as_bytes(first), as_bytes(second)});
  const std::string text = export_proto({&message, 1});
  for (const auto* part : {"string field_1 = 1;\n", "string field_3 = 3;\n",
                           "string field_2 = 2;  // or packed numbers from 60 to 98\n"})
    EXPECT_NE(text.find(part), std::string::npos) << part << '\n' << text;
}

}  // namespace
}  // namespace troupe::encodings
