// EntryFile: each format gives the same entries however it is saved, or a message with the cause.
#include "import/entry_file.h"

#include <random>

#include <doctest/doctest.h>
#include <fmt/ranges.h>

#include <dht/export_format.h>

#include "../../saved_text.h"
#include "read_in_pieces.h"

namespace dht_tool {
namespace {

constexpr std::string_view kHeader = "{\"dht_export\":1,\"prefix\":\"\"}\n";
constexpr std::string_view kFirst = "{\"key\":\"a\",\"version\":\"117849173567078400\",\"value\":\"1.10\"}\n";
constexpr std::string_view kSecond =
    "{\"key\":\"b\",\"version\":\"117849173567078401\",\"ttl\":0.07,\"value\":\"x\\u0009\\\"y\",\"end_ms\":"
    "1798239280706}\n";

std::string join(std::initializer_list<std::string_view> lines) { return fmt::format("{}", fmt::join(lines, "")); }

std::string trailer() {
  return fmt::format("{{\"count\":2,\"crc32c\":\"{:08x}\"}}\n",
                     dht::extend_export_checksum(0, join({kHeader, kFirst, kSecond})));
}

TEST_CASE("every format gives its entries however it is saved") {
  const std::pair<std::string, std::string> files[] = {
      {"an export", join({kHeader, kFirst, kSecond, trailer()})},
      {"an export", join({kHeader, kFirst,
                          "{\n \"key\": \"\\u0062\", \"version\": \"117849173567078401\",\n \"ttl\": 7e-2,"
                          "\"value\": \"x\\t\\\"y\", \"end_ms\": 1798239280706\n}\n",
                          trailer()})},
      {"JSON lines", join({kFirst, kSecond})},
      {"JSON lines",
       "{\"Key\": \"a\", \"Value\": 1.10}\n{\"key64\":\"Yg==\",\"value\":\"x\\t\\\"y\",\"ttl\":\"1h\"}\n"},
      {"a listing of GET /kv", join({kFirst, kSecond, "{\"next\":null}\n"})},
      {"a JSON object", "{\n\"a\": 1.10 ,\n\"b\": \"x\\t\\\"y\"\n}\n"},
      {"a JSON array", join({"[", kFirst, ",", kSecond, "]\n"})},
      {"an export of Consul", R"([{"key":"a","flags":0,"value":"MS4xMA=="},{"key":"b","flags":0,"value":"eAkieQ=="}])"
                              "\n"},
      {"the output of etcdctl",
       R"({"header":{"cluster_id":14841639068965178418},"kvs":[{"key":"YQ==","value":"MS4xMA=="},)"
       R"({"key":"Yg==","value":"eAkieQ=="}],"count":2})"
       "\n"},
      {"the entries of etcd",
       R"([{"key":"YQ==","mod_revision":2,"value":"MS4xMA=="},{"key":"Yg==","value":"eAkieQ=="}])"
       "\n"},
      {"CSV", ",key,value\n0,a,1.10\n,key,value\n1,b,x\t\"y\n"},
      {"CSV", "key,value\na,1.10\nb,\"x\t\"\"y\"\n"},
      {"CSV", "sep=;\nValue;Note;KEY\n1.10;;a\n;;\nx\t\"y;n;b\n"},
      {"CSV", "Prices as of May\n\"key\", \"value\"\na , 1.10\nb, \"x\t\"\"y\" \n"},
      {"CSV", "\"Prices, as of May\",\n# exported, twice\nkey,value\na,1.10\nb,\"x\t\"\"y\"\n"},
      {"CSV", "\"key\"\t\"value\"\n\"a\"\t1.10\n\"b\"\t\"x\t\"\"y\"\n"},
      {"CSV", "key\tvalue\tttl\na\t1.10\t\nb\t\"x\t\"\"y\"\t60\n"},
  };
  for (const auto& file : files) {
    for (const std::string& saved : dht::testing::saved_variants(file.second)) {
      CAPTURE(saved);
      const Outcome outcome = read(saved);
      REQUIRE(outcome.error == "");
      CHECK((outcome.entries == Entries{{"a", "1.10"}, {"b", "x\t\"y"}}));
      CHECK(outcome.report.format == file.first);
      CHECK(outcome.report.is_verified == (file.first == "an export"));
    }
  }
}

TEST_CASE("a file that could be misread is refused with the cause") {
  const std::pair<std::string, std::string> files[] = {
      {"\n", "empty"},
      {"\x1f\x8b\x08", "gunzip"},
      {"REDIS0010", "RDB"},
      {"a,1\nb,2\n", "title row"},
      {"key,value\na,1,5\n", "line 2 has 3 fields"},
      {"key,value\na,\"1\nb,2\n", "never closed"},
      {"key,value\na,\xe4\n", "not UTF-8"},
      {"key,value\na,1\na,2\n", "line 3 has the key 'a' a second time"},
      {"key,value,ttl\na,1,0\n", "not above 0"},
      {"key,value,ttl\na,1,-2\n", "Leave it out"},
      {"key,value,ttl\na,1,1798500000000\n", "30 years"},
      {R"({"key":"a","value":"1","ttl":17985000000000000})", "30 years"},
      {"key,value,ttl\na,1,1000000000\n", "30 years"},
      {R"({"key":"YQ==","mod_revision":2,"value":"MQ==","lease":7})", "has a lease"},
      {"key,value\na,1\nValue,Key\n2,b\n", "one file at a time"},
      {R"({"key":"a","value":0123})", "cannot be parsed"},
      {"*2\r\n$6\r\nSELECT", "copy_from_redis.py"},
      {R"({"key":"YQ==","mod_revision":2,"value":null})", "no values"},
      {"key;value;ttl\na;1;3.600\n", "thousands"},
      {R"({"key":"a","flags":0,"value":"YWJj"})", "Consul"},
      {R"([{"key":"a","flags":["x"],"value":"true"}])", "Consul"},
      {R"({"key":"a"})", "no value"},
      {"// settings\n{\"a\":1}\n", "text around the JSON"},
      {"/* settings */ {\"a\":1}\n", "text around the JSON"},
      {"```json\n{\"a\":1}\n```\n", "text around the JSON"},
      {"# settings\r\n[\r\n {\r\n  \"key\":1}]", "text around the JSON"},
      {"{\n\"a\":1,\n\"b\":null}", "line 3 has no value"},
      {"{\n\"a\":1,\n\"a\":2}", "line 3 has the key"},
      {R"({"a":null})", "no value"},
      {R"({"op":"delete","key":"a"})", "/batch"},
      {R"({"a":"1"} {"b":"2"})", "jq -s add"},
      {R"({"header":{"cluster_id":1},"kvs":[]} {"header":{"cluster_id":1}})", "one such object at a time."},
      {R"([{"key":"a","value":"1"},)", "cut off"},
      {join({kFirst, R"({"next":"1","error":"not_applied","message":"down"})"}), "could not finish"},
      {join({kHeader, kFirst, kSecond}), "--no-checksum"},
      {join({kHeader, kSecond, kFirst, trailer()}), "checksum is wrong"},
  };
  for (const auto& file : files)
    CHECK_MESSAGE(read(file.first).error.find(file.second) != std::string::npos, read(file.first).error, file.second);
}

TEST_CASE("a dump of another store is refused if an entry would change its meaning") {
  const std::string script = "copy_from_redis.py";
  const std::pair<std::string, std::string> files[] = {
      {R"({"db":0,"key":"u","ttl":-1,"type":"hash","value":{"a":"1"},"size":2})", "type 'hash'"},
      {R"([{"key":"s","value":["a"],"type":"SET"}])", script},
      {R"([{"db":0,"key":"l","size":9,"type":"list","values":["a"]}])", "type 'list'"},
      {R"({"key":"j","type":"ReJSON-RL","value":"1"})", "type 'ReJSON-RL'"},
      {"key,type,ttl,value\na,string,,x\ns,set,-1,a b\n", "type 'set'"},
      {R"({"db":1,"key":"u","ttl":-1,"type":"string","value":"x"})", "database 1"},
      {"Database;Key;Value\n0;a;x\n12;a;y\n", "database 12"},
      {"db,key,value\n0.0,a,x\n3.0,b,y\n", "database 3.0"},
      {R"([{"key":"t","expiration":"2030-02-18T06:15:29.18+08:00","type":"string","value":"x"}])", "'expiration'"},
      {R"({"key":"t","value":"x","expiration_ttl":3600})", "as 'ttl'"},
      {R"({"key":"t","value":"x","ttl":-1,"expireAt":1900000000})", "'expireAt'"},
      {R"({"key":"t","value":"x","pttl":5})", "'pttl'"},
      {"Key,Value,TTL (s)\na,x,\nb,y,3600\n", "expiry in 'ttl (s)'"},
      {R"({"key":"b","value":"aGk=","base64":true})", "'value64'"},
      {"key,value,encoding\na,6869,hex\n", "encoded value"},
      {R"({"a":{"type":"string","value":"x","ttl":9,"expireat":1.9e9},"b":{"type":"set","value":["y"]}})", script},
      {R"({"n":1,"keys":[{"key":"a","type":"string","ttl":-1,"value":"x"}]})", "'keys' has the keys of a dump"},
      {R"([{"a":"x","user:1":{"f":"1"}},{"b":"y"}])", script},
      {R"({"action":"get","node":{"dir":true,"nodes":[{"key":"/a","value":"x"}]}})", "API v2"},
      {"*3\n$3\nSET\n$1\na\n$1\nx\n", script},
      {"SELECT 0\nSET a x\n", script},
  };
  for (const auto& file : files) {
    for (const std::string& saved : dht::testing::saved_variants(file.first + '\n'))
      CHECK_MESSAGE(read(saved).error.find(file.second) != std::string::npos, saved, read(saved).error);
  }
  CHECK(read("db,key,value\n0,a,x\n1,b,y\n").error.find("line 3 is of the database 1") != std::string::npos);
}

TEST_CASE("fields that change no meaning are left out") {
  const std::string files[] = {
      R"({"db":0,"key":"a","ttl":-1,"type":"string","value":"x","size":1,"encoding":"raw"})",
      R"({"key":"a","value":"x","type":"json","db":"users2","base64":false,"license_expires":2030})",
      R"({"key":"a","value":"x","expiration":null,"expires":"never","pttl":-1,"expire_at":0})",
      R"({"key":"a","value":"x","expired":false,"expiry":"0001-01-01T00:00:00Z"})",
      R"({"key":"a","value":"x","expiration":"2030-01-01T00:00:00Z","ttl":60})",
      R"({"key":"a","value64":"eA==","base64":true})",
      "key,value,type,db,TTL (s),note\na,x,String,0,,set\n",
      "SET of prices\nkey,value\na,x\n",
  };
  for (const std::string& file : files) {
    const Outcome outcome = read(file);
    CHECK_MESSAGE((outcome.error.empty() && outcome.entries == Entries{{"a", "x"}}), file, outcome.error);
  }
}

TEST_CASE("an object whose values have types is stored as JSON text unless all look like keys of Redis") {
  const std::string typed = R"({"type":"string","value":"x"})";
  const std::string described = R"({"type":"string","value":"x","help":""})";
  CHECK((read(R"({"a":)" + typed + R"(,"b":1})").entries == Entries{{"a", typed}, {"b", "1"}}));
  CHECK((read(R"({"a":)" + described + R"(,"b":)" + described + "}").entries ==
         Entries{{"a", described}, {"b", described}}));
  CHECK(read(R"({"a":)" + typed + "}").error.find("--format object") != std::string::npos);
  CHECK((read(R"({"a":)" + typed + "}", 7, true, FileReading::object).entries == Entries{{"a", typed}}));
}

TEST_CASE("a mistake in an object of many lines is reported with its own line") {
  const std::vector<std::string> good = {"1e999", R"("x\",]")", "[]", R"([1, {"b": [true, null]}])", "{}"};
  const std::vector<std::string> bad = {"NaN", "'x'", "01", "[1,]", R"("\q")", "1 // one", "{b: 1}", "", "True"};
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    const auto bad_line = 3 + random() % 8;
    std::string text = "\n{\n";
    for (unsigned line = 3; line < 11; ++line) {
      const auto& values = line == bad_line ? bad : good;
      text += fmt::format("\"{}\": {},\n", line, values[random() % values.size()]);
    }
    const std::string error = read(text + "\"last\": 1}").error;
    CHECK_MESSAGE(error.find(fmt::format("line {} cannot", bad_line)) != std::string::npos, text, error);
  }
}

TEST_CASE("a mistake at the end of a line, or behind long numbers, is reported with its own line") {
  const std::pair<std::string, int> files[] = {
      {"{\n\"a\": tru\n}", 2},
      {"{\n\"a\": -\n}", 2},
      {"{\n\"a\": 1 2\n}", 2},
      {"{\n\"a\": \"\xe4\"\n}", 2},
      {"{\n\"a\": 1,\n}", 3},
      {"{\n\"a\": 1\n\"b\": 2\n}", 3},
      {"{\n\"a\": " + std::string(400, '9') + ",\n\"b\": x\n}", 3},
      {"{\"a\": " + std::string(100'000, '[') + "\n}", 2},
  };
  for (const auto& file : files) {
    const std::string error = read(file.first).error;
    CHECK_MESSAGE(error.find(fmt::format("line {} cannot", file.second)) != std::string::npos, error);
  }
}

TEST_CASE("a point that may separate thousands is refused in a file with tabs") {
  CHECK(read("key\tvalue\tttl\na\t1\t86.400 \n").error.find("line 2 may separate thousands") != std::string::npos);
  const Outcome clear = read("key\tvalue\tttl\na\t1\t0.500\nb\t1\t1.25h\nc\t1\t86.4\n");
  CHECK(clear.entries.size() == 3);
  CHECK(clear.report.notices.empty());
}

TEST_CASE("joined and unusual files are read as they are meant") {
  const std::pair<std::string, Entries> files[] = {
      {"\ufeffkey,value\na,1\n\ufeff\"Key\",\"Value\"\nb,2\n", {{"a", "1"}, {"b", "2"}}},
      {"\ufeff{\"key\":\"a\",\"value\":1}\n\ufeff{\"key\":\"b\",\"value\":2}", {{"a", "1"}, {"b", "2"}}},
      {R"({"error":"Oops","message":"Text"})", {{"error", "Oops"}, {"message", "Text"}}},
      {R"({"a":"1","error":"none","message":"ok"})", {{"a", "1"}, {"error", "none"}, {"message", "ok"}}},
      {R"({"\"123":18446744073709551616,"b":[1e999]})", {{"\"123", "18446744073709551616"}, {"b", "[1e999]"}}},
      {"key,value,ttl\na,1,-1\n", {{"a", "1"}}},
      {"key\tvalue\na\t\"Smith, John\"\nb\t\"two\nlines\"\n", {{"a", "Smith, John"}, {"b", "two\nlines"}}},
      {"key,value\n\"#fff\",white\nblack,#000\n", {{"#fff", "white"}, {"black", "#000"}}},
      {R"({"key":"a","value":"1","ttl":-1})", {{"a", "1"}}},
  };
  for (const auto& file : files)
    CHECK_MESSAGE((read(file.first).entries == file.second), file.first, read(file.first).error);
}

