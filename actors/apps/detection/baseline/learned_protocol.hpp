#pragma once

#include <unordered_map>

#include "actors/apps/detection/base/engine.hpp"
#include "actors/apps/detection/baseline/field_profile.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "actors/apps/discovery/pipeline/validator/validator.hpp"

namespace troupe::grammar {
struct grammar_model;
}  // namespace troupe::grammar

namespace troupe::detection {

struct sent_message {
  byte_view bytes;
  direction dir = direction::client_to_server;
  std::string_view sender = {};  // from `host_of`
};

/// Returns the text of an endpoint of a `flow` without its port.
[[nodiscard]] std::string_view host_of(std::string_view endpoint);

/// What the messages of one service look like. Its format is inferred from the first three quarters of a
/// clean recording. All checks are then tried on the whole recording, and those that fail are dropped.
class learned_protocol {
 public:
  /// The buffers of one user of the protocol, which must outlive them.
  struct workspace {
    validator::message_check validate = {};
    parser::parse_tree tree = {};
  };
  /// The type of the previous message of a flow, if it is known.
  using flow_position = std::optional<std::uint32_t>;

  learned_protocol(const traffic_group& group, const grammar::grammar_model& model);

  /// Returns the most telling deviation of the next message of a flow.
  [[nodiscard]] std::optional<evidence> check(const sent_message& item, flow_position& position,
                                              workspace& buffers) const;

  [[nodiscard]] const format& message_format() const { return parser_.executed_format(); }
  [[nodiscard]] const framing& frames() const { return frames_; }
  [[nodiscard]] std::size_t max_message_bytes() const { return max_message_bytes_; }
  [[nodiscard]] bool has_pair(const std::string& client, const std::string& server) const {
    return pairs_.contains({client, server});
  }
  /// Whether new types were still common in the recording, so that they are not reported.
  [[nodiscard]] bool expects_new_types() const { return expects_new_types_; }

 private:
  struct type_profile {
    std::set<std::string, std::less<>> senders;
    std::set<std::uint32_t> successors;
    std::set<std::size_t> sizes;
    track_record known_successor;
    track_record known_size;
    std::set<std::pair<validation_level, std::string>>
        dropped_checks;  // with the path of the field
  };
  struct deviation {
    std::string_view detector;
    std::string text;
  };

  [[nodiscard]] std::vector<violation> parse(const sent_message& item, workspace& buffers) const;
  [[nodiscard]] std::string type_key(const parser::parse_tree& tree, direction dir) const;
  void learn(const sent_message& item, flow_position& position, workspace& buffers);
  [[nodiscard]] std::optional<deviation> check_structure(
      const parser::parse_tree& tree, std::span<const violation> violations) const;
  [[nodiscard]] std::optional<deviation> check_values(const parser::parse_tree& tree) const;
  [[nodiscard]] std::optional<deviation> check_context(std::uint32_t type, std::string_view sender,
                                                       flow_position previous) const;

  parser::message_parser parser_;
  framing frames_;
  std::vector<type_profile> types_;
  std::unordered_map<const field*, field_profile> fields_;
  std::set<std::string> other_types_;  // keys that the recording has and the format lacks
  std::set<std::pair<std::string, std::string>> pairs_;
  std::size_t max_message_bytes_ = 0;
  bool expects_new_types_ = false;
};

}  // namespace troupe::detection
