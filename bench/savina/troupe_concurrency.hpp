#pragma once

// Savina's programs of concurrency, with keys. README.md describes them.

#include "bench/savina/troupe_arena.hpp"

namespace troupe::bench::savina::keys {

// ---- concurrent dictionary

struct reader;

struct librarian {
  struct access {
    number index;
    number step;
    actor_ref<reader> sender;
  };

  word_table table;

  void operator()(const access& message);
};

struct reader {
  struct start {
    number index = 0;
    number size = 0;
    actor_ref<librarian> words;
    actor_ref<adder> total;
  };
  using requests = one_of<start, number>;

  start run;
  actor_ref<reader> self;
  number step = 0;
  number sum = 0;

  void operator()(const start& message, call_context& context) {
    run = message;
    self = this_actor<reader>(context);
    run.words.send(librarian::access{run.index, 0, self});
  }
  void operator()(number value) {
    sum += value;
    if (++step < run.size) {
      run.words.send(librarian::access{run.index, step, self});
    } else {
      run.total.send(sum);
    }
  }
};

inline void librarian::operator()(const access& message) {
  message.sender.send(table.access(message.index, message.step));
}

inline void dictionary(arena& host, number size) {
  const actor_ref<adder> total = host.sum_of(reader_count);
  const auto words = host.spawn<librarian>("librarians");
  for (number index = 0; index < reader_count; ++index)
    host.spawn<reader>("readers").send(
        reader::start{.index = index, .size = size, .words = words, .total = total});
}

// ---- dining philosophers

struct philosopher;

struct arbitrator {
  using guest_list = std::vector<actor_ref<philosopher>>;
  struct hungry {
    number seat;
  };
  struct sated {
    number seat;
  };
  using requests = one_of<guest_list, hungry, sated>;

  guest_list guests;
  dining_table table;

  void operator()(const guest_list& list) { guests = list; }
  void operator()(hungry guest) {
    table.request(guest.seat, [this](number seat) { serve(seat); });
  }
  void operator()(sated guest) {
    table.release(guest.seat, [this](number seat) { serve(seat); });
  }
  void serve(number seat) const;
};

struct philosopher {
  struct start {
    number seat = 0;
    number size = 0;
    actor_ref<arbitrator> waiter;
    actor_ref<adder> total;
  };
  struct eat {};
  using requests = one_of<start, eat>;

  start run;
  number meals = 0;

  void operator()(const start& message) {
    run = message;
    run.waiter.send(arbitrator::hungry{run.seat});
  }
  void operator()(eat /*message*/) {
    run.waiter.send(arbitrator::sated{run.seat});
    if (++meals < run.size) {
      run.waiter.send(arbitrator::hungry{run.seat});
    } else {
      run.total.send(meals);
    }
  }
};

inline void arbitrator::serve(number seat) const { guests.at(seat).send(philosopher::eat{}); }

inline void philosophers(arena& host, number size) {
  const actor_ref<adder> total = host.sum_of(seat_count);
  const auto waiter = host.spawn<arbitrator>("arbitrators");
  const auto guests = host.spawn<philosopher>("philosophers", seat_count);
  waiter.send(guests);
  for (number seat = 0; seat < seat_count; ++seat)
    guests[seat].send(
        philosopher::start{.seat = seat, .size = size, .waiter = waiter, .total = total});
}

// ---- bank transactions

struct teller;

struct account {
  struct transfer {
    number amount;
    actor_ref<account> target;
    actor_ref<teller> sender;
  };
  struct close {
    number weight;
    actor_ref<adder> total;
  };
  using requests = one_of<transfer, number, close>;

  number balance = opening_balance;

  task<success> operator()(const transfer& order);
  void operator()(number deposit) { balance += deposit; }
  void operator()(const close& message, call_context& context) {
    message.total.send(balance * message.weight);
    this_key(context).erase();
  }
};

struct teller {
  struct start {
    number size = 0;
    std::vector<actor_ref<account>> accounts;
    actor_ref<adder> total;
  };
  struct receipt {};
  using requests = one_of<start, receipt>;

  start run;
  number receipts = 0;

  void operator()(const start& message, call_context& context) {
    run = message;
    const auto self = this_actor<teller>(context);
    for (number index = 0; index < run.size; ++index) {
      const payment order(index);
      run.accounts[order.source].send(
          account::transfer{order.amount, run.accounts[order.target], self});
    }
  }
  void operator()(receipt /*message*/) {
    if (++receipts < run.size) return;
    for (number index = 0; index < account_count; ++index)
      run.accounts[index].send(account::close{index, run.total});
  }
};

inline task<success> account::operator()(const transfer& order) {
  const result<success> deposited = co_await order.target.call(order.amount);
  if (!deposited) co_return deposited.error();
  balance -= order.amount;
  order.sender.send(teller::receipt{});
  co_return success{};
}

inline void banking(arena& host, number size) {
  host.spawn<teller>("tellers").send(teller::start{
      size, host.spawn<account>("accounts", account_count), host.sum_of(account_count)});
}

// ---- bounded buffer

struct buffer_manager;

struct supplier {
  struct start {
    number index = 0;
    number size = 0;
    actor_ref<buffer_manager> manager;
  };
  struct resume {};
  using requests = one_of<start, resume>;

