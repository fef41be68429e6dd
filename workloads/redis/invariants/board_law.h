#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace orrery {

/// Leader boards, on which scores only rise: whoever looks sees every player once, with the best score that was
/// acknowledged or seen before, or a better one that somebody has asked for and was not refused, and the best player
/// first.
class BoardLaw {
 public:
  /// Players with their scores.
  using Scores = std::map<uint32_t, uint64_t>;

  /// A client asks to raise a score.
  void Tried(uint64_t board, uint32_t player, uint64_t score) { boards_[board].tried[player].insert(score); }
  void Acknowledged(uint64_t board, uint32_t player, uint64_t score);
  /// One request that was Tried certainly had no effect.
  void Refused(uint64_t board, uint32_t player, uint64_t score);
  /// What certainly stands there by now.
  const Scores& Reached(uint64_t board) { return boards_[board].reached; }
  /// Somebody has seen a board, in its order. `before`: Reached() when it asked. `count`: how many there are, it says.
  void Seen(uint64_t board, const Scores& before, const std::vector<std::pair<uint32_t, uint64_t>>& players,
            uint64_t count);

  /// Words about the first look that broke it; empty: the law holds.
  const std::string& Judge() const { return broken_; }

 private:
  struct Board {
    std::map<uint32_t, std::multiset<uint64_t>> tried;
    std::set<std::pair<uint32_t, uint64_t>> seen;
    Scores reached;
  };
  static std::string Compare(const Board& board, const Scores& before,
                             const std::vector<std::pair<uint32_t, uint64_t>>& players, uint64_t count);

  std::map<uint64_t, Board> boards_;
  std::string broken_;
};

}  // namespace orrery
