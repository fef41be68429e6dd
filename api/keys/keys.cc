#include "api/keys/keys.h"

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr size_t kGroupBytes = 8;
constexpr uint8_t kMarker = 0xff;
constexpr size_t kPrefixBytes = 4;  // Mode and keyspace.

Status Malformed(std::string_view what) {
  return Status(StatusCode::kCorruption, "row key: " + std::string(what));
}

}  // namespace

Bytes PlainKey(KeyMode mode, Keyspace keyspace, ByteView user_key) {
  ORRERY_ASSERT(keyspace.id <= kKeyspaceMax);
  Bytes key;
  key.reserve(kPrefixBytes + user_key.size());
  key.push_back(static_cast<char>(mode));
  for (const int shift : {16, 8, 0}) key.push_back(static_cast<char>((keyspace.id >> shift) & 0xff));
  key.append(user_key);
  return key;
}

Bytes RowKey(KeyMode mode, Keyspace keyspace, ByteView user_key) {
  Bytes row;
  AppendRowKey(mode, keyspace, user_key, row);
  return row;
}

KeySpan RowsOfKeyspace(KeyMode mode, Keyspace keyspace) {
  const bool is_last = keyspace.id == kKeyspaceMax;
  return {.begin = RowKey(mode, keyspace, ""),
          .end = is_last ? Bytes(1, static_cast<char>(mode) + 1) : RowKey(mode, Keyspace{keyspace.id + 1}, "")};
}

Keyspace KeyspaceOfRow(ByteView row_key) {
  Keyspace keyspace;
  for (size_t i = 1; i < kPrefixBytes; ++i) {
    keyspace.id = keyspace.id << 8 | (i < row_key.size() ? static_cast<uint8_t>(row_key[i]) : 0);
  }
  return keyspace;
}

void AppendRowKey(KeyMode mode, Keyspace keyspace, ByteView user_key, Bytes& out) {
  constexpr size_t kFirstBytes = kGroupBytes - kPrefixBytes;
  if (user_key.size() < kFirstBytes) return AppendMemcomparable(PlainKey(mode, keyspace, user_key), out);
  // The first group apart, so that the key is copied only once.
  out.reserve(out.size() + ((kPrefixBytes + user_key.size()) / kGroupBytes + 1) * (kGroupBytes + 1));
  out.append(PlainKey(mode, keyspace, user_key.substr(0, kFirstBytes))).push_back(static_cast<char>(kMarker));
  AppendMemcomparable(user_key.substr(kFirstBytes), out);
}

void AppendMemcomparable(ByteView key, Bytes& out) {
  // A full last group is followed by an empty one.
  const size_t begin = out.size();
  out.resize(begin + (key.size() / kGroupBytes + 1) * (kGroupBytes + 1));
  char* group = out.data() + begin;
  for (; key.size() >= kGroupBytes; key.remove_prefix(kGroupBytes), group += kGroupBytes + 1) {
    std::copy_n(key.data(), kGroupBytes, group);
    group[kGroupBytes] = static_cast<char>(kMarker);
  }
  std::ranges::copy(key, group);
  group[kGroupBytes] = static_cast<char>(kMarker - (kGroupBytes - key.size()));
}

Bytes Memcomparable(ByteView key) {
  Bytes out;
  AppendMemcomparable(key, out);
  return out;
}

Result<Bytes> TakeMemcomparable(ByteView* in) {
  Bytes key;
  while (true) {
    if (in->size() < kGroupBytes + 1) return Malformed("ends within a group");
    const size_t padded = static_cast<size_t>(kMarker - static_cast<uint8_t>((*in)[kGroupBytes]));
    if (padded > kGroupBytes) return Malformed("a group's marker is none");
    const ByteView group = in->substr(0, kGroupBytes);
    const size_t taken = kGroupBytes - padded;
    if (group.substr(taken).find_first_not_of('\0') != ByteView::npos) return Malformed("the padding is not zero");
    key.append(group.substr(0, taken));
    in->remove_prefix(kGroupBytes + 1);
    if (padded > 0) return key;
  }
}

Result<RowKeyParts> ParseRowKey(ByteView row_key) {
  RowKeyParts parts;
  parts.rest = row_key;
  ORRERY_ASSIGN_OR_RETURN(Bytes key, TakeMemcomparable(&parts.rest));
  if (key.size() < kPrefixBytes) return Malformed("has no keyspace");
  parts.mode = static_cast<KeyMode>(key.front());
  if (parts.mode != KeyMode::kRaw && parts.mode != KeyMode::kTransactional) return Malformed("has an unknown mode");
  for (size_t i = 1; i < kPrefixBytes; ++i) parts.keyspace.id = parts.keyspace.id << 8 | static_cast<uint8_t>(key[i]);
  parts.user_key = std::move(key.erase(0, kPrefixBytes));
  return parts;
}

}  // namespace orrery
