#pragma once

#include <troupe/error.hpp>
#include <troupe/spare_memory.hpp>

#include <cstddef>
#include <memory>
#include <utility>

namespace troupe::detail {

/// Something that a handler has emitted, and that has not taken effect yet.
struct held_effect {
  /// Executes it, or with a `problem` drops it. It then frees the object.
  void (*end)(held_effect& own, const error* problem) = nullptr;
  held_effect* next = nullptr;
};

/// The reason for effects whose request has failed. They have never happened, so they count as no loss.
[[nodiscard]] const error& undone_request() noexcept;

/// Effects in their order. They run code of the program, so no lock may be held when they end.
class effect_list {
 public:
  effect_list() = default;
  effect_list(effect_list&& other) noexcept { swap(other); }
  effect_list& operator=(effect_list&& other) noexcept {
    effect_list(std::move(other)).swap(*this);
    return *this;
  }
  effect_list(const effect_list&) = delete;
  effect_list& operator=(const effect_list&) = delete;
  ~effect_list() {
    if (first_ != nullptr) end(&undone_request());
  }

  [[nodiscard]] std::size_t size() const noexcept { return size_; }
  [[nodiscard]] bool empty() const noexcept { return first_ == nullptr; }

  void push(held_effect& added) noexcept {
    (last_ != nullptr ? last_->next : first_) = &added;
    last_ = &added;
    ++size_;
  }
  /// The function takes the `problem` of `held_effect::end`.
  template <class Function>
  void add(Function function) {
    struct stored : held_effect {
      Function call;
    };
    const auto end_stored = [](held_effect& own, const error* problem) {
      stored* const whole = &static_cast<stored&>(own);
      whole->call(problem);
      std::destroy_at(whole);
      spare_allocator<stored>::deallocate(whole, 1);
    };
    push(*::new (spare_allocator<stored>::allocate(1)) stored{{end_stored}, std::move(function)});
  }

  /// Ends all of them. No `turn_output` holds what they emit.
  void end(const error* problem) noexcept;

 private:
  void swap(effect_list& other) noexcept {
    std::swap(first_, other.first_);
    std::swap(last_, other.last_);
    std::swap(size_, other.size_);
  }

  held_effect* first_ = nullptr;
  held_effect* last_ = nullptr;
  std::size_t size_ = 0;
};

}  // namespace troupe::detail
