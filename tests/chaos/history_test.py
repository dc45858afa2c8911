"""Shows that the checks accept correct histories, and reject doctored ones."""
import collections
import itertools
import random
import unittest

from history import (UNKNOWN, Operation, check_counter, check_group, check_growth, check_register, check_succession,
                     until)
from probe import Round, is_steady, longest_wait_s
from queues import Ledger


def write(begin_s, end_s, value):
    return Operation(begin_s, end_s, True, value)


def read(begin_s, end_s, value):
    return Operation(begin_s, end_s, False, value)


def is_legal(order):
    value = None
    for index, operation in enumerate(order):
        value = operation.value if operation.is_write else value
        if operation.value != value or any(later.end_s < operation.begin_s for later in order[index:]):
            return False
    return True


class LedgerTest(unittest.TestCase):

    def test_only_a_doubt_excuses_a_missing_job(self):
        self.assertIn("lost", Ledger(pushed={1}).errors()[0])
        self.assertIn("lost", Ledger(pushed={1, 2}, doubtful_pops=1, doubtful_acks={3}).errors()[0])
        self.assertEqual(Ledger(pushed={1, 2}, doubtful_pops=1, doubtful_acks={2}).errors(), [])

    def test_doubled_and_invented_jobs(self):
        self.assertIn("twice", Ledger(pushed={1}, finished=collections.Counter([1, 1])).errors()[0])
        self.assertIn("refused", Ledger(refused={1}, finished=collections.Counter([1])).errors()[0])


class RegisterTest(unittest.TestCase):

    def test_stale_read(self):
        writes = [write(0, 1, "a"), write(2, 4, "b")]
        self.assertFalse(check_register([*writes, read(3, 6, "a")]))
        self.assertTrue(check_register([*writes, read(5, 6, "a")]))

    def test_lost_write(self):
        self.assertTrue(check_register([write(0, 1, "a"), read(2, 3, None)]))

    def test_refused_write_is_read(self):
        self.assertTrue(check_register([read(2, 3, "a")]))

    def test_unknown_write_takes_effect_at_most_once(self):
        history = [write(0, UNKNOWN, "a"), write(1, 2, "b"), read(3, 4, "b")]
        self.assertFalse(check_register(history))
        self.assertFalse(check_register([*history, read(5, 6, "a")]))
        self.assertTrue(check_register([*history, read(5, 6, "a"), read(7, 8, "b")]))

    def test_declared_loss_excuses_only_later_answers(self):
        history = [write(0, 1, "a"), write(2, 9, "b"), read(3, 4, "b"), read(6, 7, None)]
        self.assertFalse(check_register(until(history, 5)))
        self.assertTrue(check_register(until(history, 8)))

    def test_agrees_with_a_search_of_all_orders(self):
        rng = random.Random(1)
        for _ in range(500):
            times = [(begin_s := rng.uniform(0, 4), begin_s + rng.uniform(0, 2)) for _ in range(5)]
            history = [write(*times[0], "a"), write(times[1][0], rng.choice([times[1][1], UNKNOWN]), "b"),
                       *(read(*span, rng.choice([None, "a", "b"])) for span in times[2:])]
            self.assertEqual(not check_register(history), any(map(is_legal, itertools.permutations(history))), history)


class CounterTest(unittest.TestCase):
    HISTORY = [write(0, 1, 1), write(2, UNKNOWN, None), write(3, 4, 2)]

    def test_unknown_increment_may_count(self):
        self.assertFalse(check_counter([*self.HISTORY, read(5, 6, 2), read(7, 8, 3)]))

    def test_lost_increment(self):
        self.assertTrue(check_counter([*self.HISTORY, read(5, 6, 1)]))

    def test_increment_counts_twice(self):
        self.assertTrue(check_counter([*self.HISTORY, read(5, 6, 4)]))

    def test_concurrent_increments_get_one_sum(self):
        self.assertTrue(check_counter([write(0, 2, 1), write(1, 3, 1)]))


class GroupTest(unittest.TestCase):

    def test_read_sees_half_a_transaction(self):
        writes = [write(0, 1, {"a"}), write(2, UNKNOWN, {"b"})]
        self.assertFalse(check_group(check_register, [*writes, read(3, 4, {"b"})]))
        self.assertTrue(check_group(check_register, [*writes, read(3, 4, {"a", "b"})]))

    def test_one_key_lags_behind_another(self):
        history = [write(0, 9, {"a"}), read(1, 2, {"a"}), read(3, 4, {None})]
        self.assertTrue(check_group(check_register, history))

    def test_unknown_transaction_counts_once_for_all_keys(self):
        history = [write(0, 1, {1}), write(2, UNKNOWN, set())]
        self.assertFalse(check_group(check_counter, [*history, write(3, 4, {3})]))
        self.assertTrue(check_group(check_counter, [*history, write(3, 4, {2, 3})]))
        self.assertTrue(check_group(check_counter, [*history, write(3, 4, {4})]))

    def test_declared_loss_may_leave_half_a_transaction(self):
        history = [write(0, 1, {1}), write(2, 6, {1, 2})]
        self.assertFalse(check_group(check_counter, until(history, 5)))
        self.assertTrue(check_group(check_counter, until(history, 7)))


class TokenTest(unittest.TestCase):

    def test_token_goes_back(self):
        self.assertFalse(check_growth([write(0, 3, 20), write(2, 4, 10)]))
        self.assertTrue(check_growth([write(0, 1, 20), write(2, 4, 10)]))


class ClusterTest(unittest.TestCase):

    def test_two_clusters_serve(self):
        succession = [read(0, 1, "x"), read(2, 3, "x"), read(4, 5, "y"), read(6, 7, "y")]
        self.assertFalse(check_succession(succession))
        self.assertTrue(check_succession([*succession, read(6, 7, "x")]))


class ProbeTest(unittest.TestCase):

    def test_outage_ends_with_the_first_success(self):
        rounds = [Round(0, 0.5, True), Round(1, 9, True), Round(2, 3, False), Round(3, 4, True), Round(4)]
        self.assertEqual(longest_wait_s(rounds), 3)

    def test_flapping_or_hanging_service_is_not_steady(self):
        rounds = [Round(second, second + 1, True) for second in range(20)]
        self.assertTrue(is_steady([*rounds, Round(20)]))
        self.assertFalse(is_steady([*rounds, Round(20), Round(21, 22, True)]))
        rounds[10].has_succeeded = False
        self.assertFalse(is_steady(rounds))


if __name__ == "__main__":
    unittest.main()
