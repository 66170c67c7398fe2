#pragma once

// Savina's micro-benchmarks, Skynet and the pairs, with keys. README.md describes them.

#include "bench/savina/troupe_arena.hpp"

namespace troupe::bench::savina::keys {

// ---- ping-pong

struct pinger;

struct ponger {
  struct ping {
    number step;
    actor_ref<pinger> sender;
  };
  void operator()(const ping& message) const;
};

struct pinger {
  struct start {
    number size = 0;
    actor_ref<ponger> partner;
    actor_ref<adder> total;
  };
  using requests = one_of<start, number>;

  start run;
  actor_ref<pinger> self;
  number sum = 0;

  void operator()(const start& message, call_context& context) {
    run = message;
    self = this_actor<pinger>(context);
    run.partner.send(ponger::ping{0, self});
  }
  void operator()(number step) {
    sum += step;
    if (step + 1 < run.size) {
      run.partner.send(ponger::ping{step + 1, self});
    } else {
      run.total.send(sum);
    }
  }
};

inline void ponger::operator()(const ping& message) const { message.sender.send(message.step); }

inline void ping_pong(arena& host, number size) {
  host.spawn<pinger>("pingers").send(
      pinger::start{size, host.spawn<ponger>("pongers"), host.sum_of(1)});
}

inline void pairs(arena& host, number size) {
  const actor_ref<adder> total = host.sum_of(pair_count);
  for (number index = 0; index < pair_count; ++index)
    host.spawn<pinger>("pingers").send(pinger::start{size, host.spawn<ponger>("pongers"), total});
}

// ---- thread ring

struct ring_member {
  struct start {
    number index = 0;
    actor_ref<ring_member> next;
    actor_ref<adder> total;
  };
  struct token {
    number hops_left;
    number sum;
  };
  using requests = one_of<start, token>;

  start run;

  void operator()(const start& message) { run = message; }
  void operator()(const token& message) const {
    if (message.hops_left > 0) {
      run.next.send(token{message.hops_left - 1, message.sum + run.index});
    } else {
      run.total.send(message.sum);
    }
  }
};

inline void ring(arena& host, number size) {
  const actor_ref<adder> total = host.sum_of(1);
  const auto members = host.spawn<ring_member>("ring", ring_length);
  for (number index = 0; index < ring_length; ++index)
    members[index].send(ring_member::start{index, members[(index + 1) % ring_length], total});
  members[0].send(ring_member::token{size, 0});
}

// ---- counting

struct producer {
  struct start {
    number size;
    actor_ref<adder> total;
  };

  // The burst is larger than the bound of a mailbox.
  task<success> operator()(const start& run) const {
    for (number step = 0; step < run.size; ++step) {
      const result<success> sent = co_await run.total.send_when_ready(step);
      if (!sent) co_return sent.error();
    }
    co_return success{};
  }
};

inline void counting(arena& host, number size) {
  host.spawn<producer>("producers").send(producer::start{size, host.sum_of(size)});
}

// ---- fork-join

struct forked {
  struct start {
    number index;
    actor_ref<adder> total;
  };

  void operator()(const start& run, call_context& context) const {
    run.total.send(scatter(run.index));
    this_key(context).erase();
  }
};

struct forker {
  struct start {
    number size;
    keyed_service<forked> children;
    actor_ref<adder> total;
  };

  void operator()(const start& run) const {
    for (number index = 0; index < run.size; ++index)
      run.children.spawn().send(forked::start{index, run.total});
  }
};

inline void fork_join(arena& host, number size) {
  host.spawn<forker>("forkers").send(
      forker::start{size, host.service_of<forked>("forked"), host.sum_of(size)});
}

// ---- fork-join throughput

struct receiver {
  struct start {
    number missing = 0;
    actor_ref<adder> total;
  };
  using requests = one_of<start, number>;

  start run;
  number sum = 0;

  void operator()(const start& message) { run = message; }
  void operator()(number index) {
    sum += scatter(index);
    if (--run.missing == 0) run.total.send(sum);
  }
};

struct distributor {
  struct start {
    number size;
    std::vector<actor_ref<receiver>> receivers;
    actor_ref<adder> total;
  };

  void operator()(const start& run) const {
    for (const actor_ref<receiver>& target : run.receivers)
      target.send(receiver::start{run.size, run.total});
    for (number index = 0; index < run.size * receiver_count; ++index)
      run.receivers[index % receiver_count].send(index);
  }
};

inline void throughput(arena& host, number size) {
  host.spawn<distributor>("distributors")
      .send(distributor::start{size, host.spawn<receiver>("receivers", receiver_count),
                               host.sum_of(receiver_count)});
}

// ---- chameneos

struct creature;

struct visitor {
  number colour = 0;
  actor_ref<creature> handle;
};

struct mall {
  using requests = one_of<number, visitor>;

