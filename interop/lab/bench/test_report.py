"""The tables of the headline loads."""

import unittest

from . import load, report


class Tables(unittest.TestCase):
    def test_losses_spreads_and_stalls_are_marked(self) -> None:
        own: list[report.Run] = [{"megabytes": rate, "cpu": 5, "p99": 3, "bare_write": ms} for rate, ms in ((30, 1), (10, 101), (12, 100))]
        kafka: list[report.Run] = [{"megabytes": 20, "cpu": 9, "p99": 2, "bare_write": 1, "requests": 94, "wanted": 100}]
        text = report.tables({"setup": "", "idle": [1], "loads": {"all-16k": {"synced": own, "null": own, "kafka": kafka}}})
        self.assertIn("| Ottla | **12 (10–30)** | 5 |  | **3** |  | 1 stalled |", text)
        self.assertIn("| Null broker | 12 (10–30) |", text)
        self.assertIn("| Apache Kafka | 20 | 9 |  | 2 |  | 1 behind |", text)

    def test_the_cpu_time_of_all_nodes_is_divided_by_all_requests(self) -> None:
        parts = [load.Figures(1, 100, 1, 5, 6, 40), load.Figures(3, 300, 2, 3, 9, 20)]
        self.assertEqual(load.combined(parts), (4, 400, 2, 5, 9, 25))
