#include <gtest/gtest.h>

#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/made_up_bodies.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/made_up_fields.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/made_up_protocols.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/made_up_readings.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/message_writer.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/training_evaluation.hpp"
#include "actors/apps/discovery/pipeline/parser/parse_all.hpp"
#include "tests/support/shipped_grammar.hpp"

namespace troupe::grammar {
namespace {

TEST(made_up_protocols, labels_cover_each_message_and_a_seed_repeats_the_capture) {
  for (const auto make : {made_up::network_protocol, made_up::device_protocol}) {
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
      const auto protocol = make(seed);
      ASSERT_FALSE(check(protocol.traffic)) << "seed " << seed;
      ASSERT_EQ(hash_of(protocol.traffic), hash_of(make(seed).traffic)) << "seed " << seed;
      for (std::size_t i = 0; i < protocol.fields.size(); ++i) {
        std::uint32_t end = 0;
        for (const auto& label : protocol.fields[i]) end += label.offset == end ? label.size : 0;
        ASSERT_EQ(end, protocol.traffic.messages[i].size) << "seed " << seed;
      }
    }
  }
}

TEST(made_up_protocols, parts_have_the_shapes_that_they_promise) {
  for (std::uint64_t seed = 0; seed < 50; ++seed) {
    made_up::chooser random(seed);
    made_up::habits style(random);
    made_up::sender device;
    const auto bytes_of = [&](const made_up::writer& write) {
      made_up::message_writer out{random, device};
      write(out);
      return out.bytes;
    };
    EXPECT_EQ(bytes_of(made_up::number_field(style, 4)).size(), 4U) << "seed " << seed;
    const auto serial = made_up::serial_number(random);
    EXPECT_EQ(bytes_of(serial), bytes_of(serial)) << "seed " << seed;
    const auto tree = bytes_of(made_up::body_maker(style).ber());
    const auto length = static_cast<std::uint8_t>(tree.at(1));
    EXPECT_TRUE(length >= 0x80 || length + 2U == tree.size()) << "seed " << seed;
  }
}

TEST(made_up_protocols, their_inferred_formats_parse_nearly_all_messages_in_every_mode) {
  for (std::uint64_t seed = 0; seed < 60; ++seed) {
    const auto group =
        (seed % 2 == 0 ? made_up::network_protocol : made_up::device_protocol)(seed).traffic;
    const auto inferred = infer_format(group, {}, {.effort = static_cast<quality_mode>(seed % 3)},
                                       *test::shipped_grammar());
    EXPECT_GE(parser::parse_all(inferred, group, {}).parsed, group.messages.size() * 9 / 10)
        << "seed " << seed;
  }
}

TEST(optimizer, a_network_learns_what_only_the_neighbour_of_a_position_shows) {
  rng random(1);
  training_example example{{64}, {}, {0}};
  while (example.inputs.size() < 64)
    example.targets.push_back(example.inputs.emplace_back(random.chance(0.5) ? 255 : 0) > 0 ? 1
                                                                                            : 0);
  example.targets.pop_back();
  network net{.inputs = 1, .channels = 4, .layers = 1, .outputs = 1};
  initialise(net, random);
  optimise(net, std::array{example_set{{&example}}}, field_loss_gradient,
           {.steps = 150, .rate = 0.05}, random);
  const std::vector<float> inputs{1, 0, 0, 1, 1, 0};
  const auto odds = network_pass(net, inputs, std::array{6U}).outputs();
  for (std::size_t i = 1; i < inputs.size(); ++i) EXPECT_EQ(odds[i] > 0, inputs[i - 1] > 0) << i;
}

TEST(cross_validation, a_protocol_is_scored_by_a_model_that_has_not_seen_it) {
  auto first = spread_messages(made_up::device_protocol(1), 10);
  auto second = spread_messages(made_up::device_protocol(2), 10);
  // Protocols of one name would be left out together.
  first.traffic.name = "first";
  second.traffic.name = "second";
  const grammar_trainer trainer({.made_up = 10}, {});
  const auto scored =
      cross_validate(trainer, std::array{&std::as_const(first), &std::as_const(second)}, 5);
  const auto without_first = trainer.fine_tuned(std::array{&std::as_const(second)});
  EXPECT_NE(without_first, trainer.fine_tuned({}));
  EXPECT_EQ(scored[0].scores.fms, evaluate_model(without_first, first).scores.fms);
}

TEST(fine_tuning, changes_only_the_network_for_fields) {
  const auto labelled = spread_messages(made_up::device_protocol(1), 10);
  const grammar_trainer trainer({.made_up = 10}, {});
  const auto before = trainer.fine_tuned({});
  const auto after = trainer.fine_tuned(std::array{&labelled});
  EXPECT_EQ(after.keywords, before.keywords);
  EXPECT_NE(after.fields, before.fields);
}

TEST(v_measure, is_one_for_the_same_groups_and_zero_for_independent_ones) {
  const partition halves(std::vector{0U, 0U, 1U, 1U});
  EXPECT_DOUBLE_EQ(v_measure(halves, partition(std::vector{5U, 5U, 2U, 2U})), 1);
  EXPECT_NEAR(v_measure(halves, partition(std::vector{0U, 1U, 0U, 1U})), 0, 1e-12);
  EXPECT_NEAR(v_measure(halves, partition(std::vector{0U, 1U, 2U, 3U})), 2.0 / 3, 1e-12);
}

}  // namespace
}  // namespace troupe::grammar
