"""The text that dhtd must give a score that is not whole: the shortest exact digits, in the layout of Valkey."""
import decimal
import re

_NUMBER = re.compile(rb"^(?:\$\d+\r\n|,)(-?\d+(?:\.\d+)?(?:e-\d+)?)\r\n", re.MULTILINE)


def fraction_text(score):
    digits = decimal.Decimal(repr(score))
    is_plain = digits.as_tuple().exponent >= -6 or abs(digits.adjusted()) < 4
    return format(digits, "f" if is_plain else "e").encode()


def with_short_scores(reply):
    """Rewrites the scores in a reply of Redis 7.0, which has 17 digits for each. Whole numbers stay as they are."""

    def shorten(match):
        score = float(match[1])
        if score.is_integer() or match[1] != b"%.17g" % score:
            return match[0]
        text = fraction_text(score)
        return b",%b\r\n" % text if match[0].startswith(b",") else b"$%d\r\n%b\r\n" % (len(text), text)

    return _NUMBER.sub(shorten, reply)
