#pragma once

#include <prometheus/histogram.h>

#include <string>

#include "runtime/telemetry/metrics.hpp"

namespace troupe::detail {

/// The metrics of a service with batches. Its versions share them. Thread-safe.
struct batch_metrics {
  batch_metrics(const std::string& service, telemetry::metrics& metrics)
      : sizes(prometheus::BuildHistogram()
                  .Name("troupe_service_batch_size")
                  .Help("Requests in each batch that went to a worker")
                  .Register(metrics.registry())
                  .Add({{"service", service}},
                       prometheus::Histogram::BucketBoundaries{1, 2, 4, 8, 16, 32, 64, 128, 256,
                                                               512, 1024})),
        seconds(metrics.latency("troupe_service_batch_seconds",
                                "Time from the sending of a batch to its results",
                                {{"service", service}})),
        wait_seconds(metrics.counter("troupe_service_batch_wait_seconds_total",
                                     "Time for which a free worker waited for more requests",
                                     {{"service", service}})),
        crashes(metrics.counter("troupe_service_batch_crashes_total",
                                "Batches of more than one request that crashed their worker",
                                {{"service", service}})) {}

  prometheus::Histogram& sizes;
  prometheus::Histogram& seconds;
  prometheus::Counter& wait_seconds;
  prometheus::Counter& crashes;
};

}  // namespace troupe::detail
