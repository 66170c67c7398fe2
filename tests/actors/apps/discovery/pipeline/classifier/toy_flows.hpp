#pragma once

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <random>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "actors/apps/discovery/pipeline/classifier/training.hpp"

namespace troupe::toy {

/// Appends a message to the flow. Client and server send in turn.
inline void append_message(classifier::labelled_flow& flow, std::span<const std::uint8_t> bytes) {
  segment new_segment;
  new_segment.dir =
      flow.opening.size() % 2 == 0 ? direction::client_to_server : direction::server_to_client;
  new_segment.offset = static_cast<std::uint32_t>(flow.bytes.size());
  new_segment.size = static_cast<std::uint32_t>(bytes.size());
  new_segment.wire_size = new_segment.size;
  new_segment.packet = static_cast<std::uint32_t>(flow.opening.size()) + 1;
  flow.bytes.insert(flow.bytes.end(), bytes.begin(), bytes.end());
  flow.opening.push_back(new_segment);
}

inline std::vector<std::uint8_t> random_bytes(std::mt19937_64& random, std::size_t size) {
  std::vector<std::uint8_t> bytes(size);
  std::ranges::generate(bytes, [&] { return static_cast<std::uint8_t>(random() & 0xffU); });
  return bytes;
}

/// A message that consists of `head` and 20 random bytes.
inline std::vector<std::uint8_t> message_with(std::initializer_list<std::uint8_t> head,
                                              std::mt19937_64& random) {
  std::vector<std::uint8_t> bytes(head);
  const auto tail = random_bytes(random, 20);
  bytes.insert(bytes.end(), tail.begin(), tail.end());
  return bytes;
}

inline classifier::labelled_flow flow_of(const std::string& label,
                                         std::initializer_list<std::uint8_t> head, transport l4,
                                         std::mt19937_64& random, std::size_t messages = 4) {
  classifier::labelled_flow result;
  result.label = label;
  result.l4 = l4;
  for (std::size_t i = 0; i < messages; ++i) append_message(result, message_with(head, random));
  return result;
}

/// Flows of six protocols over UDP. All messages of a protocol begin with the same four bytes. Each
/// protocol has eight captures from two sources, and each capture has three flows.
inline std::vector<classifier::labelled_flow> six_protocols(std::uint64_t seed) {
  std::mt19937_64 random(seed);
  const std::initializer_list<std::uint8_t> heads[] = {
      {0xaa, 0x01, 0x00, 0x10}, {0xbb, 0x02, 0x01, 0x20}, {0xcc, 0x03, 0x02, 0x30},
      {0xdd, 0x04, 0x03, 0x40}, {0xee, 0x05, 0x04, 0x50}, {0x11, 0x06, 0x05, 0x60}};
  const std::string labels[] = {"alpha", "beta", "delta", "epsilon", "gamma", "zeta"};
  std::vector<classifier::labelled_flow> flows;
  for (std::size_t label = 0; label < 6; ++label) {
    for (int capture = 0; capture < 8; ++capture) {
      for (int flow = 0; flow < 3; ++flow) {
        classifier::labelled_flow sample =
            flow_of(labels[label], heads[label], transport::udp, random);
        sample.capture = labels[label] + std::to_string(capture);
        sample.ports = {50'000, static_cast<std::uint16_t>(100 + label)};
        sample.source = capture % 2 == 0 ? "east" : "west";
        flows.push_back(std::move(sample));
      }
    }
  }
  return flows;
}

inline result<classifier::classifier_model> train(std::span<const classifier::labelled_flow> flows,
                                                  const classifier::training_options& options) {
  const auto trials = classifier::run_trials(flows, options);
  if (!trials) return trials.error();
  return classifier::train_classifier(*trials, options);
}

}  // namespace troupe::toy
