// EntryFile with --key-field: each row or object becomes one entry, or the message names the line and the cause.
#include <algorithm>
#include <random>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/ranges.h>

#include <dht/collections.h>
#include <dht/export_format.h>

#include "../../saved_text.h"
#include "read_in_pieces.h"

namespace dht_tool {
namespace {

using Fields = std::map<std::string, std::string>;
using Hashes = std::map<std::string, Fields>;

Outcome read_records(std::string_view bytes, RecordForm form = RecordForm::json,
                     FileReading reading = FileReading::by_look, std::size_t piece_bytes = 7) {
  return read(bytes, piece_bytes, true, reading, {.key_field = "id", .key_prefix = "c:", .form = form});
}

Hashes hashes_in(const Outcome& outcome) {
  Hashes hashes;
  for (const auto& [key, value] : outcome.entries)
    hashes[key] = dht::fields_of(value).value_or(Fields());
  return hashes;
}

bool has_part(const std::string& text, std::string_view part) { return text.find(part) != std::string::npos; }

TEST_CASE("a key that is the same word as the only title is not dropped") {
  CHECK(read_records("id\na\nId\n").entries.size() == 2);
  CHECK(has_part(read_records("id\na\nid\n").error, "line 3 may be the title row"));
  CHECK(read_records("id\na\nid\n", RecordForm::json, FileReading::csv).entries.size() == 2);
}

TEST_CASE("--format csv reads titles in brackets") {
  const Outcome outcome = read_records("[name],id\nx,1\n", RecordForm::json, FileReading::csv);
  CHECK((outcome.entries == Entries{{"c:1", R"({"[name]":"x","id":"1"})"}}));
}

TEST_CASE("each shape of file gives the same records however it is saved") {
  const std::string files[] = {
      "id,size,note\n007,1e5,\"a, \"\"b\"\"\"\n8,,x\n",
      "id;size;note\n007;1e5;\"a, \"\"b\"\"\"\n;;\n8;;x\n",
      "id\tsize\tnote\n007\t1e5\t\"a, \"\"b\"\"\"\n8\t\tx\n",
      "sep=;\nCustomers, as of May;;\n\"id\";\"size\";\"note\"\n007;1e5;\"a, \"\"b\"\"\"\n8;\"\";x\n",
      "# exported, twice, today\nid , size, \"note\"\n007, 1e5 , \"a, \"\"b\"\"\"\n8  ,     , x\n",
      ",id,size,note,\n0,007,1e5,\"a, \"\"b\"\"\",\n,id,size,note,\n1,8,,x,\n",
      R"({"id":"007","size":"1e5","note":"a, \"b\""})"
      "\n"
      R"({"id": "8", "size": "", "note": "x"})"
      "\n",
      "[\n {\n  \"id\": \"007\",\n  \"size\": \"1e5\",\n  \"note\": \"a, \\\"b\\\"\"\n },\n"
      " {\"id\": \"8\", \"size\": \"\", \"note\": \"x\"}\n]\n",
  };
  const Entries json{{"c:007", R"({"id":"007","size":"1e5","note":"a, \"b\""})"},
                     {"c:8", R"({"id":"8","size":"","note":"x"})"}};
  const Hashes hashes{{"c:007", {{"id", "007"}, {"size", "1e5"}, {"note", "a, \"b\""}}},
                      {"c:8", {{"id", "8"}, {"size", ""}, {"note", "x"}}}};
  for (const std::string& file : files) {
    for (const std::string& saved : dht::testing::saved_variants(file)) {
      CAPTURE(saved);
      const Outcome outcome = read_records(saved);
      REQUIRE(outcome.error == "");
      CHECK((outcome.entries == json));
      CHECK((hashes_in(read_records(saved, RecordForm::hash)) == hashes));
    }
  }
}

