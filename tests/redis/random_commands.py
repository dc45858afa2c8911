"""Random commands over few keys, in the notation of commands.txt."""
import random
import re

from command_table import parse_case, script_case

KEYS = ["{a}1", "{a}2", "b", "c"]
_WORDS = {
    "key": KEYS,
    "value": ["0", "1", "7", "-3", "42", "1.5", "007", "text", '""', r"\x00\r\n", "9223372036854775806"],
    "amount": ["0", "1", "-1", "5", "-20", "9223372036854775807", "x"],
    "fraction": ["0.5", "-0.25", "2", "1e2"],
    "index": ["0", "1", "3", "9", "-1", "-2"],
    "field": ["f", "g", '""'],
    "bound": ["-inf", "+inf", "0", "(0", "0.5", "(2", "100"],
    "how": ["", "", "NX", "XX", "GT CH", "LT", "INCR"],
    "end": ["MIN", "MAX"],
    "combine": ["", "WEIGHTS 2 0.5", "AGGREGATE MIN", "WEIGHTS 1 3 AGGREGATE MAX"],
    "bit": ["0", "1"],
    "side": ["LEFT", "RIGHT"],
    "where": ["BEFORE", "AFTER"],
    "id": ["1", "1-1", "2", "3-5", "7"],
    "newid": ["1-*", "2", "3-*", "3-*", "7-*", "7-*"],
    "width": ["u1", "u8", "i5", "i64"],
    "overflow": ["", "OVERFLOW SAT"],
    "exists": ["", "", "NX", "XX"],
    "get": ["", "GET"],
    "only": ["", "NX", "XX", "GT", "LT", "XX LT"],
}
_FOR_ANY_TYPE = """DEL key; DEL key key; UNLINK key; EXISTS key key key; TOUCH key key; TYPE key;
    EXPIRE key seconds only; PEXPIRE key millis only; EXPIRE key -1 only; PERSIST key; TTL key ~near; PTTL key ~near;
    RENAME key key; RENAMENX key key; COPY key key; COPY key key REPLACE; ECHO value""".split(";")
_FOR_ONE_TYPE = [commands.split(";") for commands in (
    """GET key; GET key; SET key value; SET key value exists get; SET key value get EX seconds exists;
    SET key value exists KEEPTTL get; SET key value PX millis; SETNX key value; SETEX key seconds value;
    PSETEX key millis value; GETSET key value; GETDEL key; GETEX key; GETEX key EX seconds; GETEX key PERSIST;
    MGET key key key; MSET key value key value; MSETNX key value key value; STRLEN key; INCR key; DECR key;
    INCRBY key amount; DECRBY key amount; INCRBYFLOAT key fraction; APPEND key value; GETRANGE key index index;
    SETRANGE key index value; GETBIT key index; SETBIT key index bit; BITCOUNT key index index; BITPOS key bit index;
    BITFIELD key overflow INCRBY width index amount; BITFIELD key overflow SET width bit amount GET width bit""",
    """HSET key field value; HSET key field value field value; HMSET key field value; HSETNX key field value;
    HDEL key field field; HGET key field; HGETALL key; HINCRBY key field amount; HINCRBYFLOAT key field fraction""",
    """SADD key index; SADD key index index; SADD key index index index; SREM key index; SREM key index index index;
    SPOP key 0; SMEMBERS key; SMOVE key key index; SDIFFSTORE key key key; SINTERSTORE key key key;
    SUNIONSTORE key key key; SINTER key key""",
    """ZADD key how fraction field; ZADD key how fraction field; ZADD key fraction field fraction index;
    ZINCRBY key fraction field; ZINCRBY key 0 field; ZREM key field index; ZRANGE key index index WITHSCORES;
    ZPOPMAX key bit; ZPOPMIN key; ZREMRANGEBYSCORE key bound bound; ZREMRANGEBYRANK key index index;
    ZREVRANGEBYSCORE key bound bound; ZMPOP 1 key end; ZMPOP 3 key key key end COUNT 2; ZRANGESTORE key key index index;
    ZUNIONSTORE key 2 key key combine; ZINTERSTORE key 2 key key combine; ZDIFFSTORE key 2 key key;
    ZUNION 2 key key combine WITHSCORES; ZINTER 2 key key combine WITHSCORES; ZDIFF 2 key key; ZINTERCARD 2 key key;
    ZREMRANGEBYLEX key - +""",
    """LPUSH key field; RPUSH key field field; RPUSH key field field field; LPUSHX key field; RPUSHX key field; LPOP key;
    RPOP key; RPOP key index; LLEN key; LRANGE key index index; LINDEX key index; LSET key index field;
    LREM key index field; LTRIM key index index; LINSERT key where field value; LPOS key field COUNT 0;
    LMOVE key key side side; RPOPLPUSH key key; LMPOP 3 key key key side COUNT 2""",
    """XADD key newid field value; XADD key newid field value; XADD key MAXLEN 2 newid field value;
    XADD key NOMKSTREAM newid field value; XDEL key id id; XLEN key; XRANGE key id +; XREVRANGE key id - COUNT 2;
    XTRIM key MAXLEN bit; XTRIM key MINID id; XREAD STREAMS key key id id""")]
