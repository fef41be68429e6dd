#include "api/kv_api.h"

namespace orrery {

std::string KvMethodName(uint16_t method) {
  switch (static_cast<KvMethod>(method)) {
    case KvMethod::kRegions: return "Regions";
    case KvMethod::kIdentify: return "Identify";
    case KvMethod::kInitialise: return "Initialise";
    case KvMethod::kMembers: return "Members";
    case KvMethod::kChangeMembers: return "ChangeMembers";
    case KvMethod::kTransferLeader: return "TransferLeader";
    case KvMethod::kChecksum: return "Checksum";
    case KvMethod::kStatus: return "Status";
    case KvMethod::kCompactLog: return "CompactLog";
    case KvMethod::kSplit: return "Split";
  }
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
