#include <algorithm>
#include <tuple>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/sorted_set.h"
#include "server/redis/commands/geo/geo_words.h"

// The members within an area: GEOSEARCH, and the older GEORADIUS and GEORADIUSBYMEMBER.

namespace orrery {
namespace {

struct GeoSearch {
  enum class Order : uint8_t { kAny, kNearest, kFarthest };

  GeoArea area = {};
  double unit = 1;  ///< In meters.
  bool has_point = false;
  bool has_member = false;
  bool has_extent = false;
  Order order = Order::kAny;
  size_t count = SIZE_MAX;
  bool takes_any = false;
  bool with_distance = false;
  bool with_score = false;
  bool with_point = false;
  size_t target = 0;  ///< The word that names the key to store in; 0: none.
  bool stores_distance = false;
};

struct GeoMatch {
  double rank = 0;  ///< The distance, negated if the farthest come first.
  double distance = 0;
  RedisSortedSet::Entry entry = {};

  bool operator<(const GeoMatch& other) const {
    return std::tie(rank, entry.score, entry.member) < std::tie(other.rank, other.entry.score, other.entry.member);
  }
};

class GeoSearchParser {
 public:
  /// `source`: nothing if its key does not exist.
  GeoSearchParser(const RedisCall& call, const std::optional<RedisSortedSet>& source)
      : call_(call), source_(source), is_search_(call.command.name.starts_with("geosearch")) {}