TEST_CASE("the values of a JSON record stay as they are written") {
  const std::string file = R"([{"id": 123456789012345678901234567890, "price": 1.10, "huge": 1e999, "ok": true,
                                "gone": null, "tags": [1.0, {"a b": "c d"}], "name": "\u00e4"}])";
  const std::string id = "123456789012345678901234567890";
  const std::string json = R"({"id":)" + id +
                           R"(,"price":1.10,"huge":1e999,"ok":true,"gone":null,"tags":[1.0,{"a b":"c d"}],)"
                           R"("name":"\u00e4"})";
  CHECK((read_records(file).entries == Entries{{"c:" + id, json}}));
  const Outcome outcome = read_records(file, RecordForm::hash);
  const Fields fields{{"id", id},     {"price", "1.10"}, {"huge", "1e999"}, {"tags", R"([1.0,{"a b":"c d"}])"},
                      {"ok", "true"}, {"name", "\u00e4"}};
  CHECK((hashes_in(outcome) == Hashes{{"c:" + id, fields}}));
  CHECK(has_part(fmt::to_string(fmt::join(outcome.report.notices, "")), "null are not imported"));
}

TEST_CASE("unusual records are read as they are meant") {
  const std::pair<std::string, Entries> files[] = {
      {"ID,a\n1,x\n", {{"c:1", R"({"ID":"1","a":"x"})"}}},
      {"ID,id\n1,2\n", {{"c:2", R"({"ID":"1","id":"2"})"}}},
      {"id\n1\n", {{"c:1", R"({"id":"1"})"}}},
      {"id,a\n", {}},
      {"[]", {}},
      {"id,by\n1,id\n2,x\n", {{"c:1", R"({"id":"1","by":"id"})"}, {"c:2", R"({"id":"2","by":"x"})"}}},
      {"id\na\nb,id\n", {{"c:a", R"({"id":"a"})"}, {"c:b,id", R"({"id":"b,id"})"}}},
      {"# sorted by, id, a\nid,a\n1,x\n", {{"c:1", R"({"id":"1","a":"x"})"}}},
      {"id\ta\n1\tC:\\new\n2\tC:\\data\n",
       {{"c:1", R"({"id":"1","a":"C:\\new"})"}, {"c:2", R"({"id":"2","a":"C:\\data"})"}}},
      {R"({"id":{"$oid":"65a1"}})", {{"c:65a1", R"({"id":{"$oid":"65a1"}})"}}},
      {R"({"id":1,"a":[{"n":2}]})", {{"c:1", R"({"id":1,"a":[{"n":2}]})"}}},
      {R"({"id":1,"a":[{"id":2}]} {"id":3})", {{"c:1", R"({"id":1,"a":[{"id":2}]})"}, {"c:3", R"({"id":3})"}}},
      {"id;a,b,c\n1;2,5\n", {{"c:1", R"({"id":"1","a,b,c":"2,5"})"}}},
      {"id,a\n1, x \n", {{"c:1", R"({"id":"1","a":" x "})"}}},
      {"id,key,value,ttl,type\n1,k,MQ==,0,hash\n",
       {{"c:1", R"({"id":"1","key":"k","value":"MQ==","ttl":"0","type":"hash"})"}}},
      {R"({"key":"k","value":"v","Id":-1.50})", {{"c:-1.50", R"({"key":"k","value":"v","Id":-1.50})"}}},
  };
  for (const auto& file : files) {
    const Outcome outcome = read_records(file.first);
    CHECK_MESSAGE((outcome.error.empty() && outcome.entries == file.second), file.first, outcome.error);
  }
}

TEST_CASE("the key field is found at the end of a wide table") {
  std::string titles;
  for (int column = 0; column < 2000; ++column)
    titles += fmt::format("column {},", column);
  const Hashes hashes = hashes_in(read_records(titles + "id\n" + std::string(2000, ',') + "1\n", RecordForm::hash));
  CHECK(hashes.at("c:1").size() == 2001);
}

