// A module: an application with a supervision tree of its own. This one looks up words with two workers
// behind a router, and takes part in the health and the stop of its node.

#include <troupe/module.hpp>
#include <troupe/module/blocking_query.hpp>

#include <iostream>
#include <mutex>
#include <stdexcept>

using namespace std::chrono_literals;

struct lookup {
  troupe::request_id id;
  troupe::time_point deadline;
  std::string word;
};
struct entry {
  troupe::request_id id;
  std::size_t letters = 0;
};
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lookup)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(entry)

// What a router must know about these two.
bool belongs_to(const entry& answer, const lookup& job) { return answer.id == job.id; }
template <>
struct troupe::routing::routing_traits<lookup> {
  static constexpr const char* name = "dictionary_router";
  static job_spec spec_of(const lookup& job) { return {.id = job.id, .deadline = job.deadline}; }
};

struct worker_state {
  using handle = caf::typed_actor<caf::replies_to<lookup>::with<entry>>;
  static constexpr const char* name = "dictionary_worker";

  explicit worker_state(handle::pointer) {}
  handle::behavior_type make_behavior() {
    return {[](const lookup& job) {
      if (job.word.empty()) throw std::runtime_error("a defect");
      return entry{job.id, job.word.size()};
    }};
  }
};

class dictionary : public troupe::node_module {
 public:
  dictionary(const troupe::module_context& node, int workers) : node_(node), workers_(workers) {}

  troupe::result<entry> look_up(std::string word) {
    const auto permit = node_.actors.lifecycle().enter();  // keeps the actor system alive
    if (!permit) return permit.error();
    const lookup job{{++last_id_}, node_.actors.clock()->now() + 1s, std::move(word)};
    return troupe::query<entry>(node_.actors, router(), 2s, job);
  }

  troupe::module_children children() override {
    using namespace troupe;
    const auto setup = observed_router(node_.parts, "dictionary", {});
    auto router = leaf_child(node_.parts, "router", [setup](spawn_context& context) {
      return caf::actor_cast<caf::actor>(
          routing::spawn_router<lookup, entry>(context.system, for_incarnation(setup, context)));
    });
    router.publish = [this](const caf::actor& handle) { set_router(handle); };

    const auto spawn = [](spawn_context& context) {
      return spawn_worker<actor_base<worker_state>>(context, placement::pool);
    };
    supervisor_plan workers{leaf_rules(node_.parts, strategy::one_for_one), {}, {"router"}};
    for (int n = 1; n <= workers_; ++n) {
      workers.children.push_back(
          leaf_child(node_.parts, "worker-" + std::to_string(n), spawn, placement::pool));
    }
    const supervisor_plan branch{root_rules(node_.parts, strategy::rest_for_one),
                                 {router, supervisor_child("workers", workers)},
                                 {}};
    return {.branches = {supervisor_child("dictionary", branch)}};
  }

  std::vector<troupe::component_health> health_report() const override {
    return {{"words", troupe::health::healthy, ""}};
  }
  void release() override { set_router(nullptr); }

 private:
  caf::actor router() const {
    const std::lock_guard hold(lock_);
    return router_;
  }
  void set_router(caf::actor handle) {
    const std::lock_guard hold(lock_);
    router_ = std::move(handle);
  }

  troupe::module_context node_;
  int workers_;
  std::atomic<std::uint64_t> last_id_ = 0;
  mutable std::mutex lock_;
  caf::actor router_;
};

int main() {
  troupe::node node({}, {troupe::module_of<dictionary>(2)});
  auto& words = node.find_module<dictionary>();
  const auto crash = words.look_up("");
  const auto found = words.look_up("troupe");
  node.stop();
  std::cout << "the empty word is " << to_string(crash.error().code) << ", troupe has "
            << found->letters << " letters\n";
}
