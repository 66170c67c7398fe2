import com.typesafe.config.ConfigFactory;
import java.util.Arrays;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** The programs of README.md with the typed actors of Apache Pekko. serve.hpp describes its input and output. */
public final class Savina extends Problems {
  sealed interface Message {}
  record Value(long value) implements Message {}
  record Request(long value, ActorRef<Message> replyTo) implements Message {}
  record Neighbours(List<ActorRef<Message>> actors) implements Message {}
  record Token(int hopsLeft, long sum) implements Message {}
  record Access(int reader, int step, ActorRef<Message> replyTo) implements Message {}
  record Hungry(int seat) implements Message {}
  record Sated(int seat) implements Message {}
  record Transfer(long amount, ActorRef<Message> target) implements Message {}
  record Board(long freeColumns, long rising, long falling, int rows) implements Message {}
  record Sorted(int side, long[] values) implements Message {}
  record Supplied(int supplier, long item) implements Message {}
  record Consumed(int consumer, long digest) implements Message {}
  record Compute(int series, long term, ActorRef<Message> replyTo) implements Message {}
  record Report(int series, long term) implements Message {}
  record Sample(int step, long value) implements Message {}
  enum Signal implements Message { EAT, RECEIPT, CLOSE, RESUME, ADVANCE }

  /** The state of most actors. */
  static final class Tally {
    int count;
    long sum;
  }

  static List<ActorRef<Message>> spawn(ActorContext<?> context, int count, IntFunction<Behavior<Message>> make) {
    return IntStream.range(0, count).mapToObj(index -> context.spawnAnonymous(make.apply(index))).toList();
  }

  static Behavior<Message> tell(ActorRef<Message> target, Message message) {
    target.tell(message);
    return Behaviors.same();
  }

  static Behavior<Message> finish(ActorRef<Message> target, Message message) {
    target.tell(message);
    return Behaviors.stopped();
  }

  static Behavior<Message> adder(int parts, CompletableFuture<Long> total) {
    var tally = new Tally();
    return Behaviors.receiveMessage(message -> {
      tally.sum += ((Value) message).value;
      if (++tally.count == parts) total.complete(tally.sum);
      return Behaviors.same();
    });
  }

  static Behavior<Message> pingPong(ActorContext<Message> context, int size, ActorRef<Message> total) {
    var partner = context.spawnAnonymous(Behaviors.<Request>receiveMessage(ping -> {
      ping.replyTo.tell(new Value(ping.value));
      return Behaviors.same();
    }));
    partner.tell(new Request(0, context.getSelf()));
    var tally = new Tally();
    return Behaviors.receiveMessage(message -> {
      tally.sum += ((Value) message).value;
      if (++tally.count == size) return tell(total, new Value(tally.sum));
      partner.tell(new Request(tally.count, context.getSelf()));
      return Behaviors.same();
    });
  }

  static Behavior<Message> pairs(ActorContext<Message> context, int size, ActorRef<Message> total) {
    spawn(context, PAIRS, index -> Behaviors.setup(pinger -> pingPong(pinger, size, total)));
    return Behaviors.empty();
  }

  static Behavior<Message> ringMember(int index, ActorRef<Message> next, ActorRef<Message> total) {
    return Behaviors.receiveMessage(message -> switch (message) {
      case Token(int hopsLeft, long sum) ->
          hopsLeft == 0 ? tell(total, new Value(sum)) : tell(next, new Token(hopsLeft - 1, sum + index));
      case Neighbours(var members) -> ringMember(index, members.get((index + 1) % RING_LENGTH), total);
      default -> Behaviors.unhandled();
    });
  }

  static Behavior<Message> ring(ActorContext<Message> context, int size, ActorRef<Message> total) {
    var members = spawn(context, RING_LENGTH, index -> ringMember(index, null, total));
    for (var member : members) member.tell(new Neighbours(members));
    members.get(0).tell(new Token(size, 0));
    return Behaviors.empty();
  }

  static Behavior<Message> counting(int size, ActorRef<Message> total) {
    for (int step = 0; step < size; ++step) total.tell(new Value(step));
    return Behaviors.empty();
  }

  static Behavior<Message> forkJoin(ActorContext<Message> context, int size, ActorRef<Message> total) {
    Behavior<Message> forked = Behaviors.receiveMessage(message -> finish(total, new Value(scatter(((Value) message).value))));
    for (int index = 0; index < size; ++index) context.spawnAnonymous(forked).tell(new Value(index));
    return Behaviors.empty();
  }

