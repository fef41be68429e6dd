#include "cli/kv/records.h"

#include <doctest/doctest.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <vector>

#include "cli/common/json_bytes.h"
#include "runtime/base/random.h"
#include "runtime/fiber/test_loop.h"
#include "runtime/real/test_folder.h"

namespace orrery::cli {
namespace {

using Records = std::vector<Record>;

struct Outcome {
  Records records;
  Status status;
  bool cut = false;
  std::string warnings;
};

/// What a file with this text holds, up to the first error.
Outcome Read(const std::string& text, const RecordFormat& format) {
  const TestFolder folder;
  const std::string path = folder.path() + "/text";
  std::ofstream(path, std::ios::binary) << text;
  Outcome outcome;
  TestLoop loop;
  loop.Run([&] {
    Result<TextInput> input = TextInput::Open(path, loop.scheduler);
    REQUIRE(input.ok());
    RecordReader reader(*input, format);
    while (true) {
      Result<std::optional<Record>> next = reader.Next();
      outcome.status = next.status();
      if (!next.ok() || !next->has_value()) break;
      outcome.records.push_back(**next);
    }
    for (const auto& [warning, line] : reader.warnings()) outcome.warnings += warning;
    outcome.cut = reader.cut();
  });
  REQUIRE(loop.ended);
  return outcome;
}

std::string WithCrLf(const std::string& text) {
  std::string out;
  for (const char c : text) out += c == '\n' ? "\r\n" : std::string(1, c);
  return out;
}

/// The same text as different editors leave it.
std::vector<std::string> Variants(const std::string& text) {
  std::vector<std::string> all;
  for (const std::string& lines : {text, WithCrLf(text)}) {
    for (const std::string mark : {"", "\xef\xbb\xbf"}) {
      all.push_back(mark + lines);
      all.push_back(mark + lines.substr(0, lines.find_last_not_of("\r\n") + 1));
    }
  }
  std::string cr_only = text;
  std::replace(cr_only.begin(), cr_only.end(), '\n', '\r');
  std::string little = "\xff\xfe";
  std::string big = "\xfe\xff";
  for (const char c : WithCrLf(text)) {
    little += {c, '\0'};
    big += {'\0', c};
  }
  all.insert(all.end(), {cr_only, WithCrLf(WithCrLf(text)), little, big, " \n" + text + "\t \n"});
  return all;
}

TEST_CASE("RecordReader: line ends, a byte-order mark and a missing last line end make no difference") {
  for (const std::string& text : Variants("Package: a\nVersion: 1\n\n\nSize: 3\nPackage: b\n")) {
    CAPTURE(text);
    const Outcome outcome = Read(text, {.prefix = "p/"});
    CHECK(outcome.status == Status::Ok());
    CHECK(outcome.records == Records{{"p/a", "Package: a\nVersion: 1\n"}, {"p/b", "Size: 3\nPackage: b\n"}});
  }
  for (const std::string& text : Variants("a\t1\nb\t\n\nc\t2\t3\n")) {
    CHECK(Read(text, {.name = "tsv"}).records == Records{{"a", "1"}, {"b", ""}, {"c", "2\t3"}});
  }
  for (const std::string& text :
       Variants("{\"key\":\"a\",\"value\":\"1\"}\n{\"key\":\"b\",\"value_base64\":\"/w==\"}\n")) {
    CHECK(Read(text, {.name = "json"}).records == Records{{"a", "1"}, {"b", "\xff"}});
  }
}

TEST_CASE("RecordReader: what is wrong is named with its line") {
  const auto why = [](const std::string& text, const char* format) {
    return std::string(Read(text, {.name = format}).status.message());
  };
  CHECK(why("Package: a\n\nVersion: 1\n", "paragraphs") == "line 3: the paragraph has no field \"Package\"");
  CHECK(why("Package: \n", "paragraphs") == "line 1: the key is empty");
  CHECK(why("a\t1\nb\n", "tsv") == "line 2: no tab between key and value");
  CHECK(why("\t1\n", "tsv") == "line 1: the key is empty");
  CHECK(why("{}\n", "json") == "line 1: needs either \"key\" or \"key_base64\"");
  CHECK(why("{\"key\":\"a\",\"value\":null}\n", "json") == "line 1: \"value\" is not a string");
  CHECK(why("{\"key\":\"a\"\n", "json") == "line 1: not a JSON object");
  CHECK(why("{\"key\":\"a\",\"value_base64\":\"a\"}\n", "json") == "line 1: \"a\" is not base64");
}

TEST_CASE("RecordReader: paragraphs follow the rules of Debian's control files") {
  CHECK(Read("# note\n\nPackage: a \n \t\npackage:b\nPackage-List: x\n Package: c\n", {}).records ==
        Records{{"a", "Package: a \n"}, {"b", "package:b\nPackage-List: x\n Package: c\n"}});
}

TEST_CASE("RecordReader: input that would merge, drop or garble records is refused") {
  using namespace std::string_literals;
  const auto refused = [](const std::string& text, const RecordFormat& format, const char* why) {
    return Read(text, format).status.message().find(why) != std::string_view::npos;
  };
  CHECK(refused("Package: a\nPackage: b\n", {}, "line 2: a second field"));
  CHECK(refused("Package: a\nX: 1\r\rPackage: b\n", {}, "line 2: a CR"));
  CHECK(refused("Package: \n", {.prefix = "p"}, "the key is empty"));
  CHECK(refused("a\t1\rb\t2\n", {.name = "tsv"}, "line 1: a CR"));
  CHECK(refused("a\0\t\0b\0"s, {.name = "tsv"}, "UTF-16"));
  CHECK(refused("\xff\xfex\0\t\0y"s, {.name = "tsv"}, "UTF-16"));
  CHECK(refused("\x1f\x8b\x08\tx", {.name = "tsv"}, "compressed"));
  CHECK(refused("a\t1\n" + std::string(100'000, 'k') + "\t1\n", {.name = "tsv"}, "line 2"));
  CHECK(refused("a\t\"1\nb\t2\n", {.name = "tsv", .quoted = true}, "line 1: a double quote"));
  CHECK(refused(R"({"key":"a","value":"1","key":"b"})", {.name = "json"}, "twice"));
  CHECK(refused("{\"key\":\"a\",\"value\":\"1\"}\0{}"s, {.name = "json"}, "not a JSON object"));
  CHECK(Read(R"({"key":"a","value":"1","more":1})", {.name = "json"}).records == Records{{"a", "1"}});
}

TEST_CASE("RecordReader: a spreadsheet's tsv is read by option, and literally with a warning") {
  const std::string text = "Key\tValue\na \t\"x\"\"y\"\n";
  const Outcome literal = Read(text, {.name = "tsv"});
  CHECK(literal.records == Records{{"Key", "Value"}, {"a ", "\"x\"\"y\""}});
  for (const char* option : {"--skip-lines", "--quoted", "--trim"})
    CHECK(literal.warnings.find(option) != std::string::npos);
  const Outcome meant =
      Read(text + "\"b\"\t\"1\t2\n\n3\"\t\n", {.name = "tsv", .skip_lines = 1, .quoted = true, .trim = true});
  CHECK(meant.records == Records{{"a", "x\"y"}, {"b", "1\t2\n\n3"}});
  CHECK(meant.warnings.empty());
  CHECK(Read("Report\t\na\t1\n", {.name = "tsv"}).warnings.find("--skip-lines") != std::string::npos);
}

TEST_CASE("RecordReader: csv is read as spreadsheets save it") {
  const Records expected{{"a,;", "x\"y"}, {"b", "1\n\n2"}, {"c", ""}};
  for (const std::string text :
       {"\"a,;\",\"x\"\"y\"\nb,\"1\n\n2\"\nc,\n", "\"a,;\";\"x\"\"y\";\n;;\nb;\"1\n\n2\";\nc;;\n",
        "sep=|\na,;|\"x\"\"y\"\nb|\"1\n\n2\"\nc|\n"}) {
    for (const std::string& variant : Variants(text)) {
      CAPTURE(variant);
      const Outcome outcome = Read(variant, {.name = "csv"});
      CHECK(outcome.status.ok());
      CHECK(outcome.records == expected);
    }
  }
  for (const char* bad : {"a,1\nb\n", "a,1\nb,2,3\n", "a,1\nb,\"2\nc,3\n", "a,1\nb,\"2\"x\n"}) {
    CAPTURE(bad);
    const Outcome outcome = Read(bad, {.name = "csv"});
    CHECK(outcome.records == Records{{"a", "1"}});
    CHECK(outcome.status.message().find("line 2: ") != std::string::npos);
  }
}

TEST_CASE("TextDecoder: a character may be cut anywhere") {
  TextDecoder decoder;
  std::string out;
  for (const char& byte : std::string("\xff\xfex\0\xe9\0\x3d\xd8\0\xde", 10))
    REQUIRE(decoder.Decode({&byte, 1}, out).ok());
  REQUIRE(decoder.Decode("", out).ok());
  CHECK(out == "\ufeffx\u00e9\U0001f600");
}

TEST_CASE("DumpJson: bytes that are not UTF-8 are kept") {
  CHECK(DumpJson({{"a", "\xff"}, {"b", {"\xfe", 1, nlohmann::json::array()}}}) ==
        R"({"a_base64":"/w==","b":["\\xfe",1,[]]})");
}

TEST_CASE("RecordReader: records longer than what is read at a time") {
  Records records;
  std::string text;
  for (int i = 0; i < 5; ++i) {
    records.push_back({"k" + std::to_string(i), std::string(400'000 + i, static_cast<char>('a' + i))});
    text += records.back().key + "\t" + records.back().value + "\n";
  }
  CHECK(Read(text, {.name = "tsv"}).records == records);
}

TEST_CASE("RecordReader: JSON that was cut short says so") {
  const Outcome outcome = Read("{\"key\":\"a\",\"value\":\"1\"}\n{\"more\":true}\n", {.name = "json"});
  CHECK(outcome.records == Records{{"a", "1"}});
  CHECK(outcome.cut);
}

TEST_CASE("SetBytes, GetBytes: any bytes come back, text stands as it is") {
  Random random(7);
  for (int round = 0; round < 2000; ++round) {
    Bytes bytes(random.Below(6), '\0');
    // Many of these are nearly UTF-8.
    for (char& c : bytes) c = "a\x80\xc3\xa9\xe2\x82\xac\xf0\x9f\xed\xa0\xff\n"[random.Below(13)];
    nlohmann::json object;
    SetBytes(object, "key", bytes);
    CAPTURE(Printable(bytes));
    const auto parsed = nlohmann::json::parse(object.dump());  // Throws if what SetBytes takes for text is none.
    CHECK(*GetBytes(parsed, "key") == bytes);
  }
  nlohmann::json object;
  SetBytes(object, "key", "caf\xc3\xa9");
  CHECK(object.dump() == "{\"key\":\"caf\xc3\xa9\"}");
}

TEST_CASE("DecodeBase64: only whole, padded base64 is taken") {
  CHECK(*DecodeBase64("") == "");
  CHECK(*DecodeBase64("/wA=") == Bytes("\xff\0", 2));
  for (const char* bad : {"a", "ab=", "====", "a===", "ab=c", "ab c", " abc", "ab\n=", "$abc"}) {
    CAPTURE(bad);
    CHECK(DecodeBase64(bad).code() == StatusCode::kInvalidArgument);
  }
}

}  // namespace
}  // namespace orrery::cli