# For large collections. Each key keeps its type, and the scores of `lex` stay equal.
_TYPED_KEYS = {"hash": ["{a}h", "h"], "set": ["{a}s", "s", "t"], "zset": ["{a}y", "{a}z", "z"], "lex": ["{a}l", "l"]}
_FILLS = {"hash": "HSET {} fields", "set": "SADD {} names", "zset": "ZADD {} scored", "lex": "ZADD {} unscored"}
_FOR_COLLECTIONS = """HSET hash fields; HSET hash name score; HSETNX hash name score; HDEL hash names; HDEL hash name;
    HMGET hash names; HGET hash name; HLEN hash; HINCRBY hash name rank; HGETALL hash ~unordered; HKEYS hash ~unordered;
    HRANDFIELD hash 99999 WITHVALUES ~unordered; COPY hash hash REPLACE;
    SADD set names; SREM set names; SMISMEMBER set names; SCARD set; SMOVE set set name; SINTERCARD 2 set set;
    SUNIONSTORE set set set; SINTERSTORE set set set; SDIFF set set ~unordered; SRANDMEMBER set 99999 ~unordered;
    ZADD zset how score name; ZADD zset scored; ZADD zset GT CH scored; ZINCRBY zset score name; ZREM zset names;
    ZMSCORE zset names; ZRANK zset name; ZREVRANK zset name; ZCOUNT zset score score; ZRANGE zset rank rank WITHSCORES;
    ZRANGE zset score score BYSCORE REV LIMIT few few; ZPOPMIN zset few; ZPOPMAX zset few;
    ZREMRANGEBYRANK zset rank rank; ZREVRANGE zset rank rank; ZRANGEBYSCORE zset score score WITHSCORES;
    ZREMRANGEBYSCORE zset score score; ZMPOP 1 zset end COUNT few; ZMPOP 3 ABSENT zset lex end COUNT few;
    ZRANGESTORE zset zset rank rank; ZUNIONSTORE zset 2 zset set combine; ZINTERSTORE zset 2 lex zset combine;
    ZDIFFSTORE zset 2 zset set; ZUNION 2 zset zset combine WITHSCORES; ZINTER 2 zset set combine WITHSCORES;
    ZDIFF 2 zset lex WITHSCORES; ZINTERCARD 2 zset lex; ZRANDMEMBER zset 99999 WITHSCORES ~unordered; RENAME zset zset;
    ZADD lex unscored; ZLEXCOUNT lex edge edge; ZRANGEBYLEX lex edge edge; ZREVRANGEBYLEX lex edge edge LIMIT few few;
    ZREMRANGEBYLEX lex edge edge; ZRANGESTORE lex lex edge edge BYLEX; EXPIRE zset 5000; PERSIST zset""".split(";")
