#include "api/protocol/http/http_message.h"

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/status.hpp>
#include <boost/beast/http/string_body.hpp>

#include "runtime/base/assert.h"

namespace orrery {

namespace http = boost::beast::http;

namespace {

Status HeaderTooLong(const HttpLimits& limits) {
  return Status(StatusCode::kInvalidArgument,
                "HTTP: a header or a line may have at most " + std::to_string(limits.header_bytes_max) + " bytes");
}

}  // namespace

namespace {

std::optional<HttpLogin> ParseBasicLogin(std::string_view header) {
  constexpr std::string_view kScheme = "Basic ";
  constexpr std::string_view kBase64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  if (!boost::beast::iequals(header.substr(0, kScheme.size()), kScheme)) return std::nullopt;
  header.remove_prefix(kScheme.size());
  Bytes text;
  uint32_t bits = 0;
  int count = 0;
  for (const char digit : header.substr(0, header.find('='))) {
    const size_t value = kBase64.find(digit);
    if (value == std::string_view::npos) return std::nullopt;
    bits = bits << 6 | static_cast<uint32_t>(value);
    count += 6;
    if (count < 8) continue;
    count -= 8;
    text.push_back(static_cast<char>(bits >> count & 0xff));
  }
  const size_t colon = text.find(':');
  if (colon == Bytes::npos) return std::nullopt;
  return HttpLogin{.user = text.substr(0, colon), .password = text.substr(colon + 1)};
}

}  // namespace

Bytes EncodeHttp(const HttpResponse& response, const HttpRequest* request, bool keep_alive) {
  const std::string_view reason = http::obsolete_reason(http::int_to_status(static_cast<unsigned>(response.status)));
  Bytes text = "HTTP/1.1 " + std::to_string(response.status) + " ";
  text.append(reason).append("\r\nContent-Type: ").append(response.content_type);
  text.append("\r\nContent-Length: ").append(std::to_string(response.body.size()));
  if (response.status == 401) text.append("\r\nWWW-Authenticate: Basic realm=\"orrery\"");
  if (!keep_alive) text.append("\r\nConnection: close");
  text.append("\r\n").append(response.headers).append("\r\n");
  if (request == nullptr || request->method != "HEAD") text.append(response.body);
  return text;
}

Result<HttpResponse> DecodeHttpResponse(ByteView text, size_t bytes_max) {
  http::response_parser<http::string_body> parser;
  parser.eager(true);
  parser.body_limit(bytes_max);
  boost::system::error_code error;
  parser.put(boost::asio::buffer(text), error);
  if (!error && !parser.is_done()) parser.put_eof(error);
  if (error) return Status(StatusCode::kInvalidArgument, "HTTP: " + error.message());
  http::response<http::string_body> message = parser.release();
  return HttpResponse{.status = static_cast<int>(message.result_int()),
                      .content_type = std::string(message[http::field::content_type]),
                      .body = std::move(message.body())};
}

struct HttpReader::Parser {
  explicit Parser(const HttpLimits& limits) {
    request.eager(true);
    request.header_limit(static_cast<uint32_t>(limits.header_bytes_max));
    request.body_limit(limits.body_bytes_max);
  }

  /// How much of `unread` the parser is shown next; 0 if more has to arrive. What Beast refuses, and how it counts
  /// its header limit, depends on where its input ends. So the ends are chosen by content and never by arrival: the
  /// first byte (another protocol is refused at once), then line by line. A body of known length has no syntax.
  size_t NextWindow(ByteView unread, size_t window_max) const {
    if (unread.size() == shown) return 0;
    if (!request.got_some()) return 1;
    if (request.is_header_done() && !request.chunked()) return unread.size();
    const size_t line_end = unread.substr(0, window_max).find('\n', shown);
    if (line_end != ByteView::npos) return line_end + 1;
    return unread.size() >= window_max ? window_max : 0;
  }

  http::request_parser<http::string_body> request;
  /// Bytes at the start of the unread input that the parser has seen and not consumed.
  size_t shown = 0;
};

HttpReader::HttpReader(const HttpLimits& limits) : limits_(limits), parser_(std::make_unique<Parser>(limits)) {}

HttpReader::~HttpReader() = default;

size_t HttpReader::held() const {
  return unread_.size() + parser_->request.get().body().size();
}

Result<std::optional<HttpRequest>> HttpReader::Next() {
  ByteView unread = unread_;
  while (!parser_->request.is_done()) {
    const size_t window = parser_->NextWindow(unread, limits_.header_bytes_max + 1);
    if (window == 0) break;
    boost::system::error_code error;
    const size_t used = parser_->request.put(boost::asio::buffer(unread.data(), window), error);
    ORRERY_ASSERT(used <= window);
    unread.remove_prefix(used);
    parser_->shown = window - used;
    if (error == http::error::body_limit) {
      return Status(StatusCode::kTooLarge,
                    "HTTP: a body may have at most " + std::to_string(limits_.body_bytes_max) + " bytes");
    }
    if (error == http::error::header_limit) return HeaderTooLong(limits_);
    if (error && error != http::error::need_more)
      return Status(StatusCode::kInvalidArgument, "HTTP: " + error.message());
    // The parser limits the header and the body, but not what may stand between the pieces of a body.
    if (!parser_->request.is_done() && parser_->shown > limits_.header_bytes_max) return HeaderTooLong(limits_);
  }
  unread_.erase(0, unread_.size() - unread.size());
  if (!parser_->request.is_done()) return std::optional<HttpRequest>();
  http::request<http::string_body> message = parser_->request.release();
  parser_ = std::make_unique<Parser>(limits_);
  HttpRequest request{.method = std::string(message.method_string()),
                      .path = std::string(message.target()),
                      .query = {},
                      .body = std::move(message.body()),
                      .keep_alive = message.keep_alive(),
                      .login = ParseBasicLogin(message[http::field::authorization])};
  if (const size_t mark = request.path.find('?'); mark != std::string::npos) {
    request.query = request.path.substr(mark + 1);
    request.path.resize(mark);
  }
  return std::optional(std::move(request));
}

}  // namespace orrery