  static Behavior<Message> receiver(int size, ActorRef<Message> total) {
    var tally = new Tally();
    return Behaviors.receiveMessage(message -> {
      tally.sum += scatter(((Value) message).value);
      return ++tally.count == size ? tell(total, new Value(tally.sum)) : Behaviors.same();
    });
  }

  static Behavior<Message> throughput(ActorContext<Message> context, int size, ActorRef<Message> total) {
    var receivers = spawn(context, RECEIVERS, index -> receiver(size, total));
    for (int index = 0; index < size * RECEIVERS; ++index) receivers.get(index % RECEIVERS).tell(new Value(index));
    return Behaviors.empty();
  }

  static Behavior<Message> creature(int firstColour, ActorRef<Message> mall, ActorRef<Message> total) {
    return Behaviors.setup(context -> {
      var state = new Object() { long colour = firstColour, meetings; };
      mall.tell(new Request(firstColour, context.getSelf()));
      return Behaviors.receiveMessage(message -> {
        if (message == Signal.CLOSE) return tell(total, new Value(state.meetings));
        if (message instanceof Request(long colour, var partner)) {
          state.colour = complement(state.colour, colour);
          partner.tell(new Value(state.colour));
        } else {
          state.colour = ((Value) message).value;
        }
        ++state.meetings;
        return tell(mall, new Request(state.colour, context.getSelf()));
      });
    });
  }

  static Behavior<Message> chameneos(ActorContext<Message> context, int size, ActorRef<Message> total) {
    spawn(context, CREATURES, index -> creature(index % 3, context.getSelf(), total));
    var state = new Object() { int meetings; ActorRef<Message> waiting; };
    return Behaviors.receiveMessage(message -> {
      var guest = ((Request) message).replyTo;
      if (state.meetings == size) return tell(guest, Signal.CLOSE);
      if (state.waiting == null) {
        state.waiting = guest;
      } else {
        ++state.meetings;
        state.waiting.tell(message);
        state.waiting = null;
      }
      return Behaviors.same();
    });
  }

  static Behavior<Message> peer(int index, int size, List<ActorRef<Message>> peers, ActorRef<Message> total) {
    var tally = new Tally();
    return Behaviors.receive((context, message) -> {
      if (message instanceof Request ping) return tell(ping.replyTo, new Value(index));
      if (message instanceof Neighbours(var actors)) return peer(index, size, actors, total);
      tally.sum += ((Value) message).value;
      if (tally.count == size) return tell(total, new Value(tally.sum));
      return tell(peers.get(pingedPeer(index, tally.count++)), new Request(index, context.getSelf()));
    });
  }

  static Behavior<Message> big(ActorContext<Message> context, int size, ActorRef<Message> total) {
    var peers = spawn(context, PEERS, index -> peer(index, size, List.of(), total));
    for (var target : peers) target.tell(new Neighbours(peers));
    for (var target : peers) target.tell(new Value(0));
    return Behaviors.empty();
  }

  static Behavior<Message> reader(int index, int size, ActorRef<Message> words, ActorRef<Message> total) {
    return Behaviors.setup(context -> {
      words.tell(new Access(index, 0, context.getSelf()));
      var tally = new Tally();
      return Behaviors.receiveMessage(message -> {
        tally.sum += ((Value) message).value;
        if (++tally.count == size) return tell(total, new Value(tally.sum));
        return tell(words, new Access(index, tally.count, context.getSelf()));
      });
    });
  }

  static Behavior<Message> dictionary(ActorContext<Message> context, int size, ActorRef<Message> total) {
    spawn(context, READERS, index -> reader(index, size, context.getSelf(), total));
    var table = new WordTable();
    return Behaviors.receiveMessage(message -> {
      var access = (Access) message;
      return tell(access.replyTo, new Value(table.access(access.reader, access.step)));
    });
  }

  static Behavior<Message> philosopher(int seat, int size, ActorRef<Message> waiter, ActorRef<Message> total) {
    waiter.tell(new Hungry(seat));
    var meals = new Tally();
    return Behaviors.receiveMessage(eat -> {
      waiter.tell(new Sated(seat));
      return ++meals.count == size ? tell(total, new Value(meals.count)) : tell(waiter, new Hungry(seat));
    });
  }

