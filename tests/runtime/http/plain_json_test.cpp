#include <troupe/rng.hpp>

#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/unknown_field_set.h>
#include <google/protobuf/util/type_resolver_util.h>
#include <gtest/gtest.h>

#include <bit>
#include <cmath>
#include <sstream>

#include "tests/runtime/http/basket.pb.h"
#include "tests/runtime/http/json_reference.hpp"
#include "tests/support/sample_size.hpp"

namespace troupe::http::json_reference {
namespace {

using protobuf::FieldDescriptor;

std::vector<std::string> edge_values() {
  std::istringstream text(
      R"(0 -0 0.0 -0.0 -0e0 1 -1 7 +1 01 -01 00.5 1. .5 1.0 1.5 1e2 1E+2 1e-2 1e 1e+-2 0x10 - 1-
    2147483647 2147483648 -2147483648 -2147483649 4294967295 4294967296 16777215 16777217
    9007199254740991 9007199254740993 9223372036854775807 9223372036854775808 1152921573326323713
    -9223372036854775808 -9223372036854775809 18446744073709551615 18446744073709551616
    3.4028234e38 3.4028235e38 3.5e38 1.17549435e-38 1e-45 1e-46 1.00000005960464477539062500001
    1.7976931348623157e308 1.8e308 2.2250738585072014e-308 5e-324 2e-324 1e-400 NaN nan inf Infinity
    -Infinity true false True truex yes null nullx RED ROUGE DARK red RED\u0000 QQ== QQ QR== QQ= +/+/
    -_-_ Q\nQ== \u0031 \u00e9 \u00E9 \u+0e9 \u00e \ud83d\ude00 \ud83d \ude00\ude00 \ud83d\u0041 \v \x \
    \"\\\/\b\f\n\r\t 'a' {} [] [1] [[1]] [null] [1,] {"id":1} {"id":null} {"id":1,} {id:1} {"":1}
    {"id":1,"id":2} {"value":1} {"seconds":1} {"paths":["a"]} 1.5s 2020-01-01T00:00:00Z NULL_VALUE)");
  std::vector<std::string> values{"", " 1", "1 ", "\t", "\x7f", "\xff", "\xc0\x80", "\xed\xa0\x80"};
  for (std::string value; text >> value;) values.push_back(value);
  for (const std::string& value : std::vector(values))
    values.push_back(concat({"\"", value, "\""}));
  return values;
}

std::string utf8_of(std::size_t code_point) {
  if (code_point >= 0xd800 && code_point <= 0xdfff) return "";
  std::array<char, 4> bytes{};
  const int size = protobuf::EncodeAsUTF8Char(static_cast<std::uint32_t>(code_point), bytes.data());
  return {bytes.data(), static_cast<std::size_t>(size)};
}

std::string random_text(rng& random) {
  std::string text;
  while (random.chance(0.8)) text += utf8_of(random.below(random.chance(0.8) ? 0x80 : 0x110000));
  return random.chance(0.02) ? text + "\xe2\x82" : text;
}

std::string random_wire(const protobuf::Descriptor& type, rng& random, int depth);

void add_random_value(protobuf::UnknownFieldSet& fields, const FieldDescriptor& field, rng& random,
                      int depth) {
  std::uint64_t bits = random();
  bits >>= random.below(64);
  if (random.chance(0.3)) bits = ~bits;
  double real = random.between(-999, 999);
  real *= std::pow(10.0, random.between(-20, 20));
  const int number = field.number();
  switch (field.type()) {
    case FieldDescriptor::TYPE_MESSAGE:
      return fields.AddLengthDelimited(number,
                                       random_wire(*field.message_type(), random, depth + 1));
    case FieldDescriptor::TYPE_STRING:
    case FieldDescriptor::TYPE_BYTES: return fields.AddLengthDelimited(number, random_text(random));
    case FieldDescriptor::TYPE_FLOAT:
      bits = random.chance(0.5) ? random() : std::bit_cast<std::uint32_t>(static_cast<float>(real));
      [[fallthrough]];
    case FieldDescriptor::TYPE_FIXED32:
    case FieldDescriptor::TYPE_SFIXED32:
      return fields.AddFixed32(number, static_cast<std::uint32_t>(bits));
    case FieldDescriptor::TYPE_DOUBLE:
      bits = random.chance(0.5) ? random() : std::bit_cast<std::uint64_t>(real);
      [[fallthrough]];
    case FieldDescriptor::TYPE_FIXED64:
    case FieldDescriptor::TYPE_SFIXED64: return fields.AddFixed64(number, bits);
    case FieldDescriptor::TYPE_BOOL:
    case FieldDescriptor::TYPE_ENUM:
      return fields.AddVarint(number, random.chance(0.05) ? 7 : random.below(3) - 1);
    default: return fields.AddVarint(number, bits);
  }
}

std::string random_wire(const protobuf::Descriptor& type, rng& random, int depth) {
  protobuf::UnknownFieldSet fields;
  for (int index = 0; index < type.field_count(); ++index) {
    const FieldDescriptor& field = *type.field(index);
    if (field.is_required() || type.options().map_entry())
      add_random_value(fields, field, random, depth);
    while (depth < 3 && random.chance(0.5 / (1 + 2 * depth)))
      add_random_value(fields, field, random, depth);
  }
  if (random.chance(0.02)) fields.AddVarint(random.between(1, 9), 1);
  std::string wire;
  fields.SerializeToString(&wire);
  return wire;
}

class plain_json : public ::testing::Test {
 protected:
  std::vector<message_ptr> holders(std::span<const char* const> names) {
    std::vector<message_ptr> messages;
    for (const char* name : names) {
      for (const char* syntax : {"proto2", "proto3"})
        messages.push_back(types.make(concat({syntax, ".of_", name})));
    }
    return messages;
  }

