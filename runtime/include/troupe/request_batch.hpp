#pragma once

#include <troupe/worker.hpp>

#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

namespace troupe {

namespace detail {

struct batch_entry {
  any_value request;
  call_context context;
};

using any_batch = std::vector<batch_entry>;
using any_results = std::vector<any_result>;

}  // namespace detail

/// The argument of a handler that takes many requests and gives a result for each, in their order. It is never
/// empty, and has one request unless the service has the option `batch`. See docs/guides/batches.md.
///
///   std::vector<troupe::result<double>> operator()(const troupe::request_batch<order>& orders);
///
/// Copies share the requests, and stay valid after the handler has returned.
template <class Request>
class request_batch {
 public:
  class iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = Request;
    using difference_type = std::ptrdiff_t;
    using pointer = const Request*;
    using reference = const Request&;

    iterator() = default;
    explicit iterator(detail::any_batch::const_iterator entry) : entry_(entry) {}

    pointer operator->() const { return static_cast<pointer>(entry_->request.get()); }
    reference operator*() const { return *operator->(); }
    iterator& operator++() {
      ++entry_;
      return *this;
    }
    iterator operator++(int) { return iterator(entry_++); }
    bool operator==(const iterator&) const = default;

   private:
    detail::any_batch::const_iterator entry_;
  };

  explicit request_batch(detail::any_batch entries) : entries_(std::move(entries)) {}

  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  [[nodiscard]] iterator begin() const { return iterator(entries_.begin()); }
  [[nodiscard]] iterator end() const { return iterator(entries_.end()); }
  /// These two throw std::out_of_range unless `index` is below `size`.
  [[nodiscard]] const Request& operator[](std::size_t index) const {
    return *static_cast<const Request*>(entries_.at(index).request.get());
  }
  /// The deadline, the ids and the attributes of one request.
  [[nodiscard]] const call_context& context(std::size_t index) const {
    return entries_.at(index).context;
  }

 private:
  detail::any_batch entries_;
};

}  // namespace troupe
