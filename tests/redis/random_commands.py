"""Random commands over few keys, alone and inside MULTI, in the notation of commands.txt."""
import random
import re

from command_table import parse_case, script_case

_KEYS = ["{a}1", "{a}2", "b", "c"]
_WORDS = {
    "key": _KEYS,
    "value": ["0", "1", "7", "-3", "42", "1.5", "007", "text", '""', r"\x00\r\n", "9223372036854775806"],
    "amount": ["0", "1", "-1", "5", "-20", "9223372036854775807", "x"],
    "fraction": ["0.5", "-0.25", "2", "1e2"],
    "index": ["0", "1", "3", "9", "-1", "-2"],
    "field": ["f", "g", '""'],
    "bound": ["-inf", "+inf", "0", "(0", "0.5", "(2", "100"],
    "how": ["", "", "NX", "XX", "GT CH", "LT", "INCR"],
    "bit": ["0", "1"],
    "exists": ["", "", "NX", "XX"],
    "get": ["", "GET"],
    "only": ["", "NX", "XX", "GT", "LT", "XX LT"],
}
_COMMANDS = """GET key; GET key; SET key value; SET key value exists get; SET key value get EX seconds exists;
    SET key value exists KEEPTTL get; SET key value PX millis; SETNX key value; SETEX key seconds value;
    PSETEX key millis value; GETSET key value; GETDEL key; GETEX key; GETEX key EX seconds; GETEX key PERSIST;
    MGET key key key; MSET key value key value; MSETNX key value key value; DEL key; DEL key key; UNLINK key;
    EXISTS key key key; TOUCH key key; TYPE key; STRLEN key; INCR key; DECR key; INCRBY key amount; DECRBY key amount;
    INCRBYFLOAT key fraction; APPEND key value; GETRANGE key index index; SETRANGE key index value;
    EXPIRE key seconds only; PEXPIRE key millis only; EXPIRE key -1 only; PERSIST key; TTL key ~near; PTTL key ~near;
    RENAME key key; RENAMENX key key; COPY key key; COPY key key REPLACE; GETBIT key index;
    SETBIT key index bit; BITCOUNT key index index; BITPOS key bit index; ECHO value;
    HSET key field value; HSET key field value field value; HSETNX key field value; HDEL key field field;
    HGET key field; HGETALL key; HINCRBY key field amount; HINCRBYFLOAT key field fraction; SADD key index index;
    SREM key index; SMEMBERS key; SMOVE key key index; SDIFFSTORE key key key;
    SINTER key key; ZADD key how fraction field; ZADD key fraction field fraction index;
    ZINCRBY key fraction field; ZREM key field index; ZRANGE key index index WITHSCORES; ZPOPMAX key bit;
    ZREMRANGEBYSCORE key bound bound; ZREMRANGEBYRANK key index index; ZREVRANGEBYSCORE key bound bound""".split(";")


def random_cases(seed, count):
    chance = random.Random(seed)
    return [parse_case(f"seed {seed}, case {number}", "; ".join(_commands(chance))) for number in range(count)]


def random_pattern_cases(seed, count):
    """Scripts that each try 200 of Lua's patterns, some of them malformed."""
    chance = random.Random(seed)
    items = [*"ab1.^$()()*+-?[]%", "%a", "%d", "%S", "%1", "%b()", "%f[a]", "[ab]", "[^a-b]", "[%d-]", "[]]", "(.-)", "(a*)"]

    def text(parts, longest):
        return "'" + "".join(chance.choices(parts, k=chance.randint(0, longest))) + "'"

    def script():
        inputs = ", ".join(f"{{{text('aab1() -]', 8)}, {text(items, 5)}}}" for _ in range(200))
        return f"""local all, found = {{}}, nil
            local function each(s, p) found = {{}} for a, b in s:gmatch(p) do found[#found + 1] = {{a, b}} end end
            for i, x in ipairs({{{inputs}}}) do
              all[i] = {{x, {{pcall(string.find, x[1], x[2], i % 3)}}, {{pcall(string.match, x[1], x[2])}},
                        {{pcall(string.gsub, x[1], x[2], '<%1>')}}, {{pcall(each, x[1], x[2])}}, found}}
            end
            return all"""

    return [script_case(f"seed {seed}, patterns {number}", script()) for number in range(count)]


def _commands(chance):
    # No ttl occurs twice: GT and LT would then depend on the milliseconds between two commands.
    ttls = chance.sample(range(1000, 100_000, 1000), 90)

    def fill(match):
        if match[0] in _WORDS:
            return chance.choice(_WORDS[match[0]])
        return str(ttls.pop() * {"seconds": 1, "millis": 1000}[match[0]])

    def command():
        return re.sub(r"(?<= )[a-z]+", fill, chance.choice(_COMMANDS))

    yield f"SELECT {chance.choice([0, 0, 7])}"
    yield "DEL " + " ".join(_KEYS)
    for _ in range(15):
        if chance.random() < 0.8:
            yield command()
        else:
            queued = [command() for _ in range(chance.randint(1, 6))]
            execute = "EXEC ~near" if any("~near" in text for text in queued) else "EXEC"
            yield from ["MULTI", *queued, execute if chance.random() < 0.9 else "DISCARD"]
    yield "MGET " + " ".join(_KEYS)
    yield from (f"TTL {key} ~near" for key in _KEYS)
