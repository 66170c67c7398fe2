#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/interface.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "chaos/engine/base/run_clock.hpp"
#include "chaos/engine/system/fault_target.hpp"

// What faults can do to the system under test, by the part that they affect. No kind of system
// supports everything. What it does not support has no effect here, and returns false or null.

namespace troupe::chaos {

/// The base of everything in this file. It is used by reference only.
class controls : public interface {
 public:
};

/// What is wrong with each request of a sick worker.
struct worker_sickness {
  duration delay{0};  // before its handler; 0: the request fails with `internal` in place of that
  std::function<void()> on_effect = {};
};

/// What marked requests do to the workers that begin them, see `detail::poisoned_trace`.
struct request_poison {
  process_defect defect = process_defect::segfault;  // or hang
  // In place of marked requests: all timers of the first key whose timer reaches one of the workers.
  bool of_timer = false;
  std::function<bool(const fault_target& worker)> affects = {};
  std::function<void(const fault_target& worker)> on_effect = {};
};

class actor_controls : public controls {
 public:
  /// Returns false if no actor is running at this target.
  virtual bool kill(const fault_target& /*target*/) { return false; }
  /// Lets a worker hang: its responses are not delivered until `end_hangs`. Returns false if there
  /// is no worker at this target.
  virtual bool hang(const fault_target& /*worker*/) { return false; }
  virtual void end_hangs() {}
  /// Gives the next request of an isolated worker this defect, and calls `on_effect` if that succeeds. Returns
  /// false if it is known at once that it does not.
  virtual bool plant(const fault_target& /*worker*/, process_defect /*defect*/,
                     const std::function<void()>& /*on_effect*/) {
    return false;
  }
  /// Takes back a defect that no request has met.
  virtual void unplant(const fault_target& /*worker*/) {}
  /// Makes the running incarnation of a worker sick; `nullopt` cures it. Returns false if it is known at once that
  /// this is not possible.
  virtual bool sicken(const fault_target& /*worker*/,
                      const std::optional<worker_sickness>& /*sickness*/) {
    return false;
  }
  /// Holds for all nodes, also after their restarts, until `nullopt` ends it. A worker that is not isolated ends
  /// with its node, which is started again after a second.
  virtual void poison(const std::optional<request_poison>& /*poison*/) {}
};

class clock_controls : public controls {
 public:
  /// The clock gains or loses time from now on. 1 is the rate of a correct clock.
  virtual void set_rate(double /*rate*/) {}
  virtual void jump(duration /*by*/) {}
};

/// The disk to which a node writes its log.
class disk_controls : public controls {
 public:
  /// Makes writes fail. `on_full` is called for each failed write in a simulation, and once in a
  /// live run. An empty function ends this.
  virtual void fill(std::function<void()> /*on_full*/) {}
  /// Makes each write take the time that `write_cost` returns. An empty function ends this.
  virtual void slow(std::function<duration()> /*write_cost*/) {}
};

class node_controls : public controls {
 public:
  /// Ends the node at once and starts it again after `downtime`.
  virtual bool crash(duration /*downtime*/) { return false; }
  /// Stops the node in an orderly way. Its operator starts it again.
  virtual void restart() {}
  virtual bool stop_for(duration /*downtime*/) { return false; }
  virtual bool pause() { return false; }
  virtual void resume() {}
  /// Returns how many bytes the node has leaked so far.
  virtual std::uint64_t leak(std::uint64_t /*bytes*/) { return 0; }
  virtual void free_leaked() {}
  // Orders of an operator. They return false if the node does not run.
  virtual bool invalidate_cache() { return false; }
  virtual bool order_breakers(breaker_order /*order*/) { return false; }
  [[nodiscard]] virtual clock_controls& clock();
  [[nodiscard]] virtual disk_controls& disk();
};

/// The cache that the nodes share. For databases, see `fault_injector::delay_of`.
class store_controls : public controls {
 public:
  /// Makes the store accept calls without replying. `on_call` is called for each. An empty function
  /// ends this, and all waiting calls get their replies.
  virtual void stall(std::function<void()> /*on_call*/) {}
  /// Changes the values that the store returns. An empty function ends this.
  virtual void corrupt(std::function<std::string(std::string)> /*transform*/) {}
};

/// The database of a cluster, and the wall clocks around it.
class database_controls : public controls {
 public:
  /// From now on its standby gets no more commits. Returns false if there is no database.
  virtual bool detach_standby() { return false; }
  virtual void promote_standby() {}
  /// Steps the wall clock of a node's host, or with 0 that of the database. Returns false if there is none.
  virtual bool step_wall_clock(std::uint32_t /*node*/, duration /*by*/) { return false; }
};

/// Processes that take processor time or memory from the system under test until this is destroyed.
class machine_load : public controls {};

/// The machine on which all nodes of a live run are.
class machine_controls : public controls {
 public:
  [[nodiscard]] virtual std::unique_ptr<machine_load> burn_cpu(std::uint32_t /*processes*/) {
    return nullptr;
  }
  [[nodiscard]] virtual std::unique_ptr<machine_load> occupy_memory(std::uint64_t /*bytes*/) {
    return nullptr;
  }
};

class message_controls;

/// The system under test, as faults see it.
class system_under_test : public controls {
 public:
  [[nodiscard]] virtual run_clock& clock() noexcept = 0;
  /// Everything that exists now and that faults may affect.
  [[nodiscard]] virtual std::vector<fault_target> existing_targets() const = 0;

  [[nodiscard]] virtual node_controls& node(std::uint32_t number) = 0;
  [[nodiscard]] virtual actor_controls& actors();
  [[nodiscard]] virtual store_controls& store();
  [[nodiscard]] virtual database_controls& database();
  [[nodiscard]] virtual machine_controls& machine();
  [[nodiscard]] virtual const message_controls& messages() const;
};

}  // namespace troupe::chaos
