#include "workloads/redis/invariants/row_check.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/redis/commands/streams/stream_ids.h"
#include "server/redis/data/layout.h"
#include "server/redis/data/member_rows.h"

// The formats are those of docs/internals/redis-layout.md. Groups are decoded here, not by the
// server's code.

namespace orrery {
namespace {

using RowMap = std::map<Bytes, Bytes>;
using IdSet = std::set<RedisStreamId>;

Status Differs(const std::string& what) {
  return Status(StatusCode::kCorruption, what);
}

/// The full rows that start with `prefix`, without it.
Result<RowMap> RowsBehind(const RowMap& rows, const Bytes& prefix) {
  RowMap found;
  for (auto stored = rows.lower_bound(prefix); stored != rows.end() && stored->first.starts_with(prefix); ++stored) {
    KeyValue row{.key = stored->first, .value = stored->second};
    ORRERY_RETURN_IF_ERROR(ExpandRow(row));
    if (!found.emplace(row.key.substr(prefix.size()), std::move(row.value)).second) return Differs("a row is repeated");
  }
  return found;
}

Status CheckListRows(const RedisRecord& record, const RowMap& members) {
  if (record.end != 0) {
    const bool is_within =
        NumberOf(members.begin()->first) >= record.first && NumberOf(members.rbegin()->first) < record.end;
    return is_within ? Status::Ok() : Differs("a position is outside its bounds");
  }
  uint64_t position = record.first;
  for (const auto& member : members) {
    if (member.first != NumberBytes(position++)) return Differs("its positions do not count up from the first one");
  }
  return Status::Ok();
}

Status CheckPages(const RedisRecord& record, const RowMap& pages) {
  for (const auto& [number, page] : pages) {
    const bool fits =
        page.size() <= record.page_bytes && NumberOf(number) * record.page_bytes + page.size() <= record.length;
    if (!fits || page.empty()) return Differs("page " + std::to_string(NumberOf(number)) + " has a wrong size");
  }
  return Status::Ok();
}

/// Takes a node and all below it out of `nodes`. It must count the rows from `next` up to `end`, and moves `next`
/// there.
Status CheckRankNode(RowMap& nodes, uint64_t id, const RowMap& rows, RowMap::const_iterator& next,
                     RowMap::const_iterator end) {
  const auto node = nodes.extract(NumberBytes(id));
  if (node.empty()) return Differs("its index lacks node " + std::to_string(id));
  Decoder decoder(node.mapped());
  const bool is_leaf = decoder.Varint() == 0;
  if (id == 0) decoder.Varint();  // The greatest number of a node.
  decoder.LengthPrefixed();
  while (decoder.ok() && !decoder.AtEnd()) {
    const auto count = static_cast<int64_t>(decoder.Varint());
    const uint64_t child = is_leaf ? 0 : decoder.Varint();
    const auto until = decoder.AtEnd() ? end : rows.lower_bound(Bytes(decoder.LengthPrefixed()));
    auto behind = next;
    int64_t found = 0;
    for (; behind != until && behind != end; ++behind) ++found;
    if (found != count || behind != until) return Differs("node " + std::to_string(id) + " of its index miscounts");
    if (!is_leaf) ORRERY_RETURN_IF_ERROR(CheckRankNode(nodes, child, rows, next, until));
    next = until;
  }
  return decoder.Finish("a node");
}

Status CheckRankIndex(const RedisRecord& record, RowMap nodes, const RowMap& rows) {
  auto next = rows.begin();
  if (record.has_index) ORRERY_RETURN_IF_ERROR(CheckRankNode(nodes, 0, rows, next, rows.end()));
  return nodes.empty() ? Status::Ok() : Differs("its index has a node that nothing leads to");
}

Status CheckScoreIndex(const RedisRecord& record, const RowMap& members, const RowMap& index) {
  if (index.size() != members.size()) return Differs("its score index has " + std::to_string(index.size()) + " rows");
  for (const auto& [member, score] : members) {
    const Bytes entry = score + member;
    if (!index.contains(entry)) return Differs("its score index lacks '" + Printable(member) + "'");
    for (const RedisGap& gap : record.gaps.all()) {
      if (gap.begin <= entry && entry < gap.end) return Differs("'" + Printable(member) + "' lies in a gap");
    }
  }
  return Status::Ok();
}

Status CheckFieldExpiries(const RedisRecord& record, const RowMap& fields, const RowMap& by_field,
                          const RowMap& by_time) {
  if (by_field.size() != record.expiring || by_time.size() != record.expiring)
    return Differs("it miscounts its expiries");
  for (const auto& [field, expiry] : by_field) {
    if (fields.contains(field) && by_time.contains(expiry.substr(0, sizeof(uint64_t)) + field)) continue;
    return Differs("the expiry of '" + Printable(field) + "' lacks a row");
  }
  if (by_time.empty()) return Status::Ok();
  const bool is_exact = record.first_field.size() >= sizeof(uint64_t) &&
                        by_time.begin()->first.starts_with(record.first_field) &&
                        NumberOf(by_time.rbegin()->first) == record.last_field_ms;
  return is_exact ? Status::Ok() : Differs("its first or last expiry is wrong");
}

/// Reads the spans that end a row. They must be in order, cover all of `ids`, and count those within them.
Status CheckSpans(Decoder& decoder, const IdSet& ids) {
  auto next = ids.begin();
  for (uint64_t spans = decoder.Varint(); spans > 0 && decoder.ok(); --spans) {
    const RedisStreamId first = DecodeStreamId(decoder);
    const RedisStreamId last = DecodeStreamId(decoder);
    const uint64_t live = decoder.Varint();
    decoder.Varint();  // Two estimates.
    decoder.Varint();
    const auto end = ids.upper_bound(last);
    if (first > last || ids.lower_bound(first) != next || static_cast<uint64_t>(std::distance(next, end)) != live) {
      return Differs("the span from " + StreamIdText(first) + " disagrees with the pending entries");
    }
    next = end;
  }
  if (next != ids.end()) return Differs("no span covers the pending entry " + StreamIdText(*next));
  return decoder.Finish("spans");
}

/// Takes the rows that start with `kind` and the length-prefixed `name` out of `state`, and returns them without that.
RowMap TakeRowsOf(RowMap& state, ByteView kind, ByteView name) {
  Bytes prefix(kind);
  Encoder(prefix).LengthPrefixed(name);
  RowMap taken;
  for (auto row = state.lower_bound(prefix); row != state.end() && row->first.starts_with(prefix);) {
    taken.emplace(row->first.substr(prefix.size()), std::move(row->second));
    row = state.erase(row);
  }
  return taken;
}

/// Takes the group's rows out of `state`.
Status CheckGroupRows(const Bytes& name, ByteView value, RowMap& state) {
  IdSet pending;
  std::map<Bytes, IdSet> by_consumer;
  for (const auto& [id, entry] : TakeRowsOf(state, "p", name)) {
    pending.insert(StreamIdOf(id));
    by_consumer[Bytes(Decoder(entry).LengthPrefixed())].insert(StreamIdOf(id));
  }
  const RowMap consumers = TakeRowsOf(state, "m", name);
  RowMap owners = TakeRowsOf(state, "o", name);
  for (const auto& [consumer, row] : consumers) {
    IdSet owned;
    for (const auto& entry : TakeRowsOf(owners, "", consumer)) owned.insert(StreamIdOf(entry.first));
    if (owned != by_consumer[consumer]) return Differs("the owner index of '" + Printable(consumer) + "' is wrong");
    by_consumer.erase(consumer);
    Decoder decoder(row);
    decoder.Varint();  // When it was seen.
    ORRERY_RETURN_IF_ERROR(CheckSpans(decoder, owned).Wrap("consumer '" + Printable(consumer) + "'"));
  }
  if (!by_consumer.empty() || !owners.empty()) return Differs("an entry is pending for a consumer that does not exist");
  Decoder decoder(value);
  DecodeStreamId(decoder);  // The group's position, in two forms.
  decoder.Varint();
  if (decoder.Varint() != consumers.size()) return Differs("its count of consumers is wrong");
  return CheckSpans(decoder, pending);
}

Status CheckStreamRows(const RedisRecord& record, const RowMap& entries, RowMap state) {
  for (const auto& entry : entries) {
    const RedisStreamId id = StreamIdOf(entry.first);
    if (id < record.begin || id > record.last) return Differs("entry " + StreamIdText(id) + " is outside its bounds");
  }
  state.erase("c");
  while (!state.empty() && state.begin()->first.starts_with('g')) {
    const auto group = state.extract(state.begin());
    const Bytes name = group.key().substr(1);
    ORRERY_RETURN_IF_ERROR(CheckGroupRows(name, group.mapped(), state).Wrap("group '" + Printable(name) + "'"));
  }
  return state.empty() ? Status::Ok() : Differs("row '" + Printable(state.begin()->first) + "' belongs to no group");
}

Status CheckKeyRows(const RowMap& rows, const Bytes& place, ByteView value) {
  ORRERY_ASSIGN_OR_RETURN(const RedisRecord record, DecodeRedisRecord(value));
  if (!record.has_rows()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const RowMap members, RowsBehind(rows, RedisRows(place, record.incarnation, kRedisRow)));
  ORRERY_ASSIGN_OR_RETURN(RowMap others, RowsBehind(rows, RedisRows(place, record.incarnation, kRedisScore)));
  ORRERY_ASSIGN_OR_RETURN(RowMap nodes, RowsBehind(rows, RedisRows(place, record.incarnation, kRedisIndex)));
  if (record.type == RedisType::kHash) {
    ORRERY_RETURN_IF_ERROR(CheckFieldExpiries(record, members, std::exchange(nodes, {}), std::exchange(others, {})));
  }
  ORRERY_RETURN_IF_ERROR(CheckRankIndex(record, std::move(nodes), record.type == RedisType::kList ? members : others));
  if (record.is_paged()) return CheckPages(record, members);
  if (members.size() != record.count) {
    return Differs("it counts " + std::to_string(record.count) + " members and has " + std::to_string(members.size()));
  }
  if (record.type == RedisType::kSortedSet) return CheckScoreIndex(record, members, others);
  if (record.type == RedisType::kStream) return CheckStreamRows(record, members, std::move(others));
  if (!others.empty()) return Differs("it has rows of another type");
  return record.type == RedisType::kList ? CheckListRows(record, members) : Status::Ok();
}

}  // namespace

void ForEachRedisKey(const std::map<Bytes, Bytes>& rows,
                     FunctionRef<void(const Bytes&, const RedisPlaceParts&)> visit) {
  for (auto row = rows.begin(); row != rows.end();) {
    std::optional<RedisPlaceParts> parts = ParseRedisPlace(row->first);
    if (!parts) {
      ++row;
      continue;
    }
    const Bytes place = row->first.substr(0, row->first.size() - std::exchange(parts->rest, {}).size());
    visit(place, *parts);
    row = rows.lower_bound(std::max(BehindRedisKey(place), row->first + '\0'));
  }
}

std::string CheckRedisRows(const std::map<Bytes, Bytes>& rows) {
  std::string difference;
  ForEachRedisKey(rows, [&](const Bytes& place, const RedisPlaceParts& parts) {
    const auto record = rows.find(place);
    if (record == rows.end() || !difference.empty()) return;
    const Status checked = CheckKeyRows(rows, place, record->second);
    if (!checked.ok()) difference = "key '" + Printable(parts.key) + "': " + std::string(checked.message());
  });
  return difference;
}

}  // namespace orrery