# For large lists and streams. Their elements repeat, and the entries have the ids from 1 upwards.
_SEQUENCE_KEYS = {"list": ["{a}k", "{a}l", "l"], "stream": ["{a}x", "x"]}
_FILL_STREAM = "for id = 1, ARGV[1] do redis.call('xadd', KEYS[1], id, 'field', string.rep('v', id % 30)) end"
_FOR_SEQUENCES = """LPUSH list names; RPUSH list names; RPUSHX list name; LPOP list; LPOP list few; RPOP list few;
    LLEN list; LRANGE list rank rank; LINDEX list rank; LSET list rank name; LREM list 0 name; LREM list -1 name;
    LTRIM list few -few; LINSERT list where name name; LPOS list name COUNT 0; LPOS list name RANK -1 MAXLEN score;
    LMOVE list list side side; RPOPLPUSH list list; LMPOP 3 ABSENT list list side COUNT few; COPY list list REPLACE;
    XADD stream next name score; XADD stream MAXLEN most next name score; XDEL stream score score score; XLEN stream;
    XTRIM stream MINID few; XRANGE stream score score; XREVRANGE stream score - COUNT few; XINFO STREAM stream;
    XREAD COUNT few STREAMS stream stream score score; XREADGROUP GROUP group consumer COUNT few STREAMS stream >;
    XREADGROUP GROUP group consumer COUNT few STREAMS streams > >; XREADGROUP GROUP group consumer STREAMS stream few;
    XREADGROUP GROUP group consumer NOACK COUNT 3 STREAMS stream >; XACK stream group few few few score;
    XPENDING stream group; XPENDING stream group few + few; XPENDING stream group - + few consumer;
    XCLAIM stream group consumer 0 few score; XCLAIM stream group consumer 0 score FORCE JUSTID;
    XAUTOCLAIM stream group consumer 0 score COUNT few; XGROUP DELCONSUMER stream group consumer;
    XGROUP SETID stream group score; XINFO GROUPS stream; XINFO CONSUMERS stream group;
    COPY stream stream REPLACE""".split(";")
_SCANS = {"hash": "HSCAN", "set": "SSCAN", "zset": "ZSCAN", "lex": "ZSCAN"}
# Each leaves an absent key absent.
_VISITS = ["SET {0} 1; DEL {0}", "INCR {0}; GETDEL {0}", "SADD {0} 1; SREM {0} 1", "HSET {0} f 1; HDEL {0} f",
           "ZADD {0} 1 f; ZPOPMIN {0}", "RPUSH {0} 1; LPOP {0}", "SET {0} 1; EXPIRE {0} -1",
           "SET {0} 1; RENAME {0} {1}"]


def random_cases(seed, count):
    """Commands on one connection, alone and inside MULTI."""
    return _cases(seed, count, _Generator.alone)


def random_shared_cases(seed, count):
    """Two connections use the same keys, with MULTI, WATCH and scripts. Each case begins without entries."""
    return _cases(seed, count, _Generator.shared)


def random_collection_cases(seed, count, elements):
    """Collections that begin with about this many elements, and commands alone, in MULTI and in scripts."""
    chance = random.Random(seed)
    return [parse_case(f"seed {seed}, {elements} elements, case {number}",
                       "; ".join(_CollectionGenerator(chance, elements).steps())) for number in range(count)]


def random_sequence_cases(seed, count, elements):
    """The same for lists and streams."""
    chance = random.Random(seed)
    return [parse_case(f"seed {seed}, sequences of {elements} elements, case {number}",
                       "; ".join(_SequenceGenerator(chance, elements).steps())) for number in range(count)]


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


def _cases(seed, count, steps_of):
    chance = random.Random(seed)
    return [parse_case(f"seed {seed}, case {number}", "; ".join(steps_of(_Generator(chance))))
            for number in range(count)]


def _on_second(steps):
    return [f"2: {step}" for step in steps]


