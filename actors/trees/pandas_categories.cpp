#include "actors/trees/pandas_categories.hpp"

#include <nlohmann/json.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <array>

namespace troupe::trees {
namespace {

/// What the training has seen of a feature.
struct seen_feature {
  bool is_categorical = false;  // An ordered category of pandas is a number to LightGBM.
  bool may_be_codes = true;
  std::optional<std::size_t> max_code = {};  // `nullopt` for a constant
};

std::string_view line_behind(std::string_view text, std::string_view key) {
  const std::size_t offset = text.find(key);
  text = offset == text.npos ? "" : text.substr(offset + key.size());
  return tables::take_line(text);
}

std::string_view take_field(std::string_view& text, char separator) {
  const std::string_view field = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), field.size() + 1));
  return field;
}

// It is "none", a range such as "[0:3]", or codes such as "-1:2:0:1".
seen_feature seen_in(std::string_view info) {
  if (info == "none") return {};
  seen_feature seen{.is_categorical = !info.starts_with('[')};
  if (!seen.is_categorical) info = info.substr(1, info.size() - 2);
  while (!info.empty()) {
    const std::string_view field = take_field(info, ':');
    if (seen.is_categorical && field == "-1") continue;
    const auto code = parse_number<std::size_t>(field);
    seen.may_be_codes = seen.may_be_codes && code.has_value();
    seen.max_code = std::max(seen.max_code, code);
  }
  return seen;
}

std::vector<seen_feature> seen_features(std::string_view trailer,
                                        std::span<const std::string_view> infos) {
  std::vector<seen_feature> features(infos.size());
  std::ranges::transform(infos, features.begin(), seen_in);
  std::string_view declared = line_behind(trailer, "\n[categorical_feature: ");
  declared = take_field(declared, ']');
  while (!declared.empty()) {
    const auto index = parse_number<std::size_t>(take_field(declared, ','));
    if (index && *index < features.size()) features[*index].is_categorical = true;
  }
  return features;
}

using fit = bool (*)(const seen_feature&, std::size_t categories);

bool may_fit(const seen_feature& seen, std::size_t categories) {
  return seen.may_be_codes && (!seen.max_code || *seen.max_code < categories);
}

// From the most likely case, in which the lists are those of the categorical features, to any.
constexpr std::array<fit, 4> fits{
    [](const seen_feature& seen, std::size_t size) {
      return seen.is_categorical && may_fit(seen, size);
    },
    [](const seen_feature& seen, std::size_t size) {
      return seen.is_categorical && may_fit(seen, size) && seen.max_code == size - 1;
    },
    [](const seen_feature& seen, std::size_t size) {
      return may_fit(seen, size) && (seen.is_categorical || seen.max_code == size - 1);
    },
    may_fit};

// The lists have the order of their features. So there is one answer if the first features that fit
// are also the last ones.
std::vector<std::size_t> only_features(const std::vector<category_list>& lists,
                                       const std::vector<seen_feature>& features, fit does_fit) {
  std::vector<std::size_t> found;
  for (std::size_t index = 0; index < features.size() && found.size() < lists.size(); ++index)
    if (does_fit(features[index], lists[found.size()].names.size())) found.push_back(index);
  if (found.size() < lists.size()) return {};
  found.push_back(features.size());
  for (std::size_t list = 0; list < lists.size(); ++list) {
    for (std::size_t index = found[list] + 1; index < found[list + 1]; ++index)
      if (does_fit(features[index], lists[list].names.size())) return {};
  }
  found.pop_back();
  return found;
}

category_list pandas_list(const nlohmann::json& values) {
  category_list list{.is_numeric = true};
  for (const nlohmann::json& value : values) {
    list.is_numeric = list.is_numeric && !value.is_string();
    if (value.is_boolean()) {
      list.names.emplace_back(value == true ? "1" : "0");
    } else {
      list.names.push_back(value.is_string() ? value.get<std::string>() : value.dump());
    }
  }
  return list;
}

}  // namespace

void read_pandas_categories(std::string_view trailer,
                            std::span<const std::string_view> feature_infos, model_content& model) {
  const std::string_view text = line_behind(trailer, "\npandas_categorical:");
  model.has_unlisted_categories = text.starts_with("[[");
  if (!model.has_unlisted_categories || feature_infos.size() != model.features ||
      check_json_limits(text, report_limits))
    return;
  const nlohmann::json parsed = nlohmann::json::parse(text, nullptr, false);
  if (parsed.is_discarded() || parsed.size() > model.features) return;
  std::vector<category_list> lists;
  for (const nlohmann::json& values : parsed) lists.push_back(pandas_list(values));
  const std::vector<seen_feature> features = seen_features(trailer, feature_infos);
  for (const fit does_fit : fits) {
    const std::vector<std::size_t> found = only_features(lists, features, does_fit);
    if (found.empty()) continue;
    for (std::size_t list = 0; list < lists.size(); ++list)
      model.categories.emplace(found[list], std::move(lists[list]));
    model.has_unlisted_categories = false;
    return;
  }
}

}  // namespace troupe::trees
