#include "client/backup/stores/s3/s3_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <thread>

#include "client/backup/object_name.h"
#include "client/backup/stores/s3/s3_http.h"
#include "client/backup/stores/s3/s3_listing.h"
#include "client/backup/stores/s3/s3_refusal.h"
#include "runtime/real/os_random.h"

namespace orrery::backup {
namespace {

/// For answers other than objects. A page of 1,000 keys of the greatest length has about 1.5 MB.
constexpr size_t kDocumentBytesMax = 16 << 20;

struct S3Call {
  std::string method;
  std::string key;  ///< Empty for the bucket.
  std::map<std::string, std::string> query;
  ByteView body;
  size_t answer_bytes_max = kDocumentBytesMax;
};

class S3Store final : public ObjectStore {
 public:
  explicit S3Store(S3StoreOptions options) : options_(std::move(options)), http_(options_.ca_file, options_.patience) {
    if (options_.web_identity) temporary_.emplace(*options_.web_identity, options_.ca_file, options_.patience);
  }

  Status CheckAccess() {
    S3Call call = ListCall(KeyPrefixOf(""));
    call.query["max-keys"] = "1";
    return Failed("open", "", ListPage(call, options_.patience.attempts_to_open).status());
  }

  Status Put(std::string_view name, ByteView content) override {
    ORRERY_RETURN_IF_ERROR(CheckObjectName(name));
    const S3Call call{.method = "PUT", .key = KeyOf(name), .body = content};
    return Failed("write", name, Perform(call, options_.patience.attempts).status());
  }

  Result<Bytes> Get(std::string_view name, size_t bytes_max) override {
    ORRERY_RETURN_IF_ERROR(CheckObjectName(name));
    Result<Bytes> content =
        Perform({.method = "GET", .key = KeyOf(name), .answer_bytes_max = bytes_max}, options_.patience.attempts);
    if (!content.ok()) return Failed("read", name, content.status());
    return content;
  }

  Result<std::vector<ObjectInfo>> List(std::string_view folder) override {
    ORRERY_RETURN_IF_ERROR(CheckFolderName(folder));
    const std::string prefix = KeyPrefixOf(folder);
    S3Call call = ListCall(prefix);
    std::map<std::string, uint64_t> sizes;
    std::set<std::string> tokens;
    while (true) {
      const Result<S3ListingPage> page = ListPage(call, options_.patience.attempts);
      if (!page.ok()) return Failed("list", folder, page.status());
      for (const ObjectInfo& object : page->objects) {
        // Other programs may have left folder markers and keys that are not names of ours.
        if (!object.name.starts_with(prefix)) continue;
        const std::string_view leaf = std::string_view(object.name).substr(prefix.size());
        if (leaf.empty() || leaf.find('/') != std::string_view::npos) continue;
        const std::string name = JoinNames(folder, leaf);
        if (CheckObjectName(name).ok()) sizes[name] = object.size_bytes;
      }
      if (page->next_token.empty()) break;
      if (!tokens.insert(page->next_token).second) {
        return Failed("list", folder, Status(StatusCode::kIoError, "the server repeats a page of its listing"));
      }
      call.query["continuation-token"] = page->next_token;
    }
    std::vector<ObjectInfo> objects;
    for (const auto& [name, size] : sizes) objects.push_back({.name = name, .size_bytes = size});
    return objects;
  }

  Status Remove(std::string_view name) override {
    ORRERY_RETURN_IF_ERROR(CheckObjectName(name));
    return Failed("remove", name,
                  Perform({.method = "DELETE", .key = KeyOf(name)}, options_.patience.attempts).status());
  }

  std::string Describe() const override { return options_.address.Location(); }

 private:
  std::string KeyOf(std::string_view name) const { return JoinNames(options_.address.prefix, name); }

  std::string KeyPrefixOf(std::string_view folder) const {
    const std::string key = KeyOf(folder);
    return key.empty() ? key : key + "/";
  }