def _marker_of(commands):
    """The commands of a case have only one kind of marker."""
    return next((" ~" + command.partition("~")[2] for command in commands if "~" in command), "")


class _Generator:
    """Makes the steps of one case."""

    def __init__(self, chance):
        self._chance = chance
        # No ttl occurs twice: GT and LT would then depend on the milliseconds between two commands.
        self._ttls = chance.sample(range(1000, 500_000, 1000), 499)
        # Most cases keep to one type, or most of their commands would get WRONGTYPE.
        types = chance.sample(_FOR_ONE_TYPE, chance.choice([1, 1, 1, 2, 4]))
        self._typed_commands = [command for commands in types for command in commands]

    def alone(self):
        yield f"SELECT {self._chance.choice([0, 0, 7])}"
        yield "DEL " + " ".join(KEYS)
        for _ in range(15):
            yield from [self._command()] if self._chance.random() < 0.8 else self._multi(self._commands())
        yield from self._last_reads()

    def shared(self):
        select = f"SELECT {self._chance.choice([0, 0, 7])}"
        yield from [select, *_on_second([select])]
        for _ in range(12):
            yield from self._watched() if self._chance.random() < 0.4 else self._on_either(self._block())
        yield from self._last_reads()

    def _last_reads(self):
        return ["MGET " + " ".join(KEYS), *(f"TTL {key} ~near" for key in KEYS)]

    def _fill(self, match):
        if match[0] in _WORDS:
            return self._chance.choice(_WORDS[match[0]])
        return str(self._ttls.pop() * {"seconds": 1, "millis": 1000}[match[0]])

    def _command(self):
        templates = _FOR_ANY_TYPE if self._chance.random() < 0.3 else self._typed_commands
        return re.sub(r"(?<= )[a-z]+", self._fill, self._chance.choice(templates)).strip()

    def _commands(self, most=6):
        return [self._command() for _ in range(self._chance.randint(1, most))]

    def _multi(self, queued):
        return ["MULTI", *queued, "EXEC" + _marker_of(queued) if self._chance.random() < 0.9 else "DISCARD"]

    def _script(self, commands):
        """Returns the replies of the commands, or ends with an error after them. It may not declare its keys."""
        keys = self._chance.sample(KEYS, self._chance.choice([0, 1, len(KEYS)]))
        arguments, calls = [], []
        for command in commands:
            first = len(arguments) + 1
            arguments += command.partition("~")[0].split()
            calls.append(f"redis.pcall(unpack(ARGV, {first}, {len(arguments)}))")
        result = "replies" if self._chance.random() < 0.9 else "redis.error_reply('ERR on purpose')"
        text = f'"local replies = {{{", ".join(calls)}}} return {result}"'
        return " ".join(["EVAL", text, str(len(keys)), *keys, *arguments]) + _marker_of(commands)

    def _queued(self):
        """Commands, of which one may be a script."""
        queued = self._commands(4)
        if self._chance.random() < 0.3:
            queued.insert(self._chance.randint(0, len(queued)), self._script(self._commands(3)))
        return queued

    def _block(self):
        return self._chance.choice([lambda: [self._command()], lambda: self._commands(3),
                                    lambda: self._multi(self._queued()), lambda: [self._script(self._commands(4))]])()

    def _visit(self, key):
        """The key comes and goes within one pipeline, MULTI or script."""
        commands = self._chance.choice(_VISITS).format(key, self._chance.choice(KEYS)).split("; ")
        return self._chance.choice([commands, self._multi(commands), [self._script(commands)]])

    def _on_either(self, steps):
        return _on_second(steps) if self._chance.random() < 0.5 else steps

    def _watched(self):
        """A transaction after WATCH. Other steps come before its MULTI, or from the second connection after it."""
        keys = self._chance.sample(KEYS, self._chance.randint(1, 3))
        if self._chance.random() < 0.3:
            yield f"DEL {keys[0]}"
            between = self._visit(self._chance.choice([keys[0], *KEYS]))
        else:
            between = self._block()
        yield "WATCH " + " ".join(keys)
        *queued, end = self._multi(self._queued())
        yield from self._chance.choice([[*between, *queued], [*_on_second(between), *queued],
                                        [*queued, *_on_second(between)]])
        yield end