  static Behavior<Message> philosophers(ActorContext<Message> context, int size, ActorRef<Message> total) {
    var guests = spawn(context, SEATS, seat -> philosopher(seat, size, context.getSelf(), total));
    var table = new DiningTable();
    return Behaviors.receiveMessage(message -> {
      if (message instanceof Hungry guest) table.request(guest.seat, seat -> guests.get(seat).tell(Signal.EAT));
      if (message instanceof Sated guest) table.release(guest.seat, seat -> guests.get(seat).tell(Signal.EAT));
      return Behaviors.same();
    });
  }

  static Behavior<Message> account(int index, ActorRef<Message> teller, ActorRef<Message> total) {
    return Behaviors.withStash(Integer.MAX_VALUE, stash -> new Object() {
      long balance = OPENING_BALANCE;

      Behavior<Message> idle() {
        return Behaviors.receive((context, message) -> {
          if (message instanceof Transfer(long amount, var target)) {
            target.tell(new Request(amount, context.getSelf()));
            return waiting(amount);
          }
          if (!(message instanceof Request deposit)) return finish(total, new Value(balance * index));
          balance += deposit.value;
          return tell(deposit.replyTo, Signal.RECEIPT);
        });
      }

      Behavior<Message> waiting(long amount) {
        return Behaviors.receiveMessage(message -> {
          if (message != Signal.RECEIPT) {
            stash.stash(message);
            return Behaviors.same();
          }
          balance -= amount;
          teller.tell(message);
          return stash.unstashAll(idle());
        });
      }
    }.idle());
  }

  static Behavior<Message> banking(ActorContext<Message> context, int size, ActorRef<Message> total) {
    var accounts = spawn(context, ACCOUNTS, index -> account(index, context.getSelf(), total));
    for (int index = 0; index < size; ++index) {
      var order = Payment.of(index);
      accounts.get(order.source()).tell(new Transfer(order.amount(), accounts.get(order.target())));
    }
    var receipts = new Tally();
    return Behaviors.receiveMessage(receipt -> {
      if (++receipts.count == size) accounts.forEach(account -> account.tell(Signal.CLOSE));
      return Behaviors.same();
    });
  }

  static Behavior<Message> supplier(int index, int size, ActorRef<Message> manager) {
    manager.tell(new Supplied(index, index));
    var steps = new Tally();
    return Behaviors.receiveMessage(resume ->
        ++steps.count < size ? tell(manager, new Supplied(index, steps.count * SUPPLIERS + index)) : Behaviors.same());
  }

  static Behavior<Message> consumer(int index, ActorRef<Message> manager) {
    return Behaviors.receiveMessage(message -> tell(manager, new Consumed(index, scatter(((Supplied) message).item))));
  }

  static Behavior<Message> boundedBuffer(ActorContext<Message> context, int size, ActorRef<Message> total) {
    var consumers = spawn(context, CONSUMERS, index -> consumer(index, context.getSelf()));
    var suppliers = spawn(context, SUPPLIERS, index -> supplier(index, size, context.getSelf()));
    var buffer = new ItemBuffer<Supplied>() {
      @Override void resume(int supplier) { suppliers.get(supplier).tell(Signal.RESUME); }

      @Override void deliver(int consumer, Supplied item) { consumers.get(consumer).tell(item); }
    };
    var tally = new Tally();
    return Behaviors.receiveMessage(message -> {
      if (message instanceof Supplied item) {
        buffer.put(item.supplier, item);
        return Behaviors.same();
      }
      var receipt = (Consumed) message;
      buffer.take(receipt.consumer);
      tally.sum += receipt.digest;
      return ++tally.count == size * SUPPLIERS ? tell(total, new Value(tally.sum)) : Behaviors.same();
    });
  }

  /** Its master waits for each report, so no message can arrive before the response, and it needs no stash. */
  static Behavior<Message> seriesWorker(int index, ActorRef<Message> master) {
    return Behaviors.setup(context -> {
      var computer = context.spawnAnonymous(Behaviors.<Compute>receiveMessage(request -> {
        request.replyTo.tell(new Value(nextTerm(request.series, request.term)));
        return Behaviors.same();
      }));
      var state = new Object() { long term = FIRST_TERM; };
      return Behaviors.receiveMessage(message -> {
        if (message == Signal.ADVANCE) {
          computer.tell(new Compute(index, state.term, context.getSelf()));
          return Behaviors.same();
        }
        state.term = ((Value) message).value;
        return tell(master, new Report(index, state.term));
      });
    });
  }

