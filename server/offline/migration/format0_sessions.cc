#include "server/offline/migration/format0_sessions.h"

#include <algorithm>

namespace orrery::migrate {
namespace {

constexpr size_t kResultsMax = 256;
constexpr uint64_t kResultBytesMax = uint64_t{16} << 20;
constexpr size_t kSessionsMax = 65536;
constexpr uint64_t kSweepEntries = 1024;
constexpr int kOrdinalBits = 16;
constexpr uint8_t kCheckpointVersion = 1;
constexpr uint8_t kResultHasValue = 2;

enum class JournalKind : uint8_t { kOpen = 1, kUse = 2, kUseWithResult = 3, kSweep = 4 };

/// result := code:u8 flags:u8 index:varint session:varint [value:length-prefixed]
uint64_t TakeResultBytes(Decoder& in) {
  in.Fixed8();
  const uint8_t flags = in.Fixed8();
  in.Varint();
  in.Varint();
  return (flags & kResultHasValue) != 0 ? in.LengthPrefixed().size() : 0;
}

}  // namespace

void Format0Sessions::Client::Use(uint64_t index, uint64_t lowest_unanswered) {
  last_used = index;
  while (!results.empty() && results.begin()->first < lowest_unanswered) ForgetOldest();
  forgotten_below = std::max(forgotten_below, lowest_unanswered);
}

void Format0Sessions::Client::Remember(uint64_t sequence, uint64_t bytes) {
  if (results.emplace(sequence, bytes).second) result_bytes += bytes;
  while (results.size() > kResultsMax || (result_bytes > kResultBytesMax && results.size() > 1)) ForgetOldest();
}

void Format0Sessions::Client::ForgetOldest() {
  const auto [sequence, bytes] = *results.begin();
  results.erase(results.begin());
  result_bytes -= bytes;
  forgotten_below = std::max(forgotten_below, sequence + (sequence < UINT64_MAX ? 1 : 0));
}

Status Format0Sessions::LoadCheckpoint(ByteView bytes) {
  Decoder in(bytes);
  if (in.Fixed8() != kCheckpointVersion) return Status(StatusCode::kCorruption, "session table: unknown version");
  for (uint64_t sessions = in.Varint(); sessions > 0 && in.ok(); --sessions) {
    Client& client = clients_[in.Varint()];
    client.last_used = in.Varint();
    client.ttl_entries = in.Varint();
    client.forgotten_below = in.Varint();
    for (uint64_t results = in.Varint(); results > 0 && in.ok(); --results) {
      const uint64_t sequence = in.Varint();
      client.Remember(sequence, TakeResultBytes(in));
    }
  }
  return in.Finish("session table");
}

Status Format0Sessions::LoadJournal(ByteView bytes) {
  Decoder in(bytes);
  while (in.ok() && !in.AtEnd()) {
    const auto kind = static_cast<JournalKind>(in.Fixed8());
    const uint64_t index = in.Varint();
    if (kind == JournalKind::kSweep) {
      FinishEntry(index);
      continue;
    }
    const uint64_t session = in.Varint();
    if (kind == JournalKind::kOpen) {
      clients_[session] = Client{.last_used = index, .ttl_entries = in.Varint()};
      continue;
    }
    const auto client = clients_.find(session);
    if (client == clients_.end() || (kind != JournalKind::kUse && kind != JournalKind::kUseWithResult)) {
      return Status(StatusCode::kCorruption, "session journal is malformed");
    }
    const uint64_t sequence = in.Varint();
    client->second.Use(index, in.Varint());
    if (kind == JournalKind::kUseWithResult) client->second.Remember(sequence, TakeResultBytes(in));
  }
  return in.Finish("session journal");
}

void Format0Sessions::Open(uint64_t index, uint64_t ordinal, uint64_t ttl_entries) {
  if (clients_.size() >= kSessionsMax) return;
  clients_[(index << kOrdinalBits) | ordinal] = Client{.last_used = index, .ttl_entries = ttl_entries};
}

bool Format0Sessions::Admit(uint64_t index, const Format0WriteId& id) {
  if (id.session == 0) return true;
  const auto found = clients_.find(id.session);
  if (found == clients_.end() || found->second.ExpiredAt(index)) return false;
  Client& client = found->second;
  client.Use(index, id.lowest_unanswered);
  return id.sequence >= client.forgotten_below && !client.results.contains(id.sequence);
}

void Format0Sessions::Remember(const Format0WriteId& id, uint64_t result_bytes) {
  if (id.session == 0) return;
  const auto found = clients_.find(id.session);
  ORRERY_ASSERT(found != clients_.end());
  found->second.Remember(id.sequence, result_bytes);
}

void Format0Sessions::FinishEntry(uint64_t index) {
  if (index % kSweepEntries != 0) return;
  std::erase_if(clients_, [index](const auto& client) { return client.second.ExpiredAt(index); });
}

}  // namespace orrery::migrate
