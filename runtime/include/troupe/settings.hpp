#pragma once

// The keys of the configuration, as a module declares them:
//
//   struct stock_settings {
//     int reserve = 5;
//     std::vector<std::string> depots;
//     std::map<std::string, double> prices;
//   };
//
//   using namespace troupe::keys;
//   troupe::define_module<stock>("stock").settings({
//       number("stock.reserve", &stock_settings::reserve, 0, 1000, "items kept back").reloadable(),
//       text("stock.depots", &stock_settings::depots, "where items are stored"),
//       number("stock.prices", &stock_settings::prices, 0, 1e6, "the price of each item")});
//
// The member has the default. It is a single value, a std::vector of them, or a std::map from names to
// them; the limits of the key hold for each value. `options::of<stock_settings>()` has the result.
// Values appear in the log and in `config show`, so a secret belongs in a file that a key names.

#include <troupe/options.hpp>

#include <chrono>
#include <concepts>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace troupe {

/// Pointer to the member of `options` that holds one value of a key.
using option_slot =
    std::variant<bool*, std::string*, std::uint16_t*, std::uint32_t*, std::uint64_t*, std::int32_t*,
                 std::int64_t*, double*, std::chrono::nanoseconds*>;

/// Reaches the values of a list or a map without knowing their type. Those of a list have empty names.
struct setting_collection {
  using values = std::vector<std::pair<std::string, option_slot>>;

  bool is_map = false;
  std::function<void(options&)> clear;
  std::function<option_slot(options&, const std::string& name)> add;
  std::function<values(options&)> read;
};

/// One key of the configuration. Reading, `troupe config show`, default.yaml and
/// docs/reference/configuration.md are all made from the table of keys, so each fact about a key is written
/// only once. Its texts are not copied: they must be literals.
struct config_key {
  enum class measure : std::uint8_t { none, time, bytes };

  std::string_view name;                      // "http.port": section and member
  std::function<option_slot(options&)> slot;  // For a list or a map, it adds a value.
  measure unit = measure::none;
  double minimum = 0;                     // inclusive; in nanoseconds, in bytes or a plain number
  double maximum = 0;                     // inclusive
  std::vector<std::string_view> choices;  // allowed texts; empty: any text
  std::string_view meaning;               // description for people, one line
  bool is_reloadable = false;
  std::shared_ptr<const setting_collection> collection = {};  // null for a single value
  std::string_view module = {};  // is set by the runtime; empty for a key of the node

  [[nodiscard]] std::string_view section() const noexcept;
  [[nodiscard]] std::string_view member() const noexcept;

  /// The same key, of which a running node takes over new values, see `node_module::reload`.
  [[nodiscard]] config_key reloadable() const {
    config_key out = *this;
    out.is_reloadable = true;
    return out;
  }
};

/// An objective with the fields that it has in a configuration file (docs/guides/sla.md), where users can
/// change or disable it. Its texts must be literals.
struct objective_declaration {
  std::string_view name;
  std::string_view meaning;
  std::vector<std::pair<std::string_view, std::string_view>> values;  // {"kind", "counter"}
};

namespace keys {

/// Returns a pointer to a member of a section that `options` itself has.
template <auto Section, auto Member>
option_slot slot_of(options& settings) {
  return &((settings.*Section).*Member);
}

/// Where the value of a key goes: a member whose values have one of the types `Allowed`.
template <class... Allowed>
class target {
 public:
  template <class Value>
  static constexpr bool allows = (std::same_as<Value, Allowed> || ...);

  // NOLINTBEGIN(google-explicit-constructor): a row names the member alone
  target(option_slot (*slot)(options&)) : slot_(slot) {}

  template <class Settings, class Value>
    requires allows<Value>
  target(Value Settings::* member)
      : slot_([member](options& all) -> option_slot { return &(all.of<Settings>().*member); }) {}

  template <class Settings, class Value>
    requires allows<Value>
  target(std::vector<Value> Settings::* member) {
    collect<false>(member);
  }

