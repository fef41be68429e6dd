#include "server/store/traffic/traffic.h"

#include <algorithm>

#include "api/keys/keys.h"
#include "api/keys/raw_family.h"
#include "runtime/clock.h"
#include "runtime/disk.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr size_t kReported = 32;
constexpr char kLimitsFile[] = "LIMITS";
constexpr size_t kLimitsFileBytesMax = size_t{16} << 20;

}  // namespace

Traffic::Traffic(Runtime& runtime)
    : runtime_(runtime), random_(runtime.random.Split("traffic")), loads_(runtime.random.Split("load meter")) {}

void Traffic::RegisterAt(RpcServer& server) {
  server.Register(TrafficMethod::kReport, MethodName(TrafficMethod::kReport),
                  [this](const RpcContext&, ByteView) -> RpcReply { return EncodeTrafficReport(Report()); });
  server.Register(TrafficMethod::kLimit, MethodName(TrafficMethod::kLimit),
                  [this](const RpcContext&, ByteView bytes) -> RpcReply {
                    const Result<KeyLimit> limit = DecodeKeyLimit(bytes);
                    if (!limit.ok()) return Status(StatusCode::kInvalidArgument, std::string(limit.status().message()));
                    const Status done = Limit(*limit);
                    return done.ok() ? RpcReply(Bytes()) : RpcReply(done);
                  });
}

void Traffic::Load() {
  Result<Bytes> bytes = Bytes();
  runtime_.offload.Run(Lane::kBackground, [&] { bytes = runtime_.disk.ReadFile(kLimitsFile, kLimitsFileBytesMax); });
  if (bytes.code() == StatusCode::kNotFound) return;
  const Result<std::vector<KeyLimit>> limits =
      bytes.ok() ? DecodeKeyLimits(*bytes) : Result<std::vector<KeyLimit>>(bytes.status());
  if (limits.ok()) return limits_.Set(*limits);
  // Nothing that was promised depends on them.
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "traffic", "ignoring the saved key rate limits: {}",
             limits.status().ToString());
}

Status Traffic::Limit(const KeyLimit& limit) {
  if (const Result<RowKeyParts> parts = ParseRowKey(limit.row_key); !parts.ok() || !parts->rest.empty()) {
    return Status(StatusCode::kInvalidArgument, Printable(limit.row_key) + " is not a row key");
  }
  const MutexLock lock(limiting_);
  std::vector<KeyLimit> limits = limits_.All();
  std::erase_if(limits, [&](const KeyLimit& present) { return present.row_key == limit.row_key; });
  if (limit.per_second > 0) limits.push_back(limit);
  if (limits.size() > kLimitsMax) {
    return Status(StatusCode::kConflict,
                  std::to_string(kLimitsMax) + " keys are already rate-limited: remove a limit first");
  }
  Status written;
  runtime_.offload.Run(Lane::kBackground, [&] {
    written = runtime_.disk.WriteFileDurably(kLimitsFile, EncodeKeyLimits(limits)).Wrap("limits of keys");
  });
  if (written.ok()) limits_.Set(limits);
  return written;
}

/// Gaps are drawn, else a client that does the same in turns might show one half of it only.
bool Traffic::Sampled() {
  if (--skip_ > 0) return false;
  skip_ = 1 + random_.Below(2 * kSampleEvery - 1);
  return true;
}

Status Traffic::Admit(RegionId region, Access access, std::span<const ByteView> row_keys, Bytes& about) {
  if (!limits_.empty()) {
    if (const auto refused = limits_.Admit(row_keys, runtime_.clock.Now())) {
      ++refused_;
      about = Bytes(refused->row_key);
      return Status(StatusCode::kBusy,
                    "the key is limited to " + std::to_string(refused->per_second) + " requests per second");
    }
  }
  for (const ByteView row_key : row_keys) {
    if (Sampled()) Note(region, access, row_key, WithoutRawFamily(row_key));
  }
  return Status::Ok();
}

void Traffic::Note(RegionId region, Access access, ByteView row_key, ByteView border, StoreId origin) {
  keys_.Add(row_key, access, runtime_.clock.Now());
  regions_.Add(region, access, runtime_.clock.Now());
  loads_.Add(region, border, kSampleEvery, runtime_.clock.Now(), origin);
}

void Traffic::NoteWalk(RegionId region) {
  if (!Sampled()) return;
  regions_.Add(region, Access::kRead, runtime_.clock.Now());
  loads_.Add(region, ByteView(), kSampleEvery, runtime_.clock.Now());
}

void Traffic::Explain(ByteView row_key, errorpb::Error& error) const {
  if (!error.has_server_is_busy()) return;
  const Duration wait = limits_.WaitFor(row_key, runtime_.clock.Now());
  if (wait == Duration(0)) return;
  error.mutable_server_is_busy()->set_backoff_ms(static_cast<uint64_t>(1 + wait / milliseconds(1)));
}

TrafficReport Traffic::Report() {
  const Instant now = runtime_.clock.Now();
  TrafficReport report{.refused = refused_, .limits = limits_.All()};
  for (const auto& [row_key, counts] : keys_.Hottest(kReported, now)) {
    report.keys.push_back(
        {.row_key = row_key, .reads = counts.reads * kSampleEvery, .writes = counts.writes * kSampleEvery});
  }
  for (const auto& [region, counts] : regions_.Hottest(kReported, now)) {
    report.regions.push_back(
        {.region = region, .reads = counts.reads * kSampleEvery, .writes = counts.writes * kSampleEvery});
  }
  // Hottest() has forgotten what is too old by now.
  report.window = std::max(seconds(1), std::chrono::duration_cast<seconds>(regions_.Span(now)));
  return report;
}

}  // namespace orrery
