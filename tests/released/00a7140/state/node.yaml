store: {timeout: 30s}
jobs: {enabled: false}
learning: {enabled: true}
detection: {home: [10.0.0.0/8], indicators: [listed.csv]}
serving:
  python: /usr/bin/python3
  services:
    weighted: {code: "arrays.py:Weighted", model: weights.npy}
    fraud: {model: trees.txt}
services:
  weighted: {workers: 1, deadline: 60s}