  number meetings_left = 0;
  std::optional<visitor> waiting;

  void operator()(number meetings) { meetings_left = meetings; }
  void operator()(const visitor& guest);
};

struct creature {
  struct start {
    number colour = 0;
    actor_ref<mall> venue;
    actor_ref<adder> total;
  };
  struct closed {};
  using requests = one_of<start, visitor, number, closed>;

  start run;
  visitor self;
  number meetings = 0;

  void operator()(const start& message, call_context& context) {
    run = message;
    self = {run.colour, this_actor<creature>(context)};
    run.venue.send(self);
  }
  void operator()(const visitor& partner) {
    const number colour = complement(self.colour, partner.colour);
    partner.handle.send(colour);
    (*this)(colour);
  }
  void operator()(number colour) {
    self.colour = colour;
    ++meetings;
    run.venue.send(self);
  }
  void operator()(closed /*message*/) const { run.total.send(meetings); }
};

inline void mall::operator()(const visitor& guest) {
  if (meetings_left == 0) {
    guest.handle.send(creature::closed{});
  } else if (waiting) {
    --meetings_left;
    waiting->handle.send(guest);
    waiting.reset();
  } else {
    waiting = guest;
  }
}

inline void chameneos(arena& host, number size) {
  const actor_ref<adder> total = host.sum_of(creature_count);
  const auto venue = host.spawn<mall>("malls");
  venue.send(size);
  for (number index = 0; index < creature_count; ++index)
    host.spawn<creature>("creatures").send(creature::start{index % 3, venue, total});
}

// ---- big

struct peer {
  struct start {
    number index = 0;
    number size = 0;
    std::vector<actor_ref<peer>> peers;
    actor_ref<adder> total;
  };
  struct ping {
    number sender;
  };
  struct pong {
    number sender;
  };
  using requests = one_of<start, ping, pong>;

  start run;
  number step = 0;
  number sum = 0;

  void operator()(const start& message) { run = message; }
  void operator()(ping message) const { run.peers.at(message.sender).send(pong{run.index}); }
  void operator()(pong message) {
    sum += message.sender;
    if (step < run.size) {
      run.peers.at(pinged_peer(run.index, step++)).send(ping{run.index});
    } else {
      run.total.send(sum);
    }
  }
};

inline void big(arena& host, number size) {
  const actor_ref<adder> total = host.sum_of(peer_count);
  const auto peers = host.spawn<peer>("peers", peer_count);
  for (number index = 0; index < peer_count; ++index)
    peers[index].send(peer::start{.index = index, .size = size, .peers = peers, .total = total});
  for (const actor_ref<peer>& actor : peers) actor.send(peer::pong{0});
}

// ---- Skynet

struct subtree {
  struct start {
    number first;
    number leaves;
    actor_ref<subtree> parent;
  };
  using requests = one_of<start, number, actor_ref<adder>>;

  actor_ref<subtree> parent;
  std::optional<actor_ref<adder>> total;  // of the root
  number missing = skynet_width;
  number sum = 0;

  void operator()(const actor_ref<adder>& target) { total = target; }
  void operator()(const start& run, call_context& context) {
    parent = run.parent;
    if (run.leaves == 1) return finish(run.first, context);
    const auto self = this_actor<subtree>(context);
    const auto children = this_service<subtree>(context);
    const number leaves = run.leaves / skynet_width;
    for (number index = 0; index < skynet_width; ++index)
      children.spawn(context).send(start{run.first + index * leaves, leaves, self});
  }
  void operator()(number part, call_context& context) {
    sum += part;
    if (--missing == 0) finish(sum, context);
  }
  void finish(number value, const call_context& context) const {
    if (total) {
      total->send(value);
    } else {
      parent.send(value);
    }
    this_key(context).erase();
  }
};

inline void skynet(arena& host, number size) {
  const keyed_options raised{.max_keys = 2'000'000, .max_messages = 2'000'000};
  const actor_ref<subtree> root = size <= 100'000
                                      ? host.service_of<subtree>("skynet").spawn()
                                      : host.service_of<subtree>("large_skynet", raised).spawn();
  root.send(host.sum_of(1));
  root.send(subtree::start{0, size, {}});
}

}  // namespace troupe::bench::savina::keys
