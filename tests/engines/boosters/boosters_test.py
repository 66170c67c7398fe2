"""Compares `troupe predict` with current XGBoost and LightGBM, on models that are trained from pandas.

TROUPE names the program, and PYTHONPATH has tests/actors/trees. The class XgBoost of there runs too.
"""
import gzip
import os
import resource
import subprocess
import unittest

import lightgbm
import numpy
import pandas
import xgboost
from predict_test import SMALL_MODEL, Case, XgBoost, troupe  # noqa: F401


class LightGbm(Case):
    def test_outputs_equal_those_of_the_library(self):
        for objective, more in [
                ("binary", {"sigmoid": 2}), ("binary", {"zero_as_missing": True}), ("binary", {"use_missing": False}),
                ("binary", {"min_data_in_leaf": 1000}), ("regression", {"num_leaves": 600, "min_data_in_leaf": 1}),
                ("regression", {"reg_sqrt": True}), ("poisson", {"boosting": "dart"}), ("cross_entropy", {}),
                ("cross_entropy_lambda", {}), ("multiclass", {"num_class": 3}), ("multiclassova", {"num_class": 3})]:
            with self.subTest(objective, **more):
                data = lightgbm.Dataset(self.rows, self.labels(objective), categorical_feature=[0])
                booster = lightgbm.train({"objective": objective, "num_threads": 1, "verbose": -1, **more}, data, 10)
                booster.save_model(self.model)
                self.compare(booster.predict(self.probes, raw_score=True), "--raw", atol=1e-12)
                self.compare(booster.predict(self.probes), rtol=1e-12)
                self.compare(booster.predict(self.probes, pred_contrib=True), "--contributions", atol=1e-9)


class Frames(Case):
    def setUp(self):
        super().setUp()
        self.frame = pandas.DataFrame({
            "mean size": self.rows[:, 1],
            "port": pandas.Categorical(self.random.choice([22, 80, 443, 60000], 1500).astype("uint16")),
            "is new": self.random.integers(0, 2, 1500),
            "city": pandas.Categorical(self.random.choice(["Köln", "東京", "Rome, Ohio", "none", None], 1500)),
            "grade": pandas.Categorical(self.random.choice(["S", "M", "L"], 1500), ["S", "M", "L"], ordered=True)})
        self.score = (self.frame["mean size"].fillna(0) + (self.frame.port == 60000) - (self.frame.city == "none")
                      + self.frame.grade.cat.codes + self.random.normal(size=1500))
        self.frame.to_csv(self.table, index=False)

    def estimators(self, frame, labels):
        """Yields a fitted classifier for each kind of file, which is then self.model."""
        for name in "model.json", "model.ubj", "model.txt":
            self.model = self.folder / name
            if name == "model.txt":
                estimator = lightgbm.LGBMClassifier(n_estimators=20, n_jobs=1, verbose=-1).fit(frame, labels)
                estimator.booster_.save_model(self.model)
            else:
                estimator = xgboost.XGBClassifier(n_estimators=20, n_jobs=1, enable_categorical=True).fit(frame, labels)
                estimator.save_model(self.model)
            yield estimator

    def test_categories_are_read_as_pandas_writes_them(self):
        for estimator in self.estimators(self.frame, self.score > 1):
            expected = estimator.predict_proba(self.frame)[:, 1]
            for options in {}, {"index": False, "header": False}, {"sep": ";", "decimal": ","}:
                self.frame.to_csv(self.table, **options)
                self.assertEqual(self.compare(expected, atol=1e-6), "")
            self.frame.apply(lambda cells: cells.cat.codes.replace(-1, None) if cells.dtype == "category" else cells
                             ).to_csv(self.table)
            self.assertIn("--categories values", self.compare(expected, atol=1e-6))
            self.assertEqual(self.compare(expected, "--categories", "codes", atol=1e-6), "")

    def test_values_that_can_be_codes_need_the_option(self):
        frame = pandas.DataFrame({"x": self.rows[:, 1], "month": pandas.Categorical(self.random.integers(1, 13, 1500))})
        spring = frame[frame.month.isin([3, 4, 5])]
        spring.to_csv(self.table)
        for estimator in self.estimators(frame, frame.month.astype(int) % 3):
            self.assertEqual(self.compare(estimator.predict_proba(spring), "--categories", "values", atol=1e-6), "")
            self.assertIn("--categories values", troupe("predict", "--model", self.model, self.table).stderr)

    def test_a_new_category_is_treated_as_the_library_does(self):
        probes = self.frame.head(50).assign(port=pandas.Categorical(numpy.array([22, 8080] * 25, "uint16")))
        probes.to_csv(self.table)
        for estimator in self.estimators(self.frame, self.score > 1):
            if self.model.suffix == ".txt":
                self.assertIn("8080", self.compare(estimator.predict_proba(probes)[:, 1], atol=1e-12))
            else:
                self.assertRaises(xgboost.core.XGBoostError, estimator.predict_proba, probes)
                self.assertEqual(troupe("predict", "--model", self.model, self.table).returncode, 3)

    def test_numbered_headings_and_a_single_class(self):
        for labels in self.truth > 2, numpy.zeros(1500):
            for estimator in self.estimators(self.rows, labels):
                expected = estimator.predict_proba(self.probes)[:, 1]
                pandas.DataFrame(self.probes).to_csv(self.table, index=False)
                self.compare(expected, "--headings", rtol=1e-5)
                self.assertIn("--headings", troupe("predict", "--model", self.model, self.table).stderr)
                pandas.DataFrame(self.probes).to_csv(self.table)
                self.compare(expected, rtol=1e-5)

    def test_early_stopping_needs_the_option(self):
        labels = self.score.round().clip(0, 2)
        estimator = xgboost.XGBClassifier(n_jobs=1, enable_categorical=True, early_stopping_rounds=4, num_parallel_tree=2)
        estimator.fit(self.frame[:900], labels[:900], eval_set=[(self.frame[900:], labels[900:])], verbose=False)
        estimator.save_model(self.model)
        self.assertEqual(self.compare(estimator.predict_proba(self.frame), "--trees", "best", atol=1e-6), "")
        whole = estimator.get_booster().inplace_predict(self.frame)
        self.assertIn("--trees best", self.compare(whole, atol=1e-6))
        self.assertEqual(self.compare(whole, "--trees", "all", atol=1e-6), "")

    def test_quantiles_and_expectiles(self):
        for kind in "quantile", "expectile":
            estimator = xgboost.XGBRegressor(n_estimators=20, n_jobs=1, enable_categorical=True,
                                             objective=f"reg:{kind}error", **{f"{kind}_alpha": [0.45, 0.5, 0.55]})
            estimator.fit(self.frame, self.score).save_model(self.model)
            self.compare(estimator.predict(self.frame), atol=1e-5)
            self.compare(estimator.predict(self.frame, output_margin=True), "--raw", atol=1e-5)


class Memory(Case):
    def test_a_table_may_be_larger_than_the_memory(self):
        self.table.write_bytes(gzip.compress(b"duration,dns_labels,text\n")
                               + gzip.compress((b"1,0," + b"x" * 995 + b"\n") * 10_000) * 120)
        run = subprocess.run([os.environ["TROUPE"], "predict", "--model", SMALL_MODEL, self.table], capture_output=True,
                             timeout=300, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (10**9, 10**9)))
        self.assertEqual((run.returncode, run.stdout.count(b"\n")), (0, 1_200_000), run.stderr)


if __name__ == "__main__":
    unittest.main()
