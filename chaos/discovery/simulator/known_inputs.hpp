#pragma once

#include <troupe/discovery/request.hpp>

#include <map>
#include <optional>
#include <unordered_map>

namespace troupe::chaos {

/// Caches what is the same for all requests about one input, because thousands of requests are
/// about only a few inputs. It keeps the inputs alive, so that an address always means the same
/// input. Do not iterate over it: the order depends on addresses, and runs would not be repeatable.
class known_inputs {
 public:
  struct input_facts {
    traffic_group_ptr input;
    findings modelled_findings;                    // what modelled stages find in the input
    std::optional<time_point> last_computed = {};  // when a stage last computed about the input
  };

  input_facts& find_or_add(const traffic_group_ptr& input) {
    const auto found = facts_.find(input.get());
    return found != facts_.end() ? found->second : add(input);
  }

  /// An input that a node has read from an HTTP request is known by a copy with the same content.
  [[nodiscard]] input_facts& at(const traffic_group& input) {
    if (const auto found = facts_.find(&input); found != facts_.end()) return found->second;
    const auto hash = hash_of(input);
    auto& copy = copies_[{hash.high, hash.low}];
    if (!copy) copy = std::make_shared<traffic_group>(input);
    return find_or_add(copy);
  }

 private:
  input_facts& add(const traffic_group_ptr& input) {
    auto stats = std::make_shared<traffic_statistics>();
    stats->messages = input->messages.size();
    stats->bytes = input->bytes.size();
    auto grammar = std::make_shared<format>();
    grammar->types.resize(1);  // A format without types is not valid.
    return facts_
        .try_emplace(
            input.get(),
            input_facts{input,
                        {std::move(stats), std::move(grammar), std::make_shared<parse_report>(),
                         std::make_shared<classification>(), std::make_shared<validation>()}})
        .first->second;
  }

  std::unordered_map<const traffic_group*, input_facts> facts_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, traffic_group_ptr> copies_;  // by hash
};

}  // namespace troupe::chaos
