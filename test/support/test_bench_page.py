#!/usr/bin/python3
"""`scripts/bench page`: the tables that it writes, and what it leaves alone."""
import json
import os
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../scripts/lib"))
sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../bench"))
import bench  # noqa: E402
import bench_page  # noqa: E402
from bench_rows import Rows  # noqa: E402

PAGE = """# Benchmarks

<!-- scripts/bench first --n 3 -->
old first
<!-- end -->

Text between.

<!-- scripts/bench second -->
old second
<!-- end -->
"""


def measure(_arguments):
    rows = Rows("first", "serf 1")
    row = rows.row("3 hosts", "start", "s", 0.5, versus=True)
    row.kith_values.append(0.33333)
    row.peer_values.append(0.5)
    rows.add("3 hosts", "in | out", "n", 12345.6, 20000)
    return [json.loads(rows.as_json(row)) for row in rows.rows.values()]


class Page(unittest.TestCase):
    def test_a_table_has_the_missed_rows_too(self):
        self.assertEqual(bench_page.table(measure("")),
                         "| case | measurement | Kith | serf 1 | ratio | n | target |\n"
                         "| --- | --- | --- | --- | --- | --- | --- |\n"
                         "| 3 hosts | start | 0.333 s | 0.5 s | 0.667 | 1 | at most 0.5: **missed** |\n"
                         "| 3 hosts | in \\| out | 12,346 |  |  | 1 | at most 20,000 |\n")

    def test_only_the_named_tables_change(self):
        outcome = bench_page.rewrite(PAGE, ["first"], measure, "Measured.")
        table = "`scripts/bench first --n 3`\n\n" + bench_page.table(measure("")) + "\nMeasured."
        self.assertEqual(outcome.page, PAGE.replace("old first", table))
        self.assertEqual(bench_page.rewrite(outcome.page, ["first"], measure, "Measured.").page, outcome.page)

    def test_a_failed_benchmark_keeps_its_table(self):
        outcome = bench_page.rewrite(PAGE, [], lambda arguments: measure("") if arguments == "second" else [], "Measured.")
        self.assertEqual((outcome.measured, outcome.failed), (["second"], ["first --n 3"]))
        self.assertIn("old first", outcome.page)
        self.assertNotIn("old second", outcome.page)

    def test_every_marker_of_the_real_page_is_closed(self):
        with open(bench_page.PAGE, encoding="utf-8") as file:
            page = file.read()
        self.assertEqual(len(bench_page.BLOCK.findall(page)), page.count("<!-- scripts/bench"))

    def test_the_real_page_has_every_benchmark(self):
        self.assertCountEqual(bench_page.benchmarks_of(bench_page.PAGE.read_text(encoding="utf-8")), [*bench.BENCHES, "gossip"])


if __name__ == "__main__":
    unittest.main()
