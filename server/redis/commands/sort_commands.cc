#include <algorithm>
#include <limits>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/list.h"
#include "server/redis/commands/collections/sorted_set.h"
#include "server/redis/commands/strings/string.h"
#include "server/redis/data/field_expiries.h"

// SORT: what a list or a set holds, in the order of its elements or of other keys that they name.

namespace orrery {
namespace {

using Elements = RedisList::Elements;
using Values = std::vector<std::optional<Bytes>>;

/// "weight_*" or "user_*->age": which key, and perhaps which field of a hash, an element names.
struct Pattern {
  Bytes before;
  Bytes behind;
  Bytes field;
  bool names = false;  ///< Without a star it names nothing.
  bool self = false;   ///< "#": the element.
};

Pattern ParsePattern(ByteView text) {
  if (text == "#") return {.self = true};
  const size_t star = text.find('*');
  if (star == ByteView::npos) return {};
  Pattern pattern{.before = Bytes(text.substr(0, star)), .names = true};
  ByteView behind = text.substr(star + 1);
  if (const size_t arrow = behind.find("->"); arrow != ByteView::npos && arrow + 2 < behind.size()) {
    pattern.field = behind.substr(arrow + 2);
    behind = behind.substr(0, arrow);
  }
  pattern.behind = behind;
  return pattern;
}

struct Options {
  std::optional<Pattern> by;
  std::vector<Pattern> get;
  int64_t skip = 0;
  int64_t limit = -1;  ///< Negative: all.
  bool descending = false;
  bool as_text = false;
  std::optional<size_t> store;  ///< The word that names the target.

  bool keeps_order() const { return by && !by->names && !by->self; }
};

Result<Options> ParseOptions(const RedisCall& call) {
  Options options;
  const bool may_store = (call.command.flags & kRedisWrites) != 0;
  for (size_t i = 2; i < call.size(); ++i) {
    const size_t left = call.size() - i - 1;
    if (IsWord(call[i], "ASC") || IsWord(call[i], "DESC")) {
      options.descending = IsWord(call[i], "DESC");
    } else if (IsWord(call[i], "ALPHA")) {
      options.as_text = true;
    } else if (IsWord(call[i], "LIMIT") && left >= 2) {
      ORRERY_ASSIGN_OR_RETURN(const int64_t skip, RequireInteger(call[++i]));
      ORRERY_ASSIGN_OR_RETURN(options.limit, RequireInteger(call[++i]));
      options.skip = std::max<int64_t>(skip, 0);
    } else if (IsWord(call[i], "STORE") && left >= 1 && may_store) {
      options.store = ++i;
    } else if (IsWord(call[i], "BY") && left >= 1) {
      options.by = ParsePattern(call[++i]);
    } else if (IsWord(call[i], "GET") && left >= 1) {
      PushInSlices(options.get, ParsePattern(call[++i]));
    } else {
      return RedisSyntaxError();
    }
  }
  return options;
}

/// The values that SORT holds. Each pattern multiplies them, so their size is limited.
struct SortValues {
  Values all;
  size_t bytes = 0;

