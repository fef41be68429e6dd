#include <algorithm>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/command.h"
#include "server/redis/commands/strings/string.h"

// LCS: the longest string whose bytes two others have in common, in their order.

namespace orrery {
namespace {

struct Options {
  bool length = false;
  bool places = false;
  bool lengths = false;  ///< Of each match.
  int64_t length_min = 0;
};

Result<Options> ParseOptions(const RedisCall& call) {
  Options options;
  for (size_t i = 3; i < call.size(); ++i) {
    if (IsWord(call[i], "LEN")) {
      options.length = true;
    } else if (IsWord(call[i], "IDX")) {
      options.places = true;
    } else if (IsWord(call[i], "WITHMATCHLEN")) {
      options.lengths = true;
    } else if (IsWord(call[i], "MINMATCHLEN") && i + 1 < call.size()) {
      ORRERY_ASSIGN_OR_RETURN(options.length_min, RequireInteger(call[++i]));
    } else {
      return RedisSyntaxError();
    }
  }
  if (options.length && options.places) {
    return RedisError("ERR If you want both the length and indexes, please just use IDX.");
  }
  return options;
}

/// A piece that both have.
struct Match {
  size_t a = 0;  ///< Where it begins in each.
  size_t b = 0;
  size_t length = 0;
};

/// The last one first. Requires: the product of their lengths is bearable.
std::vector<Match> MatchesOf(ByteView a, ByteView b) {
  constexpr size_t kCellsPerWorkUnit = 256;
  const size_t row = b.size() + 1;
  // How much the first bytes of both have in common.
  std::vector<uint32_t> common((a.size() + 1) * row);
  YieldAfterWork(WorkOfBytes(common.size() * sizeof(uint32_t)));
  for (size_t i = 1; i <= a.size(); ++i) {
    for (size_t j = 1; j <= b.size(); ++j) {
      if (j % kCellsPerWorkUnit == 1) YieldAfterWork();
      common[i * row + j] = a[i - 1] == b[j - 1] ? common[(i - 1) * row + j - 1] + 1
                                                 : std::max(common[(i - 1) * row + j], common[i * row + j - 1]);
    }
  }
  std::vector<Match> matches;
  for (size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    YieldAfterWork();
    if (a[i - 1] != b[j - 1]) {
      common[(i - 1) * row + j] > common[i * row + j - 1] ? --i : --j;
      continue;
    }
    const bool goes_on = !matches.empty() && matches.back().a == i && matches.back().b == j;
    if (!goes_on) matches.push_back({.a = i, .b = j});
    matches.back() = {.a = --i, .b = --j, .length = matches.back().length + 1};
  }
  return matches;
}

void TellPlaces(const Options& options, std::vector<Match> matches, size_t length, RespWriter& reply) {
  std::erase_if(matches, [&](const Match& match) { return static_cast<int64_t>(match.length) < options.length_min; });
  reply.Map(2);
  reply.Bulk("matches");
  reply.Array(matches.size());
  for (const Match& match : matches) {
    reply.Array(options.lengths ? 3 : 2);
    for (const size_t begin : {match.a, match.b}) {
      reply.Array(2);
      reply.Integer(static_cast<int64_t>(begin));
      reply.Integer(static_cast<int64_t>(begin + match.length - 1));
    }
    if (options.lengths) reply.Integer(static_cast<int64_t>(match.length));
  }
  reply.Field("len", length);
}

Status Run(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const Options options, ParseOptions(call));
  Bytes values[2];
  for (const size_t i : {0, 1}) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.transaction.Find(call.Place(i + 1)));
    if (record && record->type != RedisType::kString) {
      return RedisError("ERR The specified keys must contain string values");
    }
    if (record) ORRERY_RETURN_IF_ERROR(RedisString::Load(call, call.Place(i + 1), *record, values[0].size()));
    if (record) values[i] = std::move(record->value);
  }
  const auto& [a, b] = values;
  if ((a.size() + 1) * (b.size() + 1) > kValueBytesMax / sizeof(uint32_t)) {
    return RedisError("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
  }
  std::vector<Match> matches = MatchesOf(a, b);
  Bytes common;
  for (auto match = matches.rbegin(); match != matches.rend(); ++match) common += a.substr(match->a, match->length);
  if (!options.places) return options.length ? call.ReplyInteger(common.size()) : call.ReplyBulk(common);
  TellPlaces(options, std::move(matches), common.size(), call.reply);
  return Status::Ok();
}

constexpr RedisCommand kCommands[] = {
    {"lcs", -3, kRedisReads, Run, 1, 2, 1},
};

}  // namespace

std::span<const RedisCommand> RedisCommonStringCommands() {
  return kCommands;
}

}  // namespace orrery
