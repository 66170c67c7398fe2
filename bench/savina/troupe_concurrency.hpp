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

}  // namespace troupe::bench::savina::keys
