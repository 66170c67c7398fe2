#include "actors/apps/discovery/ingest/carriers/body_buffer.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace troupe::carriers {
namespace {

struct kept_sizes final : output {
  void add_plaintext(const piece& /*plaintext*/) override { ADD_FAILURE(); }
  void add_message(std::string_view /*layer*/, const piece& kept,
                   std::uint64_t full_size) override {
    sizes.push_back(kept.bytes.size());
    sizes.push_back(full_size);
  }
  void add_problem(std::string_view reason, const ingest::packet_origin& /*origin*/) override {
    ADD_FAILURE() << reason;
  }
  void add_decryption(decryption /*outcome*/) override { ADD_FAILURE(); }

  std::vector<std::uint64_t> sizes;
};

TEST(body_buffer, a_message_over_the_limit_does_not_swallow_the_next) {
  kept_sizes out;
  body_buffer lines;
  lines.append(concat({"{}\n{", std::string(97, ' '), "}\n{}\n"}), {}, 64, out);
  body_buffer calls(body_form::grpc);
  calls.append(concat({std::string(4, '\0'), "d", std::string(105, '\0')}), {}, 64, out);
  EXPECT_EQ(out.sizes, (std::vector<std::uint64_t>{3, 3, 64, 100, 3, 3, 64, 105, 5, 5}));
}

}  // namespace
}  // namespace troupe::carriers
