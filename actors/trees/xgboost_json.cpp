#include "actors/trees/xgboost_json.hpp"

#include <fmt/core.h>
#include <nlohmann/json.hpp>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <set>
#include <stdexcept>

#include "actors/trees/ubjson.hpp"

namespace troupe::trees {
namespace {

using nlohmann::json;

void require(bool holds, std::string_view defect) {
  if (!holds) throw std::invalid_argument(std::string(defect));
}

// XGBoost writes NaN and Infinity, which JSON does not have. As a float, 1e39 is infinite.
std::string standard_json(std::string_view text) {
  std::string out;
  for (bool in_string = false; !text.empty();) {
    std::size_t size = text.front() == '\\' ? std::min<std::size_t>(2, text.size()) : 1;
    if (text.front() == '"') in_string = !in_string;
    if (!in_string && text.starts_with("NaN")) {
      out += "null";
      size = 3;
    } else if (!in_string && text.starts_with("Infinity")) {
      out += "1e39";
      size = 8;
    } else {
      out += text.substr(0, size);
    }
    text.remove_prefix(size);
  }
  return out;
}

std::uint32_t index_in(const json& number) {
  require(number.is_number_integer() && number.get<std::uint64_t>() <= UINT32_MAX,
          "an index is out of range");
  return number.get<std::uint32_t>();
}

// Parameters are numbers in strings.
std::size_t parameter(const json& parameters, const char* key) {
  const auto number = parse_number<std::uint32_t>(parameters.value(key, "0"));
  require(number.has_value(), concat({key, " is no count"}));
  return *number;
}

/// Returns the largest double that is less than `threshold` once it is rounded to a float.
double edge_below(float threshold) {
  const double middle = (double{std::nextafter(threshold, -HUGE_VALF)} + threshold) / 2;
  return static_cast<float>(middle) < threshold ? middle : just_below(middle);
}

void read_categories(const json& source, std::vector<node>& nodes) {
  std::size_t position = 0;
  for (std::size_t index = 0; index < source.at("categories_nodes").size(); ++index) {
    const std::size_t split = index_in(source.at("categories_nodes").at(index));
    require(split < nodes.size() && source.at("categories_segments").at(index) == position,
            "its lists of categories do not fit its nodes");
    std::set<std::uint32_t> categories;
    for (std::size_t left = index_in(source.at("categories_sizes").at(index)); left > 0; --left)
      categories.insert(index_in(source.at("categories").at(position++)));
    nodes[split].edges.clear();
    for (const std::uint32_t category : categories) nodes[split].add_category(category);
  }
}

std::vector<node> read_json_nodes(const json& source, float weight) {
  require(parameter(source.at("tree_param"), "size_leaf_vector") <= 1,
          "leaves with several values are not supported; train with one_output_per_tree");
  std::vector<node> nodes;
  for (std::size_t index = 0; index < source.at("left_children").size(); ++index) {
    const auto cell = [&](const char* key) -> const json& { return source.at(key).at(index); };
    const json& condition = cell("split_conditions");
    const float number = condition.is_null() ? NAN : condition.get<float>();
    node& next = nodes.emplace_back(node{.cover = cell("sum_hessian").get<float>()});
    if (cell("left_children") == -1) {
      next.value = number * weight;
      continue;
    }
    next.left = index_in(cell("left_children"));
    require(next.left != 0, "the root is a child, so the tree is circular");
    next.right = index_in(cell("right_children"));
    next.feature = index_in(cell("split_indices"));
    next.missing_goes_left = cell("default_left").get<float>() != 0;  // a number or a Boolean
    next.edges = {edge_below(number)};
  }
  if (source.contains("categories_nodes")) read_categories(source, nodes);
  return nodes;
}

using xgboost_version = std::vector<std::uint32_t>;

link xgboost_link(std::string_view objective, const xgboost_version& version) {
  using tables::is_among;
  if (objective == "reg:quantileerror" && version >= xgboost_version{3, 4}) return link::sorted;
  if (objective == "reg:expectileerror") return link::increments;
  if (is_among(objective, "binary:logistic reg:logistic")) return link::sigmoid;
  if (is_among(objective, "multi:softprob multi:softmax")) return link::softmax;
  if (is_among(objective, "count:poisson reg:gamma reg:tweedie survival:cox survival:aft"))
    return link::exp;
  if (objective == "binary:hinge") return link::step;
  require(is_among(objective,
                   "reg:squarederror reg:linear reg:squaredlogerror reg:pseudohubererror "
                   "reg:absoluteerror reg:quantileerror binary:logitraw rank:pairwise rank:ndcg "
                   "rank:map"),
          concat({"unknown objective ", tables::quoted_cell(objective)}));
  return link::identity;
}

// XGBoost 3.2 keeps a probability away from 0 and 1, which it has if the training saw one class.
float log_odds(float probability, const xgboost_version& version) {
  constexpr float margin = 1e-6F;
  const bool is_clamped = version >= xgboost_version{3, 2} || probability == 0 || probability == 1;
  if (is_clamped && probability >= 0 && probability <= 1)
    probability = std::clamp(probability, margin, 1 - margin);
  return -std::log(1 / probability - 1);
}

void undo_increments(std::vector<double>& scores) {
  for (std::size_t index = scores.size() - 1; index > 0; --index) {
    const double gap = std::max(scores[index] - scores[index - 1] - min_increment, min_increment);
    scores[index] = gap + std::log(-std::expm1(-gap));
  }
}

// The file has them as predictions: one for all outputs, or a list.
std::vector<double> read_base_scores(const json& parameters, link function,
                                     const xgboost_version& version) {
  const auto outputs = std::max<std::size_t>(
      {1, parameter(parameters, "num_class"), parameter(parameters, "num_target")});
  require(outputs <= max_outputs, "a model has 1 to 4,096 classes");
  const auto text = parameters.at("base_score").get<std::string>();
  require(!check_json_limits(text), "base_score is no number");
  std::vector<double> scores;
  for (const json& each : json::parse(text)) {
    auto score = each.get<float>();
    if (function == link::sigmoid) score = log_odds(score, version);
    if (function == link::exp) score = std::log(score);
    require(std::isfinite(score), "base_score does not fit the objective");
    scores.push_back(score);
  }
  require(scores.size() == 1 || scores.size() == outputs, "base_score does not fit the classes");
  scores.resize(outputs, scores.front());
  if (function == link::increments) undo_increments(scores);
  return scores;
}

const json& model_of(const json& booster) {
  require(booster.at("name") != "gblinear", "the booster gblinear has no trees");
  return (booster.contains("gbtree") ? booster.at("gbtree") : booster).at("model");
}

std::vector<tree> read_booster(const json& booster) {
  const json& model = model_of(booster);
  const json& weighted = booster.contains("weight_drop") ? booster : model;
  require(model.at("trees").size() == model.at("tree_info").size(), "trees are missing");
  std::vector<tree> trees;
  for (const json& source : model.at("trees")) {
    const std::size_t index = trees.size();
    try {
      const float weight =
          weighted.contains("weight_drop") ? weighted.at("weight_drop").at(index).get<float>() : 1;
      trees.push_back({read_json_nodes(source, weight), index_in(model.at("tree_info").at(index))});
    } catch (const std::exception& defect) {
      throw std::invalid_argument(fmt::format("tree {}: {}", index, defect.what()));
    }
  }
  return trees;
}

std::optional<std::size_t> best_trees_of(const json& model, const model_content& content) {
  const auto attribute = content.attributes.find("best_iteration");
  if (attribute == content.attributes.end()) return std::nullopt;
  const auto best = parse_number<std::uint32_t>(attribute->second);
  if (!best || *best >= content.trees.size()) return std::nullopt;
  const std::size_t rounds = *best + std::size_t{1};
  const json starts = model.value("iteration_indptr", json::array());  // since XGBoost 2.0
  const std::size_t parallel =
      parameter(model.value("gbtree_model_param", json::object()), "num_parallel_tree");
  const std::size_t count = rounds < starts.size() ? index_in(starts.at(rounds))
                                                   : rounds * content.base_scores.size() *
                                                         std::max<std::size_t>(parallel, 1);
  return count < content.trees.size() ? std::optional(count) : std::nullopt;
}

// Words stand in one array of bytes.
category_list listed_words(const json& source) {
  std::string bytes;
  for (const json& byte : source.at("values")) {
    require(byte.is_number_integer(), "a list of categories is damaged");
    bytes += static_cast<char>(byte.get<int>());
  }
  category_list list;
  const json& offsets = source.at("offsets");
  for (std::size_t index = 1; index < offsets.size(); ++index) {
    const std::size_t begin = index_in(offsets.at(index - 1));
    const std::size_t end = index_in(offsets.at(index));
    require(begin <= end && end <= bytes.size(), "a list of categories is damaged");
    list.names.push_back(bytes.substr(begin, end - begin));
  }
  return list;
}

// UBJSON lacks the types 12 and 14, unsigned numbers of 16 and 32 bits, so it has them with a sign.
category_list listed_numbers(const json& source) {
  const int type = source.value("type", 0);
  category_list list{.is_numeric = true};
  for (const json& value : source.at("values")) {
    require(value.is_number(), "a list of categories is damaged");
    if (value.is_number_float()) {
      list.names.push_back(value.dump());
      continue;
    }
    auto number = value.get<std::int64_t>();
    if (type == 12) number &= UINT16_MAX;
    if (type == 14) number &= UINT32_MAX;
    list.names.push_back(std::to_string(number));
  }
  return list;
}

void read_category_lists(const json& learner, const json& model, model_content& out) {
  const json none = json::array();
  const json& lists = model.contains("cats") ? model.at("cats").at("enc") : none;
  require(lists.size() <= out.features, "it has more lists of categories than features");
  for (std::size_t feature = 0; feature < lists.size(); ++feature) {
    const json& source = lists.at(feature);
    category_list list = source.contains("offsets") ? listed_words(source) : listed_numbers(source);
    if (!list.names.empty()) out.categories.emplace(feature, std::move(list));
  }
  const json types = learner.value("feature_types", none);
  out.has_unlisted_categories =
      out.categories.empty() && std::find(types.begin(), types.end(), "c") != types.end();
  out.rejects_unknown_categories = true;
}

model_content read_learner(const json& file) {
  require(file.contains("learner"), "this JSON is not from XGBoost's save_model");
  const json& learner = file.at("learner");
  const json& parameters = learner.at("learner_model_param");
  xgboost_version version;
  for (const json& part : file.value("version", json::array())) version.push_back(index_in(part));
  const link function =
      xgboost_link(learner.at("objective").at("name").get<std::string>(), version);
  model_content out{.features = parameter(parameters, "num_feature"),
                    .output_link = function,
                    .sums_floats = true};
  out.feature_names = learner.value("feature_names", std::vector<std::string>{});
  out.trees = read_booster(learner.at("gradient_booster"));
  out.base_scores = read_base_scores(parameters, function, version);
  out.attributes = learner.value("attributes", std::map<std::string, std::string>{});
  const json& model = model_of(learner.at("gradient_booster"));
  out.best_trees = best_trees_of(model, out);
  read_category_lists(learner, model, out);
  return out;
}

[[noreturn]] void reject_damage(std::string_view format, std::string_view reason) {
  throw std::invalid_argument(concat({"the ", format, " is cut or damaged:",
                                      clean_text(reason.substr(reason.find(']') + 1, 200))}));
}

}  // namespace

model_content read_xgboost_json(std::string_view text) {
  if (const error defect = check_json_limits(text, report_limits)) require(false, defect.text);
  try {
    return read_learner(json::parse(standard_json(text)));
  } catch (const json::exception& defect) {
    reject_damage("JSON", defect.what());
  }
}

model_content read_xgboost_ubjson(std::string_view bytes) {
  try {
    return read_learner(read_ubjson(bytes));
  } catch (const json::exception& defect) {
    reject_damage("UBJSON", defect.what());
  }
}

}  // namespace troupe::trees