  bool reads(const std::string& type, const std::string& json) {
    return compare_reading(json, *types.make(type));
  }

  bool writes(const std::string& type, const std::string& json) {
    const message_ptr message = types.make(type);
    EXPECT_TRUE(protobuf::util::JsonStringToMessage(json, message.get()).ok()) << json;
    return compare_writing(*message);
  }

  std::string mutated(std::string json, rng& random) const {
    constexpr std::string_view syntax = "{}[],:\"'\\ \t\r\n\f-+.eE0019u=";
    do {
      const std::size_t offset = random.below(json.size() + 1);
      const std::size_t value = json.find(':', offset) + 1;
      const std::size_t size = random.below(2);
      switch (random.below(6)) {
        case 0: json.erase(offset, 1 + random.below(4)); break;
        case 1: json.replace(offset, size, 1, static_cast<char>(random())); break;
        case 2: json.replace(offset, size, 1, syntax[random.below(syntax.size())]); break;
        case 3: json.resize(offset); break;
        case 4: {  // It repeats a member or an item.
          const std::size_t comma = std::min(json.find(',', offset), json.size());
          json.insert(comma, json.substr(comma, json.find_first_of(",}", comma + 1) - comma));
          break;
        }
        default:
          json.replace(value, json.find_first_of(",}", value) - value,
                       edges[random.below(edges.size())]);
      }
    } while (random.chance(0.3));
    return json;
  }

  // Returns whether the random message was plain in both directions.
  bool compare_random(protobuf::Message& message, rng& random) const {
    if (!message.ParseFromString(random_wire(*message.GetDescriptor(), random, 0))) return false;
    const bool is_written = compare_writing(message);
    protobuf::util::JsonPrintOptions style;
    style.add_whitespace = random.chance(0.2);
    style.always_print_enums_as_ints = random.chance(0.2);
    style.preserve_proto_field_names = random.chance(0.5);
    std::string json;
    // With sorted maps, a seed always gives the same text.
    const std::unique_ptr<protobuf::util::TypeResolver> resolver(
        protobuf::util::NewTypeResolverForDescriptorPool("type.googleapis.com",
                                                         message.GetDescriptor()->file()->pool()));
    const std::string url = "type.googleapis.com/" + message.GetTypeName();
    if (!protobuf::util::BinaryToJsonString(resolver.get(), url, sorted_bytes(message), &json,
                                            style)
             .ok())
      return false;
    for (int round = 0; round < 10; ++round) compare_reading(mutated(json, random), message);
    return compare_reading(json, message) && is_written;
  }

  void compare_edges(protobuf::Message& message) const {
    for (const std::string& value : edges) {
      for (const std::string& json :
           {concat({R"({"single":)", value, "}"}), concat({R"({"list":[)", value, "]}"}),
            concat({R"({"table":)", value, "}"}),
            concat({R"({"table":{)", value, ":", value, "}}"})}) {
        if (compare_reading(json, message)) compare_writing(message);
      }
    }
  }

