#pragma once

#include <cstdint>
#include <cstdio>
#include <cstring>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

/// A breadth-first checker for small models. Finds the shortest way to a bad state.
///
/// A model has: State (trivially copyable, no padding that differs), Next(state, emit) and Bad(state). It may have
/// Start(emit), without which it starts from State{}, and Hash(state), equal for states that differ only by names,
/// without which all bytes count. emit(next_state, label) takes the label as a function, called only when a way is
/// printed.
namespace orrery::models {

inline uint64_t HashBytes(const void* data, size_t size) {
  const auto* at = static_cast<const unsigned char*>(data);
  uint64_t hash = 0x9E3779B97F4A7C15u ^ size;
  while (size > 0) {
    uint64_t word = 0;
    const size_t take = size < 8 ? size : 8;
    std::memcpy(&word, at, take);
    hash = (hash ^ word) * 0xD6E8FEB86659FD93u;
    hash ^= hash >> 32;
    hash *= 0xD6E8FEB86659FD93u;
    hash ^= hash >> 29;
    at += take;
    size -= take;
  }
  return hash == 0 ? 1 : hash;
}

template <class Model>
uint64_t HashOf(const Model& model, const typename Model::State& state) {
  if constexpr (requires { &Model::Hash; }) {
    return model.Hash(state);
  } else {
    return HashBytes(&state, sizeof state);
  }
}

template <class Model, class Emit>
void EmitStarts(const Model& model, const Emit& emit) {
  if constexpr (requires { model.Start(emit); }) {
    model.Start(emit);
  } else {
    emit(typename Model::State{}, [] { return std::string(); });
  }
}

/// Hashes of visited states. 64 bits: with 10^8 states the chance of one wrong match is about 1 in 4,000.
class Visited {
 public:
  Visited() : slots_(1u << 16) {}
  bool Insert(uint64_t hash) {
    if (2 * count_ > slots_.size()) Grow();
    if (!Place(slots_, hash)) return false;
    ++count_;
    return true;
  }

 private:
  static bool Place(std::vector<uint64_t>& slots, uint64_t hash) {
    size_t i = hash & (slots.size() - 1);
    while (slots[i] != 0) {
      if (slots[i] == hash) return false;
      i = (i + 1) & (slots.size() - 1);
    }
    slots[i] = hash;
    return true;
  }
  void Grow() {
    std::vector<uint64_t> more(slots_.size() * 2);
    for (const uint64_t hash : slots_) {
      if (hash != 0) Place(more, hash);
    }
    slots_.swap(more);
  }
  std::vector<uint64_t> slots_;
  size_t count_ = 0;
};

/// What a search found.
struct Verdict {
  const char* why = nullptr;  ///< What is bad in the state that was found; null: none was.
  bool complete = false;      ///< All states were searched.
  size_t states = 0;
  std::vector<uint16_t> choices;  ///< The way to the bad state.
};

template <class Model>
Verdict Search(const Model& model, size_t states_max) {
  using State = typename Model::State;
  static_assert(std::is_trivially_copyable_v<State>);
  struct Origin {
    uint32_t parent;
    uint16_t choice;
  };
  Visited visited;
  std::vector<Origin> origins;
  std::vector<State> level;
  std::vector<State> next_level;
  Verdict verdict;
  const auto add = [&](const State& state, uint32_t parent, uint16_t choice) {
    if (verdict.why != nullptr || !visited.Insert(HashOf(model, state))) return;
    origins.push_back({parent, choice});
    next_level.push_back(state);
    verdict.why = model.Bad(state);
  };
  uint16_t choice = 0;
  EmitStarts(model, [&](const State& state, auto&&) { add(state, UINT32_MAX, choice++); });
  while (verdict.why == nullptr && !next_level.empty() && origins.size() < states_max) {
    const size_t level_first = origins.size() - next_level.size();
    level.swap(next_level);
    next_level.clear();
    for (size_t i = 0; i < level.size() && verdict.why == nullptr && origins.size() < states_max; ++i) {
      choice = 0;
      model.Next(level[i],
                 [&](const State& state, auto&&) { add(state, static_cast<uint32_t>(level_first + i), choice++); });
    }
  }
  verdict.states = origins.size();
  verdict.complete = verdict.why == nullptr && next_level.empty();
  if (verdict.why == nullptr) return verdict;
  for (auto at = static_cast<uint32_t>(origins.size() - 1); at != UINT32_MAX; at = origins[at].parent)
    verdict.choices.insert(verdict.choices.begin(), origins[at].choice);
  return verdict;
}

/// Walks the way once more and prints what each step is.
template <class Model>
void PrintWay(const Model& model, const std::vector<uint16_t>& choices) {
  using State = typename Model::State;
  State state{};
  int number = 0;
  for (size_t i = 0; i < choices.size(); ++i) {
    uint16_t at = 0;
    State taken{};
    std::string label;
    const auto pick = [&](const State& next, auto&& text) {
      if (at++ == choices[i]) taken = next, label = text();
    };
    if (i == 0) {
      EmitStarts(model, pick);
    } else {
      model.Next(state, pick);
    }
    state = taken;
    if (!label.empty()) std::printf("    %2d. %s\n", ++number, label.c_str());
  }
}

/// The runs of one program, each with what it must show. Without an argument a program makes what takes a moment, as
/// tests do; with "all" every run, to its end; with the number of a run ("A7") that one, and how its law is broken.
class Runs {
 public:
  Runs(int argc, char** argv) : wanted_(argc > 1 ? argv[1] : "") {}

  /// Under these rules the law holds. In short as far as kShort states reach.
  template <class Model>
  void Holds(std::string_view name, const Model& model) {
    if (!IsWanted(name)) return;
    const Verdict verdict = Search(model, wanted_.empty() ? kShort : kAll);
    Note(name, verdict, verdict.why == nullptr && (verdict.complete || wanted_.empty()));
    if (!wanted_.empty() && verdict.why != nullptr) PrintWay(model, verdict.choices);
  }
  /// What is left out of the rules is needed: somebody finds a way to break the law.
  template <class Model>
  void Breaks(std::string_view name, const Model& model) {
    if (!IsWanted(name)) return;
    const Verdict verdict = Search(model, kAll);
    Note(name, verdict, verdict.why != nullptr);
    if (!wanted_.empty() && wanted_ != "all") PrintWay(model, verdict.choices);
  }
  /// The same for what takes longer to find: not in short.
  template <class Model>
  void BreaksLate(std::string_view name, const Model& model) {
    if (!wanted_.empty()) Breaks(name, model);
  }

  /// 0 if there were runs, and every one showed what it must.
  int ExitCode() const {
    if (made_ == 0) std::printf("there is no run %s\n", std::string(wanted_).c_str());
    return made_ > 0 && wrong_ == 0 ? 0 : 1;
  }

 private:
  static constexpr size_t kShort = 40'000;
  static constexpr size_t kAll = 150'000'000;

  bool IsWanted(std::string_view name) const {
    return wanted_.empty() || wanted_ == "all" || name.substr(0, name.find(' ')) == wanted_;
  }
  void Note(std::string_view name, const Verdict& verdict, bool right) {
    ++made_;
    if (!right) ++wrong_;
    std::printf("%-62s %10zu states: %s%s\n", std::string(name).c_str(), verdict.states,
                verdict.why != nullptr ? verdict.why
                : verdict.complete     ? "holds"
                                       : "holds as far as searched",
                right ? "" : "   <- WRONG");
    std::fflush(stdout);
  }

  std::string_view wanted_;
  size_t made_ = 0;
  size_t wrong_ = 0;
};

}  // namespace orrery::models
