#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/sorted_set.h"
#include "server/redis/commands/geo/geo_words.h"
#include "server/redis/commands/shared.h"

// The places of single members of a sorted set. See geo_search.cc for areas.

namespace orrery {
namespace {

/// Becomes a ZADD.
Status AddPlaces(RedisCall& call) {
  RespCommand words = {"zadd", call[1]};
  const TrashOnExit free_words(call.trash(), words);
  RedisCondition condition;
  size_t at = 2;
  for (; at < call.size() && (IsWord(call[at], "NX") || IsWord(call[at], "XX") || IsWord(call[at], "CH")); ++at) {
    condition.Add(call[at]);
    PushInSlices(words, call[at]);
  }
  if ((call.size() - at) % 3 != 0 || (condition.only_new && condition.only_old)) return RedisSyntaxError();
  ORRERY_RETURN_IF_ERROR(call.transaction.Hold(BytesOf(call.words)));
  for (; at < call.size(); at += 3) {
    ORRERY_ASSIGN_OR_RETURN(const GeoPoint point, ParseGeoPoint(call, at));
    PushInSlices(words, std::to_string(point.Score()));
    CountWork(WorkOfBytes(call[at + 2].size()));
    PushInSlices(words, call[at + 2]);
  }
  RedisCall add{.command = *call.shared.commands.Find("zadd"),
                .words = words,
                .client = call.client,
                .choices = call.choices,
                .shared = call.shared,
                .transaction = call.transaction,
                .reply = call.reply};
  return add.command.run(add);
}

/// Of the member that is word `index`.
Result<std::optional<GeoPoint>> PlaceOfMember(std::optional<RedisSortedSet>& set, size_t index) {
  if (!set) return std::optional<GeoPoint>();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<double> score, set->ScoreOfWord(index, 1));
  return score ? std::optional(GeoPoint::OfScore(*score)) : std::nullopt;
}

/// GEOPOS and GEOHASH.
Status TellPlaces(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisSortedSet> set, RedisSortedSet::Find(call, 1));
  call.reply.Array(call.size() - 2);
  for (size_t i = 2; i < call.size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<GeoPoint> point, PlaceOfMember(set, i));
    if (call.command.name == "geopos") {
      point ? WriteGeoPoint(call.reply, *point) : call.reply.NullArray();
    } else {
      point ? call.reply.Bulk(point->Geohash()) : call.reply.Null();
    }
    YieldAfterWork();
  }
  return Status::Ok();
}

Status ReplyDistance(RedisCall& call) {
  if (call.size() > 5) return RedisSyntaxError();
  ORRERY_ASSIGN_OR_RETURN(const double unit, call.size() == 5 ? ParseGeoUnit(call[4]) : 1.0);
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisSortedSet> set, RedisSortedSet::Find(call, 1));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<GeoPoint> from, PlaceOfMember(set, 2));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<GeoPoint> to, PlaceOfMember(set, 3));
  const bool has_both = from && to;
  has_both ? WriteGeoDistance(call.reply, from->DistanceTo(*to) / unit) : call.reply.Null();
  return Status::Ok();
}

constexpr RedisCommand kGeoCommands[] = {
    {"geoadd", -5, kRedisWrites | kRedisPushes | kRedisRecords, AddPlaces, 1, 1, 1},
    {"geodist", -4, kRedisReads | kRedisRecords | kRedisMembers, ReplyDistance, 1, 1, 1},
    {"geohash", -2, kRedisReads | kRedisRecords | kRedisMembers, TellPlaces, 1, 1, 1},
    {"geopos", -2, kRedisReads | kRedisRecords | kRedisMembers, TellPlaces, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisGeoCommands() {
  return kGeoCommands;
}

}  // namespace orrery
