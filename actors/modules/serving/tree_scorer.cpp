#include "actors/modules/serving/tree_scorer.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/json_limits.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/setting_text.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <cstring>
#include <stdexcept>

namespace troupe::serving {
namespace {

using nlohmann::json;

/// A request, in whichever form it came.
struct tree_query {
  std::vector<double> cells = {};  // row after row
  std::string output = "predictions";
  std::string categories = {};  // "values", "codes", or empty if the request does not say
};

[[noreturn]] void reject_request(std::initializer_list<std::string_view> text) {
  throw std::invalid_argument(concat(text));
}

std::string choice_in(const json& request, const char* key,
                      std::initializer_list<std::string_view> choices) {
  const json& value = request.at(key);
  if (!value.is_string() || std::ranges::count(choices, value.get<std::string>()) == 0)
    reject_request({"\"", key, "\" is one of ", join(choices, ", ")});
  return value;
}

/// Turns rows in JSON into numbers. It guesses nothing: what can be read in two ways is rejected.
class row_reader {
 public:
  row_reader(const tree_model& model, const std::map<std::string, std::size_t>& features_by_name)
      : model_(model), features_by_name_(features_by_name) {}

  tree_query read(const std::string& text) && {
    const json request = json::parse(text);
    const json& rows = request.is_object() ? read_options(request) : request;
    const bool has_rows = rows.is_array() || (rows.is_object() && request.contains("rows"));
    if (!has_rows) reject_request({R"(send {"rows": [[1.5, 2], [0, null]]})"});
    if (model_.has_unlisted_categories() && query_.categories != "codes") {
      reject_request(
          {"the model does not list its categories: send their codes (.cat.codes of "
           R"(pandas), and say so with "categories": "codes")"});
    }
    if (rows.is_object() || (!rows.empty() && rows.front().is_primitive())) {
      read_row(rows);
    } else {
      for (const json& row : rows) read_row(row);
    }
    return std::move(query_);
  }

 private:
  const json& read_options(const json& request) {
    for (const auto& [key, value] : request.items()) {
      if (key == "output") {
        query_.output = choice_in(request, "output", {"predictions", "raw", "contributions"});
      } else if (key == "categories") {
        query_.categories = choice_in(request, "categories", {"values", "codes"});
      } else if (key != "rows") {
        reject_request({"a request has no member ", in_quotes(key),
                        R"(; send {"rows": [[1.5, 2], [0, null]]})"});
      }
    }
    return request.contains("rows") ? request.at("rows") : request;
  }

  void read_row(const json& row) {
    const std::size_t first = query_.cells.size();
    const std::string label = concat({"row ", std::to_string(first / model_.features() + 1)});
    if (row.is_primitive() || row.size() != model_.features()) {
      reject_request({label, " needs one value for each of ", std::to_string(model_.features()),
                      " features", absent_feature(row), "; null stands for a missing one"});
    }
    query_.cells.resize(first + row.size());
    std::size_t position = 0;
    for (auto cell = row.begin(); cell != row.end(); ++cell, ++position) {
      const std::size_t feature = row.is_object() ? feature_named(cell.key(), label) : position;
      const result<double> number = number_in(*cell, feature);
      if (!number) {
        reject_request({label, ", feature ",
                        row.is_object() ? in_quotes(cell.key()) : std::to_string(feature + 1), ": ",
                        number.error().text});
      }
      query_.cells[first + feature] = *number;
    }
  }

  [[nodiscard]] std::string absent_feature(const json& row) const {
    if (!row.is_object()) return {};
    for (const auto& feature : features_by_name_)
      if (!row.contains(feature.first)) return concat({", and lacks ", in_quotes(feature.first)});
    return {};
  }

  [[nodiscard]] std::size_t feature_named(const std::string& name, const std::string& label) const {
    const auto found = features_by_name_.find(name);
    if (found == features_by_name_.end())
      reject_request({label, ": the model has no feature ", in_quotes(name)});
    return found->second;
  }

  [[nodiscard]] result<double> number_in(const json& cell, std::size_t feature) const {
    if (cell.is_null()) return std::nan("");
    if (cell.is_structured()) return error{errc::bad_input, "a list or an object is no value"};
    if (cell.is_string()) return model_.code_of(feature, cell.get_ref<const std::string&>());
    if (!model_.lists_categories(feature) || query_.categories == "codes")
      return cell.is_boolean() ? static_cast<double>(cell.get<bool>()) : cell.get<double>();
    if (query_.categories == "values") return model_.code_of(feature, cell.dump());
    return error{errc::bad_input, R"(a number can be a category or its code; say "categories": )"
                                  R"("values" or "codes", or send the category as a string)"};
  }

