#pragma once

#include <troupe/actor_life.hpp>

#include <deque>
#include <functional>
#include <optional>

namespace troupe::chaos::programs {

/// The objects of the actors of a `family_plan`, and the rule `lifetime` about them. It stands outside of the nodes.
class life_book {
 public:
  /// One object of an actor. A restart makes the next.
  struct object_id {
    std::size_t actor = 0;
    std::size_t number = 0;
  };

  /// `violate` gets "RULE: TEXT" for the first violation.
  explicit life_book(std::function<void(const std::string&)> violate)
      : violate_(std::move(violate)) {}

  /// Returns the id of a new actor.
  [[nodiscard]] std::size_t add(std::optional<object_id> parent);
  [[nodiscard]] object_id construct(std::size_t actor);
  void start(object_id object);
  /// `needs_start` says that its class has a start hook.
  void handle(object_id object, bool needs_start);
  void end(object_id object, const actor_end& event);
  void destroy(object_id object);
  /// A watcher has got its notice.
  void report_end(std::size_t actor);
  /// When all that have no parent were stopped.
  void settle();
  void violate(const std::string& text);

 private:
  struct actor_entry {
    std::optional<object_id> parent;
    std::size_t objects = 0;
    bool has_object = false;
    bool has_started = false;
    bool has_run_end_hook = false;
    bool has_ended = false;    // for good
    std::size_t children = 0;  // that have an object
  };

  void require(bool holds, std::size_t actor, const char* defect);
  [[nodiscard]] bool lives(object_id object) const;

  std::function<void(const std::string&)> violate_;
  std::deque<actor_entry> actors_;
};

}  // namespace troupe::chaos::programs