  /// Null: there is no value.
  Status Add(RedisCall& call, const Bytes* value) {
    const size_t size = value == nullptr ? 0 : value->size();
    bytes += size + kRedisRowOverheadBytes;
    ORRERY_RETURN_IF_ERROR(call.transaction.Hold(bytes));
    CountWork(WorkOfBytes(size));
    PushInSlices(all, value == nullptr ? std::nullopt : std::optional(*value));
    return Status::Ok();
  }
};

/// Adds what a pattern with a star names for each of a few elements.
Status LookUpBatch(RedisCall& call, const Pattern& pattern, std::span<const Bytes> elements, SortValues& values) {
  std::vector<Bytes> places;  // Empty where no key can be so long.
  std::vector<Bytes> wanted;
  for (const Bytes& element : elements) {
    Bytes& place = places.emplace_back();
    if (pattern.before.size() + element.size() + pattern.behind.size() > kKeyBytesMax) continue;
    place = RedisPlace(call.choices.database, pattern.before + element + pattern.behind);
    if (place.size() <= kKeyBytesMax) wanted.push_back(place);
  }
  ORRERY_ASSIGN_OR_RETURN(auto records, call.transaction.FindAll(wanted));
  const RedisType type = pattern.field.empty() ? RedisType::kString : RedisType::kHash;
  std::map<Bytes, Bytes> row_of;  // By place.
  wanted.clear();
  size_t held_bytes = 0;
  for (auto& [place, record] : records) {
    if (type == RedisType::kString) ORRERY_RETURN_IF_ERROR(RedisString::Load(call, place, record, held_bytes));
    held_bytes += record.value.size();
    if (type != RedisType::kHash || record.type != type) continue;
    Bytes row = StoredRowKey(RedisRows(place, record.incarnation) + pattern.field);
    if (row.size() > kKeyBytesMax) continue;
    if (record.expiring != 0) {
      ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
      ORRERY_ASSIGN_OR_RETURN(const auto expiry,
                              RedisFieldExpiries(call.transaction, place, record).Of({pattern.field}));
      if (!expiry.empty() && expiry.begin()->second <= now_ms) continue;
    }
    wanted.push_back(row);
    row_of.emplace(place, std::move(row));
  }
  std::map<Bytes, Bytes> rows;
  if (!wanted.empty()) {
    ORRERY_ASSIGN_OR_RETURN(rows, call.transaction.GetRows(wanted));
  }
  for (auto& [key, value] : rows) {
    KeyValue row{.key = key, .value = std::move(value)};
    ORRERY_RETURN_IF_ERROR(ExpandRow(row));
    value = std::move(row.value);
  }
  for (const Bytes& place : places) {
    const Bytes* value = nullptr;
    if (const auto record = records.find(place); record != records.end() && record->second.type == type) {
      if (type == RedisType::kString) {
        value = &record->second.value;
      } else if (const auto row = rows.find(row_of[place]); row != rows.end()) {
        value = &row->second;
      }
    }
    ORRERY_RETURN_IF_ERROR(values.Add(call, value));
  }
  return Status::Ok();
}

/// Adds what a pattern names for each element.
Status LookUp(RedisCall& call, const Pattern& pattern, std::span<const Bytes> elements, SortValues& values) {
  if (!pattern.names) {
    for (const Bytes& element : elements) ORRERY_RETURN_IF_ERROR(values.Add(call, pattern.self ? &element : nullptr));
    return Status::Ok();
  }
  for (size_t first = 0; first < elements.size(); first += kRedisRowsPerRead) {
    const size_t count = std::min(kRedisRowsPerRead, elements.size() - first);
    ORRERY_RETURN_IF_ERROR(LookUpBatch(call, pattern, elements.subspan(first, count), values));
  }
  return Status::Ok();
}

/// An element with what it is sorted by.
struct Weighed {
  Bytes element;
  double number = 0;
  std::optional<Bytes> text;

  bool operator<(const Weighed& other) const {
    YieldAfterWork(WorkOfBytes(element.size() + (text ? text->size() : 0)));
    if (number != other.number) return number < other.number;
    if (text != other.text) return text < other.text;
    return element < other.element;
  }
};

Result<Elements> Sort(RedisCall& call, const Options& options, Elements elements) {
  SortValues found;
  Values& weights = found.all;
  std::vector<Weighed> weighed;
  const TrashOnExit free_elements(call.trash(), elements, weights, weighed);
  ORRERY_RETURN_IF_ERROR(LookUp(call, options.by.value_or(Pattern{.self = true}), elements, found));
  for (size_t i = 0; i < elements.size(); ++i) {
    Weighed one{.element = std::move(elements[i])};
    if (options.as_text) {
      one.text = std::move(weights[i]);
    } else if (weights[i]) {
      const std::optional<double> number = ParseLenientDouble(*weights[i]);
      if (!number) return RedisError("ERR One or more scores can't be converted into double");
      one.number = *number;
    }
    PushInSlices(weighed, std::move(one));
  }
  std::sort(weighed.begin(), weighed.end());
  if (options.descending) ReverseInSlices(weighed);
  Elements sorted;
  for (Weighed& one : weighed) PushInSlices(sorted, std::move(one.element));
  return sorted;
}

/// Of the key that is word 1, in their own order. That of a list or a sorted set may be asked for from its end.
Result<Elements> ElementsOf(RedisCall& call, bool descending) {
  Elements elements;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> record, call.transaction.Find(call.Place(1)));
  if (!record) return elements;
  if (record->type == RedisType::kList) {
    ORRERY_ASSIGN_OR_RETURN(RedisList list, RedisList::FindOrMake(call, 1));
    ORRERY_ASSIGN_OR_RETURN(elements, list.Range({.begin = 0, .end = list.size()}));
    if (descending) ReverseInSlices(elements);
    return elements;
  }
  if (record->type == RedisType::kSet) {
    ORRERY_ASSIGN_OR_RETURN(const RedisCollection set, RedisCollection::FindOrMake(call, 1, RedisType::kSet));
    ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, set.All());
    const TrashOnExit free_rows(call.trash(), rows);
    for (const KeyValue& row : rows) PushInSlices(elements, set.MemberOf(row.key));
    // Long members with the same stem are stored in an order of their own.
    if (std::ranges::any_of(rows, [](const KeyValue& row) { return row.key.size() > kRedisStemBytes; })) {
      SortInSlices(elements);
    }
    return elements;
  }
  ORRERY_ASSIGN_OR_RETURN(const RedisSortedSet set, RedisSortedSet::FindOrMake(call, 1));
  RedisSortedSet::Query query = set.Everything();
  query.range.reverse = descending;
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisSortedSet::Entry> entries, set.Entries(query));
  const TrashOnExit free_entries(call.trash(), entries);
  for (const RedisSortedSet::Entry& entry : entries) PushInSlices(elements, entry.member);
  return elements;
}