  const tree_model& model_;
  const std::map<std::string, std::size_t>& features_by_name_;
  tree_query query_;
};

template <class Number>
std::vector<double> widened(const std::string& data) {
  std::vector<double> out(data.size() / sizeof(Number));
  for (std::size_t index = 0; index < out.size(); ++index) {
    Number number{};
    std::memcpy(&number, &data[index * sizeof number], sizeof number);
    out[index] = static_cast<double>(number);
  }
  return out;
}

std::vector<double> cells_in(const payload& request, std::size_t features) {
  if (const error problem = request.check()) reject_request({problem.text});
  const tensor* rows = request.tensors.size() == 1 ? request.tensors.data() : nullptr;
  if (rows != nullptr && !rows->shape.empty() && rows->shape.size() <= 2 &&
      std::cmp_equal(rows->shape.back(), features)) {
    if (rows->datatype == "FP64") return widened<double>(rows->data);
    if (rows->datatype == "FP32") return widened<float>(rows->data);
    if (rows->datatype == "INT64") return widened<std::int64_t>(rows->data);
    if (rows->datatype == "INT32") return widened<std::int32_t>(rows->data);
  }
  reject_request(
      {"the model takes JSON, or one tensor of FP32, FP64, INT32 or INT64 with the shape "
       "[rows, ",
       std::to_string(features), "]"});
}

// The metadata of a tensor cannot say that it holds codes, so clients send the categories themselves.
void check_category_codes(const tree_model& model, const std::vector<double>& cells) {
  const std::size_t features = model.features();
  for (std::size_t feature = 0; feature < features; ++feature) {
    const std::size_t codes = model.listed_categories(feature);
    for (std::size_t index = feature; codes > 0 && index < cells.size(); index += features) {
      const double cell = cells[index];
      if (std::isnan(cell) || cell < 0 ||
          (cell < static_cast<double>(codes) && cell == std::floor(cell)))
        continue;
      reject_request({"row ", std::to_string(index / features + 1), ", feature ",
                      std::to_string(feature + 1), ": ", exact_number(cell),
                      " is no code of a category; a tensor holds the codes 0 to ",
                      std::to_string(codes - 1),
                      " (.cat.codes of pandas), or NaN. Send the categories themselves in JSON"});
    }
  }
}

void score_row(const tree_model& model, const std::string& output, std::span<const double> row,
               std::span<double> out) {
  if (output == "predictions") return model.predict(row, out);
  if (output == "raw") return model.raw_scores(row, out);
  for (std::size_t index = 0; index < model.outputs(); ++index)
    std::ranges::copy(model.contributions(row, index), &out[index * (row.size() + 1)]);
}

json lists_of(const json& items, std::size_t length) {
  json out = json::array();
  for (std::size_t index = 0; index < items.size(); ++index)
    out[index / length].push_back(items[index]);
  return out;
}

payload json_response(const tree_model& model, const std::string& output,
                      const std::vector<double>& numbers) {
  json items = numbers;
  if (output == "contributions") items = lists_of(items, model.features() + 1);
  if (model.outputs() > 1) items = lists_of(items, model.outputs());
  return {payload::form::json, concat({"{\"", output, "\":", items.dump(), "}"})};
}

payload tensor_response(const tree_model& model, bool is_named,
                        const std::vector<double>& numbers) {
  const auto outputs = static_cast<std::int64_t>(model.outputs());
  return {.tensors = {{.name = is_named ? "predictions" : "",
                       .datatype = "FP64",
                       .shape = {std::ssize(numbers) / outputs, outputs},
                       .data = {reinterpret_cast<const char*>(numbers.data()),
                                std::span(numbers).size_bytes()}}}};
}

}  // namespace

tree_scorer::tree_scorer(tree_model model) : model_(std::move(model)) {
  std::size_t index = 0;
  for (const std::string& name : model_.feature_names()) features_by_name_.emplace(name, index++);
}

result<payload> tree_scorer::score(const payload& request,
                                   const std::function<bool()>& is_abandoned) const try {
  const bool is_json = request.kind == payload::form::json;
  if (error excess = is_json ? check_json_limits(request.body) : error{}) return excess;
  const std::size_t features = model_.features();
  const tree_query query = is_json ? row_reader(model_, features_by_name_).read(request.body)
                                   : tree_query{cells_in(request, features)};
  if (!is_json) check_category_codes(model_, query.cells);
  const std::size_t rows = query.cells.size() / features;
  const std::size_t width = model_.outputs() * (query.output == "contributions" ? features + 1 : 1);
  if (rows > max_numbers / width)
    return error{errc::too_large, "a response has 4,194,304 numbers at most; send fewer rows"};
  std::vector<double> numbers(rows * width);
  for (std::size_t row = 0; row < rows; ++row) {
    if (is_abandoned()) return error{errc::cancelled, "nobody waits for the response any more"};
    score_row(model_, query.output, std::span(query.cells).subspan(row * features, features),
              std::span(numbers).subspan(row * width, width));
  }
  return is_json ? json_response(model_, query.output, numbers)
                 : tensor_response(model_, !request.tensors.front().name.empty(), numbers);
} catch (const std::invalid_argument& defect) {
  return error{errc::bad_input, clean_text(defect.what())};
} catch (const json::exception& defect) {
  return error{errc::bad_input,
               concat({"the request is no JSON: ",
                       clean_text(std::string_view(defect.what()).substr(0, 200))})};
}

error tree_scorer::check_successor(const tree_model& other) const {
  if (other.features() != model_.features() || other.outputs() != model_.outputs()) {
    return {errc::bad_input,
            concat({"it has ", std::to_string(other.features()), " features and ",
                    std::to_string(other.outputs()), " outputs, but the service has ",
                    std::to_string(model_.features()), " and ", std::to_string(model_.outputs()),
                    "; serve it under another name"})};
  }
  if (other.feature_names() == model_.feature_names()) return {};
  return {errc::bad_input,
          "its features have other names or another order than those of the service; serve it "
          "under another name"};
}

}  // namespace troupe::serving
