#include "client/backup/stores/s3/s3_http.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/backup/stores/s3/curl_library.h"

namespace orrery::backup {
namespace {

constexpr size_t kErrorBodyBytesMax = 64 << 10;
constexpr long kCurlBufferBytes = 512 << 10;

/// The state of one attempt, shared with libcurl's callbacks.
struct Transfer {
  CURL* curl;
  const S3HttpRequest& request;
  std::chrono::milliseconds stall;
  std::chrono::steady_clock::time_point last_progress = std::chrono::steady_clock::now();
  curl_off_t bytes_moved = 0;
  size_t bytes_sent = 0;
  Bytes received;
  bool overflowed = false;
  char error[CURL_ERROR_SIZE] = {};

  long Info(CURLINFO what) const {
    long value = 0;
    ORRERY_CURL(curl_easy_getinfo)(curl, what, &value);
    return value;
  }
  bool Succeeds() const { return Info(CURLINFO_RESPONSE_CODE) / 100 == 2; }
  /// Negative if the answer has no Content-Length.
  curl_off_t AnnouncedBytes() const {
    curl_off_t bytes = -1;
    ORRERY_CURL(curl_easy_getinfo)(curl, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &bytes);
    return bytes;
  }
  std::string Header(const char* name) const {
    curl_header* header = nullptr;
    return ORRERY_CURL(curl_easy_header)(curl, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK ? header->value : "";
  }
};

size_t OnReceive(char* data, size_t, size_t size, void* context) {
  Transfer& transfer = *static_cast<Transfer*>(context);
  const bool succeeds = transfer.Succeeds();
  const size_t limit = succeeds ? transfer.request.answer_bytes_max : kErrorBodyBytesMax;
  const auto announced = static_cast<size_t>(succeeds ? std::max<curl_off_t>(transfer.AnnouncedBytes(), 0) : 0);
  if (std::max(announced, transfer.received.size() + size) > limit) {
    transfer.overflowed = true;
    return 0;
  }
  // The announcement alone must not be able to exhaust the memory.
  if (transfer.received.empty()) transfer.received.reserve(std::min<size_t>(announced, 64 << 20));
  transfer.received.append(data, size);
  return size;
}

size_t OnSend(char* out, size_t size, size_t count, void* context) {
  Transfer& transfer = *static_cast<Transfer*>(context);
  const size_t copied = transfer.request.body.copy(out, size * count, transfer.bytes_sent);
  transfer.bytes_sent += copied;
  return copied;
}

/// libcurl starts over by itself when a reused connection turns out to be closed.
int OnRewind(void* context, curl_off_t offset, int origin) {
  if (offset != 0 || origin != SEEK_SET) return CURL_SEEKFUNC_CANTSEEK;
  static_cast<Transfer*>(context)->bytes_sent = 0;
  return CURL_SEEKFUNC_OK;
}

/// Called at least once a second, also while nothing moves.
int OnProgress(void* context, curl_off_t, curl_off_t received, curl_off_t, curl_off_t sent) {
  Transfer& transfer = *static_cast<Transfer*>(context);
  const auto now = std::chrono::steady_clock::now();
  if (std::exchange(transfer.bytes_moved, received + sent) != received + sent) transfer.last_progress = now;
  return now - transfer.last_progress > transfer.stall ? 1 : 0;
}

void SetRequestOptions(Transfer& transfer) {
  CURL* curl = transfer.curl;
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_URL, transfer.request.url.c_str());
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_CUSTOMREQUEST, transfer.request.method.c_str());
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_ERRORBUFFER, transfer.error);
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_WRITEFUNCTION, &OnReceive);
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_WRITEDATA, &transfer);
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_XFERINFOFUNCTION, &OnProgress);
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_XFERINFODATA, &transfer);
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_NOPROGRESS, 0L);
  if (transfer.request.method != "PUT" && transfer.request.method != "POST") return;
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_UPLOAD, 1L);
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(transfer.request.body.size()));
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_READFUNCTION, &OnSend);
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_READDATA, &transfer);
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_SEEKFUNCTION, &OnRewind);
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_SEEKDATA, &transfer);
}

void SetConnectionOptions(CURL* curl, const std::string& ca_file, std::chrono::milliseconds connect) {
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_PROTOCOLS_STR, "http,https");
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_NOSIGNAL, 1L);
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_USERAGENT, "orrery");
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(connect.count()));
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_BUFFERSIZE, kCurlBufferBytes);
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_UPLOAD_BUFFERSIZE, kCurlBufferBytes);
  if (ca_file.empty()) return;
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_CAINFO, ca_file.c_str());
  ORRERY_CURL(curl_easy_setopt)(curl, CURLOPT_CAPATH, nullptr);
}

