#include "actors/trees/stored_model.hpp"

#include <gtest/gtest.h>
#include <troupe/tables/saved_text.hpp>

namespace troupe::trees {
namespace {

using namespace std::string_literals;

std::string migrated_text(const std::string& bytes) {
  const result<std::string> text = tables::decode_text(migrate_stored_model(bytes));
  return text ? *text : text.error().text;
}

TEST(a_stored_model, gives_the_same_text_in_each_encoding_that_a_release_has_accepted) {
  for (const std::string& bytes :
       {"tree \xc3\xa4"s, "tree \xe4"s, "\xff\xfet\0r\0e\0e\0 \0\xe4\0"s,
        "\xfe\xff\0t\0r\0e\0e\0 \0\xe4"s, "t\0r\0e\0e\0 \0\xe4\0"s, "\0t\0r\0e\0e\0 \0\xe4"s,
        "\xff\xfe\0\0t\0\0\0r\0\0\0e\0\0\0e\0\0\0 \0\0\0\xe4\0\0\0"s})
    EXPECT_EQ(migrated_text(bytes), "tree \xc3\xa4") << testing::PrintToString(bytes);
}

TEST(a_stored_model, in_ubjson_stays_as_it_is) {
  const std::string bytes = "{L\0\0\0\0\0\0\0\x07learner\xe4"s;
  EXPECT_EQ(migrate_stored_model(bytes), bytes);
}

}  // namespace
}  // namespace troupe::trees