class _CollectionGenerator(_Generator):
    """Makes the steps of one case with large collections."""

    def __init__(self, chance, elements):
        super().__init__(chance)
        self._elements = elements

    def steps(self):
        yield f"SELECT {self._chance.choice([0, 0, 7])}"
        keys = [(kind, key) for kind, names in _TYPED_KEYS.items() for key in names]
        for kind, key in keys:
            command, _, items = _FILLS[kind].format(key).rpartition(" ")
            yield f"{command} {self._items(items, self._elements)}"
        for _ in range(30):
            yield from self._block()
        for kind, key in keys:
            yield f"!scan-elements {_SCANS[kind]} {key} COUNT {self._chance.choice([7, 100])}"
            yield f"TTL {key} ~near"

    def _number(self):
        return self._chance.randrange(3 * self._elements // 2)

    def _name(self):
        return f"element:{self._number():012}"

    def _items(self, kind, count):
        form = {"names": "{0}", "fields": "{0} {1}", "scored": "{1} {0}", "unscored": "0 {0}"}[kind]
        return " ".join(form.format(self._name(), self._number()) for _ in range(count))

    def _fill(self, match):
        word, chance = match[0], self._chance
        if word in _TYPED_KEYS:
            return chance.choice(_TYPED_KEYS[word])
        if word in ("names", "fields", "scored", "unscored"):
            return self._items(word, chance.choice([2, 20, min(self._elements, 300)]))
        makers = {"name": self._name, "score": self._number, "few": lambda: chance.randint(1, 90),
                  "rank": lambda: chance.randint(-self._elements, self._elements),
                  "edge": lambda: chance.choice(["-", "+", *(end + self._name() for end in "[([(")])}
        return str(makers[word]()) if word in makers else super()._fill(match)

    def _command(self):
        return re.sub(r"(?<= )[a-z]+", self._fill, self._chance.choice(_FOR_COLLECTIONS)).strip()


class _SequenceGenerator(_CollectionGenerator):
    """Makes the steps of one case with large lists and streams."""

    def __init__(self, chance, elements):
        super().__init__(chance, elements)
        self._last_id = elements

    def steps(self):
        for key in _SEQUENCE_KEYS["list"]:
            yield f"RPUSH {key} {self._items('names', self._elements)}"
        for key in _SEQUENCE_KEYS["stream"]:
            yield f'EVAL "{_FILL_STREAM}" 1 {key} {self._elements}'
            yield from (f"XGROUP CREATE {key} {group} 0" for group in "gh")
            yield f"XREADGROUP GROUP g anna COUNT {self._elements // 2} STREAMS {key} >"
        for _ in range(30):
            yield from self._block()
        yield from (f"LRANGE {key} 0 -1" for key in _SEQUENCE_KEYS["list"])
        yield from (f"XINFO STREAM {key} FULL COUNT 0" for key in _SEQUENCE_KEYS["stream"])

    def _next_id(self):
        self._last_id += 1
        return self._last_id

    def _fill(self, match):
        choices = _SEQUENCE_KEYS | {"group": "ggh", "consumer": ["anna", "bert", "carl"]}
        if match[0] in choices:
            return self._chance.choice(choices[match[0]])
        makers = {"next": self._next_id, "most": lambda: self._chance.randint(self._elements // 2, self._elements),
                  "streams": lambda: " ".join(_SEQUENCE_KEYS["stream"])}
        return str(makers[match[0]]()) if match[0] in makers else super()._fill(match)

    def _command(self):
        return re.sub(r"(?<=[ -])[a-z]+", self._fill, self._chance.choice(_FOR_SEQUENCES)).strip()