TEST_CASE("a record that would be lost or misread is refused with its line") {
  const std::pair<std::string, std::string> files[] = {
      {"id,a\n1,\"x\ny\"\n\n2,x\n1,z\n", "line 6 has the key 'c:1' a second time, after line 2"},
      {"{\"id\":1}\n{\"id\":2}\n{\"id\":\"1\"}\n", "line 3 has the key 'c:1' a second time, after line 1"},
      {R"([{"id":1},{"id":1}])", "line 1 has the key 'c:1' a second time."},
      {"id,a\n1,x\n,y\n", "line 3 has an empty key in the column 'id'"},
      {"id,a\n\" \",y\n", "line 2 has an empty key"},
      {"{\"id\":1}\n{\"id\":\"\"}\n", "line 2 has an empty key in the field 'id'"},
      {R"([{"id":1},{"id":null}])", "record 2 in line 1 has null as its key"},
      {"[{\"id\":1},\n{\"a\":1,\"b\":2}]", "record 2 in line 2 has no field 'id'. Its fields are 'a' and 'b'"},
      {R"({"id":{"shop":"1"}})", "neither text nor a number"},
      {R"({"id":{"$oid":"1","shop":"2"}})", "neither text nor a number"},
      {R"({"id":true})", "neither text nor a number"},
      {R"({"id":1,"id":2})", "line 1 has two fields 'id'"},
      {R"({"id":1,"a":1,"a":2})", "line 1 has two fields 'a'"},
      {R"({"data":[{"id":1}],"total":1})", "remove the outer object"},
      {R"([{"id":1},)", "cut off after 1 entry"},
      {"{\"id\":1}\n{\n\"id\":007}", "line 3 cannot be parsed"},
      {"{\"id\":\"\xe4\"}", "UTF-8"},
      {"```json\n{\"id\":1}\n```\n", "text around the JSON"},
      {R"({"id":1,"a":NaN})", "no NaN or Infinity"},
      {R"({"id":1,"a":-Infinity})", "no NaN or Infinity"},
      {R"({"id":1, })", "a comma follows the last item"},
      {"```csv\nid,a\n1,x\n```\n", "line 4 is a Markdown fence"},
      {"id,a,b\n1,x,5\nTotal,,5\n", "line 3 may be a row of sums"},
      {"no;name\n1;x\n", "no column 'id'. The columns in line 1 are 'no' and 'name'"},
      {"id|name\n1|x\n", "commas, semicolons or tabs"},
      {"id,a,a\n1,x,y\n", "line 1 has two columns 'a'"},
      {"id,,b\n1,,y\n2,x,y\n", "line 3 has a field in a column without a title"},
      {"id,a,b\n1,x\n", "line 2 has 2 fields, but the title row has 3"},
      {"id,a\n1,x,y\n", "line 2 has 3 fields"},
      {"id,a\n1,\"x\n2,y\n", "a quote in line 2 is never closed"},
      {"id,a\n1,\"x\"y\n", "line 2 has text after a closing quote"},
      {"id,a\n1,x\n2,\xe4\n", "line 3 is not UTF-8"},
      {"id,\xe4\n1,x\n", "line 1 is not UTF-8"},
      {"id,a\n1,x\na,id\ny,2\n", "line 3 may be the title row"},
      {"id,a\n1,x\nid,b\n2,y\n", "line 3 may be the title row"},
      {"0,x\nid,a\n1,y\n", "line 1 is above the title row in line 2"},
      {"no,name\n1,ID,Indonesia\n2,IE,Ireland\n", "line 1 is above the title row in line 2"},
      {",score\nid,12\nb,7\n", "line 1 is above the title row in line 2"},
      {"id\n--\n1\n", "line 2 may be a rule"},
      {"id\n1\n(1 row)\n", "line 3 may be a rule or a count"},
      {R"({"id":"page","data":{"items":[{"id":1}]}})", "the records in 'data'"},
      {"id,a\n#1,x\n", "line 2 begins with #"},
      {"id\ta\n1\t\"x\"\n", "line 2 has quotes"},
  };
  for (const auto& file : files) {
    const std::string error = read_records(file.first, RecordForm::hash).error;
    CHECK_MESSAGE(has_part(error, file.second), file.first, error);
  }
}

TEST_CASE("--format decides the doubts about a table of records") {
  CHECK(read_records("0,x\nid,a\n#1,y\nid,b\nTotal,\n", RecordForm::json, FileReading::csv).entries.size() == 3);
  CHECK((hashes_in(read_records("id\ta\n1\t\"x\"\n", RecordForm::hash, FileReading::tsv)) ==
         Hashes{{"c:1", {{"id", "1"}, {"a", "\"x\""}}}}));
}

