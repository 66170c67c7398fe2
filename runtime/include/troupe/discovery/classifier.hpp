#pragma once

// Discovery's models for a module that names flows itself. It needs no node, and links the target troupe::discovery.
// docs/guides/modules.md is the guide.

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/traffic.hpp>
#include <troupe/interface.hpp>
#include <troupe/result.hpp>

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace troupe {

struct model_file;
struct options;

/// The first packets with payload of one flow. It does not own them.
struct flow_start {
  transport l4 = transport::none;
  std::span<const segment> segments = {};
  std::span<const std::uint8_t> bytes = {};  // `segment::offset` is an index into these
  std::array<std::uint16_t, 2> ports = {};   // 0 if they are not known
};

/// Names the protocol of a flow, or abstains. It keeps its memory from one flow to the next, so each thread needs a
/// copy of its own. Throws std::out_of_range for a segment outside of the bytes.
using flow_namer = std::function<verdict(const flow_start&)>;

/// One version of the classifier. Thread-safe.
class protocol_classifier : public interface {
 public:
  /// The namer keeps the model alive.
  [[nodiscard]] virtual flow_namer namer() const = 0;
};

using classifier_ptr = std::shared_ptr<const protocol_classifier>;

/// Reads the files of `models.classifier` and `models.names`. Returns null if the first names none.
[[nodiscard]] result<classifier_ptr> configured_classifier(const options& settings);

/// Decodes a version of the model "classifier", such as the one that `model_registry::follow` gives. If it has no file
/// of own names, it gets those of `configured`, which may be null. Returns `bad_input` for other files.
[[nodiscard]] result<classifier_ptr> classifier_version(const std::vector<model_file>& files,
                                                        const classifier_ptr& configured = {});

/// The path of the file that discovery reads for `models.grammar`. Returns `bad_config` if that names none.
[[nodiscard]] result<std::string> configured_grammar_file(const options& settings);

}  // namespace troupe
