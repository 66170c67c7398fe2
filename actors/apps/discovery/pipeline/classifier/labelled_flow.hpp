#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <troupe/discovery/traffic.hpp>
#include "actors/apps/discovery/pipeline/classifier/opening.hpp"
#include "actors/apps/discovery/pipeline/classifier/vocabulary.hpp"

namespace troupe::classifier {

/// One flow for training, with its true label.
struct labelled_flow {
  std::string label;  // the protocol
  // The capture's file name. Flows of one capture are never in both training and test.
  std::string capture;
  std::string source;  // the collection that the capture comes from
  transport l4 = transport::none;
  std::vector<segment> opening;
  std::vector<std::uint8_t> bytes;  // segment::offset is an index into these
  std::array<std::uint16_t, 2> ports = {};

  [[nodiscard]] flow_opening view() const { return {l4, opening, bytes, ports}; }

  /// Copies the segments of an opening behind those that the flow has, and takes its transport and ports.
  void append(const flow_opening& more);
};

/// The distinct labels, as `format_label` gives them, in ascending order.
[[nodiscard]] std::vector<std::string> labels_of(std::span<const labelled_flow> flows);

/// The features of each flow's used segments.
[[nodiscard]] std::vector<flow_features> features_of(std::span<const labelled_flow> flows);

/// One split of the flows into training and test. The vectors have indices into the flows.
struct fold {
  std::string name;
  std::vector<std::uint32_t> training;
  std::vector<std::uint32_t> test;
};

/// Makes `count` folds in which no capture is in both training and test. The captures of each label
/// are distributed to the folds in turn, so a label with at least two captures is in the training
/// flows of every fold.
[[nodiscard]] std::vector<fold> cross_validation_folds(std::span<const labelled_flow> flows,
                                                       std::size_t count, std::uint64_t seed);

/// Makes up to `count` folds that leave whole sources out of training. Half of them are for the largest sources,
/// one each, and the other sources share the rest. With a single source, captures are left out instead.
[[nodiscard]] std::vector<fold> source_folds(std::span<const labelled_flow> flows,
                                             std::size_t count, std::uint64_t seed);

/// Makes `count` folds that leave whole labels out of training. The flows of these labels represent
/// foreign traffic: protocols that the classifier does not know.
[[nodiscard]] std::vector<fold> left_out_label_folds(std::span<const labelled_flow> flows,
                                                     std::size_t count, std::uint64_t seed);

}  // namespace troupe::classifier