TEST_CASE("a row that only --format makes an entry gets a notice") {
  const std::pair<std::string, std::string> files[] = {
      {"id\ta\n1\tx\nid\tb\n", "Line 3 is read as an entry, but may be the title row of another file."},
      {"id\ta\n#1\tx\n#2\ty\n", "Line 2 is read as an entry, but may be a comment."},
      {"id\ta\n1\t5\nTotal\t\n", "Line 3 is read as an entry, but may be a row of sums."},
      {"id\n--\n(0 rows)\n", "Line 2 is read as an entry, but may be a rule or a count of an SQL client."},
      {"id\n1;x\n2;y\n", "Each line is read as one field, because line 1 has one title."},
  };
  for (const auto& file : files) {
    for (const FileReading reading : {FileReading::csv, FileReading::tsv, FileReading::copy}) {
      CAPTURE(file.first);
      const Outcome outcome = read_records(file.first, RecordForm::json, reading);
      CHECK(outcome.entries.size() == 2);
      CHECK(fmt::to_string(fmt::join(outcome.report.notices, "")) == file.second);
    }
  }
}

TEST_CASE("no --format reads records below a row with the titles in another order or letter case") {
  for (const char* titles : {"a,id", "A,ID", "ID,A", "a, \"id\""}) {
    for (const FileReading reading : {FileReading::by_look, FileReading::csv}) {
      const std::string error =
          read_records(fmt::format("id,a\n1,x\n{}\ny,2\n", titles), RecordForm::json, reading).error;
      CHECK_MESSAGE(has_part(error, "line 3 may be the title row"), titles, error);
      CHECK_FALSE(has_part(error, "--format"));
    }
  }
}

TEST_CASE("a doubtful table is refused, and each way out that the error names gives the records") {
  struct Doubt {
    std::string file;
    std::string advice;
    std::string edited_file;  ///< empty if the advice is an option
    FileReading reading;
    Hashes meant;
  };
  const Hashes two{{"c:1", {{"id", "1"}, {"a", "id"}}}, {"c:2", {{"id", "2"}, {"a", "x"}}}};
  const std::string escaped = "id\ta\n1\tx\\ny\\\\\n2\t\\N\n";
  const std::string page = R"({"id":"p","items":[{"id":1,"a":"id"},{"id":2,"a":"x"}]})";
  const Doubt doubts[] = {
      {"id,a\n1,id,\n2,x,\n", "end the title row with one", "id,a,\n1,id,\n2,x,\n", FileReading::by_look, two},
      {"id,a\n7,ID,x\n8,IE,y\n",
       "give that column a title",
       "n,id,a\n7,ID,x\n",
       FileReading::by_look,
       {{"c:ID", {{"n", "7"}, {"id", "ID"}, {"a", "x"}}}}},
      {"id\nid,a\n1,id\n2,x\n", "remove line 1", "id,a\n1,id\n2,x\n", FileReading::by_look, two},
      {"by,the,id\nid,a\n1,id\n2,x\n", "line 1 is a caption", "id,a\n1,id\n2,x\n", FileReading::by_look, two},
      {"Sales, as of, May\nid,a\n1,id\n2,x\n", "--format csv", "", FileReading::csv, two},
      {"id\nSmith, Jo\n", "--format csv", "", FileReading::csv, {{"c:Smith, Jo", {{"id", "Smith, Jo"}}}}},
      {"id,a\nId,A\n",
       "as JSON",
       R"({"id":"Id","a":"A"})",
       FileReading::by_look,
       {{"c:Id", {{"id", "Id"}, {"a", "A"}}}}},
      {"id,a\nid,b\n", "--format csv", "", FileReading::csv, {{"c:id", {{"id", "id"}, {"a", "b"}}}}},
      {"1,y\n", "put a title row above it", "id,a\n1,y\n", FileReading::by_look, {{"c:1", {{"id", "1"}, {"a", "y"}}}}},
      {"id,a\n--,--\n", "--format csv", "", FileReading::csv, {{"c:--", {{"id", "--"}, {"a", "--"}}}}},
      {escaped,
       "--format copy",
       "",
       FileReading::copy,
       {{"c:1", {{"id", "1"}, {"a", "x\ny\\"}}}, {"c:2", {{"id", "2"}}}}},
      {escaped,
       "--format tsv",
       "",
       FileReading::tsv,
       {{"c:1", {{"id", "1"}, {"a", "x\\ny\\\\"}}}, {"c:2", {{"id", "2"}, {"a", "\\N"}}}}},
      {"id\na\\\\b\n", "--format copy", "", FileReading::copy, {{"c:a\\b", {{"id", "a\\b"}}}}},
      {"id\ta\n1\t\"x\" y\n", "--format tsv", "", FileReading::tsv, {{"c:1", {{"id", "1"}, {"a", "\"x\" y"}}}}},
      {"id\ta\n1\t\"x\\t\n", "--format copy", "", FileReading::copy, {{"c:1", {{"id", "1"}, {"a", "\"x\t"}}}}},
      {page, "remove all around their array", R"([{"id":1,"a":"id"},{"id":2,"a":"x"}])", FileReading::by_look, two},
      {page,
       "put [ and ] around",
       "[" + page + "]",
       FileReading::by_look,
       {{"c:p", {{"id", "p"}, {"items", R"([{"id":1,"a":"id"},{"id":2,"a":"x"}])"}}}}},
  };
  for (const Doubt& doubt : doubts) {
    CAPTURE(doubt.file);
    const std::string error = read_records(doubt.file).error;
    CHECK_MESSAGE(has_part(error, doubt.advice), error);
    const Outcome followed =
        read_records(doubt.edited_file.empty() ? doubt.file : doubt.edited_file, RecordForm::hash, doubt.reading);
    CHECK(followed.error == "");
    CHECK((hashes_in(followed) == doubt.meant));
  }
}

