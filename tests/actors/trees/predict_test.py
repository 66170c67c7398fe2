"""Compares `troupe predict` with XGBoost and with stored outputs of LightGBM, and tries `troupe train detector`.

TROUPE names the program. Arguments choose classes; the exit code is 77 if all their tests were skipped.
"""
import gzip
import json
import lzma
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

import numpy

GOLDEN = pathlib.Path(__file__).resolve().parents[4] / "shared/data/intrusion/lightgbm-golden"
SMALL_MODEL = pathlib.Path(__file__).resolve().parents[2] / "fuzz/seeds/fuzz_trees/lightgbm.txt"


def troupe(*arguments):
    return subprocess.run([os.environ["TROUPE"], *arguments], capture_output=True, text=True, timeout=120)


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.model = self.folder / "model.json"
        self.table = self.folder / "rows.csv"
        self.random = numpy.random.default_rng(1)
        self.rows = self.random.normal(size=(1500, 5)).round(2)
        self.rows[:, 0] = self.random.integers(0, 40, 1500)
        self.rows[:, 4] = self.rows[:, 4].round()
        self.truth = abs(self.rows[:, 0] % 3 + self.rows[:, 1:].sum(axis=1) + self.random.normal(size=1500))
        self.rows[self.random.random(self.rows.shape) < 0.1] = numpy.nan
        self.probes = self.rows[:200].copy()
        self.probes[:4, 0] = 41, 1000, -1, 2.5
        self.probes[4] = numpy.nan
        numpy.savetxt(self.table, self.probes, delimiter=",")

    def labels(self, objective):
        classes = 3 if "multi" in objective else 2 if "binary" in objective or "entropy" in objective else 0
        return self.truth.astype(int) % classes if classes else self.truth * 100

    def compare(self, expected, *flags, atol=0.0, rtol=0.0):
        run = troupe("predict", "--model", self.model, self.table, *flags)
        self.assertEqual(run.returncode, 0, run.stderr)
        numpy.testing.assert_allclose(numpy.loadtxt(run.stdout.splitlines(), ndmin=2),
                                      expected.reshape(len(expected), -1), atol=atol, rtol=rtol)
        return run.stderr


@unittest.skipUnless(GOLDEN.is_dir(), "needs the stored outputs of LightGBM")
class Golden(Case):
    def test_outputs_equal_the_stored_ones_of_lightgbm(self):
        outputs = {"raw": (["--raw"], 1e-12), "prob": ([], 1e-12), "contrib": (["--contributions"], 1e-9)}
        paths = sorted(GOLDEN.glob("*.*.*.tsv.gz"))
        self.assertEqual(len(paths), 28)
        for path in paths:
            model, rows, output = path.name.split(".")[:3]
            self.model, self.table = GOLDEN / f"{model}.model.txt.gz", GOLDEN / f"{rows}.tsv.gz"
            with self.subTest(path.name):
                self.compare(numpy.loadtxt(path), *outputs[output][0], atol=outputs[output][1])


class XgBoost(Case):
    def train(self, objective, more):
        import xgboost
        types = ["q" if more.get("tree_method") == "exact" else "c"] + ["q"] * 4
        options = {"feature_types": types, "enable_categorical": True, "nthread": 1}
        booster = xgboost.train({"objective": objective, "tree_method": "hist", "nthread": 1, **more},
                                xgboost.DMatrix(self.rows, self.labels(objective), **options), 12)
        booster.save_model(self.model)
        return lambda **output: booster.predict(xgboost.DMatrix(self.probes, **options), **output)

    def test_outputs_equal_those_of_the_library(self):
        for objective, more in [
                ("binary:logistic", {"base_score": 0.2}), ("binary:logistic", {"max_cat_to_onehot": 64}),
                ("binary:logistic", {"tree_method": "exact", "gamma": 3}), ("binary:logistic", {"gamma": 1e9}),
                ("binary:logistic", {"booster": "dart", "rate_drop": 0.3}), ("binary:logitraw", {"base_score": 0.2}),
                ("binary:hinge", {}), ("multi:softprob", {"num_class": 3, "num_parallel_tree": 2}),
                ("reg:squarederror", {"max_depth": 16}), ("count:poisson", {}), ("reg:gamma", {})]:
            with self.subTest(objective, **more):
                predict = self.train(objective, more)
                raw = predict(output_margin=True)
                self.compare(raw, "--raw", atol=1e-5)
                self.compare(predict(), rtol=1e-5)
                self.compare(predict(pred_contribs=True), "--contributions", atol=1e-5 * max(1, abs(raw).max()))

    def test_ubjson_is_read(self):
        self.model = self.folder / "model.ubj"
        self.compare(self.train("binary:logistic", {})(), rtol=1e-5)

    def test_a_cut_or_circular_model_is_rejected(self):
        self.train("binary:logistic", {})
        text = self.model.read_text()
        circular = json.loads(text)
        circular["learner"]["gradient_booster"]["model"]["trees"][3]["right_children"][0] = 0
        for damaged, reason in (text[:-9], "cut"), (json.dumps(circular), "tree 3: .* circular"), ("x", "neither"):
            self.model.write_text(damaged)
            run = troupe("predict", "--model", self.model, self.table)
            self.assertEqual((run.returncode, run.stdout), (3, ""))
            self.assertRegex(run.stderr, reason)


