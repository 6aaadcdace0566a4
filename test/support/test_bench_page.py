#!/usr/bin/python3
"""`scripts/bench page`: the tables that it writes, and what it leaves alone."""
import json
import os
import pathlib
import shutil
import sys
import tempfile
import unittest
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../bench"))
import bench  # noqa: E402
import bench_page  # noqa: E402
from bench_rows import Rows  # noqa: E402


def measure(metric: str) -> list[bench_page.Row]:
    rows = Rows("dns", "knot 9")
    row = rows.row("SRV, one thread, against knot", metric, "s", 0.5, versus=True)
    row.kith_values.append(0.33333)
    row.peer_values.append(0.5)
    rows.add("3 hosts", "not selected", "n", 12345.6, 20000)
    return [json.loads(rows.as_json(row)) for row in rows.rows.values()]


class Page(unittest.TestCase):
    def setUp(self) -> None:
        directory = self.enterContext(tempfile.TemporaryDirectory())
        for name in ("PAGE", "DATA"):
            self.enterContext(mock.patch.object(bench_page, name, pathlib.Path(shutil.copy(getattr(bench_page, name), directory))))
        self.page, self.results = bench_page.PAGE.read_text(), bench_page.read_results()

    def run_dns(self, rows: list[bench_page.Row]) -> int:
        with mock.patch.object(bench_page, "run_benchmark", return_value=rows):
            return bench_page.main(["dns"])

    def test_the_data_file_gets_all_rows_and_the_page_the_selected_ones(self) -> None:
        self.assertEqual(self.run_dns(measure("time for each query, at full rate")), 0)
        results = bench_page.read_results()
        self.assertEqual([(result["kith"], result["target"]) for result in results if result not in self.results],
                         [("0.333 s", "at most 0.5: missed"), ("12,346", "at most 20,000")])
        self.assertEqual({result["command"].split()[0] for result in self.results if result not in results}, {"dns"})
        self.assertEqual(set(bench_page.PAGE.read_text().splitlines()) - set(self.page.splitlines()),
                         {"| server time for a DNS query | 0.333 s | knot 9: 0.5 s | 1 | `dns` |"})

    def test_a_failed_benchmark_keeps_its_results(self) -> None:
        self.assertEqual(self.run_dns([]), 1)
        self.assertEqual((bench_page.PAGE.read_text(), bench_page.read_results()), (self.page, self.results))

    def test_a_selected_row_without_a_result_is_an_error(self) -> None:
        self.assertEqual(self.run_dns(measure("renamed")), 1)
        self.assertEqual(bench_page.PAGE.read_text(), self.page)

    def test_the_page_shows_the_stored_results(self) -> None:
        self.assertEqual([found[2] for found in bench_page.BLOCK.finditer(self.page)], list(bench_page.CONFIG["tables"]))
        self.assertEqual(bench_page.render(self.page, self.results), self.page)

    def test_every_benchmark_is_listed(self) -> None:
        self.assertEqual(set(map(bench_page.benchmark_name, bench_page.CONFIG["commands"])), {*bench.BENCHES, "gossip"})


if __name__ == "__main__":
    unittest.main()