Status TransferError(const Transfer& transfer, CURLcode code) {
  const std::string cause =
      Printable(transfer.error[0] != '\0' ? transfer.error : ORRERY_CURL(curl_easy_strerror)(code), 300);
  if (code == CURLE_PEER_FAILED_VERIFICATION) {
    return Status(StatusCode::kInvalidArgument,
                  fmt::format("the server's certificate is not trusted ({}); see --s3-ca-file", cause));
  }
  if (code == CURLE_SSL_CACERT_BADFILE) {
    return Status(StatusCode::kInvalidArgument, fmt::format("cannot load the certificate authorities ({})", cause));
  }
  if (transfer.Info(CURLINFO_REQUEST_SIZE) == 0) {
    return Status(StatusCode::kUnavailable, fmt::format("the endpoint is unreachable ({})", cause));
  }
  if (code == CURLE_ABORTED_BY_CALLBACK) {
    return Status(StatusCode::kUnknownOutcome, fmt::format("the transfer stalled for {} ms", transfer.stall.count()));
  }
  return Status(StatusCode::kUnknownOutcome,
                fmt::format("{} ({})",
                            code == CURLE_PARTIAL_FILE ? "the response was truncated" : "the connection broke", cause));
}

Result<S3HttpAnswer> AnswerOf(Transfer& transfer, CURLcode code) {
  if (transfer.overflowed && transfer.Succeeds()) {
    return Status(StatusCode::kTooLarge,
                  fmt::format("it has more than the {} bytes expected", transfer.request.answer_bytes_max));
  }
  if (code != CURLE_OK && !transfer.overflowed) return TransferError(transfer, code);
  if (transfer.request.method == "GET" && transfer.Succeeds() && transfer.AnnouncedBytes() < 0 &&
      transfer.Header("transfer-encoding").empty()) {
    return Status(StatusCode::kUnknownOutcome, "the response has no length, so it may have been truncated");
  }
  S3HttpAnswer answer{.status = transfer.Info(CURLINFO_RESPONSE_CODE),
                      .body = std::move(transfer.received),
                      .etag = transfer.Header("etag"),
                      .bucket_region = transfer.Header("x-amz-bucket-region")};
  if (const std::time_t date = ORRERY_CURL(curl_getdate)(transfer.Header("date").c_str(), nullptr); date > 0)
    answer.date = date;
  return answer;
}

}  // namespace

S3Http::S3Http(std::string ca_file, const S3Patience& patience) : ca_file_(std::move(ca_file)), patience_(patience) {
  static const CURLcode initialized = ORRERY_CURL(curl_global_init)(CURL_GLOBAL_DEFAULT);
  ORRERY_ASSERT(initialized == CURLE_OK);
}

S3Http::Handle S3Http::TakeHandle() {
  const std::lock_guard lock(mutex_);
  if (idle_.empty()) return Handle(ORRERY_CURL(curl_easy_init)(), ORRERY_CURL(curl_easy_cleanup));
  Handle handle = std::move(idle_.back());
  idle_.pop_back();
  return handle;
}

Result<S3HttpAnswer> S3Http::Send(const S3HttpRequest& request) {
  Handle handle = TakeHandle();
  ORRERY_ASSERT(handle != nullptr);
  curl_slist* headers = nullptr;
  for (const std::string& line : request.headers) {
    headers = ORRERY_CURL(curl_slist_append)(headers, line.c_str());
    ORRERY_ASSERT(headers != nullptr);
  }
  Transfer transfer{.curl = handle.get(), .request = request, .stall = patience_.stall};
  SetConnectionOptions(handle.get(), ca_file_, patience_.connect);
  SetRequestOptions(transfer);
  ORRERY_CURL(curl_easy_setopt)(handle.get(), CURLOPT_HTTPHEADER, headers);
  Result<S3HttpAnswer> answer = AnswerOf(transfer, ORRERY_CURL(curl_easy_perform)(handle.get()));
  ORRERY_CURL(curl_easy_reset)(handle.get());  // Forgets the pointers into this frame and keeps the connection.
  ORRERY_CURL(curl_slist_free_all)(headers);
  const std::lock_guard lock(mutex_);
  idle_.push_back(std::move(handle));
  return answer;
}

}  // namespace orrery::backup
