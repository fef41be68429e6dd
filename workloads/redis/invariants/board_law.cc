#include "workloads/redis/invariants/board_law.h"

#include <algorithm>

namespace orrery {

void BoardLaw::Acknowledged(uint64_t board, uint32_t player, uint64_t score) {
  uint64_t& best = boards_[board].reached[player];
  best = std::max(best, score);
}

void BoardLaw::Refused(uint64_t board, uint32_t player, uint64_t score) {
  std::multiset<uint64_t>& tried = boards_[board].tried[player];
  tried.extract(score);
  if (!broken_.empty() || tried.contains(score) || !boards_[board].seen.contains({player, score})) return;
  broken_ = "board " + std::to_string(board) + " listed the score " + std::to_string(score) + ", which was refused";
}

std::string BoardLaw::Compare(const Board& board, const Scores& before,
                              const std::vector<std::pair<uint32_t, uint64_t>>& players, uint64_t count) {
  if (count != players.size()) {
    return "has " + std::to_string(count) + " players, but lists " + std::to_string(players.size());
  }
  Scores seen;
  for (size_t i = 0; i < players.size(); ++i) {
    const auto& [player, score] = players[i];
    const std::string who = "player " + std::to_string(player);
    if (!seen.emplace(player, score).second) return "lists " + who + " twice";
    if (i > 0 && score > players[i - 1].second) return "ranks " + who + " below a player with a lower score";
    const auto tried = board.tried.find(player);
    if (tried == board.tried.end() || !tried->second.contains(score)) {
      return "lists " + who + " with score " + std::to_string(score) + ", which no client submitted";
    }
  }
  for (const auto& [player, score] : before) {
    const auto found = seen.find(player);
    if (found != seen.end() && found->second >= score) continue;
    return "does not list player " + std::to_string(player) + " with score " + std::to_string(score) +
           " or higher, although that score was acknowledged or seen";
  }
  return "";
}

void BoardLaw::Seen(uint64_t board, const Scores& before, const std::vector<std::pair<uint32_t, uint64_t>>& players,
                    uint64_t count) {
  const std::string words = Compare(boards_[board], before, players, count);
  if (broken_.empty() && !words.empty()) broken_ = "board " + std::to_string(board) + " " + words;
  for (const auto& [player, score] : players) {
    boards_[board].seen.emplace(player, score);
    Acknowledged(board, player, score);
  }
}

}  // namespace orrery