  Status Failed(std::string_view verb, std::string_view name, const Status& status) const {
    return status.Wrap(fmt::format("cannot {} {} at {}", verb, JoinNames(Describe(), name), options_.address.Origin()));
  }

  static S3Call ListCall(const std::string& prefix) {
    return {.method = "GET", .query = {{"list-type", "2"}, {"delimiter", "/"}, {"prefix", prefix}}};
  }

  Result<S3ListingPage> ListPage(const S3Call& call, int attempts) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes xml, Perform(call, attempts));
    return ParseS3Listing(xml);
  }

  /// Every call is idempotent, so one whose outcome is unknown is sent again, too.
  Result<Bytes> Perform(const S3Call& call, int attempts) {
    const std::string payload_hash = Sha256Hex(call.body);
    std::chrono::milliseconds pause = options_.patience.first_pause;
    StatusCode verdict = StatusCode::kUnavailable;
    for (int attempt = 1;; ++attempt) {
      Result<Bytes> body = Attempt(call, payload_hash);
      if (body.code() != StatusCode::kUnavailable && body.code() != StatusCode::kUnknownOutcome) return body;
      if (body.code() == StatusCode::kUnknownOutcome && call.method != "GET") verdict = StatusCode::kUnknownOutcome;
      if (attempt >= attempts) {
        return Status(verdict, fmt::format("{}; gave up after {} attempts", body.status().message(), attempt));
      }
      std::this_thread::sleep_for(pause * static_cast<int64_t>(500 + OsRandomU64() % 501) / 1000);
      pause = std::min(2 * pause, options_.patience.longest_pause);
    }
  }

  Result<Bytes> Attempt(const S3Call& call, std::string_view payload_hash) {
    ORRERY_ASSIGN_OR_RETURN(const S3Credentials credentials, temporary_ ? temporary_->Get() : options_.credentials);
    const S3Address& address = options_.address;
    const std::string path = address.PathOf(call.key);
    const std::string query = CanonicalQuery(call.query);
    const S3SignedParts parts{.method = call.method,
                              .host = address.host,
                              .path = path,
                              .query = query,
                              .payload_hash = payload_hash,
                              .region = address.region,
                              .time = std::time(nullptr)};
    const S3HttpRequest request{.method = call.method,
                                .url = address.Origin() + path + (query.empty() ? "" : "?") + query,
                                .headers = SignS3Request(parts, credentials),
                                .body = call.body,
                                .answer_bytes_max = call.answer_bytes_max};
    ORRERY_ASSIGN_OR_RETURN(S3HttpAnswer answer, http_.Send(request));
    // SeaweedFS serves the name of a folder as an empty object, which differs from a real one only by its empty ETag.
    if (answer.status == 200 && call.method == "GET" && answer.body.empty() && answer.etag == R"("")") {
      return Status(StatusCode::kNotFound, "no such object");
    }
    // S3 may fail after it has sent the status. Only an object's content can look like that.
    if (answer.status == 200 && (call.method != "GET" || call.key.empty()) && IsS3ErrorDocument(answer.body)) {
      answer.status = 500;
    }
    if (answer.status == 200 || (answer.status == 204 && call.method != "GET")) return std::move(answer.body);
    const S3Refusal refusal = ExplainS3Refusal(answer, address, credentials, std::time(nullptr));
    if (refusal.has_expired && temporary_) {
      temporary_->Discard(credentials);
      return Status(StatusCode::kUnavailable, "the server says that the web identity's credentials have expired");
    }
    if (refusal.no_such_key && call.method == "DELETE") return Bytes();
    return refusal.status;
  }

  const S3StoreOptions options_;
  S3Http http_;
  std::optional<WebIdentityCredentials> temporary_;
};

}  // namespace

Result<std::unique_ptr<ObjectStore>> OpenS3Store(S3StoreOptions options) {
  auto store = std::make_unique<S3Store>(std::move(options));
  ORRERY_RETURN_IF_ERROR(store->CheckAccess());
  return std::unique_ptr<ObjectStore>(std::move(store));
}

}  // namespace orrery::backup
