"""stock_example.py SHOP: uses the program of docs/examples/stock as docs/guides/modules.md describes it."""
import contextlib
import os
import subprocess
import sys
import tempfile
import unittest
import urllib.request

SHOP = sys.argv.pop(1)


class Shop(unittest.TestCase):
    def setUp(self):
        self.environment = os.environ | {"XDG_STATE_HOME": self.enterContext(tempfile.TemporaryDirectory())}

    @contextlib.contextmanager
    def node(self):
        command = [SHOP, "node", "--set", "http.port=0", "--set", "stock.delivered={tea: 5, milk: 2}"]
        with subprocess.Popen(command, env=self.environment, stdout=subprocess.PIPE, text=True) as process:
            try:
                yield process.stdout.readline().split()[-1]
            finally:
                process.terminate()
                process.communicate()
        self.assertEqual(process.returncode, 0)

    def sell(self, url, order, count):
        done = subprocess.run([SHOP, "sell", order, "tea", "--count", count, "--node", url], env=self.environment,
                              capture_output=True, text=True)
        return done.stdout + done.stderr

    def test_sales_outlast_the_node_and_the_interceptor_rejects_a_large_order(self):
        with self.node() as url:
            self.assertEqual(self.sell(url, "order-1", "2"), 'sold; left: {"milk":2,"tea":3}\n')
            self.assertIn("an order has 1 to 10 items", self.sell(url, "order-2", "11"))
        with self.node() as url:
            self.assertIn("not that many are left", self.sell(url, "order-3", "4"))

    def test_the_page_has_its_tab_and_none_of_discovery(self):
        with self.node() as url:
            page = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url).read().decode()
        self.assertIn('<a href="#stock">Stock</a>', page)
        self.assertNotIn("Discover", page)


unittest.main()
