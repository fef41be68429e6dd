#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "runtime/base/ids.h"

namespace orrery {

/// Where nodes listen: NodeId to "host:port". Filled from configuration and from membership; read by the
/// real Network when it connects. After a node has moved, any of these sources may be the outdated one, so the book
/// keeps the addresses that were replaced. Owned by the process; not persistent. Never suspends.
class AddressBook {
 public:
  /// Adds or replaces. Connections that stand are not touched.
  void Set(NodeId node, std::string address) {
    std::string& present = addresses_[node];
    if (present == address) return;
    present.swap(address);
    if (address.empty()) return;
    std::erase(fallbacks_[node], present);
    AddFallback(node, address);
  }
  /// Adds an address to try if the node is not at the one that Find gives.
  void AddFallback(NodeId node, const std::string& address) {
    if (addresses_.try_emplace(node, address).first->second == address) return;
    std::vector<std::string>& fallbacks = fallbacks_[node];
    std::erase(fallbacks, address);
    fallbacks.insert(fallbacks.begin(), address);
    if (fallbacks.size() > kFallbacksMax) fallbacks.pop_back();
  }
  void Remove(NodeId node) {
    addresses_.erase(node);
    fallbacks_.erase(node);
  }
  std::optional<std::string> Find(NodeId node) const {
    const auto found = addresses_.find(node);
    return found == addresses_.end() ? std::nullopt : std::optional(found->second);
  }
  /// What Find gives, then the fallbacks, newest first.
  std::vector<std::string> Candidates(NodeId node) const {
    std::vector<std::string> candidates;
    if (const auto found = fallbacks_.find(node); found != fallbacks_.end()) candidates = found->second;
    if (const auto found = addresses_.find(node); found != addresses_.end()) {
      candidates.insert(candidates.begin(), found->second);
    }
    return candidates;
  }
  /// Ordered by NodeId.
  const std::map<NodeId, std::string>& all() const { return addresses_; }

 private:
  static constexpr size_t kFallbacksMax = 4;

  std::map<NodeId, std::string> addresses_;
  std::map<NodeId, std::vector<std::string>> fallbacks_;
};

}  // namespace orrery