TEST_CASE("a file with two readings is refused, and the named --format chooses") {
  struct Doubt {
    std::string file;
    std::string flag;
    FileReading reading;
    Entries meant;
  };
  const Doubt doubts[] = {
      {R"([{"key":"YQ==","mod_revision":2}])", "etcd", FileReading::etcd, {{"a", ""}}},
      {R"({"key":"app/port","mod_revision":2,"value":"8080"})",
       "entries",
       FileReading::entries,
       {{"app/port", "8080"}}},
      {R"({"key":"YQ==","mod_revision":2,"value":"AQ=="})", "etcd", FileReading::etcd, {{"a", "\1"}}},
      {R"({"key":"a","flags":0,"value":"YWJj"})", "consul", FileReading::consul, {{"a", "abc"}}},
      {R"({"key":"a","b":"c"})", "object", FileReading::object, {{"key", "a"}, {"b", "c"}}},
      {R"({"error":"no","message":"b"})", "object", FileReading::object, {{"error", "no"}, {"message", "b"}}},
      {R"([{"key":"a","flags":0,"value":"8080"}])", "entries", FileReading::entries, {{"a", "8080"}}},
      {R"({"n":1,"items":[{"key":"a","value":1.0}]})", "entries", FileReading::entries, {{"a", "1.0"}}},
      {R"({"kvs":[{"key":"YQ==","mod_revision":2,"value":"MQ=="}]})", "etcd", FileReading::etcd, {{"a", "1"}}},
      {R"([{"key":"a","value":"MQ=="}])", "consul", FileReading::consul, {{"a", "1"}}},
      {R"([{"key":"/a","mod_revision":2},{"key":"/b","value":"1"}])",
       "entries",
       FileReading::entries,
       {{"/a", ""}, {"/b", "1"}}},
      {R"({"a":{"b":1}})", "object", FileReading::object, {{"a", R"({"b":1})"}}},
      {"key\tvalue\na\t\"x\"\n", "tsv", FileReading::tsv, {{"a", "\"x\""}}},
      {"key\tvalue\na\t\"x\"\n", "csv", FileReading::csv, {{"a", "x"}}},
      {"key\tvalue\na\t\"x\nb\ty\"\n", "tsv", FileReading::tsv, {{"a", "\"x"}, {"b", "y\""}}},
      {"key\tvalue\na\tx\\ny\n", "copy", FileReading::copy, {{"a", "x\ny"}}},
      {"key\tvalue\na\tx\\ny\n", "tsv", FileReading::tsv, {{"a", "x\\ny"}}},
      {R"({"n":1,"items":[{"id":1}]})", "object", FileReading::object, {{"n", "1"}, {"items", R"([{"id":1}])"}}},
      {"key,value\n#a,1\nb,2\n", "csv", FileReading::csv, {{"#a", "1"}, {"b", "2"}}},
      {"a,1\nkey,value\nz,2\n", "csv", FileReading::csv, {{"z", "2"}}},
      {R"({"key":"a","value":"x","type":"hash"})", "entries", FileReading::entries, {{"a", "x"}}},
      {"key,value,type\na,x,set\n", "entries", FileReading::entries, {{"a", "x"}}},
      {"key,value\na,MQ==\n", "entries", FileReading::entries, {{"a", "MQ=="}}},
      {R"({"key":"YQ==","value":"MQ=="})", "etcd", FileReading::etcd, {{"a", "1"}}},
  };
  for (const Doubt& doubt : doubts) {
    CAPTURE(doubt.file);
    CHECK(read(doubt.file).error.find("--format " + doubt.flag) != std::string::npos);
    const Outcome chosen = read(doubt.file, 7, true, doubt.reading);
    CHECK(chosen.error == "");
    CHECK((chosen.entries == doubt.meant));
    CHECK(fmt::format("{}", fmt::join(chosen.report.notices, "")).find("Warning") == std::string::npos);
  }
}