TEST_CASE("a database's NULL is never stored as text without a notice") {
  const auto notices = [](const Outcome& outcome) { return fmt::to_string(fmt::join(outcome.report.notices, "")); };
  const std::string file = "id\ta\tb\n1\t\\N\t\\\\N\n";
  CHECK((read_records(file, RecordForm::json, FileReading::copy).entries ==
         Entries{{"c:1", R"({"id":"1","a":null,"b":"\\N"})"}}));
  CHECK(has_part(notices(read_records(file, RecordForm::hash, FileReading::copy)), "null are not imported"));
  CHECK(has_part(notices(read_records(file, RecordForm::json, FileReading::csv)), "--format copy would decode"));
  CHECK(has_part(notices(read_records("id,a\n1,\\N\n")), "not as null"));
  CHECK(has_part(read_records("id\ta\n\\N\tx\n", RecordForm::json, FileReading::copy).error, "empty key"));
  CHECK(has_part(read("key\tvalue\na\t\\N\n", 7, true, FileReading::copy).error, "no value for the key 'a'"));
  for (const char* bad : {"id\ta\n1\tC:\\data\n", "id\ta\n1\tx\\\n", "id\ta\n1\tx\\N\n"})
    CHECK(has_part(read_records(bad, RecordForm::json, FileReading::copy).error, "line 2 has a backslash"));
}

