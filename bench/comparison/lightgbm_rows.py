"""The peer of bench_trees: lightgbm_rows.py MODEL ROWS. It needs lightgbm from conda-forge."""
import importlib
import sys
import time

lightgbm = importlib.import_module("lightgbm")
numpy = importlib.import_module("numpy")

model = lightgbm.Booster(model_file=sys.argv[1])
rows = numpy.loadtxt(sys.argv[2])[:, -model.num_feature():]
for output, copies in ("raw_score", 100), ("pred_contrib", 2):
    batch = numpy.tile(rows, (copies, 1))
    start = time.process_time()
    model.predict(batch, num_threads=1, **{output: True})
    print(f"LightGBM {lightgbm.__version__}, {output}: {1e6 * (time.process_time() - start) / len(batch):.2f} us")
