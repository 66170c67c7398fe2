import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The inputs and the data structures of the applications. application_problems.hpp has the same, with comments. */
class ApplicationProblems extends Problems {
  static final int VOCABULARY_SIZE = 512, WORDS_IN_LINE = 8, ROOMS = 10, MEMBERS_IN_ROOM = 8, CLIENTS = 16;
  static final int ITEMS_IN_ORDER = 4, PATHS = 64, MAX_CACHED_PAGES = 32;
  static final int SHARDS = 8, DOCUMENTS_IN_SHARD = 64, WORDS_IN_QUERY = 2, MAX_HITS = 10;
  static final int FEEDS = 2, DEVICES_IN_FEED = 50, SAMPLES_IN_READING = 8, READINGS_IN_WINDOW = 10;
  static final int SHOPPERS = 4, FILES = 4, COUNTERS = 8, PARTS_IN_DOWNLOAD = 4, VALUES_IN_PART = 32;

  private static final String[] VOCABULARY = new String[VOCABULARY_SIZE];

  static {
    Arrays.setAll(VOCABULARY, index -> {
      var word = new StringBuilder();
      for (int position = 0; position < 3 + index % 8; ++position) word.append((char) ('a' + scatter(index * 16 + position) % 26));
      return word.toString();
    });
  }

  static String wordOf(long seed) { return VOCABULARY[scatter(seed) % VOCABULARY_SIZE]; }

  static List<String> wordsOf(long seed, int count) {
    var words = new ArrayList<String>(count);
    for (int index = 0; index < count; ++index) words.add(wordOf(seed * count + index));
    return words;
  }

  static String lineOf(long seed) {
    var line = new StringBuilder(wordOf(seed * WORDS_IN_LINE));
    for (int index = 1; index < WORDS_IN_LINE; ++index) line.append(' ').append(wordOf(seed * WORDS_IN_LINE + index));
    return line.toString();
  }

  static long[] valuesOf(long seed, int count) {
    var values = new long[count];
    for (int index = 0; index < count; ++index) values[index] = scatter(seed * count + index);
    return values;
  }

  static long digest(String text) {
    int length = text.length();
    return (long) length << 24 | text.charAt(0) << 16 | text.charAt(length / 2) << 8 | text.charAt(length - 1);
  }

  static long digest(List<String> texts) {
    long sum = 0;
    for (var text : texts) sum = sum * 31 + digest(text);
    return sum;
  }

  static long weightedSum(Map<String, Long> weights) {
    long sum = 0;
    for (var entry : weights.entrySet()) sum += digest(entry.getKey()) * entry.getValue();
    return sum;
  }

  record Order(String customer, List<String> items) {
    static Order of(int client, int step) {
      return new Order("customer-" + client, wordsOf(step * CLIENTS + client, ITEMS_IN_ORDER));
    }
  }

  static long priceOf(List<String> items) {
    long price = 0;
    for (var item : items) price += digest(item) % 1000;
    return price;
  }

  static String receiptOf(String customer, long balance) { return customer + " has paid " + balance; }

  record PageRequest(String token, String path) {
    static PageRequest of(int client, int step) {
      return new PageRequest("Bearer session-token-" + client, "/articles/by-number/" + scatter(step * CLIENTS + client) % PATHS);
    }
  }

  static String userOf(String token) { return "user" + token.substring(token.lastIndexOf('-')); }

  static String articleOf(String path) { return lineOf(digest(path)); }

  static String pageOf(String user, String article) { return article + " - shown to " + user; }

  record Query(List<String> words) {
    static Query of(int client, int step) { return new Query(wordsOf(step * CLIENTS + client, WORDS_IN_QUERY)); }
  }

  static final long[] NO_HITS = {};

  static long[] concatenated(long[] first, long[] second) {
    if (second.length == 0) return first;
    long[] values = Arrays.copyOf(first, first.length + second.length);
    System.arraycopy(second, 0, values, first.length, second.length);
    return values;
  }

  static final class InvertedIndex {
    private final Map<String, long[]> postings = new HashMap<>();

    InvertedIndex(int shard) {
      for (int index = 0; index < DOCUMENTS_IN_SHARD; ++index) {
        long document = index * SHARDS + shard;
        for (var word : wordsOf(document, WORDS_IN_LINE)) {
          postings.merge(word, new long[] {document}, ApplicationProblems::concatenated);
        }
      }
    }

    long[] find(Query query) {
      long[] hits = NO_HITS;
      for (var word : query.words) hits = concatenated(hits, postings.getOrDefault(word, NO_HITS));
      return hits;
    }
  }

  static long[] bestOf(long[] hits) {
    Arrays.sort(hits);
    return Arrays.copyOf(hits, Math.min(hits.length, MAX_HITS));
  }

  static String deviceOf(int feed, int step) { return "sensor-" + (step % DEVICES_IN_FEED * FEEDS + feed); }

  static long[] samplesOf(int feed, int step) { return valuesOf(step * FEEDS + feed, SAMPLES_IN_READING); }
}