  protobuf::LogSilencer quiet;
  schemas types;
  std::vector<std::string> edges = edge_values();
};

TEST_F(plain_json, random_messages_and_mutated_texts_agree_with_the_converter) {
  std::vector<message_ptr> messages = holders(plain_types);
  messages.push_back(std::make_unique<protobuf::DescriptorProto>());  // This one is generated code.
  const std::uint32_t rounds = sample_size(20, 500);
  std::uint64_t seed = 0;
  for (const message_ptr& message : messages) {
    std::uint32_t plain = 0;
    for (std::uint32_t round = 0; round < rounds; ++round) {
      rng random(++seed);
      ASSERT_NO_THROW(plain += compare_random(*message, random) ? 1U : 0U) << "seed " << seed;
    }
    EXPECT_GE(plain, rounds / 5) << message->GetTypeName();
  }
}

TEST_F(plain_json, the_edge_values_of_each_type_agree_with_the_converter) {
  for (const message_ptr& message : holders(plain_types)) compare_edges(*message);
}

TEST_F(plain_json, well_known_types_keep_their_own_forms) {
  std::uint64_t seed = 0;
  for (const message_ptr& message : holders(well_known_types)) {
    compare_edges(*message);
    for (std::uint32_t round = 0; round < sample_size(3, 100); ++round) {
      rng random(++seed);
      ASSERT_NO_THROW(compare_random(*message, random)) << "seed " << seed;
    }
  }
  EXPECT_FALSE(reads("google.protobuf.Struct", R"({"fields":{}})"));
  EXPECT_FALSE(writes("google.protobuf.Duration", R"("1s")"));
  EXPECT_TRUE(reads("proto3.of_Duration", R"({"child":{}})"));
}

TEST_F(plain_json, characters_are_escaped_as_by_the_converter) {
  protobuf::FileDescriptorProto message;
  for (std::size_t block = 0; block < 0x110; ++block) {
    const bool has_escapes = block < 0x10 || block == 0x1d || block == 0xe0;
    if (!has_escapes && block % sample_size(0x10f, 1) != 0) continue;
    std::string text;
    for (std::size_t index = 0; index < 0x1000; ++index) text += utf8_of(block * 0x1000 + index);
    message.set_name(text);
    ASSERT_TRUE(compare_writing(message)) << block;
    ASSERT_TRUE(compare_reading(converted(message).value(), message)) << block;
  }
}

TEST_F(plain_json, special_numbers_are_written_as_by_the_converter) {
  for (const char* type : {"proto3.of_float", "proto3.of_double"})
    EXPECT_TRUE(writes(type, R"({"single":-0.0,"list":["NaN","Infinity","-Infinity",1e15,1e-5]})"));
}

TEST_F(plain_json, each_kind_of_field_is_plain) {
  const std::string json = R"( {"single": null, "withPresence": 0, "list": [1, "2"], "right": 0,
    "unpacked": [3, 4], "table": {"0": 0, "-1": 5}, "children": {"": {"list": []}, "a": {}}} )";
  for (const char* type : {"proto2.of_int64", "proto3.of_int64"}) {
    EXPECT_TRUE(reads(type, json));
    EXPECT_TRUE(writes(type, json));
  }
}

TEST_F(plain_json, repetitions_and_errors_are_left_to_the_converter) {
  for (const char* json : {R"({"left":1,"right":2})", R"({"with_presence":1,"withPresence":2})",
                           R"({"table":{"1":1,"\u0031":2}})", R"({"other":1})", R"({"list":1})",
                           "{}{}", "{", "[]", "null", ""})
    EXPECT_FALSE(reads("proto3.of_int32", json)) << json;
  EXPECT_FALSE(reads("proto2.of_Part", R"({"table":{"a":{}}})"));
  EXPECT_FALSE(compare_writing(*types.make("proto2.Part")));
}

TEST_F(plain_json, a_json_name_comes_before_the_declared_name_of_another_field) {
  EXPECT_TRUE(reads("proto2.Unusual", R"({"b":1,"c":2})"));
  EXPECT_TRUE(writes("proto2.Unusual", R"({"b":1,"c":2})"));
}

TEST_F(plain_json, groups_and_extensions_are_left_to_the_converter) {
  const message_ptr message = types.make("proto2.Unusual");
  EXPECT_FALSE(compare_reading(R"({"group":{"id":1}})", *message));
  EXPECT_FALSE(compare_reading(R"({"added":1})", *message));
  for (const char* wire : {"\x1b\x08\x01\x1c", "\x48\x01"}) {
    ASSERT_TRUE(message->ParseFromString(wire));
    EXPECT_FALSE(compare_writing(*message));
  }
}

TEST_F(plain_json, a_depth_of_32_messages_is_plain_and_one_of_33_is_not) {
  std::string json = "{}";
  for (int depth = 2; depth <= 32; ++depth) json = concat({R"({"children":{"a":)", json, "}}"});
  EXPECT_TRUE(reads("proto3.of_bool", json));
  EXPECT_TRUE(writes("proto3.of_bool", json));
  json = concat({R"({"child":)", json, "}"});
  EXPECT_FALSE(reads("proto3.of_bool", json));
  EXPECT_FALSE(writes("proto3.of_bool", json));
}

TEST_F(plain_json, a_generated_map_is_written_in_the_order_of_the_converter) {
  plain_json_test::Basket basket;
  ASSERT_TRUE(compare_reading(R"({"counts":{"tea":2,"":0},"coupon":"","discount":-0.0})", basket));
  EXPECT_EQ(basket.counts().at("tea"), 2);
  EXPECT_TRUE(basket.has_coupon());
  for (int count = 0; count < 50; ++count)
    (*basket.mutable_counts())[std::to_string(count)] = count;
  EXPECT_TRUE(compare_writing(basket));
}

}  // namespace
}  // namespace troupe::http::json_reference
