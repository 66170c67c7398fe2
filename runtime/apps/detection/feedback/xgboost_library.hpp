#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe::detection {

struct boosting_task {
  std::string name = {};  // becomes the attribute troupe_model
  std::vector<std::string> features = {};
  std::vector<float> cells = {};  // row by row; NaN is missing
  std::vector<float> labels = {};
  std::vector<float> weights = {};
  std::map<std::string, std::string> parameters = {};
  int trees = 0;
  std::string base_model = {};  // JSON of a model to which the trees are added; may be empty
};

/// XGBoost's C API. It is loaded when it is needed, so that only training depends on it. All functions
/// throw std::runtime_error.
class xgboost_library {
 public:
  xgboost_library();

  /// Returns the model as JSON.
  [[nodiscard]] std::string train(const boosting_task& task) const;

 private:
  template <class Function>
  [[nodiscard]] Function* find(const char* name) const;
  /// The types of the arguments must be those of <xgboost/c_api.h>.
  template <class... Arguments>
  void call(const char* name, Arguments... arguments) const;

  void* library_;  // It is never unloaded, since OpenMP keeps its threads.
};

}  // namespace troupe::detection