TEST_CASE("no command is advised that would fail, or take an entry for the title row") {
  const std::pair<std::string, std::string> files[] = {
      {",score\nanna,12\nbert,7\n", "series of pandas"},
      {"anna,12\nbert,7\n", "line 1 may be an entry or the title row"},
      {"anna,free\nbert,team\n", "line 1 may be an entry or the title row"},
      {"name,\nanna,12\nbert,7\n", "line 2 may be an entry or the title row"},
      {"host,localhost\nport,8080\n", "line 1 may be an entry or the title row"},
      {"host,localhost,text\nport,8080,number\n", "line 1 may be an entry or the title row"},
      {"id,main\nport,8080\n", "line 1 may be an entry or the title row"},
      {"alice,\nbob,42\ncarl,7\n", "above the first entry, which may be in an earlier line"},
      {"a,1,x,y\nb,2\nc,3\n", "above the first entry, which may be in an earlier line"},
      {"id,by,at\na@x,post,1,\nb@x,phone,2,\n", "But with --key-field id, line 2 has 4 fields"},
      {"id,code,name\n1,7,ID,Indonesia\n2,8,IE,Ireland\n", "as in a file of R"},
      {"id,a,b\n1,x,y\n1,x,y\n", "But with --key-field id, line 3 has the key '1' a second time"},
      {"id\ta\tb\n1\tx\\ny\tz\n", "--format copy"},
      {R"([{"id":{"a":1},"b":true}])", "neither text nor a number"},
  };
  for (const auto& file : files) {
    const std::string error = read(file.first).error;
    CHECK_MESSAGE((has_part(error, file.second) && !has_part(error, "dht import")), file.first, error);
  }
  CHECK(has_part(read("id,name,plan\n1,a,x\n1,b,x\n").error, "dht import - --key-field name "));
  CHECK(has_part(read(R"([{"id":null,"name":"a"}])").error, "dht import - --key-field name "));
  CHECK(has_part(read("id\ta\tb\n1\tx\\ny\tz\n", 7, true, FileReading::copy).error, "record: --format copy\n"));
}

TEST_CASE("a random table gives one entry for each row below its first, or is refused") {
  const std::vector<std::string> cells{"id", "ID", "a", "A", "x", "", "7"};
  unsigned imported = 0;
  for (unsigned seed = 0; seed < 2000; ++seed) {
    std::mt19937_64 random(seed);
    const std::vector<std::string> titles{"id,a", "a,id", ",id", "id,", "id", "a,id,x"};
    const std::string& title = titles[random() % titles.size()];
    const auto width = std::ranges::count(title, ',') + 1 + (random() % 3 == 0 ? 1 : 0);
    std::string file = title + '\n';
    std::size_t rows = 0;
    for (int line = 0; line < 3; ++line) {
      std::string row = cells[random() % cells.size()];
      for (int column = 1; column < width; ++column)
        row += ',' + cells[random() % cells.size()];
      if (row == title || row.find_first_not_of(',') == std::string::npos) continue;
      file += row + '\n';
      ++rows;
    }
    for (const FileReading reading : {FileReading::by_look, FileReading::csv}) {
      const Outcome outcome = read_records(file, RecordForm::json, reading);
      if (!outcome.error.empty()) continue;
      ++imported;
      REQUIRE_MESSAGE(outcome.entries.size() == rows, file);
    }
  }
  CHECK(imported > 500);
}

TEST_CASE("without a key field the error lists the fields and shows the command") {
  const std::string files[] = {
      "name,ID,plan\nx,1,\"a\n{\"\"b\"\":1}\"\n",
      "Customers, as of May\nname;ID;plan\nx;1;1,5\ny;2;2,5\n",
      "name\tID\tplan\n",
      R"([{"name":"x","ID":1,"plan":null}])",
      "{\"name\":\"x\",\"ID\":1,\"plan\":null}\n{\"name\":\"y\",\"ID\":2}\n",
  };
  for (const std::string& file : files) {
    const Outcome outcome = read(file, 7, true, FileReading::by_look, {.file_argument = "in/my users.txt"});
    CAPTURE(outcome.error);
    CHECK(has_part(outcome.error, "'name', 'ID' and 'plan'"));
    CHECK(has_part(outcome.error, "\n  dht import 'in/my users.txt' --key-field ID --key-prefix 'my users:'\n"));
    CHECK_FALSE(has_part(outcome.error, "Redis"));
    CHECK(outcome.entries.empty());
  }
  CHECK(has_part(read(R"([{"title":"x","key":"A-1","expires":2030}])").error, "import - --key-field key"));
  CHECK(has_part(read(R"({"key":"a","version":"1"})").error, "?values"));
}