  static Behavior<Message> logisticMap(ActorContext<Message> context, int size, ActorRef<Message> total) {
    var workers = spawn(context, SERIES, index -> seriesWorker(index, context.getSelf()));
    for (var worker : workers) worker.tell(Signal.ADVANCE);
    long[] steps = new long[SERIES], sums = new long[SERIES];
    return Behaviors.receiveMessage(message -> {
      var report = (Report) message;
      sums[report.series] += report.term;
      if (++steps[report.series] == size) return tell(total, new Value(sums[report.series]));
      return tell(workers.get(report.series), Signal.ADVANCE);
    });
  }

  static Behavior<Message> trapezoid(ActorContext<Message> context, int size, ActorRef<Message> total) {
    spawn(context, STRIPS, strip -> Behaviors.setup(child -> finish(total, new Value(stripArea(strip, size)))));
    return Behaviors.empty();
  }

  static Behavior<Message> solver(ActorRef<Message> dealer) {
    return Behaviors.receiveMessage(message -> {
      if (!(message instanceof Board(long free, long rising, long falling, int rows))) return Behaviors.unhandled();
      if (rows == DISTRIBUTED_ROWS) return tell(dealer, new Value(solutions(free, rising, falling)));
      for (long safe = free & ~(rising | falling); safe != 0; safe &= safe - 1) {
        long queen = Long.lowestOneBit(safe);
        dealer.tell(new Board(free ^ queen, (rising | queen) << 1, (falling | queen) >> 1, rows + 1));
      }
      return tell(dealer, new Value(0));
    });
  }

  static Behavior<Message> queens(ActorContext<Message> context, int size, ActorRef<Message> total) {
    var solvers = spawn(context, SOLVERS, index -> solver(context.getSelf()));
    context.getSelf().tell(new Board((1L << size) - 1, 0, 0, 0));
    var state = new Object() { int dealt, solved; long sum; };
    return Behaviors.receiveMessage(message -> {
      if (message instanceof Board) return tell(solvers.get(state.dealt++ % SOLVERS), message);
      state.sum += ((Value) message).value;
      return ++state.solved == state.dealt ? tell(total, new Value(state.sum)) : Behaviors.same();
    });
  }

  static Behavior<Message> primeFilter() {
    var primes = new int[PRIMES_IN_FILTER];
    var state = new Object() { int count; ActorRef<Message> next; };
    return Behaviors.receive((context, message) -> {
      if (message instanceof Request(long earlier, var total)) {
        long count = earlier + state.count;
        return state.next == null ? tell(total, new Value(count)) : tell(state.next, new Request(count, total));
      }
      int candidate = (int) ((Value) message).value;
      if (hasFactor(candidate, primes, state.count)) return Behaviors.same();
      if (state.count < PRIMES_IN_FILTER) {
        primes[state.count++] = candidate;
        return Behaviors.same();
      }
      if (state.next == null) state.next = context.spawnAnonymous(primeFilter());
      return tell(state.next, message);
    });
  }

  static Behavior<Message> sieve(ActorContext<Message> context, int size, ActorRef<Message> total) {
    var first = context.spawnAnonymous(primeFilter());
    for (int candidate = 3; candidate < size; candidate += 2) first.tell(new Value(candidate));
    first.tell(new Request(0, total));
    return Behaviors.empty();
  }

  static Behavior<Message> sorter(long[] values, int side, ActorRef<Message> parent) {
    return Behaviors.setup(context -> {
      if (values.length <= MAX_SORTED_ALONE) {
        Arrays.sort(values);
        return finish(parent, new Sorted(side, values));
      }
      long[][] parts = split(values);
      context.spawnAnonymous(sorter(parts[0], 0, context.getSelf()));
      context.spawnAnonymous(sorter(parts[2], 2, context.getSelf()));
      var tally = new Tally();
      return Behaviors.receiveMessage(message -> {
        var part = (Sorted) message;
        parts[part.side] = part.values;
        return ++tally.count == 2 ? finish(parent, new Sorted(side, joined(parts))) : Behaviors.same();
      });
    });
  }

  static Behavior<Message> quicksort(ActorContext<Message> context, int size, ActorRef<Message> total) {
    context.spawnAnonymous(sorter(unsorted(size), 0, context.getSelf()));
    return Behaviors.receiveMessage(message -> tell(total, new Value(checksum(((Sorted) message).values))));
  }

  static Behavior<Message> mixer(int size, ActorRef<Message> total) {
    var channels = new ChannelMixer(size);
    return Behaviors.receiveMessage(message -> {
      var input = (Sample) message;
      return channels.add(input.step, input.value) ? tell(total, new Value(channels.checksum)) : Behaviors.same();
    });
  }

