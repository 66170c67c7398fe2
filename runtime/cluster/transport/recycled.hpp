#pragma once

#include <array>
#include <memory>
#include <mutex>
#include <vector>

namespace troupe::cluster {

/// Keeps some used objects, which `T::Clear` has emptied. A Protobuf message keeps the memory of its texts then, and to make and
/// destroy one costs more than to parse it. Each thread has its own, and passes full trays to the threads that lack some.
///
/// Thread-safe. It has a mutex because one thread may only take, and another only give.
template <class T>
class recycler {
 public:
  [[nodiscard]] static T* take() {
    tray* const own = own_tray();
    if (own != nullptr && own->empty()) shelf::shared().exchange(*own);
    if (own == nullptr || own->empty()) return std::make_unique<T>().release();
    T* const used = own->back().release();
    own->pop_back();
    return used;
  }
  static void give(std::unique_ptr<T> used) {
    used->Clear();
    tray* const own = own_tray();
    if (own == nullptr) return;
    if (own->size() >= tray_size) shelf::shared().exchange(*own);
    if (own->size() < tray_size) own->push_back(std::move(used));
  }

 private:
  static constexpr std::size_t tray_size = 64;
  using tray = std::vector<std::unique_ptr<T>>;

  class shelf {
   public:
    // Threads may outlast the static objects.
    static shelf& shared() {
      static shelf& only = *std::make_unique<shelf>().release();
      return only;
    }
    /// A full tray for an empty one, or the other way round, if it has one.
    void exchange(tray& offered) {
      const std::lock_guard hold(lock_);
      if (offered.empty() ? full_ == 0 : full_ == trays_.size()) return;
      trays_.at(offered.empty() ? --full_ : full_++).swap(offered);
    }

   private:
    std::mutex lock_;
    std::array<tray, 16> trays_;
    std::size_t full_ = 0;
  };

  /// Null while the thread ends.
  static tray* own_tray() {
    static constinit thread_local bool has_ended = false;
    struct owner {
      owner() = default;
      owner(const owner&) = delete;
      owner& operator=(const owner&) = delete;
      ~owner() { has_ended = true; }
      tray objects;
    };
    if (has_ended) return nullptr;
    static thread_local owner own;
    return &own.objects;
  }
};

/// A larger message is not used again, so that the spare ones take little memory.
inline constexpr std::size_t max_recycled_bytes = 2048;

template <class T>
struct recycling {
  void operator()(T* used) const {
    std::unique_ptr<T> owned(used);
    if (bytes <= max_recycled_bytes) recycler<T>::give(std::move(owned));
  }

  std::size_t bytes = SIZE_MAX;  // of what it has held
};

/// Owns any object that `new` has made.
template <class T>
using recycled = std::unique_ptr<T, recycling<T>>;

template <class T>
[[nodiscard]] recycled<T> make_recycled(std::size_t bytes) {
  return {recycler<T>::take(), {bytes}};
}

}  // namespace troupe::cluster
