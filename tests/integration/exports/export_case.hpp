#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/discovery/traffic.hpp>

namespace troupe {

/// A format and messages of its protocol, to be checked with a real tool.
struct export_case {
  struct sample {
    std::vector<std::uint8_t> bytes;
    direction dir = direction::client_to_server;
  };

  std::string name;
  format message_format;
  std::vector<sample> samples;
};

/// Offset and size of each leaf of a message.
using leaf_list = std::vector<std::pair<std::uint32_t, std::uint32_t>>;

/// Returns the case with the escapes replaced in the messages, and not in the format.
[[nodiscard]] export_case without_escapes(export_case test_case);

/// Returns for each checksum of a message whether it is right.
[[nodiscard]] std::vector<bool> checksum_verdicts(const format& message_format,
                                                  const export_case::sample& sample);

/// Formats of devices, with every algorithm and encoding of a checksum. Some messages are damaged.
[[nodiscard]] std::vector<export_case> device_cases();

/// Formats written by hand: every element, every size rule, every keyword.
[[nodiscard]] std::vector<export_case> hand_made_cases();

/// Random formats, with messages that fit and messages that were changed.
[[nodiscard]] std::vector<export_case> random_cases(std::uint64_t first_seed, std::size_t formats,
                                                    std::size_t messages);

/// Formats inferred from the first messages of every traffic group in the files of a folder.
[[nodiscard]] std::vector<export_case> inferred_cases(const std::string& folder,
                                                      std::size_t messages);

/// Runs a command and returns its standard output. Throws std::runtime_error if the command fails.
std::string run_tool(const std::string& command);

/// Creates an empty folder for the files of one test.
[[nodiscard]] std::string fresh_folder(const std::string& name);

void write_file(const std::string& path, const std::string& text);

}  // namespace troupe
