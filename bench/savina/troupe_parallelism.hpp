#pragma once

// Savina's programs of parallelism, with keys. README.md describes them.

#include "bench/savina/troupe_arena.hpp"

namespace troupe::bench::savina::keys {

// ---- trapezoidal approximation

struct integrator {
  struct start {
    number strip;
    number size;
    actor_ref<adder> total;
  };

  void operator()(const start& run) const { run.total.send(strip_area(run.strip, run.size)); }
};

inline void trapezoid(arena& host, number size) {
  const actor_ref<adder> total = host.sum_of(strip_count);
  for (number strip = 0; strip < strip_count; ++strip)
    host.spawn<integrator>("integrators").send(integrator::start{strip, size, total});
}

// ---- N queens

struct dealer;

struct solver {
  struct solve {
    board position;
    actor_ref<dealer> sender;
  };
  void operator()(const solve& message) const;
};

struct dealer {
  struct start {
    std::vector<actor_ref<solver>> solvers;
    actor_ref<adder> total;
  };
  using requests = one_of<start, board, number>;

  start run;
  number dealt = 0;
  number solved = 0;
  number sum = 0;

  void operator()(const start& message) { run = message; }
  void operator()(const board& position, call_context& context) {
    run.solvers.at(dealt++ % solver_count)
        .send(solver::solve{position, this_actor<dealer>(context)});
  }
  void operator()(number solutions) {
    sum += solutions;
    if (++solved == dealt) run.total.send(sum);
  }
};

inline void solver::operator()(const solve& message) const {
  const bool is_split = message.position.rows < distributed_rows;
  if (is_split)
    message.position.for_each_move([&](const board& next) { message.sender.send(next); });
  message.sender.send(is_split ? 0 : message.position.solutions());
}

inline void queens(arena& host, number size) {
  const auto root = host.spawn<dealer>("dealers");
  root.send(dealer::start{host.spawn<solver>("solvers", solver_count), host.sum_of(1)});
  root.send(board::empty(size));
}

// ---- sieve of Eratosthenes

struct prime_filter {
  struct end {
    number count;
    actor_ref<adder> total;
  };
  using requests = one_of<number, end>;

  numbers primes;
  std::optional<actor_ref<prime_filter>> next;

  void operator()(number candidate, call_context& context) {
    if (has_factor(candidate, primes)) return;
    if (primes.size() < primes_in_filter) return primes.push_back(candidate);
    if (!next) next = this_service<prime_filter>(context).new_key();
    next->send(candidate);
  }
  void operator()(const end& message) const {
    const number count = message.count + primes.size();
    if (next) {
      next->send(end{count, message.total});
    } else {
      message.total.send(count);
    }
  }
};

struct candidate_source {
  struct start {
    number size;
    actor_ref<prime_filter> first;
    actor_ref<adder> total;
  };

  void operator()(const start& run) const {
    for (number candidate = 3; candidate < run.size; candidate += 2) run.first.send(candidate);
    run.first.send(prime_filter::end{0, run.total});
  }
};

inline void sieve(arena& host, number size) {
  host.spawn<candidate_source>("candidates")
      .send(candidate_source::start{size, host.spawn<prime_filter>("filters"), host.sum_of(1)});
}

// ---- quicksort

struct sorter {
  task<numbers> operator()(const numbers& values, call_context& context) const {
    this_key(context).erase();
    if (values.size() <= max_sorted_alone) co_return sorted(values);
    partition parts = split(values);
    const auto children = this_service<sorter>(context);
    auto [low, high] = co_await when_all(children.spawn(context).call(std::move(parts[0])),
                                         children.spawn(context).call(std::move(parts[2])));
    if (!low) co_return low.error();
    if (!high) co_return high.error();
    parts[0] = std::move(*low);
    parts[2] = std::move(*high);
    co_return joined(parts);
  }
};

inline void quicksort(arena& host, number size) {
  const auto report = [total = host.sum_of(1)](const result<numbers>& values) {
    total.send(values ? checksum(*values) : 0);
  };
  host.service_of<sorter>("sorters").spawn().call(unsorted(size), std::chrono::minutes(1), report);
}

// ---- filter bank

struct sample {
  number step;
  number value;
};

struct mixer {
  struct start {
    number size;
    actor_ref<adder> total;
  };
  using requests = one_of<start, sample>;

  channel_mixer channels;
  actor_ref<adder> total;

  void operator()(const start& message) {
    channels = channel_mixer(message.size);
    total = message.total;
  }
  void operator()(sample input) {
    if (channels.add(input.step, input.value)) total.send(channels.checksum());
  }
};

struct filter_stage {
  struct start {
    number channel = 0;
    number position = 0;
    actor_ref<filter_stage> next;  // The last stage has none.
    actor_ref<mixer> sink;
  };
  using requests = one_of<start, sample>;

  start run;
  signal_filter filter;

  void operator()(const start& message) {
    run = message;
    filter = signal_filter(run.channel, run.position);
  }
  void operator()(sample input) {
    const sample output{input.step, filter.apply(input.step, input.value)};
    if (run.position + 1 < stages_in_channel) {
      run.next.send(output);
    } else {
      run.sink.send(output);
    }
  }
};

struct signal_source {
  struct start {
    number size;
    std::vector<actor_ref<filter_stage>> channels;
  };

  void operator()(const start& run) const {
    for (number step = 0; step < run.size; ++step) {
      for (const auto& channel : run.channels) channel.send(sample{step, scatter(step)});
    }
  }
};

inline void filter_bank(arena& host, number size) {
  const auto sink = host.spawn<mixer>("mixers");
  sink.send(mixer::start{size, host.sum_of(1)});
  std::vector<actor_ref<filter_stage>> channels(channel_count);
  for (number channel = 0; channel < channel_count; ++channel) {
    for (number position = stages_in_channel; position-- > 0;) {
      const auto stage = host.spawn<filter_stage>("stages");
      stage.send(filter_stage::start{
          .channel = channel, .position = position, .next = channels[channel], .sink = sink});
      channels[channel] = stage;
    }
  }
  host.spawn<signal_source>("signals").send(signal_source::start{size, channels});
}

}  // namespace troupe::bench::savina::keys
