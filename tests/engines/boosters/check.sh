# shellcheck shell=bash disable=SC2154
# Compares `troupe predict` with current XGBoost and LightGBM. ./dev reads this file and provides its variables and helpers.

check_boosters() {
  configure release
  build release troupe
  need_conda boosters 'py-xgboost=3.4.2=cpu*' lightgbm=4.7.0 'liblightgbm=4.7.0=cpu*' pandas=3.0.6 scikit-learn=1.9.1 \
    'libblas=*=*openblas'
  TROUPE=$root/build/release/bin/troupe PYTHONPATH=$root/tests/actors/trees OMP_NUM_THREADS=1 OPENBLAS_NUM_THREADS=1 \
    "$root/build/boosters/bin/python" -B "$root/tests/engines/boosters/boosters_test.py"
}
