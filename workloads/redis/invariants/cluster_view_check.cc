#include "workloads/redis/invariants/cluster_view_check.h"

#include <fmt/core.h>

#include <set>
#include <vector>

#include "server/redis/data/slots.h"

namespace orrery {
namespace {

constexpr uint32_t kViewKeys = 24;
constexpr uint32_t kViewPrimariesMax = 32;

struct ViewNode {
  std::string address;
  RedisSlots slots;
};

/// CLUSTERDOWN, from a store that is cut off, is a refusal. MOVED is an answer.
Result<RedisAnswer> AskViewNode(RedisVisit& visit, const RedisWords& words, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(visit.Send({words}, deadline));
  ORRERY_ASSIGN_OR_RETURN(RedisAnswer answer, visit.TakeAnswer(deadline));
  if (answer.kind != RedisAnswer::Kind::kError || answer.text.starts_with("MOVED ")) return answer;
  if (answer.text.starts_with("CLUSTERDOWN ")) return Status(StatusCode::kTimeout, answer.text);
  return answer.Outcome();
}

Result<std::vector<ViewNode>> ListViewNodes(RedisVisit& seed, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer groups, AskViewNode(seed, {"CLUSTER", "SLOTS"}, deadline));
  std::vector<ViewNode> nodes;
  for (const RedisAnswer& group : groups.parts) {
    for (size_t i = 2; i < group.parts.size() && group.parts[i].parts.size() >= 2; ++i) {
      nodes.push_back({.address = fmt::format("{}:{}", group.parts[i].parts[0].text, group.parts[i].parts[1].number),
                       .slots = {.first = static_cast<uint32_t>(group.parts[0].number),
                                 .last = static_cast<uint32_t>(group.parts[1].number)}});
    }
  }
  if (nodes.empty()) return Status(StatusCode::kCorruption, "CLUSTER SLOTS returned " + groups.ToString());
  return nodes;
}

std::multiset<Bytes> ViewKeysIn(const Bytes& prefix, RedisSlots slots) {
  std::multiset<Bytes> keys;
  for (uint32_t number = 0; number < kViewKeys; ++number) {
    if (Bytes key = prefix + std::to_string(number); slots.HasKey(key)) keys.insert(std::move(key));
  }
  return keys;
}

Result<std::multiset<Bytes>> ScanViewKeys(RedisVisit& node, const Bytes& prefix, Deadline deadline) {
  std::multiset<Bytes> keys;
  Bytes cursor = "0";
  do {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer page,
                            AskViewNode(node, {"SCAN", cursor, "MATCH", prefix + "*", "COUNT", "16"}, deadline));
    if (page.parts.size() != 2) return Status(StatusCode::kCorruption, "SCAN returned " + page.ToString());
    for (const RedisAnswer& key : page.parts[1].parts) keys.insert(key.text);
    cursor = page.parts[0].text;
  } while (cursor != "0");
  return keys;
}

Status ViewDiffers(const ViewNode& node, const std::string& what) {
  return {StatusCode::kTimeout, fmt::format("{} is announced for the slots {} to {}, but {}", node.address,
                                            node.slots.first, node.slots.last, what)};
}

}  // namespace

Status ClusterViewCheck::WriteKeys(RedisVisit& seed, Deadline deadline) {
  if (has_keys_) return Status::Ok();
  RedisWords words = {"MSET"};
  for (const Bytes& key : ViewKeysIn(prefix_, {})) words.insert(words.end(), {key, "1"});
  ORRERY_RETURN_IF_ERROR(seed.Ask(words, deadline).status());
  has_keys_ = true;
  return Status::Ok();
}

Status ClusterViewCheck::CheckOneNode(RedisVisit& seed, const Connect& connect, uint64_t choice, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(WriteKeys(seed, deadline));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<ViewNode> nodes, ListViewNodes(seed, deadline));
  ORRERY_ASSIGN_OR_RETURN(RedisVisit node, connect(nodes[choice % nodes.size()].address));
  ORRERY_ASSIGN_OR_RETURN(const std::multiset<Bytes> keys, ScanViewKeys(node, prefix_, deadline));
  for (uint32_t count = 1; count <= kViewPrimariesMax; ++count) {
    for (uint32_t i = 0; i < count; ++i) {
      const RedisSlots share{.first = kRedisSlots * i / count, .last = kRedisSlots * (i + 1) / count - 1};
      if (keys == ViewKeysIn(prefix_, share)) return Status::Ok();
    }
  }
  return {StatusCode::kCorruption,
          fmt::format("SCAN at {} returned {} keys, which are no node's share", node.address(), keys.size())};
}

Status ClusterViewCheck::CheckAllNodes(RedisVisit& seed, const Connect& connect, uint64_t attempt, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(WriteKeys(seed, deadline));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<ViewNode> nodes, ListViewNodes(seed, deadline));
  const Bytes channel = prefix_ + std::to_string(attempt);
  const Bytes key = prefix_ + "0";
  ORRERY_RETURN_IF_ERROR(seed.Ask({"SUBSCRIBE", channel}, deadline).status());
  int64_t subscribers = 0;
  for (const ViewNode& each : nodes) {
    ORRERY_ASSIGN_OR_RETURN(RedisVisit node, connect(each.address));
    ORRERY_ASSIGN_OR_RETURN(const std::multiset<Bytes> keys, ScanViewKeys(node, prefix_, deadline));
    if (keys != ViewKeysIn(prefix_, each.slots)) return ViewDiffers(each, "SCAN returned other keys");
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer value, AskViewNode(node, {"GET", key}, deadline));
    if (value.Is("1") != each.slots.HasKey(key)) return ViewDiffers(each, "GET returned " + value.ToString());
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer count, node.Ask({"PUBSUB", "NUMSUB", channel}, deadline));
    subscribers += count.parts.empty() ? 0 : count.parts.back().number;
  }
  if (subscribers == 1) return Status::Ok();
  return {StatusCode::kTimeout, fmt::format("the nodes together count {} subscribers instead of one", subscribers)};
}

}  // namespace orrery
