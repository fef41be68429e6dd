#include "cli/redis_import/connection.h"

#include <fmt/core.h>
#include <hiredis/hiredis.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <thread>

#include "runtime/real/address.h"

namespace orrery::redis_import {
namespace {

constexpr size_t kIoBytes = size_t{64} << 10;
const Reply kNullReply{.null = true};

Reply ConvertReply(const redisReply& raw) {
  Reply reply{.error = raw.type == REDIS_REPLY_ERROR, .null = raw.type == REDIS_REPLY_NIL};
  if (raw.type == REDIS_REPLY_INTEGER) reply.text = std::to_string(raw.integer);
  if (raw.str != nullptr) reply.text.assign(raw.str, raw.len);
  for (size_t i = 0; i < raw.elements; ++i) reply.parts.push_back(ConvertReply(*raw.element[i]));
  return reply;
}

std::string TlsReason() {
  const char* reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  return reason == nullptr ? "no reason given" : reason;
}

}  // namespace

const Reply& Reply::operator[](size_t index) const {
  return index < parts.size() ? parts[index] : kNullReply;
}

const Reply& Reply::Field(ByteView name) const {
  for (size_t i = 0; i + 1 < parts.size(); i += 2) {
    if (parts[i].text == name) return parts[i + 1];
  }
  return kNullReply;
}

int64_t Reply::Number() const {
  int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

bool Reply::IsTransient() const {
  return error && (text.starts_with("TRYAGAIN") || text.starts_with("LOADING") || text.starts_with("BUSY "));
}

bool Retries::Again() {
  const auto now = std::chrono::steady_clock::now();
  if (first_ == std::chrono::steady_clock::time_point()) first_ = now;
  if (now - first_ >= timeout_) return false;
  std::this_thread::sleep_for(std::chrono::milliseconds(200));
  return true;
}

Status Connection::StartTls(const std::string& host) {
  const std::shared_ptr<SSL_CTX> settings(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  const Endpoint& e = endpoint_;
  const bool trusts = e.ca_file.empty() ? SSL_CTX_set_default_verify_paths(settings.get()) == 1
                                        : SSL_CTX_load_verify_file(settings.get(), e.ca_file.c_str()) == 1;
  if (!trusts) return {StatusCode::kInvalidArgument, "cannot use " + e.ca_file + ": " + TlsReason()};
  if (!e.certificate_file.empty() &&
      (SSL_CTX_use_certificate_chain_file(settings.get(), e.certificate_file.c_str()) != 1 ||
       SSL_CTX_use_PrivateKey_file(settings.get(), e.key_file.c_str(), SSL_FILETYPE_PEM) != 1)) {
    return {StatusCode::kInvalidArgument,
            fmt::format("cannot use {} with {}: {}", e.certificate_file, e.key_file, TlsReason())};
  }
  SSL_CTX_set_verify(settings.get(), SSL_VERIFY_PEER, nullptr);
  tls_.reset(SSL_new(settings.get()), SSL_free);
  if (!ParseNumericAddress(address()).ok()) SSL_set_tlsext_host_name(tls_.get(), host.c_str());
  if (SSL_set1_host(tls_.get(), host.c_str()) == 1 && SSL_set_fd(tls_.get(), context_->fd) == 1 &&
      SSL_connect(tls_.get()) == 1) {
    return Status::Ok();
  }
  const auto verdict = SSL_get_verify_result(tls_.get());
  if (verdict != X509_V_OK) return {StatusCode::kWrongTarget, X509_verify_cert_error_string(verdict)};
  return {StatusCode::kUnavailable, "TLS handshake failed: " + TlsReason()};
}

Status Connection::Connect() {
  const timeval timeout{.tv_sec = endpoint_.timeout_seconds, .tv_usec = 0};
  HostPort where{.host = "localhost", .port = ""};
  if (address().starts_with('/')) {
    context_.reset(redisConnectUnixWithTimeout(address().c_str(), timeout), redisFree);
  } else {
    ORRERY_ASSIGN_OR_RETURN(where, ParseAddress(address()));
    context_.reset(redisConnectWithTimeout(where.host.c_str(), std::stoi(where.port), timeout), redisFree);
  }
  ORRERY_ASSERT(context_ != nullptr);
  if (context_->err != 0 || redisSetTimeout(context_.get(), timeout) != REDIS_OK) {
    return {StatusCode::kUnavailable, context_->errstr};
  }
  if (endpoint_.tls) ORRERY_RETURN_IF_ERROR(StartTls(where.host));
  std::vector<Command> greeting;
  if (!endpoint_.password.empty()) {
    greeting.push_back({"AUTH", endpoint_.password});
    if (!endpoint_.user.empty()) greeting[0].insert(greeting[0].begin() + 1, endpoint_.user);
  }
  if (database_ != 0) greeting.push_back({"SELECT", std::to_string(database_)});
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, RoundTrip(greeting));
  for (const Reply& reply : replies) {
    if (reply.error) return {reply.IsTransient() ? StatusCode::kUnavailable : StatusCode::kWrongTarget, reply.text};
  }
  return Status::Ok();
}

Result<std::vector<Reply>> Connection::RoundTrip(const std::vector<Command>& commands) {
  Bytes buffer;
  for (const Command& command : commands) {
    buffer += fmt::format("*{}\r\n", command.size());
    for (const Bytes& word : command) buffer.append(fmt::format("${}\r\n", word.size())).append(word).append("\r\n");
  }
  const Status lost(StatusCode::kUnavailable, "the connection was closed or timed out");
  for (ByteView rest = buffer; !rest.empty();) {
    const size_t size = std::min(rest.size(), kIoBytes);
    const ssize_t sent =
        tls_ ? SSL_write(tls_.get(), rest.data(), static_cast<int>(size)) : write(context_->fd, rest.data(), size);
    if (sent <= 0) return lost;
    rest.remove_prefix(static_cast<size_t>(sent));
  }
  buffer.resize(kIoBytes);
  std::vector<Reply> replies;
  while (replies.size() < commands.size()) {
    void* raw = nullptr;
    if (redisReaderGetReply(context_->reader, &raw) != REDIS_OK) {
      return Status(StatusCode::kWrongTarget, fmt::format("not a Redis server: {}", context_->reader->errstr));
    }
    if (raw != nullptr) {
      replies.push_back(ConvertReply(*static_cast<redisReply*>(raw)));
      freeReplyObject(raw);
      continue;
    }
    const ssize_t got = tls_ ? SSL_read(tls_.get(), buffer.data(), static_cast<int>(kIoBytes))
                             : read(context_->fd, buffer.data(), kIoBytes);
    if (got <= 0 || redisReaderFeed(context_->reader, buffer.data(), static_cast<size_t>(got)) != REDIS_OK) return lost;
  }
  return replies;
}

Result<std::vector<Reply>> Connection::Exchange(const std::vector<Command>& commands) {
  const Status connected = context_ ? Status::Ok() : Connect();
  Result<std::vector<Reply>> replies = connected.ok() ? RoundTrip(commands) : connected;
  if (replies.ok()) return replies;
  const Status failure = replies.status().Wrap(address());
  tls_.reset();
  context_.reset();
  ++failures_;
  return failure;
}

Result<std::vector<Reply>> Connection::Repeatable(const std::vector<Command>& commands) {
  const auto unsettled = [](const Reply& r) { return r.IsTransient() || (r.error && r.text.starts_with("UNKNOWN")); };
  for (Retries retries(endpoint_.timeout_seconds);;) {
    Result<std::vector<Reply>> replies = Exchange(commands);
    if (replies.ok()) {
      const auto failed = std::ranges::find_if(*replies, unsettled);
      if (failed != replies->end()) replies = Status(StatusCode::kUnavailable, address() + ": " + failed->text);
    }
    if (replies.code() != StatusCode::kUnavailable || !retries.Again()) return replies;
  }
}

Result<Reply> Connection::Call(const Command& command) {
  ORRERY_ASSIGN_OR_RETURN(std::vector<Reply> replies, Repeatable({command}));
  if (!replies[0].error) return std::move(replies[0]);
  return Status(StatusCode::kWrongTarget, fmt::format("{}: {}: {}", address(), command[0], replies[0].text));
}

}  // namespace orrery::redis_import