  template <class Settings, class Value>
    requires allows<Value>
  target(std::map<std::string, Value> Settings::* member) {
    collect<true>(member);
  }
  // NOLINTEND(google-explicit-constructor)

  [[nodiscard]] config_key row(std::string_view name, std::string_view meaning,
                               config_key::measure unit, std::pair<double, double> range,
                               std::vector<std::string_view> choices = {}) const {
    return {.name = name,
            .slot = slot_,
            .unit = unit,
            .minimum = range.first,
            .maximum = range.second,
            .choices = std::move(choices),
            .meaning = meaning,
            .collection = collection_};
  }

 private:
  template <bool IsMap, class Settings, class Values>
  void collect(Values Settings::* member) {
    const auto add = [member](options& all, [[maybe_unused]] const std::string& name) {
      Values& values = all.of<Settings>().*member;
      if constexpr (IsMap) {
        return option_slot(&values[name]);
      } else {
        return option_slot(&values.emplace_back());
      }
    };
    const auto read = [member](options& all) {
      setting_collection::values out;
      for (auto& value : all.of<Settings>().*member) {
        if constexpr (IsMap) {
          out.emplace_back(value.first, &value.second);
        } else {
          out.emplace_back("", &value);
        }
      }
      return out;
    };
    const auto clear = [member](options& all) { (all.of<Settings>().*member).clear(); };
    slot_ = [add](options& all) { return add(all, {}); };
    collection_ = std::make_shared<setting_collection>(
        setting_collection{.is_map = IsMap, .clear = clear, .add = add, .read = read});
  }

  std::function<option_slot(options&)> slot_;
  std::shared_ptr<const setting_collection> collection_;
};

inline constexpr duration ms = std::chrono::milliseconds(1);
inline constexpr duration second = std::chrono::seconds(1);
inline constexpr duration hour = std::chrono::hours(1);
inline constexpr double kib = 1024;
inline constexpr double mib = 1024 * kib;
inline constexpr double gib = 1024 * mib;

// Each function returns one key. `name` is "section.key" in a-z, 0-9 and _. Limits are inclusive.

/// One line of at most 4096 bytes, or one of the `choices`.
[[nodiscard]] config_key text(const char* name, const target<std::string>& member,
                              const char* meaning, std::vector<std::string_view> choices = {});
[[nodiscard]] config_key flag(const char* name, const target<bool>& member, const char* meaning);
/// The limits must fit into the member, and lie within 2^53 of 0.
[[nodiscard]] config_key number(const char* name,
                                const target<std::uint16_t, std::uint32_t, std::uint64_t,
                                             std::int32_t, std::int64_t, double>& member,
                                double minimum, double maximum, const char* meaning);
/// Is written with a unit: "100ms".
[[nodiscard]] config_key time(const char* name, const target<duration>& member, duration minimum,
                              duration maximum, const char* meaning);
/// A number of bytes that is written with a unit: "64MiB".
[[nodiscard]] config_key size(const char* name, const target<std::uint32_t, std::uint64_t>& member,
                              double minimum, double maximum, const char* meaning);

}  // namespace keys

// What the built-in modules declare in runtime/<module>/settings.cpp. The shipped configuration
// has these keys, so every program can load them, whichever modules it names.
namespace detail {
[[nodiscard]] std::vector<config_key> store_keys();
[[nodiscard]] std::vector<config_key> cluster_keys();
[[nodiscard]] std::vector<config_key> discovery_keys();
[[nodiscard]] std::vector<config_key> rollouts_keys();
[[nodiscard]] std::vector<config_key> models_keys();
[[nodiscard]] std::vector<objective_declaration> discovery_objectives();

/// Marks the keys as those of this module.
[[nodiscard]] std::vector<config_key> keys_of_module(std::string_view module,
                                                     std::vector<config_key> keys);
}  // namespace detail

}  // namespace troupe
