// The classifier of the public interface (runtime/include/troupe/discovery/classifier.hpp).

#include <troupe/discovery/classifier.hpp>

#include <stdexcept>

#include "runtime/apps/discovery/models.hpp"

namespace troupe {
namespace {

class loaded_classifier final : public protocol_classifier {
 public:
  explicit loaded_classifier(std::shared_ptr<const classifier::classifier_model> model)
      : model_(std::move(model)) {}

  [[nodiscard]] flow_namer namer() const override {
    return [model = model_,
            flows = classifier::flow_classifier(*model_)](const flow_start& start) mutable {
      for (const segment& part : start.segments) {
        if (std::size_t{part.offset} + part.size > start.bytes.size())
          throw std::out_of_range("a segment of the flow is outside of its bytes");
      }
      return flows.classify(
          {.l4 = start.l4, .segments = start.segments, .bytes = start.bytes, .ports = start.ports});
    };
  }

  [[nodiscard]] const auto& own_names() const { return model_->own_names; }

 private:
  const std::shared_ptr<const classifier::classifier_model> model_;
};

}  // namespace

result<classifier_ptr> configured_classifier(const options& settings) {
  const auto model = detail::configured_classifier_model(settings);
  if (!model) return model.error();
  return classifier_ptr(*model ? std::make_shared<const loaded_classifier>(*model) : nullptr);
}

result<classifier_ptr> classifier_version(const std::vector<model_file>& files,
                                          const classifier_ptr& configured) {
  const auto* const base = dynamic_cast<const loaded_classifier*>(configured.get());
  auto model = base != nullptr ? detail::classifier_in(files, base->own_names())
                               : detail::classifier_in(files);
  if (!model) return model.error();
  return classifier_ptr(std::make_shared<const loaded_classifier>(
      std::make_shared<const classifier::classifier_model>(*std::move(model))));
}

}  // namespace troupe
