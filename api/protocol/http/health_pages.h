#pragma once

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "api/protocol/http/http_message.h"
#include "runtime/base/escape.h"

namespace orrery {

/// Reasons for a 503 response that every kind of process can give.
inline constexpr char kProcessStarting[] = "starting: opening the data directory";
inline constexpr char kProcessStopping[] = "stopping";

/// The answer of /health or /ready: 200 "ok" if `problem` is empty, else 503 with the problem in one line.
inline HttpResponse HealthResponse(std::string_view problem) {
  if (problem.empty()) return HttpResponse{.body = "ok\n"};
  return HttpResponse{.status = 503, .body = EscapeLine(problem) + "\n"};
}

/// The response to /metrics, with `text` in the Prometheus text format.
inline HttpResponse MetricsResponse(std::string text) {
  return HttpResponse{.content_type = "text/plain; version=0.0.4; charset=utf-8", .body = std::move(text)};
}

/// The value of the parameter `name` in HttpRequest::query, not decoded. Nullopt if the query lacks it.
inline std::optional<std::string_view> QueryValue(std::string_view query, std::string_view name) {
  while (!query.empty()) {
    const std::string_view pair = query.substr(0, query.find('&'));
    if (pair.starts_with(name) && pair.substr(name.size()).starts_with('=')) return pair.substr(name.size() + 1);
    query.remove_prefix(std::min(query.size(), pair.size() + 1));
  }
  return std::nullopt;
}

/// Returns a 405 response unless the method is GET or HEAD, and nullopt if it is.
inline std::optional<HttpResponse> RefuseUnlessRead(const HttpRequest& request) {
  if (request.method == "GET" || request.method == "HEAD") return std::nullopt;
  return HttpResponse{.status = 405, .body = "only GET and HEAD are allowed\n"};
}

}  // namespace orrery
