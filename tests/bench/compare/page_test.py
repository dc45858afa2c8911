import unittest
from xml.etree import ElementTree

from page import CHARTED, Table, chart, with_table, x_of
from turns import alternate, cells


class PageTest(unittest.TestCase):
    def test_the_order_of_turns_rotates(self):
        tick = iter(range(6)).__next__
        self.assertEqual(alternate({"a": tick, "b": tick}, 3), {"a": [0, 3, 4], "b": [1, 2, 5]})

    def test_a_late_row_still_gets_three_turns(self):
        self.assertEqual(alternate({"a": int}, 15, seconds=-1), {"a": [0, 0, 0]})

    def test_a_ratio_pairs_the_turns(self):
        self.assertEqual(cells([1000, 4, 30], [1000, 2, 10]), ["30.0", "10.0", "2.00 (1.50 to 2.50)"])

    def test_only_the_named_table_changes(self):
        page = "<!-- table a -->\n\n| 1 |\n| 2 |\n\ntext\n<!-- table a-b -->\n\n| 3 |\n"
        self.assertEqual(with_table(page, "a", "| 4 |\n"), page.replace("| 1 |\n| 2 |", "| 4 |"))
        self.assertRaises(ValueError, with_table, page, "c", "")

    def test_the_chart_shows_the_median_and_the_quartiles(self):
        table = Table("any")
        table.add("a < b", "other", [1, 2, 3], [1, 1, 1])
        drawn = ElementTree.fromstring(chart("".join(f"<!-- table {name} -->\n\n{table.text}" for name in CHARTED)))
        paths = [shape.get("d") for shape in drawn]
        self.assertIn(f"M{x_of(1)} 40H{x_of(2)}", paths)
        self.assertIn(f"M{x_of(1.5)} 40H{x_of(2.5)}", paths)


if __name__ == "__main__":
    unittest.main()
