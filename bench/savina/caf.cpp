// savina-caf stealing|sharing THREADS runs the programs of README.md in plain CAF 0.17.

#include <caf/all.hpp>

#include <future>
#include <map>

#include "bench/savina/serve.hpp"

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::bench::savina::board)

namespace troupe::bench::savina {
namespace {

using caf::actor;
using caf::behavior;
using actors = std::vector<actor>;
using self_pointer = caf::event_based_actor*;
template <class State>
using stateful = caf::stateful_actor<State>*;

behavior adder(self_pointer /*self*/, number missing,
               const std::shared_ptr<std::promise<number>>& total) {
  return {[=, sum = number{0}](number part) mutable {
    sum += part;
    if (--missing == 0) total->set_value(sum);
  }};
}

struct arena {
  caf::actor_system& system;
  std::future<number> total = {};

  /// The run ends when this actor has so many parts.
  actor sum_of(number parts) {
    const auto promise = std::make_shared<std::promise<number>>();
    total = promise->get_future();
    return system.spawn(adder, parts, promise);
  }
};

// ---- ping-pong

behavior ponger() {
  return {[](number step) { return step; }};
}

behavior pinger(self_pointer self, number size, const actor& total) {
  const actor partner = self->spawn(ponger);
  self->send(partner, number{0});
  return {[=, sum = number{0}](number step) mutable {
    sum += step;
    if (step + 1 == size) return self->send(total, sum);
    self->send(partner, step + 1);
  }};
}

void ping_pong(arena& host, number size) { host.system.spawn(pinger, size, host.sum_of(1)); }

void pairs(arena& host, number size) {
  const actor total = host.sum_of(pair_count);
  for (number index = 0; index < pair_count; ++index) host.system.spawn(pinger, size, total);
}

// ---- thread ring

behavior ring_member(stateful<actor> self, number index, const actor& total) {
  return {[=](const actor& next) { self->state = next; },
          [=](number hops_left, number sum) {
            if (hops_left == 0) return self->send(total, sum);
            self->send(self->state, hops_left - 1, sum + index);
          }};
}

void ring(arena& host, number size) {
  const actor total = host.sum_of(1);
  actors members(ring_length);
  for (number index = 0; index < ring_length; ++index)
    members[index] = host.system.spawn(ring_member, index, total);
  for (number index = 0; index < ring_length; ++index)
    caf::anon_send(members[index], members[(index + 1) % ring_length]);
  caf::anon_send(members[0], size, number{0});
}

// ---- counting

void producer(self_pointer self, number size, const actor& total) {
  for (number step = 0; step < size; ++step) self->send(total, step);
}

void counting(arena& host, number size) { host.system.spawn(producer, size, host.sum_of(size)); }

// ---- fork-join

behavior forked(self_pointer self, const actor& total) {
  return {[=](number index) {
    self->send(total, scatter(index));
    self->quit();
  }};
}

void forker(self_pointer self, number size, const actor& total) {
  for (number index = 0; index < size; ++index)
    self->send(self->spawn<caf::lazy_init>(forked, total), index);
}

void fork_join(arena& host, number size) { host.system.spawn(forker, size, host.sum_of(size)); }

// ---- fork-join throughput

behavior receiver(self_pointer self, number missing, const actor& total) {
  return {[=, sum = number{0}](number index) mutable {
    sum += scatter(index);
    if (--missing == 0) self->send(total, sum);
  }};
}

void distributor(self_pointer self, number size, const actor& total) {
  actors receivers(receiver_count);
  for (actor& handle : receivers) handle = self->spawn(receiver, size, total);
  for (number index = 0; index < size * receiver_count; ++index)
    self->send(receivers[index % receiver_count], index);
}

void throughput(arena& host, number size) {
  host.system.spawn(distributor, size, host.sum_of(receiver_count));
}

// ---- chameneos

behavior mall(stateful<actor> self, number meetings_left) {
  self->state = nullptr;  // CAF has constructed it from `self`.
  return {[=](number colour, const actor& guest) mutable {
    if (meetings_left == 0) {
      self->send(guest, caf::close_atom::value);
    } else if (self->state) {
      --meetings_left;
      self->send(std::exchange(self->state, actor()), colour, guest);
    } else {
      self->state = guest;
    }
  }};
}

struct creature_state {
  number colour = 0;
  number meetings = 0;
};

behavior creature(stateful<creature_state> self, number first_colour, const actor& venue,
                  const actor& total) {
  self->state.colour = first_colour;
  self->send(venue, first_colour, actor(self));
  const auto change = [=](number colour) {
    self->state = {colour, self->state.meetings + 1};
    self->send(venue, colour, actor(self));
  };
  return {change,
          [=](number other_colour, const actor& partner) {
            const number colour = complement(self->state.colour, other_colour);
            self->send(partner, colour);
            change(colour);
          },
          [=](caf::close_atom) { self->send(total, self->state.meetings); }};
}

void chameneos(arena& host, number size) {
  const actor total = host.sum_of(creature_count);
  const actor venue = host.system.spawn(mall, size);
  for (number index = 0; index < creature_count; ++index)
    host.system.spawn(creature, index % 3, venue, total);
}

// ---- big

behavior peer(stateful<actors> self, number index, number size, const actor& total) {
  return {[=](caf::get_atom) { return index; },
          [=, step = number{0}, sum = number{0}](number sender) mutable {
            sum += sender;
            if (step == size) return self->send(total, sum);
            self->send(self->state.at(pinged_peer(index, step++)), caf::get_atom::value);
          },
          [=](const actors& peers) { self->state = peers; }};
}

void big(arena& host, number size) {
  const actor total = host.sum_of(peer_count);
  actors peers(peer_count);
  for (number index = 0; index < peer_count; ++index)
    peers[index] = host.system.spawn(peer, index, size, total);
  for (const actor& target : peers) caf::anon_send(target, peers);
  for (const actor& target : peers) caf::anon_send(target, number{0});
}

// ---- concurrent dictionary

behavior librarian(stateful<word_table> self) {
  return {[=](number index, number step) { return self->state.access(index, step); }};
}

behavior reader(self_pointer self, number index, number size, const actor& words,
                const actor& total) {
  self->send(words, index, number{0});
  return {[=, step = number{0}, sum = number{0}](number value) mutable {
    sum += value;
    if (++step == size) return self->send(total, sum);
    self->send(words, index, step);
  }};
}

void dictionary(arena& host, number size) {
  const actor total = host.sum_of(reader_count);
  const actor words = host.system.spawn(librarian);
  for (number index = 0; index < reader_count; ++index)
    host.system.spawn(reader, index, size, words, total);
}

// ---- dining philosophers

behavior philosopher(self_pointer self, number seat, number size, const actor& waiter,
                     const actor& total) {
  self->send(waiter, caf::get_atom::value, seat);
  return {[=, meals = number{0}](caf::ok_atom) mutable {
    self->send(waiter, caf::put_atom::value, seat);
    if (++meals == size) return self->send(total, meals);
    self->send(waiter, caf::get_atom::value, seat);
  }};
}

behavior arbitrator(stateful<dining_table> self, number size, const actor& total) {
  actors guests(seat_count);
  for (number seat = 0; seat < seat_count; ++seat)
    guests[seat] = self->spawn(philosopher, seat, size, actor(self), total);
  const auto serve = [=](number seat) { self->send(guests.at(seat), caf::ok_atom::value); };
  return {[=](caf::get_atom, number seat) { self->state.request(seat, serve); },
          [=](caf::put_atom, number seat) { self->state.release(seat, serve); }};
}

void philosophers(arena& host, number size) {
  host.system.spawn(arbitrator, size, host.sum_of(seat_count));
}

// ---- bank transactions

behavior account(stateful<number> self, const actor& bank) {
  self->state = opening_balance;
  return {[=](number amount, const actor& target) {
            self->request(target, caf::infinite, amount).await([=](caf::ok_atom) {
              self->state -= amount;
              self->send(bank, caf::ok_atom::value);
            });
          },
          [=](number deposit) {
            self->state += deposit;
            return caf::ok_atom::value;
          },
          [=](caf::close_atom, number weight, const actor& total) {
            self->send(total, self->state * weight);
            self->quit();
          }};
}

behavior teller(self_pointer self, number size, const actor& total) {
  actors accounts(account_count);
  for (actor& handle : accounts) handle = self->spawn(account, actor(self));
  for (number index = 0; index < size; ++index) {
    const payment order(index);
    self->send(accounts[order.source], order.amount, accounts[order.target]);
  }
  return {[=, receipts = number{0}](caf::ok_atom) mutable {
    if (++receipts < size) return;
    for (number index = 0; index < account_count; ++index)
      self->send(accounts[index], caf::close_atom::value, index, total);
  }};
}

void banking(arena& host, number size) {
  host.system.spawn(teller, size, host.sum_of(account_count));
}

// ---- bounded buffer

behavior supplier(self_pointer self, number index, number size, const actor& manager) {
  self->send(manager, caf::put_atom::value, index, index);
  return {[=, step = number{1}](caf::ok_atom) mutable {
    if (step < size)
      self->send(manager, caf::put_atom::value, index, step++ * supplier_count + index);
  }};
}

behavior consumer(self_pointer self, number index, const actor& manager) {
  return {[=](number item) { self->send(manager, caf::get_atom::value, index, scatter(item)); }};
}

behavior buffer_manager(stateful<item_buffer> self, number size, const actor& total) {
  actors consumers(consumer_count);
  for (number index = 0; index < consumer_count; ++index)
    consumers[index] = self->spawn(consumer, index, actor(self));
  actors suppliers(supplier_count);
  for (number index = 0; index < supplier_count; ++index)
    suppliers[index] = self->spawn(supplier, index, size, actor(self));
  const auto resume = [=](number index) { self->send(suppliers[index], caf::ok_atom::value); };
  const auto deliver = [=](number index, number item) { self->send(consumers[index], item); };
  return {
      [=](caf::put_atom, number index, number item) {
        self->state.put(index, item, resume, deliver);
      },
      [=, count = number{0}, sum = number{0}](caf::get_atom, number index, number digest) mutable {
        self->state.take(index, resume, deliver);
        sum += digest;
        if (++count == size * supplier_count) self->send(total, sum);
      }};
}

void bounded_buffer(arena& host, number size) {
  host.system.spawn(buffer_manager, size, host.sum_of(1));
}

// ---- logistic map

behavior term_computer() {
  return {[](number series, number term) { return next_term(series, term); }};
}

behavior series_worker(stateful<number> self, number index, const actor& master) {
  self->state = first_term;
  const actor computer = self->spawn(term_computer);
  return {[=](caf::get_atom) {
    self->request(computer, caf::infinite, index, self->state).await([=](number term) {
      self->state = term;
      self->send(master, index, term);
    });
  }};
}

behavior series_master(self_pointer self, number size, const actor& total) {
  actors workers(series_count);
  for (number index = 0; index < series_count; ++index) {
    workers[index] = self->spawn(series_worker, index, actor(self));
    self->send(workers[index], caf::get_atom::value);
  }
  return {[=, steps = numbers(series_count), sums = numbers(series_count)](number series,
                                                                           number term) mutable {
    sums[series] += term;
    if (++steps[series] == size) return self->send(total, sums[series]);
    self->send(workers[series], caf::get_atom::value);
  }};
}

void logistic_map(arena& host, number size) {
  host.system.spawn(series_master, size, host.sum_of(series_count));
}

// ---- trapezoidal approximation

void integrator(self_pointer self, number strip, number size, const actor& total) {
  self->send(total, strip_area(strip, size));
}

void trapezoid(arena& host, number size) {
  const actor total = host.sum_of(strip_count);
  for (number strip = 0; strip < strip_count; ++strip)
    host.system.spawn(integrator, strip, size, total);
}

// ---- N queens

behavior solver(self_pointer self, const actor& parent) {
  return {[=](const board& position) {
    if (position.rows == distributed_rows) return position.solutions();
    position.for_each_move([&](const board& next) { self->send(parent, next); });
    return number{0};
  }};
}

struct dealer_state {
  number dealt = 0;
  number solved = 0;
  number sum = 0;
};

behavior dealer(stateful<dealer_state> self, const actor& total) {
  actors solvers(solver_count);
  for (actor& handle : solvers) handle = self->spawn(solver, actor(self));
  return {[=](const board& position) {
            self->send(solvers[self->state.dealt++ % solver_count], position);
          },
          [=](number solutions) {
            self->state.sum += solutions;
            if (++self->state.solved == self->state.dealt) self->send(total, self->state.sum);
          }};
}

void queens(arena& host, number size) {
  caf::anon_send(host.system.spawn(dealer, host.sum_of(1)), board::empty(size));
}

// ---- sieve of Eratosthenes

struct filter_state {
  numbers primes;
  actor next;
};

behavior prime_filter(stateful<filter_state> self) {
  return {[=](number candidate) {
            auto& [primes, next] = self->state;
            if (has_factor(candidate, primes)) return;
            if (primes.size() < primes_in_filter) return primes.push_back(candidate);
            if (!next) next = self->spawn(prime_filter);
            self->send(next, candidate);
          },
          [=](number count, const actor& total) {
            count += self->state.primes.size();
            if (!self->state.next) return self->send(total, count);
            self->send(self->state.next, count, total);
          }};
}

void candidate_source(self_pointer self, number size, const actor& total) {
  const actor first = self->spawn(prime_filter);
  for (number candidate = 3; candidate < size; candidate += 2) self->send(first, candidate);
  self->send(first, number{0}, total);
}

void sieve(arena& host, number size) { host.system.spawn(candidate_source, size, host.sum_of(1)); }

// ---- quicksort

behavior sorter(stateful<partition> self, const actor& parent, number side) {
  const auto finish = [=](numbers values) {
    self->send(parent, side, std::move(values));
    self->quit();
  };
  return {[=](numbers& values) {
            if (values.size() <= max_sorted_alone) return finish(sorted(std::move(values)));
            self->state = split(values);
            for (const number part : {number{0}, number{2}})
              self->send(self->spawn(sorter, actor(self), part), std::move(self->state[part]));
          },
          [=, missing = 2](number part, numbers& values) mutable {
            self->state[part] = std::move(values);
            if (--missing == 0) finish(joined(self->state));
          }};
}

behavior sort_client(self_pointer self, number size, const actor& total) {
  self->send(self->spawn(sorter, actor(self), number{0}), unsorted(size));
  return {[=](number /*side*/, const numbers& values) { self->send(total, checksum(values)); }};
}

void quicksort(arena& host, number size) { host.system.spawn(sort_client, size, host.sum_of(1)); }

// ---- filter bank

behavior mixer(self_pointer self, number size, const actor& total) {
  return {[=, channels = channel_mixer(size)](number step, number value) mutable {
    if (channels.add(step, value)) self->send(total, channels.checksum());
  }};
}

behavior filter_stage(self_pointer self, number channel, number position, const actor& next) {
  return {[=, filter = signal_filter(channel, position)](number step, number value) mutable {
    self->send(next, step, filter.apply(step, value));
  }};
}

void signal_source(self_pointer self, number size, const actor& total) {
  actors channels(channel_count, self->spawn(mixer, size, total));
  for (number channel = 0; channel < channel_count; ++channel) {
    for (number position = stages_in_channel; position-- > 0;)
      channels[channel] = self->spawn(filter_stage, channel, position, channels[channel]);
  }
  for (number step = 0; step < size; ++step) {
    for (const actor& channel : channels) self->send(channel, step, scatter(step));
  }
}

void filter_bank(arena& host, number size) {
  host.system.spawn(signal_source, size, host.sum_of(1));
}

// ---- Skynet

behavior subtree(self_pointer self, number first, number size, const actor& parent) {
  if (size == 1) {
    self->send(parent, first);
    return {};
  }
  const number leaves = size / skynet_width;
  for (number index = 0; index < skynet_width; ++index)
    self->spawn(subtree, first + index * leaves, leaves, actor(self));
  return {[=, missing = skynet_width, sum = number{0}](number part) mutable {
    sum += part;
    if (--missing > 0) return;
    self->send(parent, sum);
    self->quit();
  }};
}

void skynet(arena& host, number size) {
  host.system.spawn(subtree, number{0}, size, host.sum_of(1));
}

[[noreturn]] void run(const std::string& policy, std::size_t threads) {
  const std::map<std::string, void (*)(arena&, number)> programs{{"ping_pong", ping_pong},
                                                                 {"ring", ring},
                                                                 {"counting", counting},
                                                                 {"fork_join", fork_join},
                                                                 {"throughput", throughput},
                                                                 {"chameneos", chameneos},
                                                                 {"big", big},
                                                                 {"dictionary", dictionary},
                                                                 {"philosophers", philosophers},
                                                                 {"banking", banking},
                                                                 {"bounded_buffer", bounded_buffer},
                                                                 {"logistic_map", logistic_map},
                                                                 {"trapezoid", trapezoid},
                                                                 {"queens", queens},
                                                                 {"sieve", sieve},
                                                                 {"quicksort", quicksort},
                                                                 {"filter_bank", filter_bank},
                                                                 {"skynet", skynet},
                                                                 {"pairs", pairs}};
  caf::actor_system_config config;
  config.set("scheduler.policy", caf::atom_from_string(policy));
  config.set("scheduler.max-threads", threads);
  caf::actor_system system(config);
  system.await_actors_before_shutdown(false);
  serve_runs([&](const std::string& name, number size) {
    arena host{system};
    programs.at(name)(host, size);
    return host.total.get();
  });
}

}  // namespace
}  // namespace troupe::bench::savina

int main(int argc, char** argv) try {
  if (argc != 3) throw std::invalid_argument("arguments: stealing|sharing THREADS");
  troupe::bench::savina::run(argv[1], std::stoul(argv[2]));
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
