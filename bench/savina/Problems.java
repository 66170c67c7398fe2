import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.function.IntConsumer;

/** The inputs and the arithmetic of the programs. problems.hpp has the same, with comments. */
class Problems {
  static final int RING_LENGTH = 100, CREATURES = 100, PEERS = 120, READERS = 20, SEATS = 20, ACCOUNTS = 1000;
  static final int OPENING_BALANCE = 1_000_000, STRIPS = 100, SOLVERS = 20, DISTRIBUTED_ROWS = 4;
  static final int PRIMES_IN_FILTER = 1000, MAX_SORTED_ALONE = 2048, SKYNET_WIDTH = 10;
  static final int PAIRS = 8, RECEIVERS = 60, SUPPLIERS = 40, CONSUMERS = 20, BUFFER_CAPACITY = 50, SERIES = 10;
  static final int CHANNELS = 8, STAGES_IN_CHANNEL = 3, TAPS = 16, FIRST_TERM = 1 << 22;

  static int scatter(long index) {
    long product = (index + 1) * 0x9e3779b97f4a7c15L;
    return (int) ((product ^ (product >>> 32)) * 0x9e3779b97f4a7c15L >>> 33);
  }

  static long complement(long first, long second) { return (6 - first - second) % 3; }

  static int pingedPeer(int sender, long step) { return scatter(step * PEERS + sender) % PEERS; }

  static final class WordTable {
    private final Map<Integer, Integer> entries = new HashMap<>();

    long access(int reader, int step) {
      int key = scatter(step) % 500 * READERS + reader;
      if (step % 10 == 0) entries.put(key, step + reader);
      return entries.getOrDefault(key, 0);
    }
  }

  static final class DiningTable {
    private final boolean[] isHungry = new boolean[SEATS], isEating = new boolean[SEATS];

    void request(int seat, IntConsumer serve) {
      isHungry[seat] = true;
      offer(seat, serve);
    }

    void release(int seat, IntConsumer serve) {
      isEating[seat] = false;
      offer((seat + SEATS - 1) % SEATS, serve);
      offer((seat + 1) % SEATS, serve);
    }

    private void offer(int seat, IntConsumer serve) {
      if (!isHungry[seat] || isEating[(seat + SEATS - 1) % SEATS] || isEating[(seat + 1) % SEATS]) return;
      isHungry[seat] = false;
      isEating[seat] = true;
      serve.accept(seat);
    }
  }

  record Payment(int source, int target, long amount) {
    static Payment of(long index) {
      int source = scatter(2 * index) % (ACCOUNTS * 8 / 10);
      return new Payment(source, source + 1 + scatter(2 * index + 1) % (ACCOUNTS - source - 1), 1 + index % 100);
    }
  }

  /** It holds the messages themselves as its items, so that nothing is boxed. */
  abstract static class ItemBuffer<Item> {
    private record Blocked<Item>(int supplier, Item item) {}

    private final ArrayDeque<Integer> idle = new ArrayDeque<>();
    private final ArrayDeque<Item> items = new ArrayDeque<>();
    private final ArrayDeque<Blocked<Item>> blocked = new ArrayDeque<>();

    ItemBuffer() {
      for (int consumer = 0; consumer < CONSUMERS; ++consumer) idle.add(consumer);
    }

    abstract void resume(int supplier);

    abstract void deliver(int consumer, Item item);

    void put(int supplier, Item item) {
      if (!idle.isEmpty()) {
        deliver(idle.remove(), item);
      } else if (items.size() < BUFFER_CAPACITY) {
        items.add(item);
      } else {
        blocked.add(new Blocked<>(supplier, item));
        return;
      }
      resume(supplier);
    }

    void take(int consumer) {
      if (items.isEmpty()) {
        idle.add(consumer);
        return;
      }
      deliver(consumer, items.remove());
      if (blocked.isEmpty()) return;
      var first = blocked.remove();
      items.add(first.item);
      resume(first.supplier);
    }
  }

  static long nextTerm(int series, long term) { return (3700 + 30 * series) * term * ((1L << 24) - term) >>> 34; }

  static double height(double x) { return Math.sqrt(1 + x * x * x) / (1 + x); }

  static long stripArea(long strip, int trapezoids) {
    double width = 1.0 / trapezoids;
    double sum = (height(strip) + height(strip + trapezoids * width)) / 2;
    for (int index = 1; index < trapezoids; ++index) sum += height(strip + index * width);
    return (long) (sum * width * 1e6);
  }

  static long solutions(long freeColumns, long rising, long falling) {
    long count = freeColumns == 0 ? 1 : 0;
    for (long safe = freeColumns & ~(rising | falling); safe != 0; safe &= safe - 1) {
      long queen = Long.lowestOneBit(safe);
      count += solutions(freeColumns ^ queen, (rising | queen) << 1, (falling | queen) >> 1);
    }
    return count;
  }

  static boolean hasFactor(int candidate, int[] primes, int count) {
    for (int index = 0; index < count; ++index) {
      if (candidate % primes[index] == 0) return true;
    }
    return false;
  }

  static long[] unsorted(int size) {
    var values = new long[size];
    Arrays.setAll(values, Problems::scatter);
    return values;
  }

  static long[][] split(long[] values) {
    long pivot = values[values.length / 2];
    var parts = new long[3][1];
    var sizes = new int[3];
    for (long value : values) {
      int part = Long.signum(value - pivot) + 1;
      if (sizes[part] == parts[part].length) parts[part] = Arrays.copyOf(parts[part], 2 * sizes[part]);
      parts[part][sizes[part]++] = value;
    }
    Arrays.setAll(parts, part -> Arrays.copyOf(parts[part], sizes[part]));
    return parts;
  }

  static long[] joined(long[][] parts) {
    long[] values = Arrays.copyOf(parts[0], parts[0].length + parts[1].length + parts[2].length);
    System.arraycopy(parts[1], 0, values, parts[0].length, parts[1].length);
    System.arraycopy(parts[2], 0, values, values.length - parts[2].length, parts[2].length);
    return values;
  }

  static final class SignalFilter {
    private final int channel;
    private final boolean isSampler;
    private final long[] weights = new long[TAPS], history = new long[TAPS];

    SignalFilter(int channel, int position) {
      this.channel = channel;
      isSampler = position == 1;
      Arrays.setAll(weights, tap -> scatter((channel * STAGES_IN_CHANNEL + position) * TAPS + tap) % 256);
    }

    long apply(int step, long value) {
      if (isSampler) return step % CHANNELS == channel ? value : 0;
      history[step & (TAPS - 1)] = value;
      long sum = 0;
      for (int tap = 0; tap < TAPS; ++tap) sum += weights[tap] * history[(step - tap) & (TAPS - 1)];
      return sum;
    }
  }

  static final class ChannelMixer {
    private final long[] sums, counts;
    long checksum;

    ChannelMixer(int steps) {
      sums = new long[steps];
      counts = new long[steps];
    }

    boolean add(int step, long value) {
      sums[step] += value;
      if (++counts[step] < CHANNELS) return false;
      checksum = checksum * 31 + sums[step];
      return step + 1 == sums.length;
    }
  }

  static long checksum(long[] values) {
    long sum = 0;
    for (long value : values) sum = sum * 31 + value;
    return sum;
  }
}
