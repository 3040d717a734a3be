"""The headline loads, their tables and their chart."""

import struct
import unittest
import zlib
from statistics import mean
from xml.etree import ElementTree

from . import chart, events, first_read, load, report
from .headline import LOADS, Run
from .results import Results, by_client


def results_of(times: dict[str, tuple[float, float]]) -> Results:
    """One run of each load, with the CPU times of Ottla and of Apache Kafka."""
    loads = {name: {server: [{LOADS[name].cpu_key: cpu, "megabytes": 100, "bare_write": 1}] for server, cpu in zip(("synced", "kafka"), pair)}
             for name, pair in times.items()}
    return {"setup": "", "idle": [1], "loads": loads}


CLIENTS = results_of({"librdkafka-write-lz4": (0.2, 0.4), "librdkafka-read-lz4": (0.3, 0.15), "librdkafka-write-lz4-relaxed": (0.1, 0.4)})


class Tables(unittest.TestCase):
    def test_losses_spreads_and_stalls_are_marked(self) -> None:
        own: list[Run] = [{"megabytes": rate, "cpu": 5, "p99": 3, "bare_write": ms} for rate, ms in ((30, 1), (10, 101), (12, 100))]
        kafka: list[Run] = [{"megabytes": 20, "cpu": 9, "p99": 2, "bare_write": 1, "requests": 94, "wanted": 100}]
        text = report.tables({"setup": "", "idle": [1], "loads": {"all-16k": {"synced": own, "null": own, "kafka": kafka}}})
        self.assertIn("| Ottla | 0.56 | **12 (10–30)** | 5 |  | **3** |  | 1 stalled |", text)
        self.assertIn("| Null broker | 0.56 | 12 (10–30) |", text)
        self.assertIn("| Apache Kafka |  | 20 | 9 |  | 2 |  | 1 behind |", text)

    def test_the_cpu_time_of_all_nodes_is_divided_by_all_requests(self) -> None:
        parts = [load.Figures(1, 100, 1, 5, 6, 40), load.Figures(3, 300, 2, 3, 9, 20)]
        self.assertEqual(load.combined(parts), (4, 400, 2, 5, 9, 25))

    def test_a_model_is_beside_the_writes_of_a_real_client(self) -> None:
        results = results_of({"librdkafka-write-plain": (1, 2)})
        results["loads"]["librdkafka-write-plain"]["model"] = [{"megabytes": 400, "cpu_per_gb": 0.5, "bare_write": 1}]
        self.assertIn("|  | Model | 0.25 | 400 | 0.5 |  |", report.tables(results))

    def test_reads_with_a_deep_queue_have_their_own_row(self) -> None:
        rows = by_client(results_of({"librdkafka-read-tls": (1, 2), "librdkafka-read-tls-deep-queue": (3, 4)}))
        self.assertEqual(list(rows), [("librdkafka", "plain, TLS"), ("librdkafka", "plain, TLS, deep queue")])

    def test_a_load_without_apache_kafka_is_only_in_the_manual(self) -> None:
        results: Results = {"setup": "", "idle": [1], "loads": {"first-read": {"synced": [{"megabytes": 900, "cpu_per_gb": 0.4, "bare_write": 1}]}}}
        self.assertIn("| Ottla |  | 900 | 0.4 |  |", report.tables(results))
        self.assertNotIn("First read", report.summary(results))
        ElementTree.fromstring(chart.chart(results))

    def test_the_readme_has_three_nodes_first_and_the_worst_load_last(self) -> None:
        results = results_of({name: (3 if name == "java-write-lz4" else 1, 2) for name in LOADS})
        rows = [it for it in report.summary(results).splitlines() if it.startswith("| ")][1:]
        self.assertEqual(len(rows), 6)
        self.assertEqual(rows[0], "| Three nodes, 16 KiB, acks=all, 60 in flight | 50% | 100 / 100 |  |  |")
        self.assertIn("Java writes lz4, acks=all (the worst for Ottla) | 150% |", rows[-1])
        results["loads"]["fetch-1m"]["synced"][0]["megabytes"] = 50
        self.assertIn("(the worst for Ottla) | 50% | **50** / 100 |", report.summary(results))


class Chart(unittest.TestCase):
    def test_a_lost_load_has_the_longer_bar_and_a_red_figure(self) -> None:
        svg = ElementTree.fromstring(chart.chart(CLIENTS))
        # The first of each colour is in the legend.
        own, kafka = ([int(it.attrib["width"]) for it in svg.iterfind(f"*[@fill='{colour}']")][1:] for colour in (chart.OTTLA, chart.KAFKA))
        self.assertEqual([round(it / other, 2) for it, other in zip(own, kafka)], [0.5, 2, 0.25])
        self.assertEqual(own[1], kafka[0])
        self.assertEqual([it.text for it in svg.iterfind(f"*[@fill='{chart.LOST}']")], ["0.3 (200%)"])


class Loads(unittest.TestCase):
    def test_synced_loads_at_a_fixed_rate_come_first(self) -> None:
        is_moderate = [bool(it.is_acks_all and it.rate and not it.beside) for it in LOADS.values()]
        self.assertEqual(is_moderate, sorted(is_moderate, reverse=True))

    def test_the_size_of_a_run_counts_all_replicas_and_the_warm_up(self) -> None:
        self.assertEqual(LOADS["three-low"].written_bytes(8), 300 * 16384 * 3 * 10)
        self.assertGreater(LOADS["three-full"].written_bytes(8), LOADS["three-low"].written_bytes(8))
        self.assertEqual([LOADS[it].written_bytes(8) for it in ("fetch-64k", "librdkafka-read-plain", "first-read")], [0, 0, 0])

    def test_values_have_a_realistic_size_and_compression(self) -> None:
        values = events.generate(2000)
        batch = "".join(values).encode()
        self.assertAlmostEqual(mean(map(len, values)), 480, delta=10)
        self.assertAlmostEqual(len(batch) / len(zlib.compress(batch)), 4, delta=1)

    def test_an_incomplete_batch_does_not_count_as_read(self) -> None:
        records = b"".join(struct.pack(">qi11xi73x", base, 88, 8) for base in (0, 9, 18))
        self.assertEqual([first_read.whole_batches(records[:size]) for size in (99, 210, 299, 300)], [(0, 0), (200, 18), (200, 18), (300, 27)])
