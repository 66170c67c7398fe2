#include "runtime/apps/detection/feedback/xgboost_library.hpp"

#include <dlfcn.h>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cmath>
#include <memory>
#include <stdexcept>

namespace troupe::detection {

xgboost_library::xgboost_library() : library_(::dlopen("libxgboost.so.0", RTLD_NOW)) {
  if (library_ == nullptr) library_ = ::dlopen("libxgboost.so", RTLD_NOW);
  if (library_ != nullptr) return;
  throw std::runtime_error(concat(
      {"training needs XGBoost (", ::dlerror(), "); on Debian: apt-get install libxgboost0"}));
}

template <class Function>
Function* xgboost_library::find(const char* name) const {
  void* symbol = ::dlsym(library_, name);
  if (symbol == nullptr)
    throw std::runtime_error(concat({"XGBoost lacks ", name, "; install 1.7"}));
  return reinterpret_cast<Function*>(symbol);
}

template <class... Arguments>
void xgboost_library::call(const char* name, Arguments... arguments) const {
  if (find<int(Arguments...)>(name)(arguments...) != 0)
    throw std::runtime_error(concat({name, ": ", find<const char*()>("XGBGetLastError")()}));
}

std::string xgboost_library::train(const boosting_task& task) const {
  using owner = std::unique_ptr<void, int (*)(void*)>;
  const std::uint64_t rows = task.labels.size();
  const std::uint64_t columns = task.features.size();
  void* matrix = nullptr;
  call("XGDMatrixCreateFromMat", task.cells.data(), rows, columns, NAN, &matrix);
  const owner matrix_owner(matrix, find<int(void*)>("XGDMatrixFree"));
  call("XGDMatrixSetFloatInfo", matrix, "label", task.labels.data(), rows);
  call("XGDMatrixSetFloatInfo", matrix, "weight", task.weights.data(), rows);

  void* booster = nullptr;
  call("XGBoosterCreate", &matrix, std::uint64_t{1}, &booster);
  const owner booster_owner(booster, find<int(void*)>("XGBoosterFree"));
  if (!task.base_model.empty()) {
    call("XGBoosterLoadModelFromBuffer", booster, static_cast<const void*>(task.base_model.data()),
         std::uint64_t{task.base_model.size()});
  }
  for (const auto& [key, value] : task.parameters)
    call("XGBoosterSetParam", booster, key.c_str(), value.c_str());
  for (int round = 0; round < task.trees; ++round)
    call("XGBoosterUpdateOneIter", booster, round, matrix);

  std::vector<const char*> names(columns);
  std::ranges::transform(task.features, names.begin(),
                         [](const auto& name) { return name.c_str(); });
  call("XGBoosterSetStrFeatureInfo", booster, "feature_name", names.data(), columns);
  call("XGBoosterSetAttr", booster, "troupe_model", task.name.c_str());
  std::uint64_t size = 0;
  const char* text = nullptr;
  call("XGBoosterSaveModelToBuffer", booster, R"({"format": "json"})", &size, &text);
  return {text, size};
}

}  // namespace troupe::detection