class Stream(Case):
    def predict(self, table):
        self.table.write_bytes(table)
        return troupe("predict", "--model", SMALL_MODEL, self.table)

    def test_characters_and_line_ends_may_cross_the_pieces_of_a_file(self):
        # A piece has 256 KiB, so its end moves through these rows of 9 bytes.
        rows = "duration,dns_labels,x\r\n" + "\uff11,10,\r\n" * 300_000
        for table in gzip.compress(rows.encode(), 1), lzma.compress(rows.encode(), preset=0), rows.encode("utf-8-sig"):
            self.assertEqual(len(self.predict(table).stdout.split()), 300_000)
        self.assertIn("line 300002 has a zero byte", self.predict(rows.encode() + bytes(300_000) + b"1,0,").stderr)
        self.assertRegex(self.predict(rows.encode() + b"1,0,\xb0\n").stderr, "line 300002 is not UTF-8.*iconv")
        self.assertIn("iconv -f UTF-16 -t UTF-8", self.predict(rows.encode("utf-16")).stderr)
        self.assertEqual(self.predict(b"1,0\n" + bytes(600_000)).returncode, 0)

    def test_a_model_that_is_not_utf8_is_rejected_with_the_way_to_convert_it(self):
        for model in SMALL_MODEL.read_text().encode("utf-16"), SMALL_MODEL.read_bytes() + b"\xb0\n":
            self.table.write_bytes(model)
            self.assertRegex(troupe("predict", "--model", self.table, "-").stderr, r"line \d+ is not UTF-8.*iconv -f")

    def test_a_remark_with_empty_cells_is_no_row(self):
        self.assertEqual(len(self.predict(b"id,duration,dns_labels\n# removed,,\n#1,1,\n").stdout.split()), 1)

    def test_cut_gzip_is_an_error(self):
        self.assertEqual(self.predict(gzip.compress(b"1,0\n" * 100)[:-5]).returncode, 3)


class Training(Case):
    def record(self, name, is_flood):
        with open(self.folder / name, "w") as log:
            for index in range(300):
                packets = 0 if is_flood else int(self.random.integers(4, 40))
                print(json.dumps({
                    "ts": 1e9 + index * (0.001 if is_flood else 7), "uid": f"C{index}", "proto": "tcp",
                    "id.orig_h": f"10.0.1.{index % 250}", "id.orig_p": 2000 + index, "id.resp_h": "10.0.0.1",
                    "id.resp_p": 80, "duration": packets / 10, "conn_state": "S0" if is_flood else "SF",
                    "orig_pkts": packets + 1, "resp_pkts": packets, "orig_ip_bytes": 40 + packets * 90,
                    "resp_ip_bytes": packets * 900}), file=log)

    def train(self, *labels):
        (self.folder / "labels.tsv").write_text("\n".join(["file,kind,source,target,origin", *labels]))
        return troupe("train", "detector", self.folder, "--output", self.folder / "out")

    def test_an_origin_is_evaluated_by_a_model_that_has_not_seen_it(self):
        # If the labels of the second origin are the opposite of the first's, no honest model finds a flood.
        for is_opposite, total in (False, r"(59.|600) of 600 .* 0 of 600"), (True, "0 of 600"):
            for name, is_flood in ("a", True), ("b", False), ("c", not is_opposite), ("d", is_opposite):
                self.record(name, is_flood)
            run = self.train("a,flood,-,10.0.0.1,x", "b,benign,-,-,x", "c,flood,-,-,y", "d,benign,-,-,y")
            self.assertEqual(run.returncode, 0, run.stderr)
            self.assertIn("malware is not trained", run.stderr)
            self.assertRegex((self.folder / "out/ddos.md").read_text(), r"all\*\* \| " + total)

    def test_a_row_with_a_hash_is_a_label_if_a_recording_has_that_name(self):
        self.record("#1", True)
        self.assertIn("line 3: kind", self.train("#2,worm,-,-,x", "#1,worm,-,-,x").stderr)

    def test_detect_warns_of_trees_behind_the_best_iteration_and_of_codes(self):
        import xgboost
        self.record("a", True)
        rows = xgboost.DMatrix(numpy.array([[0], [1]] * 9), [0, 1] * 9, feature_names=["duration"], nthread=1)
        booster = xgboost.train({"objective": "binary:logistic", "nthread": 1}, rows, 2)

        def notes():
            return troupe("detect", self.folder / "a", "--set", f"detection.ddos_model={self.model}").stderr
        booster.save_model(self.model)
        self.assertNotIn("model ddos", notes())
        booster.set_attr(best_iteration="0")
        booster.save_model(self.model)
        self.assertIn("model ddos: all trees count", notes())
        self.model.write_text(SMALL_MODEL.read_text().split("pandas_categorical")[0] + "\npandas_categorical:[[7]]\n")
        self.assertIn("model ddos: the values of features are taken for the codes", notes())

    def test_a_wrong_label_is_an_error_with_its_line(self):
        self.record("a", True)
        for label in "a,worm,-,-,x", "a,flood,10.0.0,-,x", "a,flood,-,-,x/y", "b,flood,-,-,x", "a,scan,-,-,y":
            run = self.train("a,flood,-,-,x", label)
            self.assertEqual(run.returncode, 3)
            self.assertIn("line 3: ", run.stderr)


if __name__ == "__main__":
    result = unittest.main(exit=False, verbosity=2).result
    sys.exit(1 if not result.wasSuccessful() else 77 if len(result.skipped) == result.testsRun else 0)