TEST_CASE("no --format stores a second title row, or swaps the keys and values below it") {
  for (const char* titles : {"Key\tValue", "value\tkey", "VALUE\t Key"}) {
    for (const FileReading reading : {FileReading::by_look, FileReading::csv, FileReading::tsv, FileReading::copy}) {
      const std::string error = read(fmt::format("key\tvalue\na\t1\n{}\n2\tb\n", titles), 7, true, reading).error;
      CHECK_MESSAGE(error.contains("line 3 may be the title row of another file"), titles, error);
      CHECK_FALSE(error.contains("--format"));
    }
  }
  CHECK((read(R"({"key":"Key","value":"Value"})").entries == Entries{{"Key", "Value"}}));
}

TEST_CASE("a refusal names all that --format csv would decide") {
  const std::string error = read("a\t1\nkey\tvalue\n#b\t2\nc\t\"3\"\n").error;
  for (const char* doubt : {"line 1 is above", "line 3 begins with #", "line 4 has quotes"})
    CHECK_MESSAGE(error.find(doubt) != std::string::npos, error);
}

TEST_CASE("a value that has the signature of an archive is read") {
  for (std::size_t before = 230; before < 260; ++before)
    CHECK(read("key,value\na," + std::string(before, 'x') + "mustard").error == "");
}

