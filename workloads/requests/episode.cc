#include "workloads/requests/episode.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "api/access/access_denied.h"
#include "api/cluster_version.h"
#include "api/keys/raw_family.h"
#include "api/keys/txn_key.h"
#include "api/kv_api.h"
#include "api/limits.h"
#include "client/pd_client.h"
#include "runtime/base/probe.h"
#include "runtime/base/span_set.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/refusals.h"
#include "workloads/requests/grant_model.h"
#include "workloads/requests/message_fields.h"

namespace orrery {
namespace {

using google::protobuf::Message;

/// Timestamps come in two batches with this pause between them, so that locks can expire.
constexpr Duration kTimestampGap = milliseconds(3);
constexpr uint32_t kTimestampsPerBatch = 2 * RequestVocabulary::kTimestampsPerTransaction;
constexpr double kRepeatShare = 0.08;
constexpr double kBorderShare = 0.3;
/// In these episodes all requests are about the same key, or the same two.
constexpr double kFewKeysShare = 0.4;
/// Some of them are longer, so that requests meet what earlier ones have removed and written again.
constexpr double kLongEpisodeShare = 0.25;
constexpr uint32_t kLongEpisodeFactor = 3;
constexpr Duration kSplitPoll = milliseconds(20);
constexpr Duration kSplitPatience = milliseconds(1250);
constexpr double kExpiryPauseShare = 0.25;

/// What precedes the user key in requests. The network adds it to transactional keys where a protocol needs it.
Bytes FrontOf(const EpisodeArea& area) {
  return area.mode == KeyMode::kRaw && area.v2 ? PlainKey(area.mode, area.keyspace, "") : Bytes();
}

/// In a keyspace of its own, all of that.
KeySpan RowsOfArea(const EpisodeArea& area) {
  if (area.keyspace == Keyspace()) {
    return {RowKey(area.mode, area.keyspace, area.prefix),
            RowKey(area.mode, area.keyspace, SpanOfPrefix(area.prefix).end)};
  }
  return {RowKey(area.mode, area.keyspace, ""), RowKey(area.mode, Keyspace{area.keyspace.id + 1}, "")};
}

RequestVocabulary VocabularyOf(const EpisodeArea& area, std::vector<uint64_t> timestamps) {
  const Bytes front = FrontOf(area);
  const Bytes begin = front + area.prefix;
  const auto padded = [&](size_t size) { return begin + Bytes(size - area.prefix.size(), 'k'); };
  const size_t longest = area.mode == KeyMode::kRaw ? kKeyBytesMax : kTxnKeyBytesMax;
  // Row keys encode mode, keyspace and user key in groups of eight bytes.
  const Bytes fills_its_group = padded((area.prefix.size() + 12) / 8 * 8 - 4);
  RequestVocabulary vocabulary{.keys = {begin + "a", begin + "a" + '\0', fills_its_group, begin + "\xff"},
                               .boundary_keys = Boundaries::Keys(begin, front.size() + longest),
                               .begin = begin,
                               .end = SpanOfPrefix(begin).end,
                               .boundary_begins = Boundaries::Bounds(begin, front.size() + longest, false),
                               .boundary_ends = Boundaries::Bounds(begin, front.size() + longest, true),
                               .timestamps = std::move(timestamps)};
  vocabulary.boundary_keys.insert(vocabulary.boundary_keys.end(), {"", front, padded(longest + 1)});
  if (!front.empty()) vocabulary.boundary_keys.push_back(area.prefix + "without a keyspace");
  if (area.keyspace == Keyspace()) return vocabulary;
  for (const Bytes& unbounded : {Bytes(), front}) {
    vocabulary.boundary_begins.push_back(unbounded);
    vocabulary.boundary_ends.push_back(unbounded);
  }
  if (front.empty()) return vocabulary;
  // A raw range ends with its keyspace. The next one is another episode's.
  for (const char* key : {"", "\xff"}) {
    vocabulary.boundary_ends.push_back(PlainKey(area.mode, Keyspace{area.keyspace.id + 1}, key));
  }
  return vocabulary;
}

/// Whether the cluster is known to be finalized at a version that has them. Suspends.
bool HasRawFamilies(WorkloadClient& client, Deadline deadline) {
  if (client.pd == nullptr) return false;
  const Deadline soon = deadline.Earlier(Deadline::After(client.runtime.clock.Now(), milliseconds(500)));
  const Result<Bytes> answer = client.pd->Ask(KvMethod::kMembers, Encode(ChecksumRequest{.region = kPdRegion}), soon);
  const Result<MembersResponse> members = answer.ok() ? Decode<MembersResponse>(*answer) : answer.status();
  return members.ok() && Has(members->cluster_version, Feature::kRawFamilies);
}

bool HasAnyError(const StoreAnswer& answer) {
  bool found = answer.rejection.has_value();
  ForEachMessage(*answer.response, [&found](const Message& part) {
    found = found || part.GetDescriptor() == kvrpcpb::KeyError::descriptor();
  });
  return found;
}

/// Moves the generator on as a client would, some of the time. Returns the method that such a client would send next.
std::optional<StoreMethod> Proceed(StoreMethod sent, const StoreAnswer& answer, RequestGenerator& generator,
                                   Random& random) {
  const bool succeeded = !HasAnyError(answer);
  bool committed = succeeded && sent == StoreMethod::kKvCommit;
  if (const auto* prewritten = dynamic_cast<const kvrpcpb::PrewriteResponse*>(answer.response.get())) {
    generator.Learn(std::max(prewritten->min_commit_ts(), prewritten->one_pc_commit_ts()));
    committed = prewritten->one_pc_commit_ts() != 0;
  }
  if (random.Chance(committed ? 0.7 : 0.1)) {
    generator.NextTransaction();
    return random.Chance(0.6) ? StoreMethod::kKvPrewrite : StoreMethod::kKvPessimisticLock;
  }
  if (random.Chance(0.1)) generator.AnyTransaction();
  if (succeeded && sent == StoreMethod::kKvPrewrite && !committed) return StoreMethod::kKvCommit;
  if (succeeded && sent == StoreMethod::kKvPessimisticLock) return StoreMethod::kKvPrewrite;
  return std::nullopt;
}

void MakeLockIndependent(Message& request) {
  const auto keep_first = [](auto* locking) {
    if (locking == nullptr || locking->mutations().empty()) return;
    locking->mutable_mutations()->DeleteSubrange(1, locking->mutations_size() - 1);
    locking->set_primary_lock(locking->mutations(0).key());
    if constexpr (requires { locking->clear_secondaries(); }) locking->clear_secondaries();
  };
  keep_first(dynamic_cast<kvrpcpb::PrewriteRequest*>(&request));
  keep_first(dynamic_cast<kvrpcpb::PessimisticLockRequest*>(&request));
}

/// With long runs of one byte shortened.
std::string Abridged(const std::string& text) {
  constexpr size_t kRunMax = 24;
  std::string abridged;
  for (size_t at = 0; at < text.size();) {
    const size_t run = std::min(text.find_first_not_of(text[at], at), text.size()) - at;
    abridged += run > kRunMax ? fmt::format("<{} times {}>", run, text[at]) : text.substr(at, run);
    at += run;
  }
  return abridged;
}

std::unique_ptr<Message> CopyOfMessage(const Message& message) {
  std::unique_ptr<Message> copy(message.New());
  copy->CopyFrom(message);
  return copy;
}

/// For the campaign's matrix: features that only generated requests use.
void CountFeatures(Probes& probes, const google::protobuf::Message& request,
                   const google::protobuf::Message& response) {
  if (const auto* locked = dynamic_cast<const kvrpcpb::PessimisticLockResponse*>(&response)) {
    const auto is_fair = [](const auto& result) { return result.type() == kvrpcpb::LockResultLockedWithConflict; };
    if (std::any_of(locked->results().begin(), locked->results().end(), is_fair)) {
      ORRERY_PROBE(probes, "workload.requests.locked_fairly");
    }
  }
  const auto* resolving = dynamic_cast<const kvrpcpb::ResolveLockRequest*>(&request);
  if (resolving != nullptr && resolving->txn_infos_size() > 0 &&
      !dynamic_cast<const kvrpcpb::ResolveLockResponse&>(response).has_error()) {
    ORRERY_PROBE(probes, "workload.requests.batch_resolved");
  }
}

}  // namespace

Episode::Episode(WorkloadClient& client, RegionChannel& channel, const EpisodePlan& plan, Random random,
                 Deadline deadline, PossibleLocks& locks)
    : client_(client),
      channel_(channel),
      plan_(plan),
      random_(random),
      deadline_(deadline),
      locks_(locks),
      check_(FrontOf(plan.area)),
      duplicates_before_(Duplicates()),
      began_(client.cluster_time == nullptr ? ClusterTime::Mark() : client.cluster_time->mark()) {}

Status Episode::Run() {
  Status status = SendAll();
  for (auto& [start, keys] : locks_) {
    if (status.ok()) std::erase_if(keys, [&, at = start](const Bytes& key) { return check_.IsSettled(key, at); });
  }
  if (status.ok()) ORRERY_PROBE(client_.runtime.probes, "workload.requests.episode_completed");
  if (status.ok() || status.code() == StatusCode::kCancelled) {
    if (std::ranges::any_of(log_, &Logged::is_for_model)) return Status::Ok();
    if (status.ok()) return client_.Explain(RefusalCause::kRights, AccessDenied("every request of the episode"));
  }
  if (status.code() == StatusCode::kCorruption) status = UnlessExplained(status);
  if (status.code() == StatusCode::kCancelled) return client_.Skip(std::string(status.message()));
  if (status.code() != StatusCode::kCorruption) return status;
  std::string report = fmt::format("the last of these requests has a wrong response: {}", status.message());
  for (Logged& logged : log_) {
    const StoreAnswer answer{.response = std::move(logged.response), .rejection = logged.rejection};
    report +=
        fmt::format("\n  {} {{{}}}{}\n    -> {}", MethodName(logged.method->method), logged.request->ShortDebugString(),
                    logged.had_unknown_attempt ? ", after an attempt with an unknown outcome" : "", answer.ToString());
  }
  return {StatusCode::kCorruption, Abridged(report)};
}

Status Episode::TakeTimestamps() {
  std::vector<uint64_t> timestamps;
  for (int batch = 0; batch < 2; ++batch) {
    if (batch > 0) client_.runtime.scheduler.SleepFor(kTimestampGap);
    const Result<uint64_t> last = client_.pd->Call<uint64_t>(
        PdMethod::kTimestamps, EncodePd(TakeRequest{.count = kTimestampsPerBatch}), deadline_);
    if (!last.ok()) return DeadlinePassed(last.status());
    for (uint64_t below = kTimestampsPerBatch; below-- > 0;) timestamps.push_back(*last - below);
  }
  timestamps_ = std::move(timestamps);
  return Status::Ok();
}

const ModelledMethod& Episode::DrawMethod(std::optional<StoreMethod> successor) {
  const KeyMode mode = plan_.area.mode;
  if (successor && mode == KeyMode::kTransactional && random_.Chance(0.5)) return ModelledMethodOf(*successor);
  if (plan_.focus && random_.Chance(0.3)) return ModelledMethodOf(*plan_.focus);
  std::vector<const ModelledMethod*> weighted;
  for (const ModelledMethod& method : ModelledMethods()) {
    if (method.mode != mode || (method.method == StoreMethod::kUnsafeDestroyRange && !plan_.single_store)) continue;
    weighted.insert(weighted.end(), method.weight, &method);
  }
  return *DrawOneOf(random_, weighted);
}

Status Episode::SendAll() {
  const Instant began = client_.runtime.clock.Now();
  const Instant half_time = began + (deadline_.at() - began) / 2;
  if (plan_.splits) SplitAtBorders();
  const bool is_raw = plan_.area.mode == KeyMode::kRaw;
  if (!is_raw) ORRERY_RETURN_IF_ERROR(TakeTimestamps());
  // Raw requests have timestamps only in fields that nothing reads.
  RequestVocabulary vocabulary = VocabularyOf(plan_.area, is_raw ? std::vector<uint64_t>{1, 2, 3, 4} : timestamps_);
  vocabulary.probes = &client_.runtime.probes;
  uint32_t requests = plan_.requests;
  const bool expires = plan_.expiry_pauses > Duration::zero();
  if (expires) vocabulary.numbers = {{"ttl", {0, 1, 1, 1, 2}}, {"ttls", {0, 1, 1, 1, 2}}};
  if (random_.Chance(kFewKeysShare) || expires) {
    std::vector<Bytes>& keys = vocabulary.keys;
    std::rotate(keys.begin(), keys.begin() + random_.Between(0, std::ssize(keys) - 1), keys.end());
    keys.resize(1 + random_.Below(2));
    if (!plan_.has_large_value && random_.Chance(kLongEpisodeShare)) requests *= kLongEpisodeFactor;
  }
  if (plan_.area.mode == KeyMode::kRaw && random_.Chance(0.5) && HasRawFamilies(client_, deadline_)) {
    ORRERY_PROBE(client_.runtime.probes, "workload.requests.raw_families");
    vocabulary.families = {"default", "lock", "lock", "write"};
  }
  RequestGenerator generator(random_.Split("generator"), std::move(vocabulary));
  if (plan_.area.mode == KeyMode::kTransactional) ORRERY_RETURN_IF_ERROR(ClearRange(generator.vocabulary()));
  std::optional<StoreMethod> successor = StoreMethod::kKvPrewrite;
  for (uint32_t i = 0; i < requests; ++i) {
    if (client_.runtime.clock.Now() >= half_time) return ModelUndefined("its time is up");
    if (expires && i > 0 && random_.Chance(kExpiryPauseShare)) PauseForExpiry();
    const bool repeats = i > 0 && random_.Chance(kRepeatShare);
    const Logged* repeated = repeats ? &log_[log_.size() - 1 - random_.Below(i)] : nullptr;
    const ModelledMethod& method = repeated != nullptr ? *repeated->method : DrawMethod(successor);
    std::unique_ptr<Message> request = NewMessage(method.request);
    if (repeated != nullptr) {
      request->CopyFrom(*repeated->request);
    } else {
      generator.Fill(*request, DrawBorders(method));
      if (plan_.independent_locks) MakeLockIndependent(*request);
      if (owes_large_value_ && method.writes) EnlargeValue(*request);
    }
    const Result<StoreAnswer> answer = Exchange(method, *request);
    if (answer.code() == StatusCode::kNoSpace || answer.code() == StatusCode::kVersionMismatch) {
      const Status unchanged = ReadFinalState(generator.vocabulary());
      return unchanged.code() == StatusCode::kCorruption ? unchanged : answer.status();
    }
    ORRERY_RETURN_IF_ERROR(answer.status());
    if (repeated == nullptr && generator.has_boundary()) {
      ORRERY_PROBE(client_.runtime.probes, "workload.requests.boundary_checked");
      if (plan_.grants) ORRERY_PROBE(client_.runtime.probes, "workload.access.boundary_checked");
    }
    successor = Proceed(method.method, *answer, generator, random_);
  }
  return ReadFinalState(generator.vocabulary());
}

void Episode::PauseForExpiry() {
  const Duration pause = std::min<Duration>(pauses_left_, milliseconds(random_.Between(200, 1200)));
  pauses_left_ -= pause;
  client_.idle_until = client_.runtime.clock.Now() + pause;
  client_.runtime.scheduler.SleepUntil(client_.idle_until);
}

/// The smallest size leaves room for the other rows of a batch.
void Episode::EnlargeValue(Message& request) {
  ForEachMutableMessage(request, [this](Message& part) {
    const google::protobuf::FieldDescriptor* const field = part.GetDescriptor()->FindFieldByName("value");
    if (field == nullptr || !std::exchange(owes_large_value_, false)) return;
    ORRERY_PROBE(client_.runtime.probes, "workload.requests.large_value");
    const uint64_t size = Boundaries(random_, &client_.runtime.probes)
                              .Number<uint64_t>(kValueBytesMax - 1024, kValueBytesMax + 1, kValueBytesMax);
    part.GetReflection()->SetString(&part, field, Bytes(size, 'L'));
  });
}

RequestTime Episode::TimeSince(const ClusterTime::Mark& mark) const {
  const ClusterTime& time = *client_.cluster_time;
  return {.earliest_ms = std::min(time.SlowestKnownSince(mark), time.fastest_ms()),
          .latest_ms = time.fastest_ms(),
          .reached_ms = std::min(time.SlowestSince(mark), time.fastest_ms())};
}

std::vector<Bytes> Episode::DrawBorders(const ModelledMethod& method) {
  if (plan_.borders.empty() || ResolvesForeignLocks(method.method) || !random_.Chance(kBorderShare)) return {};
  // A deletion up to the end of a grant might arrive late, and hit a later episode.
  const bool deletes_range = method.writes && method.request->FindFieldByName("end_key") != nullptr;
  std::vector<Bytes> borders;
  for (const Bytes& border : plan_.borders) {
    const auto ends_there = [&](const accesspb::Grant& grant) { return SpanOfPrefix(grant.prefix()).end == border; };
    if (!deletes_range || std::ranges::none_of(*plan_.grants, ends_there))
      borders.push_back(FrontOf(plan_.area) + border);
  }
  return borders;
}

/// Waits only briefly: the episode is as valid without the split, or while it happens.
void Episode::SplitAtBorders() {
  const KeySpan rows = RowsOfArea(plan_.area);
  const auto holder = [&]() -> Region {
    for (const auto& [id, region] : client_.observer->regions()) {
      if (region.Contains(rows.begin)) return region;
    }
    return {};
  };
  const Instant now = client_.runtime.clock.Now();
  const Deadline soon = Deadline::After(now, std::min(kSplitPatience, (deadline_.at() - now) / 4));
  RegionWish wish{.region = holder().id};
  for (const Bytes& row : {rows.begin, rows.end}) {
    if (holder().Contains(row) && holder().begin != row) wish.keys.push_back(row);
  }
  if (wish.keys.empty() || !client_.pd->ChangeRegion(wish, soon).ok()) return;
  while (holder().end != rows.end && !soon.PassedAt(client_.runtime.clock.Now())) {
    client_.runtime.scheduler.SleepFor(kSplitPoll);
  }
  if (holder().end == rows.end) ORRERY_PROBE(client_.runtime.probes, "workload.requests.at_region_borders");
}

/// A range deletion also tells the simulator's audit of versions to leave the range alone. That audit relies on clients
/// to take each commit timestamp after the prewrite, and generated requests do not.
Status Episode::ClearRange(const RequestVocabulary& vocabulary) {
  kvrpcpb::DeleteRangeRequest request;
  request.set_start_key(vocabulary.begin);
  request.set_end_key(vocabulary.end);
  return Exchange(ModelledMethodOf(StoreMethod::kKvDeleteRange), request).status();
}

Status Episode::ReadFinalState(const RequestVocabulary& vocabulary) {
  if (!is_state_known_) return Status::Ok();
  if (plan_.area.mode == KeyMode::kRaw) {
    kvrpcpb::RawScanRequest scan;
    scan.set_start_key(vocabulary.begin);
    scan.set_end_key(vocabulary.end);
    scan.set_limit(UINT32_MAX);
    for (const Bytes& family : std::set(vocabulary.families.begin(), vocabulary.families.end())) {
      scan.set_cf(family);
      ORRERY_RETURN_IF_ERROR(Exchange(ModelledMethodOf(StoreMethod::kRawScan), scan).status());
    }
    return Status::Ok();
  }
  for (const Bytes& key : vocabulary.keys) {
    kvrpcpb::MvccGetByKeyRequest inspect;
    inspect.set_key(key);
    ORRERY_RETURN_IF_ERROR(Exchange(ModelledMethodOf(StoreMethod::kMvccGetByKey), inspect).status());
  }
  return Status::Ok();
}

void Episode::NoteLocks(const Message& request) {
  const auto note = [this](const auto* locking) {
    if (locking == nullptr || locking->start_version() == 0 || locking->start_version() >= kUnissuedTimestamp) return;
    for (const kvrpcpb::Mutation& mutation : locking->mutations()) {
      if (!mutation.key().starts_with(plan_.area.prefix) || mutation.key().size() > kTxnKeyBytesMax) continue;
      locks_[locking->start_version()].insert(mutation.key());
    }
  };
  if (plan_.area.mode == KeyMode::kRaw) return;
  note(dynamic_cast<const kvrpcpb::PrewriteRequest*>(&request));
  note(dynamic_cast<const kvrpcpb::PessimisticLockRequest*>(&request));
}

KeySpan Episode::RowsOf(const ModelledMethod& method, const Message& request) const {
  const EpisodeArea& area = plan_.area;
  KeySpan rows = RowsOfArea(area);
  if (!plan_.grants || ResolvesForeignLocks(method.method)) return rows;
  for (const KeyNeed& need : NeedsOf(method, request)) {
    const size_t front = FrontOf(area).size();
    rows.begin = std::min(rows.begin, RowKey(area.mode, area.keyspace, need.begin.substr(front)));
    rows.end = std::max(rows.end, RowKey(area.mode, area.keyspace, need.end.value_or(need.begin).substr(front) + '\0'));
  }
  return rows;
}

Result<StoreAnswer> Episode::Exchange(const ModelledMethod& method, Message& request) {
  const bool allowed = !plan_.grants || IsWithinGrants(*plan_.grants, FrontOf(plan_.area), method, request);
  if (allowed) NoteLocks(request);
  Logged& logged = log_.emplace_back(Logged{.method = &method,
                                            .request = CopyOfMessage(request),
                                            .response = NewMessage(method.response),
                                            .rejection = std::nullopt,
                                            .had_unknown_attempt = false});
  const KeySpan rows = allowed ? RowsOf(method, request) : RowsOfArea(plan_.area);
  const bool is_timed = client_.cluster_time != nullptr && plan_.area.mode == KeyMode::kRaw;
  const ClusterTime::Mark sent = is_timed ? client_.cluster_time->mark() : ClusterTime::Mark();
  RegionChannel::Delivery delivery = channel_.Send(method, request, rows.begin, rows.end);
  if (is_timed) check_.SetTime(TimeSince(sent), TimeSince(began_));
  logged.had_unknown_attempt = delivery.had_unknown_attempt;
  const Status& failure = delivery.answer.status();
  if (failure.code() == StatusCode::kCancelled) return failure;
  if (const Status refusal = NativeRefusalIn(client_, failure, method.method); !refusal.ok()) {
    if (refusal.code() != StatusCode::kTimeout && (delivery.had_unknown_attempt || WorksInPortions(method, request))) {
      is_state_known_ = check_.AddUnanswered(method, request).ok();
    }
    return refusal;
  }
  if (!failure.ok()) return Status(StatusCode::kCorruption, "it failed with " + failure.ToString());

  const StoreAnswer& answer = *delivery.answer;
  logged.response->CopyFrom(*answer.response);
  logged.rejection = answer.rejection;
  const bool denied = answer.rejection && answer.rejection->find(kAccessDenied) != std::string::npos;
  if (allowed && denied) return Status(StatusCode::kCorruption, "it is within the user's grants");
  if (!allowed) {
    // A store may notice first that the request is invalid.
    if (!denied && !(answer.rejection && check_.IsInvalid(method, request))) {
      return Status(StatusCode::kCorruption, "expected a rejection by access control");
    }
    ORRERY_PROBE(client_.runtime.probes, "workload.requests.denied");
  } else {
    logged.is_for_model = true;
    if (delivery.had_unknown_attempt) ORRERY_RETURN_IF_ERROR(check_.AddUnanswered(method, request));
    ORRERY_RETURN_IF_ERROR(check_.Check(method, request, answer));
    ORRERY_PROBE(client_.runtime.probes, "workload.requests.checked");
    if (!answer.rejection) CountFeatures(client_.runtime.probes, request, *answer.response);
    if (delivery.had_unknown_attempt) ORRERY_PROBE(client_.runtime.probes, "workload.requests.checked_after_retry");
  }
  if (plan_.listener) plan_.listener(method, request, answer);
  return std::move(delivery.answer);
}

uint64_t Episode::Duplicates() const {
  return client_.observer == nullptr ? 0 : client_.observer->Duplicates();
}

bool Episode::IsWrongDespiteDuplicates() const {
  if (!log_.back().is_for_model) return true;
  ResponseCheck lenient(FrontOf(plan_.area));
  if (client_.cluster_time != nullptr) lenient.SetTime(TimeSince(began_), TimeSince(began_));
  for (const Logged& logged : log_) {
    Status status = lenient.AddUnanswered(*logged.method, *logged.request);
    if (status.ok() && logged.is_for_model) {
      status = lenient.Check(*logged.method, *logged.request, {CopyOfMessage(*logged.response), logged.rejection});
    }
    if (!status.ok()) return status.code() == StatusCode::kCorruption;
  }
  return false;
}

Status Episode::UnlessExplained(const Status& mismatch) {
  if (Duplicates() != duplicates_before_ && !IsWrongDespiteDuplicates()) {
    return ModelUndefined("the network has delivered a message twice");
  }
  if (timestamps_.empty()) return mismatch;
  const auto was_looked_up = [this](uint64_t start) { return client_.observer->WasLookedUp(start); };
  if (client_.observer != nullptr && log_.back().is_for_model && std::ranges::any_of(timestamps_, was_looked_up)) {
    ORRERY_PROBE(client_.runtime.probes, "workload.requests.lock_met_by_other");
    return ModelUndefined("another reader, such as a backup of all keys, has met a lock of the episode");
  }
  const Result<Timestamp> now = client_.pd->GetTimestamp(deadline_);
  if (!now.ok()) return DeadlinePassed(now.status());
  if (milliseconds(PhysicalMs(*now) - PhysicalMs(Timestamp(timestamps_[0]))) < client_.retention) return mismatch;
  return ModelUndefined("garbage collection may have overtaken the episode");
}

}  // namespace orrery
