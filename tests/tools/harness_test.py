"""The arithmetic of the measuring tools: a figure that is computed wrongly is worse than none."""

import unittest

from tests.tools import bench
from tests.tools import harness


class HarnessTest(unittest.TestCase):
    def test_percentile_is_the_nearest_rank(self):
        values = list(range(1, 51))
        self.assertEqual([harness.percentile(values, f) for f in (0.5, 0.9, 1.0)], [25, 45, 50])
        self.assertEqual(harness.percentile([7], 0.5), 7)

    def test_cpu_of_a_bench_counts_for_what_was_sent(self):
        report = {"mb_per_s": 25.0, "requests_per_s": 400.0, "bytes": 500_000_000, "client_cpu_seconds": 1.0,
                  "latency_us": {"p50": 1500, "p99": 20_000, "p99.9": 100_000}}
        self.assertEqual(bench.row("run", report, 8.0).split(), ["run", "25.0", "400", "1.5", "20.0", "100.0", "16.0", "2.0"])


if __name__ == "__main__":
    unittest.main()