  Result<GeoSearch> Parse() {
    const std::string_view name = call_.command.name;
    if (name == "geosearchstore") search_.target = next_++ - 1;
    const bool is_by_member = name.starts_with("georadiusbymember");
    if (is_by_member && !source_) {  // Redis does not look at the radius then.
      search_.has_member = search_.has_extent = true;
      next_ += 3;
    } else if (!is_search_) {
      ORRERY_RETURN_IF_ERROR(is_by_member ? TakeMember() : TakePoint());
      ORRERY_RETURN_IF_ERROR(TakeExtent(false));
    }
    while (next_ < call_.size()) ORRERY_RETURN_IF_ERROR(TakeOption());
    if (search_.target != 0 && (search_.with_distance || search_.with_score || search_.with_point)) {
      return RedisError(Bytes("ERR ") + (is_search_ ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS") +
                        " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    }
    if (!search_.has_point && !search_.has_member) return NeedsOneOf("FROMMEMBER or FROMLONLAT");
    if (!search_.has_extent) return NeedsOneOf("BYRADIUS and BYBOX");
    if (search_.takes_any && search_.count == SIZE_MAX)
      return RedisError("ERR the ANY argument requires COUNT argument");
    if (search_.count != SIZE_MAX && !search_.takes_any && search_.order == GeoSearch::Order::kAny) {
      search_.order = GeoSearch::Order::kNearest;
    }
    return search_;
  }

 private:
  Status NeedsOneOf(const Bytes& options) const {
    return RedisError("ERR exactly one of " + options + " can be specified for " + EchoedWord(call_[0]));
  }

  /// Passes the option if it is next, and so many words follow it.
  bool Takes(std::string_view option, size_t arguments = 0) {
    const bool fits = next_ + arguments < call_.size() && IsWord(call_[next_], option);
    if (fits) ++next_;
    return fits;
  }

  Status TakeOption() {
    const std::pair<std::string_view, bool*> flags[] = {{"WITHDIST", &search_.with_distance},
                                                        {"WITHHASH", &search_.with_score},
                                                        {"WITHCOORD", &search_.with_point},
                                                        {"ANY", &search_.takes_any}};
    for (const auto& [option, flag] : flags) {
      if (!Takes(option)) continue;
      *flag = true;
      return Status::Ok();
    }
    if (Takes("ASC") || Takes("DESC")) {
      search_.order = IsWord(call_[next_ - 1], "ASC") ? GeoSearch::Order::kNearest : GeoSearch::Order::kFarthest;
      return Status::Ok();
    }
    if (Takes("COUNT", 1)) return TakeCount();
    return is_search_ ? TakeOptionOfSearch() : TakeTarget();
  }

  Status TakeOptionOfSearch() {
    if (search_.target != 0 && Takes("STOREDIST")) {
      search_.stores_distance = true;
      return Status::Ok();
    }
    if (!search_.has_point && Takes("FROMMEMBER", 1)) return TakeMember();
    if (!search_.has_member && Takes("FROMLONLAT", 2)) return TakePoint();
    if (!search_.area.is_box && Takes("BYRADIUS", 2)) return TakeExtent(false);
    if ((search_.area.is_box || !search_.has_extent) && Takes("BYBOX", 3)) return TakeExtent(true);
    return RedisSyntaxError();
  }

  Status TakeTarget() {
    if ((call_.command.flags & kRedisWrites) == 0 || (!Takes("STORE", 1) && !Takes("STOREDIST", 1))) {
      return RedisSyntaxError();
    }
    search_.stores_distance = IsWord(call_[next_ - 1], "STOREDIST");
    search_.target = next_++;
    return Status::Ok();
  }

  Status TakeCount() {
    ORRERY_ASSIGN_OR_RETURN(const int64_t count, RequireInteger(call_[next_++]));
    if (count <= 0) return RedisError("ERR COUNT must be > 0");
    search_.count = static_cast<size_t>(count);
    return Status::Ok();
  }

  Status TakePoint() {
    ORRERY_ASSIGN_OR_RETURN(search_.area.center, ParseGeoPoint(call_, next_));
    next_ += 2;
    search_.has_point = true;
    return Status::Ok();
  }

  Status TakeMember() {
    const Bytes& member = call_[next_++];
    search_.has_member = true;
    if (!source_) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(const std::optional<double> score, source_->ScoreOf(member));
    if (!score) return RedisError("ERR could not decode requested zset member");
    search_.area.center = GeoPoint::OfScore(*score);
    return Status::Ok();
  }

  Status TakeExtent(bool is_box) {
    const std::optional<double> width = ParseDouble(call_[next_++]);
    const std::optional<double> height = is_box ? ParseDouble(call_[next_++]) : width;
    if (!width || !height)
      return RedisError(Bytes("ERR need numeric ") + (!is_box ? "radius" : width ? "height" : "width"));
    if (*width < 0 || *height < 0) {
      return RedisError(is_box ? "ERR height or width cannot be negative" : "ERR radius cannot be negative");
    }
    ORRERY_ASSIGN_OR_RETURN(search_.unit, ParseGeoUnit(call_[next_++]));
    search_.area.is_box = is_box;
    search_.area.half_width = *width * search_.unit / (is_box ? 2 : 1);
    search_.area.half_height = *height * search_.unit / (is_box ? 2 : 1);
    search_.has_extent = true;
    return Status::Ok();
  }

  const RedisCall& call_;
  const std::optional<RedisSortedSet>& source_;
  const bool is_search_;
  size_t next_ = 2;
  GeoSearch search_;
};

/// Without an order they come by score. With a count, it holds about twice that many.
Status CollectMatches(RedisCall& call, const RedisSortedSet& source, const GeoSearch& search,
                      std::vector<GeoMatch>& matches) {
  size_t bytes = 0;
  const auto bytes_of = [](const GeoMatch& match) { return match.entry.member.size() + kRedisRowOverheadBytes; };
  const auto sort_and_trim = [&] {
    if (search.order != GeoSearch::Order::kAny) SortInSlices(matches);
    for (; matches.size() > search.count; matches.pop_back()) bytes -= bytes_of(matches.back());
  };
  const auto has_enough = [&] { return search.takes_any && matches.size() == search.count; };
  const auto keep_if_inside = [&](RedisSortedSet::Entry entry) -> Result<bool> {
    const std::optional<double> distance = search.area.DistanceIfInside(GeoPoint::OfScore(entry.score));
    YieldAfterWork();
    if (!distance) return true;
    const double rank = search.order == GeoSearch::Order::kFarthest ? -*distance : *distance;
    PushInSlices(matches, {.rank = rank, .distance = *distance / search.unit, .entry = std::move(entry)});
    bytes += bytes_of(matches.back());
    ORRERY_RETURN_IF_ERROR(call.transaction.Hold(bytes));
    if (matches.size() / 2 > search.count) sort_and_trim();
    return !has_enough();
  };
  for (const auto& [begin, end] : search.area.Cover()) {
    if (has_enough()) break;
    const auto query = source.Scores(static_cast<double>(begin), false, static_cast<double>(end), true);
    ORRERY_RETURN_IF_ERROR(source.Visit(query, keep_if_inside));
  }
  sort_and_trim();
  return Status::Ok();
}

void WriteMatch(RespWriter& reply, const GeoSearch& search, const GeoMatch& match) {
  const size_t extras = size_t{search.with_distance} + size_t{search.with_score} + size_t{search.with_point};
  if (extras > 0) reply.Array(1 + extras);
  reply.Bulk(match.entry.member);
  if (search.with_distance) WriteGeoDistance(reply, match.distance);
  if (search.with_score) reply.Integer(static_cast<int64_t>(match.entry.score));
  if (search.with_point) WriteGeoPoint(reply, GeoPoint::OfScore(match.entry.score));
}

Status SearchArea(RedisCall& call) {
  const size_t key = call.command.name == "geosearchstore" ? 2 : 1;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet> source, RedisSortedSet::Find(call, key));
  ORRERY_ASSIGN_OR_RETURN(const GeoSearch search, GeoSearchParser(call, source).Parse());
  std::vector<GeoMatch> matches;
  std::vector<RedisSortedSet::Entry> entries;
  const TrashOnExit free_found(call.trash(), matches, entries);
  if (source) ORRERY_RETURN_IF_ERROR(CollectMatches(call, *source, search, matches));
  if (search.target == 0) {
    call.reply.Array(matches.size());
    for (const GeoMatch& match : matches) WriteMatch(call.reply, search, match);
    return Status::Ok();
  }
  for (GeoMatch& match : matches) {
    if (search.stores_distance) match.entry.score = match.distance;
    PushInSlices(entries, std::move(match.entry));
  }
  return StoreEntries(call, call.Place(search.target), entries);
}

constexpr RedisCommand kGeoSearchCommands[] = {
    {"georadius", -6, kRedisWrites | kRedisPushes | kRedisKeyOptions, SearchArea, 1, 1, 1},
    {"georadius_ro", -6, kRedisReads, SearchArea, 1, 1, 1},
    {"georadiusbymember", -5, kRedisWrites | kRedisPushes | kRedisKeyOptions, SearchArea, 1, 1, 1},
    {"georadiusbymember_ro", -5, kRedisReads, SearchArea, 1, 1, 1},
    {"geosearch", -7, kRedisReads, SearchArea, 1, 1, 1},
    {"geosearchstore", -8, kRedisWrites | kRedisPushes, SearchArea, 1, 2, 1},
};

}  // namespace

std::span<const RedisCommand> RedisGeoSearchCommands() {
  return kGeoSearchCommands;
}

}  // namespace orrery