TEST_CASE("a part of an export is read, but never counts as checked") {
  const Outcome filtered = read(join({kHeader, kSecond, trailer()}));
  CHECK(filtered.error == "");
  CHECK(filtered.report.gap == "it has 1 entry, but its last line counts 2");
  CHECK_FALSE(filtered.report.is_verified);
  CHECK(read(join({kSecond, trailer()})).report.gap == "it has fewer entries than the 2 that its last line counts");
  const Outcome cut = read(join({kHeader, kFirst, kSecond.substr(0, 20)}), 7, /*needs_checksum=*/false);
  CHECK(cut.error == "");
  CHECK((cut.entries == Entries{{"a", "1.10"}}));
  CHECK_FALSE(cut.report.is_verified);
}

TEST_CASE("no changed byte of an export gives other entries with a right checksum") {
  const std::string whole = join({kHeader, kFirst, kSecond, trailer()});
  const Entries entries = read(whole).entries;
  std::mt19937_64 random(1);
  for (int i = 0; i < 3000; ++i) {
    std::string changed = whole;
    changed[random() % changed.size()] = static_cast<char>(random());
    const Outcome outcome = read(changed, 1000);
    REQUIRE((!outcome.error.empty() || (outcome.report.is_verified && outcome.entries == entries)));
  }
}

TEST_CASE("random entries are read back from CSV and JSON in pieces of any size") {
  std::mt19937_64 random(1);
  for (int round = 0; round < 30; ++round) {
    Entries entries;
    std::string csv = "key,value\n";
    std::string json = "{";
    for (int i = 0; i < 400; ++i) {
      std::string& value = entries[std::to_string(i)];
      csv += std::to_string(i) + ",\"";
      while (random() % 10 != 0) {
        value.push_back("a \",;\r\n\\{}[]:"[random() % 13]);
        csv.append(value.back() == '"' ? 2 : 1, value.back());
      }
      csv += "\"\r\n";
      dht::append_text_field(json.append(i == 0 ? "" : ","), std::to_string(i), value);
    }
    REQUIRE((read(csv, 1 + random() % 50).entries == entries));
    REQUIRE((read(json + "}", 1 + random() % 50).entries == entries));
  }
}

}  // namespace
}  // namespace dht_tool
