#include "server/redis/commands/arguments.h"
#include "server/redis/commands/streams/group.h"
#include "server/redis/commands/streams/group_commands.h"
#include "server/redis/commands/subcommands.h"

// XGROUP: creates, moves and removes groups and consumers. Word 2 is the key, and word 3 the group.

namespace orrery {
namespace {

struct GroupOptions {
  bool makes_stream = false;
  std::optional<uint64_t> entries_read;
};

Result<GroupOptions> ParseGroupOptions(const RedisCall& call) {
  GroupOptions options;
  for (size_t at = 5; at < call.size(); ++at) {
    if (IsWord(call[at], "MKSTREAM") && IsWord(call[1], "CREATE")) {
      options.makes_stream = true;
    } else if (IsWord(call[at], "ENTRIESREAD") && at + 1 < call.size()) {
      ORRERY_ASSIGN_OR_RETURN(const int64_t read, RequireInteger(call[++at]));
      if (read < -1) return RedisError("ERR value for ENTRIESREAD must be positive or -1");
      options.entries_read = read < 0 ? std::nullopt : std::optional<uint64_t>(read);
    } else {
      return RedisBadSubcommand(call);
    }
  }
  return options;
}

Result<RedisStream> StreamOfXgroup(RedisCall& call, bool makes_stream = false) {
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, RedisStream::FindOrMake(call, 2));
  if (makes_stream || !stream.is_new()) return stream;
  return RedisError(
      "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM "
      "option to create an empty stream automatically.");
}

Result<RedisGroup> GroupOfXgroup(const RedisCall& call, RedisStream& stream) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisGroup> group, RedisGroup::Find(stream, call[3]));
  if (!group) return RedisNoGroupInStream(call[2], call[3]);
  return *std::move(group);
}

Status CreateGroup(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const GroupOptions options, ParseGroupOptions(call));
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, StreamOfXgroup(call, options.makes_stream));
  if (call.size() > 8) return RedisBadSubcommand(call);
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamId id, call[4] == "$" ? Result(stream.last()) : ParseStreamId(call[4]));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisGroup> existing, RedisGroup::Find(stream, call[3]));
  if (existing) return RedisError("BUSYGROUP Consumer Group name already exists");
  RedisGroup group(stream, call[3]);
  group.position() = {.last_delivered = id, .entries_read = options.entries_read};
  call.reply.Ok();
  return group.Save();
}

Status SetGroupPosition(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const GroupOptions options, ParseGroupOptions(call));
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, StreamOfXgroup(call));
  ORRERY_ASSIGN_OR_RETURN(RedisGroup group, GroupOfXgroup(call, stream));
  if (call.size() > 7) return RedisBadSubcommand(call);
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamId id, call[4] == "$" ? Result(stream.last()) : ParseStreamBound(call[4]));
  group.position() = {.last_delivered = id, .entries_read = options.entries_read};
  call.reply.Ok();
  return group.Save();
}

Status DestroyGroup(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, StreamOfXgroup(call));
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisGroup> group, RedisGroup::Find(stream, call[3]));
  call.reply.Integer(group ? 1 : 0);
  return group ? group->Destroy() : Status::Ok();
}

Status CreateConsumer(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, StreamOfXgroup(call));
  ORRERY_ASSIGN_OR_RETURN(RedisGroup group, GroupOfXgroup(call, stream));
  ORRERY_ASSIGN_OR_RETURN(const RedisConsumer* existing, group.FindConsumer(call[4]));
  call.reply.Integer(existing == nullptr ? 1 : 0);
  if (existing != nullptr) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(group.UseConsumer(call[4]).status());
  return group.Save();
}

Status DeleteConsumer(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, StreamOfXgroup(call));
  ORRERY_ASSIGN_OR_RETURN(RedisGroup group, GroupOfXgroup(call, stream));
  const uint64_t consumers = group.consumer_count();
  ORRERY_ASSIGN_OR_RETURN(const uint64_t dropped, group.EraseConsumer(call[4]));
  call.reply.Integer(static_cast<int64_t>(dropped));
  return group.consumer_count() == consumers ? Status::Ok() : group.Save();
}

constexpr RedisSubcommand kXgroupSubcommands[] = {
    {"CREATE", -5, CreateGroup, "key group id|$ [MKSTREAM] [ENTRIESREAD count]",
     "Creates a group that receives the entries after the ID."},
    {"CREATECONSUMER", 5, CreateConsumer, "key group consumer", "Adds a consumer to a group."},
    {"DELCONSUMER", 5, DeleteConsumer, "key group consumer", "Removes a consumer and its pending entries."},
    {"DESTROY", 4, DestroyGroup, "key group", "Removes a group with its consumers."},
    {"SETID", -5, SetGroupPosition, "key group id|$ [ENTRIESREAD count]", "Sets the last delivered ID of a group."},
};

}  // namespace

Status RunXgroup(RedisCall& call) {
  return RunRedisSubcommand(call, kXgroupSubcommands);
}

}  // namespace orrery
