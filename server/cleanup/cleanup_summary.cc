#include "server/cleanup/cleanup_summary.h"

namespace orrery {
namespace {

constexpr ByteView kFloorName = "floor:";

void EncodeOutline(const SpanSet& outline, Encoder& out) {
  out.Varint(outline.spans().size());
  for (const auto& [begin, end] : outline.spans()) out.LengthPrefixed(begin).LengthPrefixed(end);
}

std::vector<KeySpan> DecodeOutline(Decoder& in) {
  std::vector<KeySpan> spans;
  for (uint64_t count = in.Varint(); count > 0 && in.ok(); --count) {
    spans.push_back({.begin = Bytes(in.LengthPrefixed()), .end = Bytes(in.LengthPrefixed())});
  }
  return spans;
}

}  // namespace

void AppendOutlines(ByteView name, const SpanSet& due, const SpanSet& remembered, Bytes& summary) {
  Encoder out(summary);
  out.LengthPrefixed(name);
  EncodeOutline(due, out);
  EncodeOutline(remembered, out);
}

void AppendFloor(const VersionCounts::Floor& floor, Bytes& summary) {
  Bytes name(kFloorName);
  Encoder(name).Fixed64(floor.at.value());
  SpanSet keys;
  keys.Add(floor.keys);
  AppendOutlines(name, keys, SpanSet(), summary);
}

StoredOutlines FindOutlines(const std::optional<Bytes>& summary, ByteView name) {
  if (summary && summary->empty()) return {};
  for (Decoder in(summary ? ByteView(*summary) : ByteView()); in.ok() && !in.AtEnd();) {
    const ByteView stored_name = in.LengthPrefixed();
    StoredOutlines outlines{.due = DecodeOutline(in), .remembered = DecodeOutline(in)};
    if (in.ok() && stored_name == name) return outlines;
  }
  return {.due = {KeySpan()}, .remembered = {}};
}

std::vector<VersionCounts::Floor> FindFloors(const std::optional<Bytes>& summary) {
  std::vector<VersionCounts::Floor> floors;
  for (Decoder in(summary ? ByteView(*summary) : ByteView()); !in.AtEnd();) {
    const ByteView name = in.LengthPrefixed();
    const StoredOutlines outlines{.due = DecodeOutline(in), .remembered = DecodeOutline(in)};
    if (!in.ok()) return {};
    if (!name.starts_with(kFloorName)) continue;
    const Timestamp at(Decoder(name.substr(kFloorName.size())).Fixed64());
    for (const KeySpan& keys : outlines.due) floors.push_back({.keys = keys, .at = at});
  }
  return floors;
}

}  // namespace orrery
