"""The trials of key_trials.py that run the shop of shop_clerk.hpp."""
import collections
import concurrent.futures
import json
import random
import secrets
import threading
import time

from key_cluster import Cluster, Deposits
from testbed import run, wait_for

PURCHASE, SALE, RECEIPT, NOTICE, SUBSCRIPTION, STEPS = 0, 1, 3, 6, 7, 8
TRADERS, JOURNALS, BURST = 8, 2, 300


class Shop:
    """While it is entered, five customers come in each second. Each has its own price, and retries until it is served."""

    def __init__(self, bed, hosts, program=None, settings=None):
        self.bed, self.token_file = bed, bed.folder / "token"
        self.token_file.touch(0o600)
        self.token_file.write_text(secrets.token_hex(32))
        self.cluster = Cluster(bed, hosts, lambda index: {"http.token_file": self.token_file} | (settings or {}))
        self.cluster.start_all(program, "shop-1")
        self.cluster.call_each("journals", dict.fromkeys(range(JOURNALS), STEPS + SUBSCRIPTION))
        time.sleep(3)  # The subscriptions go through outboxes.
        self.customers, self.waiting, self.orders, self.totals = 0, {}, {}, collections.Counter()
        self.lock, self.ending = threading.Lock(), threading.Event()

    def __enter__(self):
        self.task = concurrent.futures.ThreadPoolExecutor(1).submit(self.serve)
        return self

    def __exit__(self, failure, *_):
        self.ending.set()
        if not failure:
            self.task.result()
            wait_for(lambda: self.try_purchases() == 0, "each customer is served")

    def serve(self):
        last = time.monotonic()
        while not self.ending.is_set():
            count = int(5 * (time.monotonic() - last))
            last += count / 5
            self.admit(count, TRADERS)
            self.try_purchases()

    def admit(self, count, traders):
        with self.lock:
            for _ in range(count):
                self.customers += 1
                self.waiting[self.customers] = self.orders[self.customers] = self.customers % traders

    def burst(self):
        """Two traders buy more from each other than their outboxes hold."""
        self.totals["bursts"] += 1
        self.admit(BURST, 2)

    def try_purchases(self):
        """Returns how many customers still wait."""
        with self.lock:
            chosen = random.sample(list(self.waiting.items()), min(BURST, len(self.waiting)))
        calls = {price: (trader, price * STEPS + PURCHASE, price) for price, trader in chosen}
        outcomes, reasons = random.choice(self.cluster.members).call_all("traders", calls, 3000)
        self.totals["failed attempts"] += len(reasons)
        with self.lock:
            for price in outcomes:
                del self.waiting[price]
        time.sleep(0.4)
        return len(self.waiting)

    def command(self, *words):
        member = self.cluster.members[0]
        return json.loads(run(*member.host.enter, self.bed.programs / "troupe", "cluster", *words, "--json",
                              "--node", f"http://127.0.0.1:{member.http_port}", "--token-file", self.token_file))

    def is_at_rest(self):
        time.sleep(1)
        return not self.command("pending")["entries"] and not self.command("pending", "--dead")["entries"]

    def sums(self, service, keys, step):
        return self.cluster.call_each(service, dict.fromkeys(range(keys), step)).values()

    def books(self):
        wait_for(self.is_at_rest, "nothing is pending")  # It comes first, because a read would wake a forgotten key.
        books = [sum(self.sums("traders", TRADERS, step)) for step in (PURCHASE, SALE, RECEIPT)]
        return [*books, *self.sums("journals", JOURNALS, NOTICE)]

    def close_books(self, report):
        books, paid = self.books(), sum(self.orders)
        report.check(set(books) == {paid}, f"{self.customers} customers have paid {paid}; purchases, sales, receipts and "
                                           f"journals have {books}, and nothing is pending; {dict(self.totals)}")
        self.cluster.stop_all()


def play_troubles(shop, mode, end):
    while True:
        shop.burst()
        time.sleep(random.uniform(0.3, 2))
        index = random.randrange(3)
        shop.cluster.members[index].kill()
        shop.totals["kills"] += 1
        time.sleep(random.uniform(0.2, 8))
        shop.cluster.start(index, recovery=mode)
        shop.cluster.wait_until_ready()
        time.sleep(min(45, max(0, end - time.monotonic())))
        if time.monotonic() >= end:
            return


def deploy(shop, mode):
    for index in range(3):
        shop.cluster.replace(index, mode)
        time.sleep(2)


def run_shop(bed, hosts, minutes, report):
    with Shop(bed, hosts) as shop:
        began = time.monotonic()
        play_troubles(shop, "shop-1", began + 20 * minutes)
        deploy(shop, "shop-2")
        shop.cluster.call_each("points", {0: STEPS + SUBSCRIPTION})
        play_troubles(shop, "shop-2", began + 40 * minutes)
        deploy(shop, "shop-1")
        play_troubles(shop, "shop-1", began + 60 * minutes)
        shop.command("unsubscribe", "shipments", "points", "--key", "0")
        deploy(shop, "shop-2")  # Only this release can take the dead letters.
    replayed = shop.command("replay", "--since", f"{int(time.monotonic() - began) + 1}s")["replayed"]
    report.check(replayed > 0, f"{replayed} sales that release 1 had refused are replayed")
    shop.close_books(report)


def lose_commits(bed, hosts, report):
    url = bed.database.add_standby(is_synchronous=False)
    with Shop(bed, hosts, settings={"store.postgresql": url}) as shop:
        time.sleep(random.uniform(5, 8))
        bed.database.fail_over(lag_seconds=3)
        time.sleep(8)
    books = shop.books()
    report.check(len(set(books)) == 1 and books[0] < sum(shop.orders),
                 f"orders for {sum(shop.orders) - books[0]} are lost, and the books agree: {books}")
    shop.cluster.replace(0, "shop-1")
    for member in shop.cluster.members.values():
        wait_for(lambda: "lost confirmed writes from 2" in member.probe("/health"), "each member names the period")
    audit = run(bed.programs / "troupe", "audit", "show", "--set", f"store.postgresql={url}")
    report.check("store went back" in audit, f"the loss {shop.command('acknowledge')['period']} is in the audit log")
    for member in shop.cluster.members.values():
        wait_for(lambda: "troupe_cluster_loss_reports 0" in member.probe("/metrics"), "each member ends its report")
    shop.waiting = dict(shop.orders)  # All customers ask again. Only an order that is wholly absent runs, and wholly.
    wait_for(lambda: shop.try_purchases() == 0, "each customer is served again")
    shop.close_books(report)


def upgrade_and_roll_back(bed, hosts, old_node, report):
    """Each step meets a burst, so both releases take over backlogs and deliver to each other. Returns the stopped shop."""
    with Shop(bed, hosts, old_node) as shop, Deposits(shop.cluster, report):
        time.sleep(5)
        for program in None, old_node:
            for index in range(3):
                shop.burst()
                time.sleep(1)
                shop.cluster.replace(index, "shop-1", program)
                time.sleep(3)
    shop.waiting = dict(shop.orders)  # The old release must recognize each of these as a retry.
    wait_for(lambda: shop.try_purchases() == 0, "each customer is served again")
    shop.close_books(report)
    return shop
