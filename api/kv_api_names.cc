#include "api/kv_api.h"

namespace orrery {

std::string KvMethodName(uint16_t method) {
  const MethodInfo* info = FindMethod(method);
  const bool is_kv_method = method < static_cast<uint16_t>(PdMethod::kRegister);
  if (info != nullptr && is_kv_method) return info->name;
  return "method " + std::to_string(method);
}

std::string_view MemberRoleName(MemberRole role) {
  switch (role) {
    case MemberRole::kNone: return "none";
    case MemberRole::kVoter: return "voter";
    case MemberRole::kLearner: return "learner";
    case MemberRole::kIncoming: return "incoming";
    case MemberRole::kOutgoing: return "outgoing";
  }
  return "unrecognised";
}

std::string_view PeerRoleName(PeerRole role) {
  switch (role) {
    case PeerRole::kNone: return "none";
    case PeerRole::kFollower: return "follower";
    case PeerRole::kPreCandidate: return "pre-candidate";
    case PeerRole::kCandidate: return "candidate";
    case PeerRole::kLeader: return "leader";
    case PeerRole::kLearner: return "learner";
  }
  return "unrecognised";
}

}  // namespace orrery
