import unittest

from verdict import rises, toolchain_differences


def row(instructions, system_calls=2):
    return {"get": {"instructions": instructions, "system calls": system_calls}}


class VerdictTest(unittest.TestCase):
    def test_a_fall_or_a_small_rise_passes(self):
        self.assertEqual(rises(row(1000), row(500)), [])
        self.assertEqual(rises(row(1000), row(1029)), [])

    def test_three_percent_of_either_count_fail(self):
        self.assertEqual(rises(row(1000), row(1030)), ["get: 1030 instructions instead of 1000 (+3.0%)"])
        self.assertEqual(rises(row(1000), row(900, 3)), ["get: 3 system calls instead of 2 (+50.0%)"])

    def test_a_noisy_row_fails_only_from_a_quarter_on(self):
        self.assertEqual(rises(row(1000), row(1249), noisy={"get"}), [])
        self.assertEqual(rises(row(1000), row(1250), noisy={"get"}),
                         ["get: 1250 instructions instead of 1000 (+25.0%)"])

    def test_a_new_or_missing_row_fails(self):
        self.assertEqual(rises({}, row(1)), ["get: not both measured and recorded"])
        self.assertEqual(rises(row(1), {}), ["get: not both measured and recorded"])

    def test_another_toolchain_is_named(self):
        self.assertEqual(toolchain_differences({"compiler": "a", "system": "c"}, {"compiler": "b", "system": "c"}),
                         ["the compiler is b, not a"])


if __name__ == "__main__":
    unittest.main()