  static Behavior<Message> filterStage(int channel, int position, ActorRef<Message> next) {
    var filter = new SignalFilter(channel, position);
    return Behaviors.receiveMessage(message -> {
      var input = (Sample) message;
      return tell(next, new Sample(input.step, filter.apply(input.step, input.value)));
    });
  }

  static Behavior<Message> filterBank(ActorContext<Message> context, int size, ActorRef<Message> total) {
    var sink = context.spawnAnonymous(mixer(size, total));
    var channels = spawn(context, CHANNELS, channel -> {
      var next = sink;
      for (int position = STAGES_IN_CHANNEL - 1; position > 0; --position) {
        next = context.spawnAnonymous(filterStage(channel, position, next));
      }
      return filterStage(channel, 0, next);
    });
    for (int step = 0; step < size; ++step) {
      var sample = new Sample(step, scatter(step));
      for (var channel : channels) channel.tell(sample);
    }
    return Behaviors.empty();
  }

  static Behavior<Message> subtree(long first, int size, ActorRef<Message> parent) {
    return Behaviors.setup(context -> {
      if (size == 1) return finish(parent, new Value(first));
      int leaves = size / SKYNET_WIDTH;
      for (int index = 0; index < SKYNET_WIDTH; ++index) {
        context.spawnAnonymous(subtree(first + index * leaves, leaves, context.getSelf()));
      }
      var tally = new Tally();
      return Behaviors.receiveMessage(message -> {
        tally.sum += ((Value) message).value;
        return ++tally.count == SKYNET_WIDTH ? finish(parent, new Value(tally.sum)) : Behaviors.same();
      });
    });
  }

  record Run(String name, int size, CompletableFuture<Long> result) {
    ActorRef<Message> sumOf(ActorContext<Message> context, int parts) { return context.spawnAnonymous(adder(parts, result)); }

    Behavior<Message> start(ActorContext<Message> context) {
      return switch (name) {
        case "ping_pong" -> pingPong(context, size, sumOf(context, 1));
        case "ring" -> ring(context, size, sumOf(context, 1));
        case "counting" -> counting(size, sumOf(context, size));
        case "fork_join" -> forkJoin(context, size, sumOf(context, size));
        case "throughput" -> throughput(context, size, sumOf(context, RECEIVERS));
        case "chameneos" -> chameneos(context, size, sumOf(context, CREATURES));
        case "big" -> big(context, size, sumOf(context, PEERS));
        case "dictionary" -> dictionary(context, size, sumOf(context, READERS));
        case "philosophers" -> philosophers(context, size, sumOf(context, SEATS));
        case "banking" -> banking(context, size, sumOf(context, ACCOUNTS));
        case "bounded_buffer" -> boundedBuffer(context, size, sumOf(context, 1));
        case "logistic_map" -> logisticMap(context, size, sumOf(context, SERIES));
        case "trapezoid" -> trapezoid(context, size, sumOf(context, STRIPS));
        case "queens" -> queens(context, size, sumOf(context, 1));
        case "sieve" -> sieve(context, size, sumOf(context, 1));
        case "quicksort" -> quicksort(context, size, sumOf(context, 1));
        case "filter_bank" -> filterBank(context, size, sumOf(context, 1));
        case "skynet" -> {
          context.spawnAnonymous(subtree(0, size, sumOf(context, 1)));
          yield Behaviors.empty();
        }
        case "pairs" -> pairs(context, size, sumOf(context, PAIRS));
        default -> {
          Applications.start(context, name, size, result);
          yield Behaviors.empty();
        }
      };
    }
  }

  public static void main(String[] arguments) {
    var config = ConfigFactory.parseString("""
        pekko { loglevel = OFF, stdout-loglevel = OFF }
        pekko.actor.default-dispatcher.fork-join-executor { parallelism-min = %1$s, parallelism-max = %1$s }
        """.formatted(arguments[0]));
    var system = ActorSystem.create(Behaviors.<Run>receive((root, run) -> {
      root.spawnAnonymous(Behaviors.setup(run::start));
      return Behaviors.same();
    }), "savina", config);
    for (var input = new Scanner(System.in); input.hasNext();) {
      var run = new Run(input.next(), input.nextInt(), new CompletableFuture<>());
      long start = System.nanoTime();
      system.tell(run);
      long result = run.result.join();
      double seconds = (System.nanoTime() - start) / 1e9;
      System.out.println(Long.toUnsignedString(result) + " " + seconds);
    }
    Runtime.getRuntime().halt(0);
  }
}
