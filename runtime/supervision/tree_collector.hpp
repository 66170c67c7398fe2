#pragma once

#include <troupe/module/open_requests.hpp>
#include <troupe/module/supervision.hpp>

#include <iterator>
#include <memory>
#include <utility>
#include <vector>

namespace troupe::supervision {

inline void merge(tree_snapshot& total, tree_snapshot&& part) {
  total.entries.insert(total.entries.end(), std::make_move_iterator(part.entries.begin()),
                       std::make_move_iterator(part.entries.end()));
}

/// One contribution to a response about a whole tree.
template <class Response>
struct tree_part {
  Response own = {};      // known without a request
  caf::actor below = {};  // a child supervisor whose response is added to `own`; may be empty
};

/// Responds to requests about a whole tree of supervisors. Each supervisor merges its own part with
/// the responses of the supervisors directly below it, so that the parts stay in start order.
///
/// `Response` needs an overload of `merge`.
template <class Response>
class tree_collector {
 public:
  explicit tree_collector(supervisor::pointer self) noexcept : self_(self) {}

  /// Sends `request` to the child supervisors in `parts` and merges all parts in their order. A
  /// supervisor that ends in the meantime adds nothing.
  template <class Atom>
  [[nodiscard]] caf::result<Response> collect(Atom request,
                                              std::vector<tree_part<Response>> parts) {
    const auto pending = std::make_shared<collection>();
    pending->parts = std::move(parts);
    for (auto& part : pending->parts) {
      if (!part.below) continue;
      ++pending->missing;
      // `part` stays valid, because the vector does not change any more.
      self_->request(caf::actor_cast<supervisor>(part.below), caf::infinite, request)
          .then(
              [this, pending, &part](Response& response) {
                merge(part.own, std::move(response));
                finish_part(*pending);
              },
              [this, pending](const caf::error&) { finish_part(*pending); });
    }
    if (pending->missing == 0) return merge_all(pending->parts);
    auto promise = self_->template make_response_promise<Response>();
    pending->key = open_.add(promise, time_point::max());
    return promise;
  }

 private:
  struct collection {
    std::vector<tree_part<Response>> parts;
    std::size_t missing = 0;  // child supervisors that have not responded yet
    std::uint64_t key = 0;
  };

  static Response merge_all(std::vector<tree_part<Response>>& parts) {
    Response merged;
    for (auto& part : parts) merge(merged, std::move(part.own));
    return merged;
  }

  void finish_part(collection& pending) {
    if (--pending.missing == 0) open_.answer(pending.key, merge_all(pending.parts));
  }

  supervisor::pointer self_;
  open_requests<caf::typed_response_promise<Response>> open_;
};

}  // namespace troupe::supervision