TEST_CASE("a file with a command of Redis in each line is sent to redis-cli") {
  for (const char* file : {"HSET book:1 title \"A, B\"\nHSET book:2 title \"C, D\"\n", "set a 1\r\n\r\nset b 2\r\n"})
    CHECK_MESSAGE(has_part(read(file).error, "redis-cli -p PORT <FILE\n"), read(file).error);
  CHECK(has_part(read("Set name,price\nCastle,10\n").error, "it has 'Set name' and 'price'"));
}

std::string random_field(std::mt19937_64& random) {
  const std::vector<std::string> parts{"a", "0", " ", "\"", ",", ";", "\t", "\r", "\n", "\\", "{", "]", ":", "\u00e4"};
  std::string field;
  while (random() % 5 != 0)
    field += parts[random() % parts.size()];
  return field;
}

std::string as_csv_field(const std::string& field) {
  std::string quoted = "\"";
  for (const char c : field)
    quoted.append(c == '"' ? 2 : 1, c);
  return quoted + '"';
}

std::string as_copy_field(const std::string& field) {
  const std::map<char, std::string> escapes{{'\\', "\\\\"}, {'\t', "\\t"}, {'\r', "\\r"}, {'\n', "\\n"}};
  std::string escaped;
  for (const char c : field)
    escaped += escapes.contains(c) ? escapes.at(c) : std::string(1, c);
  return escaped;
}

TEST_CASE("random records are read back from the text of COPY") {
  for (unsigned seed = 0; seed < 20; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    std::string file = "note\tid\n";
    Hashes hashes;
    for (unsigned number = 0; number < 50; ++number) {
      const std::string id = std::to_string(number);
      const std::string note = random_field(random);
      file += fmt::format("{}\t{}\n", as_copy_field(note), id);
      hashes["c:" + id] = {{"id", id}, {"note", note}};
    }
    REQUIRE((hashes_in(read_records(file, RecordForm::hash, FileReading::copy, 1 + random() % 50)) == hashes));
    CHECK(has_part(read_records(file).error, "--format copy"));
  }
}

TEST_CASE("random records are read back from CSV and JSON in pieces of any size") {
  for (unsigned seed = 0; seed < 30; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    std::vector<std::string> names{"id"};
    while (random() % 4 != 0)
      names.push_back(fmt::format("{}{}", names.size(), random_field(random)) + '.');
    std::ranges::shuffle(names, random);
    const std::string separator(1, ",;\t"[seed % 3]);
    const auto as_row = [&separator](std::vector<std::string> fields) {
      std::ranges::transform(fields, fields.begin(), as_csv_field);
      return fmt::format("{}\r\n", fmt::join(fields, separator));
    };
    Hashes hashes;
    Entries objects;
    std::string csv = as_row(names);
    std::vector<std::string> lines;
    // The longest files go on after the text that decides their format.
    for (unsigned number = 0; number < (seed < 3 ? 5000 : 50); ++number) {
      const std::string id = std::to_string(number);
      std::vector<std::string> row;
      std::vector<std::string> members;
      for (const std::string& name : names) {
        row.push_back(name == "id" ? id : random_field(random));
        hashes["c:" + id][name] = row.back();
        std::string& member = members.emplace_back();
        dht::append_text(member, name);
        member += ':';
        dht::append_text(member, row.back());
      }
      csv += as_row(row);
      objects["c:" + id] = fmt::format("{{{}}}", fmt::join(members, ","));
      lines.push_back(fmt::format("{{ {} }}", fmt::join(members, ",\n\t")));
    }
    const std::string json_lines = fmt::to_string(fmt::join(lines, "\n"));
    const std::string json_array = fmt::format("[{}]", fmt::join(lines, ","));
    for (const std::string& file : {csv, json_lines, json_array}) {
      const Outcome outcome = read_records(file, RecordForm::json, FileReading::by_look, 1 + random() % 50);
      REQUIRE(outcome.error == "");
      REQUIRE((outcome.entries == objects));
      REQUIRE((hashes_in(read_records(file, RecordForm::hash, FileReading::by_look, 1 + random() % 50)) == hashes));
    }
  }
}

}  // namespace
}  // namespace dht_tool
