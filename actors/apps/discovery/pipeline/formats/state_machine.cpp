#include "actors/apps/discovery/pipeline/formats/state_machine.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <tuple>
#include <utility>

#include "actors/apps/discovery/pipeline/parser/parser.hpp"

namespace troupe::formats {

namespace {

using symbol = std::pair<direction, std::uint32_t>;

/// The automaton before states are merged. State 0 is the beginning of a flow, and state i + 1
/// means that `symbols[i]` was the last message.
struct raw_machine {
  std::vector<symbol> symbols;
  std::vector<std::map<std::uint32_t, std::uint64_t>> next;  // by state: next state, count
  std::vector<std::uint64_t> ends;
};

raw_machine count(std::span<const sent_message> messages) {
  raw_machine raw;
  std::map<symbol, std::uint32_t> numbers;
  for (const auto& message : messages) numbers.try_emplace({message.dir, message.type}, 0);
  for (auto& [key, number] : numbers) {
    raw.symbols.push_back(key);
    number = static_cast<std::uint32_t>(raw.symbols.size());
  }
  raw.next.resize(raw.symbols.size() + 1);
  raw.ends.resize(raw.symbols.size() + 1);
  std::map<std::uint32_t, std::uint32_t> last;  // by flow
  for (const auto& message : messages) {
    const auto to = numbers.at({message.dir, message.type});
    auto& state = last[message.flow];
    ++raw.next[state][to];
    state = to;
  }
  for (const auto& [flow, state] : last) ++raw.ends[state];
  return raw;
}

void drop_rare(raw_machine& raw, double min_ratio) {
  for (auto& transitions : raw.next) {
    std::uint64_t total = 0;
    for (const auto& [to, seen] : transitions) total += seen;
    const auto min_seen = min_ratio * static_cast<double>(total);
    std::erase_if(transitions,
                  [&](const auto& each) { return static_cast<double>(each.second) < min_seen; });
  }
}

/// Returns the states that can be reached, in order of their distance from the beginning.
std::vector<std::uint32_t> reachable(const raw_machine& raw) {
  std::vector<bool> found(raw.next.size());
  std::vector<std::uint32_t> order{0};
  found[0] = true;
  for (std::size_t i = 0; i < order.size(); ++i) {
    for (const auto& [to, seen] : raw.next[order[i]]) {
      if (found[to]) continue;
      found[to] = true;
      order.push_back(to);
    }
  }
  return order;
}

/// Merges equivalent states by Moore's partition refinement and returns the block of each state.
/// States stay in one block as long as the same symbols lead from them into the same blocks. (The
/// symbol of an edge is that of the state that it leads to.) A state without successors is where
/// captures end. It is not merged with states that have successors.
std::vector<std::uint32_t> merge_equivalent(const raw_machine& raw) {
  std::vector<std::uint32_t> block(raw.next.size(), 0);
  for (std::size_t blocks = 1;;) {
    std::map<std::pair<std::uint32_t, std::vector<std::pair<std::uint32_t, std::uint32_t>>>,
             std::uint32_t>
        known;
    std::vector<std::uint32_t> finer(block.size());
    for (std::size_t state = 0; state < block.size(); ++state) {
      std::vector<std::pair<std::uint32_t, std::uint32_t>> future;
      for (const auto& [to, seen] : raw.next[state]) future.emplace_back(to, block[to]);
      const auto fresh = static_cast<std::uint32_t>(known.size());
      finer[state] = known.try_emplace({block[state], std::move(future)}, fresh).first->second;
    }
    block = std::move(finer);
    if (known.size() == blocks) return block;
    blocks = known.size();
  }
}

std::string text_of(const state_machine::edge& edge, const format& format) {
  std::string text(to_string(edge.dir));
  text += ' ';
  text += edge.type < format.types.size() ? format.types[edge.type].name : "unknown";
  return text + " (" + std::to_string(edge.seen) + ')';
}

}  // namespace

state_machine infer_state_machine(std::span<const sent_message> messages, double min_ratio) {
  auto raw = count(messages);
  drop_rare(raw, min_ratio);
  const auto reached_states = reachable(raw);
  const auto block = merge_equivalent(raw);
  state_machine machine;
  machine.messages = messages.size();
  std::map<std::uint32_t, std::uint32_t> numbers;  // by block, for reachable blocks
  for (const auto state : reached_states)
    numbers.try_emplace(block[state], static_cast<std::uint32_t>(numbers.size()));
  machine.states = static_cast<std::uint32_t>(numbers.size());
  machine.ends.resize(machine.states);
  std::map<std::tuple<std::uint32_t, symbol, std::uint32_t>, std::uint64_t> edges;
  std::uint64_t kept = 0;
  for (const auto ends : raw.ends) machine.flows += ends;
  for (const auto state : reached_states) {
    machine.ends[numbers[block[state]]] += raw.ends[state];
    for (const auto& [to, seen] : raw.next[state]) {
      edges[{numbers[block[state]], raw.symbols[to - 1], numbers[block[to]]}] += seen;
      kept += seen;
    }
  }
  for (const auto& [edge, seen] : edges) {
    const auto& [from, label, to] = edge;
    machine.edges.push_back(
        {.from = from, .dir = label.first, .type = label.second, .to = to, .seen = seen});
  }
  machine.rare = machine.messages - kept;
  return machine;
}

state_machine infer_state_machine(const format& message_format, const traffic_group& group) {
  const auto format_parser = parser::message_parser::borrowing(message_format);
  std::vector<sent_message> messages;
  messages.reserve(group.messages.size());
  for (const auto& message : group.messages)
    messages.push_back(
        {message.flow, message.dir, format_parser.type_of(group.payload(message), message.dir)});
  return infer_state_machine(messages);
}

std::vector<std::string> to_lines(const state_machine& machine, const format& format) {
  std::vector<std::string> lines;
  for (const auto& edge : machine.edges) {
    auto text = std::to_string(edge.from);
    if (edge.from == 0) text += " start";
    text += "  " + text_of(edge, format) + " -> " + std::to_string(edge.to);
    lines.push_back(std::move(text));
  }
  return lines;
}

}  // namespace troupe::formats
