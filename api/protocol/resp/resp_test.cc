#include <doctest/doctest.h>

#include <limits>
#include <string>

#include "api/protocol/resp/resp_reader.h"
#include "api/protocol/resp/resp_writer.h"

namespace orrery {
namespace {

/// The commands in `bytes`, words in brackets; at the end the complaint, if there is one.
std::string Read(ByteView bytes, const RespLimits& limits = {}) {
  RespReader reader(limits);
  reader.Feed(bytes);
  std::string found;
  while (true) {
    const Result<std::optional<RespCommand>> command = reader.Next();
    if (!command.ok()) return found + std::string(command.status().message());
    if (!*command) return found;
    for (const Bytes& word : **command) found += "[" + word + "]";
    found += ";";
  }
}

TEST_CASE("RESP: arrays and lines of words are commands, also several at once") {
  CHECK(Read("*2\r\n$4\r\nECHO\r\n$2\r\n\r\n\r\nPING\r\n*1\r\n$4\r\nQUIT\r\n") == "[ECHO][\r\n];[PING];[QUIT];");
  CHECK(Read("\r\n*0\r\n*-1\r\n  set  a\tb \n") == "[set][a][b];");
  CHECK(Read(R"(SET k "a b\x41\n" 'it\'s \n' "")"
             "\r\n") == "[SET][k][a bA\n][it's \\n][];");
}

TEST_CASE("RESP: what is not whole yet waits, and costs no more than was sent") {
  CHECK(Read("*2\r\n$4\r\nECHO\r\n$10\r\nabc") == "");
  CHECK(Read("PING") == "");
  RespReader reader{RespLimits()};
  reader.Feed("*1000000\r\n");
  CHECK(!reader.Next()->has_value());
  CHECK(reader.begun());
  CHECK(reader.held() < 100);
}

TEST_CASE("RESP: nonsense is refused in Redis' words") {
  CHECK(Read("*x\r\n") == "Protocol error: invalid multibulk length");
  CHECK(Read("*1\r\nPING\r\n") == "Protocol error: expected '$', got 'P'");
  CHECK(Read("*1\r\n$-1\r\n") == "Protocol error: invalid bulk length");
  CHECK(Read("GET \"a\r\n") == "Protocol error: unbalanced quotes in request");
  CHECK(Read("GET \"a\"b\r\n") == "Protocol error: unbalanced quotes in request");
  CHECK(Read("*1\r\n$1\r\nPING\r\n") == "Protocol error: expected CRLF after a bulk string");
}

TEST_CASE("RESP: an error about a limit names it") {
  CHECK(Read("*1048577\r\n") == "Protocol error: invalid multibulk length: a command may have at most 1048576 words");
  CHECK(Read("*1\r\n$536870912\r\n") ==
        "Protocol error: invalid bulk length: an argument may have at most 16777216 bytes");
  CHECK(Read(std::string(70'000, 'x')) ==
        "Protocol error: too big inline request: a line may have at most 65536 bytes");
  CHECK(Read("*9\r\n$5\r\n12345\r\n$6\r\n", {.command_bytes_max = 70}) ==
        "Protocol error: the command is too large: it may have at most 70 bytes");
}

TEST_CASE("RESP: only the payload of RESTORE may exceed the limits of a command") {
  constexpr RespLimits kLimits{.argument_bytes_max = 10, .command_bytes_max = 200, .payload_bytes_max = 300};
  const std::string payload(300, 'x');
  const std::string restore = "*4\r\n$7\r\nReStore\r\n$1\r\nk\r\n$1\r\n0\r\n";
  const std::string rest = "$300\r\n" + payload + "\r\n";
  const std::string read = "[ReStore][k][0][" + payload + "];";
  CHECK(Read(restore + rest + restore + rest, kLimits) == read + read);
  CHECK(Read("*3\r\n$8\r\nFUNCTION\r\n$7\r\nRESTORE\r\n" + rest, kLimits) == "[FUNCTION][RESTORE][" + payload + "];");
  CHECK(Read(restore + "$301\r\n", kLimits).ends_with("a payload may have at most 300 bytes"));
  CHECK(Read("*4\r\n$7\r\nRESTORE\r\n$11\r\n", kLimits).ends_with("an argument may have at most 10 bytes"));
  CHECK(Read("*4\r\n$5\r\nSETEX\r\n$1\r\nk\r\n$1\r\n1\r\n$11\r\n", kLimits).ends_with("at most 10 bytes"));
}

TEST_CASE("RESP: an answer takes the nearest type that the client's version has") {
  const auto write = [](int protocol) {
    RespWriter writer;
    writer.set_protocol(protocol);
    writer.Map(1);
    writer.Bulk("k");
    writer.Double(1.5);
    writer.Set(1);
    writer.Null();
    writer.Verbatim("v");
    writer.NullArray();
    return writer.out();
  };
  CHECK(write(2) == "*2\r\n$1\r\nk\r\n$3\r\n1.5\r\n*1\r\n$-1\r\n$1\r\nv\r\n*-1\r\n");
  CHECK(write(3) == "%1\r\n$1\r\nk\r\n,1.5\r\n~1\r\n_\r\n=5\r\ntxt:v\r\n_\r\n");
}

TEST_CASE("RESP: a reply of several blocks can be cut anywhere and continued") {
  RespWriter writer;
  Bytes expected;
  char fill = 'a';
  for (const size_t size : {35 << 20, 34 << 20, (34 << 20) + 1, (2 << 20) + 1, 2 << 20, 3 << 20, 5, 9}) {
    size < writer.size() ? writer.ReturnTo(size) : writer.Append(Bytes(size - writer.size(), ++fill));
    expected.resize(size, fill);
    RespWriter copy;
    copy.Append(writer, 0, writer.size());
    CHECK((copy.out() == expected));
  }
}

TEST_CASE("RESP: an error is one line, whatever stands in it") {
  RespWriter writer;
  writer.Error("ERR unknown command 'a\r\nb'");
  CHECK(writer.out() == "-ERR unknown command 'a  b'\r\n");
}

TEST_CASE("RESP: numbers are printed as Redis prints them") {
  CHECK(FormatDouble(3) == "3");
  CHECK(FormatDouble(-0.1) == "-0.1");
  CHECK(FormatDouble(1e21) == "1e+21");
  CHECK(FormatDouble(std::numeric_limits<double>::infinity()) == "inf");
  CHECK(FormatDouble(-std::numeric_limits<double>::infinity()) == "-inf");
}

}  // namespace
}  // namespace orrery