  start run;
  number step = 0;

  void operator()(const start& message) {
    run = message;
    (*this)(resume{});
  }
  void operator()(resume message);
};

struct consumer {
  struct start {
    number index = 0;
    actor_ref<buffer_manager> manager;
  };
  using requests = one_of<start, number>;

  start run;

  void operator()(const start& message) { run = message; }
  void operator()(number item) const;
};

struct buffer_manager {
  struct start {
    number size = 0;
    std::vector<actor_ref<supplier>> suppliers;
    std::vector<actor_ref<consumer>> consumers;
    actor_ref<adder> total;
  };
  struct supplied {
    number index;
    number item;
  };
  struct consumed {
    number index;
    number digest;
  };
  using requests = one_of<start, supplied, consumed>;

  start run;
  item_buffer buffer;
  number count = 0;
  number sum = 0;

  [[nodiscard]] auto resume() const {
    return [this](number index) { run.suppliers[index].send(supplier::resume{}); };
  }
  [[nodiscard]] auto deliver() const {
    return [this](number index, number item) { run.consumers[index].send(item); };
  }

  void operator()(const start& message, call_context& context) {
    run = message;
    const auto self = this_actor<buffer_manager>(context);
    for (number index = 0; index < consumer_count; ++index)
      run.consumers[index].send(consumer::start{index, self});
    for (number index = 0; index < supplier_count; ++index)
      run.suppliers[index].send(supplier::start{index, run.size, self});
  }
  void operator()(supplied message) {
    buffer.put(message.index, message.item, resume(), deliver());
  }
  void operator()(consumed message) {
    buffer.take(message.index, resume(), deliver());
    sum += message.digest;
    if (++count == run.size * supplier_count) run.total.send(sum);
  }
};

inline void supplier::operator()(resume /*message*/) {
  if (step < run.size)
    run.manager.send(buffer_manager::supplied{run.index, step++ * supplier_count + run.index});
}

inline void consumer::operator()(number item) const {
  run.manager.send(buffer_manager::consumed{run.index, scatter(item)});
}

inline void bounded_buffer(arena& host, number size) {
  host.spawn<buffer_manager>("buffers").send(
      buffer_manager::start{.size = size,
                            .suppliers = host.spawn<supplier>("suppliers", supplier_count),
                            .consumers = host.spawn<consumer>("consumers", consumer_count),
                            .total = host.sum_of(1)});
}

// ---- logistic map

struct term_computer {
  struct compute {
    number series;
    number term;
  };

  number operator()(compute request) const { return next_term(request.series, request.term); }
};

struct series_master;

struct series_worker {
  struct start {
    number index = 0;
    actor_ref<term_computer> computer;
    actor_ref<series_master> master;
  };
  struct advance {};
  using requests = one_of<start, advance>;

  start run;
  number term = first_term;

  void operator()(const start& message) { run = message; }
  task<success> operator()(const advance& message);
};

struct series_master {
  struct start {
    number size = 0;
    std::vector<actor_ref<series_worker>> workers;
    std::vector<actor_ref<term_computer>> computers;
    actor_ref<adder> total;
  };
  struct report {
    number series;
    number term;
  };
  using requests = one_of<start, report>;

  start run;
  std::array<number, series_count> steps = {};
  std::array<number, series_count> sums = {};

  void operator()(const start& message, call_context& context) {
    run = message;
    const auto self = this_actor<series_master>(context);
    for (number index = 0; index < series_count; ++index) {
      run.workers[index].send(series_worker::start{index, run.computers[index], self});
      run.workers[index].send(series_worker::advance{});
    }
  }
  void operator()(report message) {
    sums[message.series] += message.term;
    if (++steps[message.series] < run.size) {
      run.workers[message.series].send(series_worker::advance{});
    } else {
      run.total.send(sums[message.series]);
    }
  }
};

inline task<success> series_worker::operator()(const advance& /*message*/) {
  const term_computer::compute request{run.index, term};
  const result<number> response = co_await run.computer.call(request);
  if (!response) co_return response.error();
  term = *response;
  run.master.send(series_master::report{run.index, term});
  co_return success{};
}

inline void logistic_map(arena& host, number size) {
  host.spawn<series_master>("masters").send(
      series_master::start{.size = size,
                           .workers = host.spawn<series_worker>("series", series_count),
                           .computers = host.spawn<term_computer>("computers", series_count),
                           .total = host.sum_of(series_count)});
}

}  // namespace troupe::bench::savina::keys
