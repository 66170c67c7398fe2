#pragma once

#include <optional>
#include <string>
#include <vector>

#include <troupe/discovery/traffic.hpp>

namespace troupe::explanation {

struct contribution {
  std::string name;
  double value = 0;
  std::string member = {};           // of the model, for a feature
  std::optional<double> input = {};  // of a feature of detection; NaN if it is unknown
};

/// A stage, member or layer, and what it passed on.
struct path_step {
  std::string name;
  std::string passed;
};

/// The bytes of a message that a model has read, and what each added to its output.
struct salient_message {
  direction dir = direction::client_to_server;
  std::size_t offset = 0;  // of the first of these bytes
  std::vector<std::uint8_t> bytes = {};
  std::vector<double> saliency = {};
  std::optional<double> attention = {};
};

/// Why a model gave one answer. All models are explained in this form, and two sums hold:
///
///   confidence = sum of confidence_parts          value = expected + sum of features
///
/// `output` is empty if no model was asked, as for a flow without payload.
struct decision {
  std::string subject = {};
  std::string model = {};
  std::string answer = {};
  std::vector<std::string> reasons = {};
  double confidence = 0;
  std::vector<contribution> confidence_parts = {};
  std::string method = {};
  std::string output = {};  // what `value` is, such as "log-odds"
  double expected = 0;
  double value = 0;
  std::vector<contribution> features = {};
  std::vector<path_step> path = {};
  std::vector<salient_message> messages = {};
};

/// The decisions behind the result of one traffic group.
struct group_explanation {
  std::vector<path_step> path = {};
  std::vector<decision> protocol = {};
  std::vector<decision> format = {};
  std::size_t further_borders = 0;        // that were not explained because of the limit
  std::vector<std::string> missing = {};  // what else was not explained, and the reason
};

/// Keeps the twelve features with the largest absolute values, and sums up the others of each member.
void keep_largest(std::vector<contribution>& features);

/// Returns "byte 4" or "bytes 4 to 7".
[[nodiscard]] std::string byte_range_text(std::size_t offset, std::size_t width);
/// Returns text in quotes, and other bytes in hexadecimal.
[[nodiscard]] std::string shown_value(std::span<const std::uint8_t> bytes);

}  // namespace troupe::explanation
