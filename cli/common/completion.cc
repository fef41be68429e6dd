#include "cli/common/completion.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <string>
#include <vector>

#include "cli/common/command_tree.h"
#include "cli/common/exit_code.h"
#include "cli/common/output.h"

namespace orrery::cli {
namespace {

/// Without candidates, each shell completes file names.
constexpr char kBashScript[] = R"sh(_orrery() {
  local IFS=$'\n'
  COMPREPLY=($(compgen -W "$("$1" completion bash --after -- "${COMP_WORDS[@]:1:COMP_CWORD-1}" "$2")" -- "$2"))
}
complete -o default -F _orrery orrery
)sh";
constexpr char kZshScript[] = R"sh(_orrery() {
  local -a candidates
  candidates=(${(f)"$($words[1] completion zsh --after -- "${(@)words[2,CURRENT]}")"})
  compadd -a candidates || _files
}
compdef _orrery orrery
)sh";
constexpr char kFishScript[] = R"sh(function __orrery_candidates
  set -l words (commandline -opc)
  set -l current (commandline -ct)
  $words[1] completion fish --after -- $words[2..-1] "$current"
end
complete -c orrery -a '(__orrery_candidates)'
)sh";

struct CompletionArguments {
  std::string shell;
  bool after = false;
  std::vector<std::string> words;  ///< The last one is being typed.
};

void PrintCandidates(const CLI::App& app, std::vector<std::string> words) {
  const std::string typed = words.empty() ? "" : words.back();
  if (!words.empty()) words.pop_back();
  const CLI::App* at = &app;
  for (const std::string& word : words) {
    for (const CLI::App* command : CommandsOf(*at)) {
      if (command->get_name() == word) at = command;
    }
  }
  if (!typed.starts_with('-')) {
    for (const CLI::App* command : CommandsOf(*at)) Print("{}\n", command->get_name());
    return;
  }
  for (const CLI::Option* option : OptionsOf(*at)) {
    if (option->get_group().empty()) continue;  // Hidden.
    for (const std::string& name : option->get_lnames()) Print("--{}\n", name);
  }
}

}  // namespace

void AddCompletionCommand(CLI::App& app, Action& action) {
  const auto arguments = std::make_shared<CompletionArguments>();
  CLI::App* command = app.add_subcommand("completion", "Print a script that completes commands and options in a shell");
  command->add_option("shell", arguments->shell)->required()->check(CLI::IsMember({"bash", "zsh", "fish"}));
  CLI::Option* after = command->add_flag("--after", arguments->after)->group("");
  command->add_option("words", arguments->words)->group("")->needs(after);
  command->footer("In ~/.bashrc: source <(orrery completion bash)");
  command->callback([&app, &action, arguments] {
    action = [&app, arguments] {
      if (arguments->after) {
        PrintCandidates(app, arguments->words);
      } else {
        Print("{}", arguments->shell == "bash" ? kBashScript : arguments->shell == "zsh" ? kZshScript : kFishScript);
      }
      return static_cast<int>(kExitOk);
    };
  });
}

}  // namespace orrery::cli
