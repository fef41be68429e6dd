#include "api/protocol/http/http_message.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

/// What comes of `bytes`, one after the other.
std::string Read(HttpReader& reader, ByteView bytes) {
  std::string found;
  for (const char byte : bytes) {
    reader.Feed(ByteView(&byte, 1));
    const Result<std::optional<HttpRequest>> request = reader.Next();
    if (!request.ok()) return found + std::string(StatusCodeName(request.code()));
    if (*request) found += (*request)->method + " " + (*request)->path + " " + (*request)->body + "; ";
  }
  return found;
}

TEST_CASE("HttpReader: requests byte by byte, with and without bodies") {
  HttpReader reader;
  CHECK(Read(reader, "GET /a?b=c HTTP/1.1\r\nHost: x\r\n\r\n") == "GET /a ; ");
  CHECK(Read(reader, "POST /p HTTP/1.1\r\nContent-Length: 3\r\n\r\nabcGET / HTTP/1.1\r\n\r\n") ==
        "POST /p abc; GET / ; ");
  CHECK(reader.held() == 0);
}

TEST_CASE("HttpReader: a request tells whether more may come") {
  for (const auto& [text, keeps] : {std::pair("GET / HTTP/1.1\r\n\r\n", true),
                                    {"GET / HTTP/1.0\r\n\r\n", false},
                                    {"GET / HTTP/1.1\r\nConnection: close\r\n\r\n", false}}) {
    HttpReader reader;
    reader.Feed(text);
    CHECK(reader.Next().value()->keep_alive == keeps);
  }
}

TEST_CASE("HttpReader: what has no end is refused, not collected") {
  const HttpLimits limits{.header_bytes_max = 300, .body_bytes_max = 10};
  const std::string endless(5000, 'x');
  for (const auto& [begin, code] : {std::pair("", "INVALID_ARGUMENT"),
                                    {"GET /", "INVALID_ARGUMENT"},
                                    {"GET / HTTP/1.1\r\nA: ", "INVALID_ARGUMENT"},
                                    {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n1;", "INVALID_ARGUMENT"},
                                    {"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nfff\r\n", "TOO_LARGE"},
                                    {"POST / HTTP/1.1\r\nContent-Length: 11\r\n\r\n", "TOO_LARGE"}}) {
    HttpReader reader(limits);
    CHECK_MESSAGE(Read(reader, begin + endless) == code, begin);
    CHECK(reader.held() <= limits.header_bytes_max + limits.body_bytes_max + 1);
  }
}

TEST_CASE("HttpReader: the verdict does not depend on how the bytes arrive") {
  const HttpLimits limits{.header_bytes_max = 64, .body_bytes_max = 200};
  const std::string chunked = "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
  std::string fields;
  for (int i = 0; i < 20; ++i) fields += "A: b\r\n";
  for (const auto& [text, verdict] : {std::pair<std::string, std::string>("GET / HTTP4.\r/0\n\r\n", "refused"),
                                      {"\x16\x03\x01", "refused"},
                                      {"SSH-2.0-client\r\n", "refused"},
                                      {"GET / HTTP/1.1\r\n" + fields + "\r\n", "refused"},
                                      {"GET / HTTP/1.1\r\nA: b\r\n c\r\n\r\n", "body of 0"},
                                      {chunked + "c8\r\n" + std::string(200, 'x') + "\r\n0\r\n\r\n", "body of 200"},
                                      {chunked + "1;" + std::string(100, 'x') + "\r\ny\r\n0\r\n\r\n", "refused"}}) {
    for (size_t piece = 1; piece <= text.size(); ++piece) {
      HttpReader reader(limits);
      std::string found;
      for (size_t at = 0; at < text.size() && found.empty(); at += piece) {
        reader.Feed(ByteView(text).substr(at, piece));
        const Result<std::optional<HttpRequest>> request = reader.Next();
        if (!request.ok()) found = "refused";
        if (request.ok() && *request) found = "body of " + std::to_string((*request)->body.size());
      }
      const std::string input = std::string(text) + " in pieces of " + std::to_string(piece);
      REQUIRE_MESSAGE(found == verdict, input);
    }
  }
}

TEST_CASE("DecodeHttpResponse: what was encoded comes back; half of it, or more than allowed, does not") {
  const HttpResponse response{.status = 503, .content_type = "a/b", .body = "not now\n"};
  const Bytes text = EncodeHttp(response, nullptr, false);
  const Result<HttpResponse> back = DecodeHttpResponse(text, 8);
  REQUIRE(back.ok());
  CHECK(back->status == 503);
  CHECK(back->content_type == "a/b");
  CHECK(back->body == "not now\n");
  CHECK(DecodeHttpResponse(text.substr(0, text.size() - 1), 8).code() == StatusCode::kInvalidArgument);
  CHECK(DecodeHttpResponse(text, 7).code() == StatusCode::kInvalidArgument);
  CHECK(DecodeHttpResponse("SSH-2.0", 100).code() == StatusCode::kInvalidArgument);
}

TEST_CASE("EncodeHttp: length, connection, and no body for HEAD") {
  const HttpResponse response{.status = 404, .content_type = "a/b", .body = "gone\n"};
  CHECK(EncodeHttp(response, nullptr, false) ==
        "HTTP/1.1 404 Not Found\r\nContent-Type: a/b\r\nContent-Length: 5\r\nConnection: close\r\n\r\ngone\n");
  const HttpRequest head{.method = "HEAD"};
  CHECK(EncodeHttp(response, &head, true) ==
        "HTTP/1.1 404 Not Found\r\nContent-Type: a/b\r\nContent-Length: 5\r\n\r\n");
}

}  // namespace
}  // namespace orrery
