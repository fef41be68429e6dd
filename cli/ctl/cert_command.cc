#include <CLI/CLI.hpp>
#include <memory>

#include "api/access/access_policy.h"
#include "cli/common/certificate_files.h"
#include "cli/common/checks.h"
#include "cli/common/commands.h"
#include "cli/common/exit_code.h"
#include "cli/common/output.h"
#include "runtime/base/escape.h"
#include "runtime/real/tls/certificate_name.h"

namespace orrery::cli {
namespace {

constexpr uint32_t kCaDays = 3650;
constexpr uint32_t kHolderDays = 730;

struct CertArguments {
  std::string directory = "certs";
  std::string output_directory;  ///< Empty: `directory`.
  uint32_t days = 0;
  uint64_t store = 0;
  bool any_store = false;
  std::vector<std::string> hosts;
  std::string user;

  Validity validity() const { return {.end = hours(24) * days}; }
};

Status SaveAndTell(const CredentialFiles& files, const Credentials& credentials) {
  ORRERY_RETURN_IF_ERROR(WriteCredentials(files, credentials));
  Print("wrote {} and {}, valid until {}\n", EscapeLine(files.certificate), EscapeLine(files.key),
        credentials.valid_until);
  return Status::Ok();
}

Status IssueFor(const PeerIdentity& holder, const CertArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const CertificateAuthority ca, OpenCa(arguments.directory));
  ORRERY_ASSIGN_OR_RETURN(const Credentials credentials, ca.Issue(holder, arguments.hosts, arguments.validity()));
  const std::string& output = arguments.output_directory.empty() ? arguments.directory : arguments.output_directory;
  return SaveAndTell(FilesOf(output, holder), credentials);
}

Status CreateCa(const CertArguments& arguments) {
  return SaveAndTell(CaFiles(arguments.directory), CertificateAuthority::Create(arguments.validity()));
}

Status IssueForStore(const CertArguments& arguments) {
  if (arguments.store == 0 && !arguments.any_store) {
    return {StatusCode::kInvalidArgument,
            "give --id for the certificate of one store, or --any for one that serves all"};
  }
  return IssueFor({.store = arguments.any_store ? kAnyStore : StoreId(arguments.store)}, arguments);
}

Status IssueForUser(const CertArguments& arguments) {
  ORRERY_RETURN_IF_ERROR(CheckUserName(arguments.user));
  if (arguments.user == kDefaultRedisUser) {
    return {StatusCode::kInvalidArgument,
            "the user default has no certificate: it is whoever gives the Redis password"};
  }
  return IssueFor({.user = arguments.user}, arguments);
}

struct CertVerb {
  CLI::App& command;
  CertArguments& arguments;  ///< Lives as long as the command.
};

CertVerb AddCertVerb(CLI::App& cert, Action& action, const char* name, const char* help,
                     Status (*run)(const CertArguments&)) {
  const bool is_ca = run == &CreateCa;
  const auto arguments = std::make_shared<CertArguments>();
  arguments->days = is_ca ? kCaDays : kHolderDays;
  CLI::App* verb = cert.add_subcommand(name, help);
  verb->add_option("--dir", arguments->directory, "The directory of ca.pem and ca.key")->capture_default_str();
  verb->add_option("--days", arguments->days,
                   is_ca ? "Validity in days" : "Validity in days, capped by the CA's expiry")
      ->check(CLI::Range(1, 36500))
      ->capture_default_str();
  if (!is_ca)
    verb->add_option("--out", arguments->output_directory, "Where to write instead of --dir, as for a renewal");
  verb->callback([arguments, run, &action] {
    action = [arguments, run] {
      const Status status = run(*arguments);
      if (!status.ok()) Print(stderr, "orrery: {}\n", EscapeLine(status.ToString()));
      return ExitCodeOf(status);
    };
  });
  return {*verb, *arguments};
}

}  // namespace

void AddCertCommand(CLI::App& app, Action& action) {
  CLI::App* cert = app.add_subcommand("cert", "Create a CA, and certificates for stores and users");
  cert->require_subcommand(1);
  cert->footer("Keys get mode 0600. No file is ever overwritten. See docs/operate/security.md.");
  AddCertVerb(*cert, action, "ca", "Create ca.pem and ca.key", &CreateCa);
  const CertVerb store = AddCertVerb(*cert, action, "store", "Create store-ID.pem and store-ID.key", &IssueForStore);
  store.command.add_option("--id", store.arguments.store, "Which store")->check(StoreIdCheck());
  store.command.add_flag("--any", store.arguments.any_store, "Create store-any.pem instead, which serves every store")
      ->excludes("--id");
  store.command.add_option("--host", store.arguments.hosts,
                           "A name, such as db1.example or *.db.example, or an IP address that TiKV, Redis and HTTP "
                           "clients connect to; may be repeated");
  const CertVerb user = AddCertVerb(*cert, action, "user", "Create user-NAME.pem and user-NAME.key", &IssueForUser);
  user.command.add_option("name", user.arguments.user, "User name; the command line uses root by default")->required();
}

}  // namespace orrery::cli
