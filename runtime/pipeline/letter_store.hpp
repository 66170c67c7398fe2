#pragma once

#include <troupe/interface.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/pipeline_ends.hpp>
#include <troupe/worker.hpp>

#include <memory>
#include <string>

namespace troupe::detail {

/// Where a node keeps the failed items of pipelines that have no sink for them. Thread-safe.
class letter_store : public interface {
 public:
  struct ends {
    std::unique_ptr<any_source> source;  // It also gives the letters whose replay was ordered.
    std::unique_ptr<any_sink> sink;      // of `failed_item<void>`
  };

  /// For each start of the worker of the pipeline `name`.
  [[nodiscard]] virtual ends connect(const std::string& name,
                                     const dead_letter_codec<any_value>& codec,
                                     std::unique_ptr<any_source> source,
                                     pipeline_context& context) const = 0;
};

}  // namespace troupe::detail