/// What is told of the elements: themselves, or what the patterns behind GET name.
Result<Values> ToTell(RedisCall& call, const Options& options, std::span<const Bytes> elements) {
  ORRERY_RETURN_IF_ERROR(call.transaction.Hold(elements.size() * options.get.size() * kRedisRowOverheadBytes));
  SortValues columns;
  const TrashOnExit free_columns(call.trash(), columns.all);
  if (options.get.empty()) ORRERY_RETURN_IF_ERROR(LookUp(call, {.self = true}, elements, columns));
  for (const Pattern& pattern : options.get) ORRERY_RETURN_IF_ERROR(LookUp(call, pattern, elements, columns));
  Values told;
  for (size_t i = 0; i < elements.size(); ++i) {
    for (size_t at = i; at < columns.all.size(); at += elements.size()) PushInSlices(told, std::move(columns.all[at]));
  }
  return told;
}

Status Store(RedisCall& call, const Bytes& place, Values& values) {
  ORRERY_ASSIGN_OR_RETURN(RedisList target, RedisList::Replace(call, place));
  for (std::optional<Bytes>& value : values) {
    ORRERY_RETURN_IF_ERROR(target.Push(false, std::move(value).value_or(Bytes())));
  }
  call.reply.Integer(target.size());
  return values.empty() ? Status::Ok() : target.Save();
}

/// SORT and SORT_RO.
Status Run(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const Options options, ParseOptions(call));
  ORRERY_ASSIGN_OR_RETURN(Elements elements, ElementsOf(call, options.keeps_order() && options.descending));
  const TrashOnExit free_elements(call.trash(), elements);
  if (!options.keeps_order()) {
    ORRERY_ASSIGN_OR_RETURN(elements, Sort(call, options, std::move(elements)));
  }
  const auto size = static_cast<int64_t>(elements.size());
  const int64_t begin = std::min(options.skip, size);
  const int64_t end = options.limit < 0 ? size : begin + std::min(options.limit, size - begin);
  const std::span<const Bytes> part(elements.begin() + begin, elements.begin() + end);
  ORRERY_ASSIGN_OR_RETURN(Values told, ToTell(call, options, part));
  const TrashOnExit free_told(call.trash(), told);
  if (options.store) return Store(call, call.Place(*options.store), told);
  call.reply.Array(told.size());
  for (const std::optional<Bytes>& value : told) value ? call.reply.Bulk(*value) : call.reply.Null();
  return Status::Ok();
}

constexpr RedisCommand kCommands[] = {
    {"sort", -2, kRedisWrites | kRedisPushes | kRedisKeyOptions, Run, 1, 1, 1},
    {"sort_ro", -2, kRedisReads | kRedisKeyOptions, Run, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisSortCommands() {
  return kCommands;
}

}  // namespace orrery
