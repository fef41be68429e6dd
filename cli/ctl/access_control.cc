#include "cli/ctl/access_control.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "api/access/access_policy.h"
#include "api/keys/keys.h"
#include "cli/common/checks.h"
#include "cli/common/input_file.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "client/access_client.h"
#include "runtime/clock.h"
#include "runtime/real/os_random.h"
#include "runtime/real/password_key.h"
#include "runtime/runtime.h"

namespace orrery::cli {
namespace {

using accesspb::Change;

/// About a fifth of a second of one core.
constexpr uint32_t kPasswordIterations = 600'000;
/// How long a change waits for stores that do not answer.
constexpr Duration kSpreadTimeout = seconds(3);

struct AccessArguments {
  std::string name;
  std::vector<std::string> roles;
  std::optional<std::string> password_file;
  bool remove_password = false;
  std::string permissions;  ///< Separated by commas.
  std::string keyspace = kDefaultKeyspaceName;
  std::string mode = "all";
  std::string prefix;
  std::optional<std::string> prefix_base64;
  std::optional<uint32_t> database;
};

AccessClient AccessClientOf(const PdSession& session) {
  return {session.session.runtime, session.session.rpc, session.pd};
}

template <class Items, class Text>
std::string CommaList(const Items& items, Text text) {
  std::string list;
  for (const auto& item : items) list += (list.empty() ? "" : ", ") + text(item);
  return list;
}

std::string StoresText(const std::vector<StoreId>& stores) {
  return (stores.size() == 1 ? "store " : "stores ") + CommaList(stores, [](StoreId id) { return ToString(id); });
}

/// The password stays in this process: only its hash is sent.
Result<accesspb::PasswordHash> HashPasswordFile(const std::string& path) {
  ORRERY_ASSIGN_OR_RETURN(std::string password, ReadFirstLine(path == "-" ? "/dev/stdin" : path));
  if (password.ends_with('\0')) {
    return Status(StatusCode::kInvalidArgument,
                  "--password-file: the first line of " + path + " ends with a zero byte");
  }
  if (password.empty() || password.size() > kPasswordBytesMax) {
    return Status(
        StatusCode::kInvalidArgument,
        fmt::format("--password-file: the first line of {} must have 1 to {} bytes", path, kPasswordBytesMax));
  }
  accesspb::PasswordHash hash;
  Encoder(*hash.mutable_salt()).Fixed64(OsRandomU64()).Fixed64(OsRandomU64());
  hash.set_iterations(kPasswordIterations);
  hash.set_key(DerivePasswordKey(password, hash.salt(), hash.iterations()));
  return hash;
}

Result<accesspb::Permission> PermissionNamed(std::string_view name) {
  for (const accesspb::Permission permission : {accesspb::READ, accesspb::WRITE, accesspb::ADMIN}) {
    if (PermissionName(permission) == name) return permission;
  }
  return Status(StatusCode::kInvalidArgument,
                "\"" + Printable(name) + "\" is not a permission; there are read, write and admin");
}

Status AddGrantsTo(Change& change, const AccessArguments& arguments) {
  accesspb::Grant grant;
  grant.set_keyspace(arguments.keyspace);
  for (const accesspb::Mode mode : {accesspb::RAW, accesspb::TXN, accesspb::REDIS, accesspb::CHANNEL}) {
    if (ModeName(mode) == arguments.mode) grant.set_mode(mode);
  }
  grant.set_prefix(arguments.prefix);
  if (arguments.prefix_base64) {
    Result<Bytes> prefix = DecodeBase64(*arguments.prefix_base64);
    if (!prefix.ok()) return prefix.status().Wrap("--prefix-base64");
    grant.set_prefix(std::move(prefix).value());
  }
  if (arguments.database) grant.set_database(*arguments.database);
  const std::string_view list = arguments.permissions;
  for (size_t begin = 0; begin <= list.size();) {
    const size_t end = std::min(list.find(',', begin), list.size());
    ORRERY_ASSIGN_OR_RETURN(const accesspb::Permission permission, PermissionNamed(list.substr(begin, end - begin)));
    grant.set_permission(permission);
    ORRERY_RETURN_IF_ERROR(CheckGrant(grant));
    *change.add_grants() = grant;
    begin = end + 1;
  }
  return Status::Ok();
}

Result<Change> ChangeOf(Change::Kind kind, const AccessArguments& arguments) {
  Change change;
  change.set_kind(kind);
  change.set_name(arguments.name);
  for (const std::string& role : arguments.roles) change.add_roles(role);
  if (kind == Change::SET_PASSWORD && !arguments.password_file && !arguments.remove_password) {
    return Status(StatusCode::kInvalidArgument, "give --password-file FILE, or --remove");
  }
  if (arguments.password_file) {
    ORRERY_ASSIGN_OR_RETURN(*change.mutable_password(), HashPasswordFile(*arguments.password_file));
  }
  if (kind == Change::ADD_GRANTS || kind == Change::REMOVE_GRANTS)
    ORRERY_RETURN_IF_ERROR(AddGrantsTo(change, arguments));
  return change;
}

void PrintSpread(const PdSession& session, const std::string& what, uint64_t revision,
                 const AccessClient::Spread& spread) {
  if (session.json()) {
    const auto numbers = [](const std::vector<StoreId>& stores) {
      nlohmann::json list = nlohmann::json::array();
      for (const StoreId store : stores) list.push_back(store.value());
      return list;
    };
    return Print("{}\n", DumpJson({{"revision", revision},
                                   {"unreached", numbers(spread.unreached)},
                                   {"not_enforcing", numbers(spread.not_enforcing)}}));
  }
  Print("{}revision {}{}\n", what, revision, spread.unreached.empty() ? ", on all stores" : "");
  if (spread.not_enforcing.empty()) return;
  Print(stderr, "orrery: warning: auth.required is not set on {}: nothing is enforced there\n",
        StoresText(spread.not_enforcing));
}

std::string UnreachedText(const AccessClient::Spread& spread) {
  return "not reached: " + StoresText(spread.unreached) +
         "; earlier rights apply there until the placement driver is reached";
}

Status ChangeAccess(const PdSession& session, Change::Kind kind, const AccessArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const Change change, ChangeOf(kind, arguments));
  AccessClient access = AccessClientOf(session);
  const Deadline deadline = session.session.deadline();  // Reading and hashing a password has taken time.
  ORRERY_ASSIGN_OR_RETURN(const std::vector<StoreId> stores, access.Processes(deadline));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t revision, access.Change(change, deadline));
  const Duration patience = std::min(kSpreadTimeout, session.session.timeout);
  const AccessClient::Spread spread =
      access.Sync(revision, stores, Deadline::After(session.session.runtime.clock.Now(), patience));
  PrintSpread(session, ChangeText(change) + ": ", revision, spread);
  if (!spread.unreached.empty()) {
    Print(stderr, "orrery: warning: {}; `orrery ctl user sync` waits for that\n", UnreachedText(spread));
  }
  return Status::Ok();
}

Status SyncAccess(const PdSession& session) {
  AccessClient access = AccessClientOf(session);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<StoreId> stores, access.Processes(session.until()));
  ORRERY_ASSIGN_OR_RETURN(const accesspb::Policy policy, access.Read(session.until()));
  const AccessClient::Spread spread = access.Sync(policy.revision(), stores, session.until());
  PrintSpread(session, "", policy.revision(), spread);
  return spread.unreached.empty() ? Status::Ok() : Status(StatusCode::kUnavailable, UnreachedText(spread));
}

Status ListUsers(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const accesspb::Policy policy, AccessClientOf(session).Read(session.until()));
  nlohmann::json all = nlohmann::json::array();
  Table table({"user", "password", "roles"});
  for (const accesspb::User& user : policy.users()) {
    const std::vector<std::string> roles(user.roles().begin(), user.roles().end());
    all.push_back({{"user", user.name()}, {"password", user.has_password()}, {"roles", roles}});
    table.Add({user.name(), user.has_password() ? "yes" : "no", CommaList(roles, std::identity())});
  }
  Print("{}", session.json() ? DumpJson(all) + "\n" : table.ToString());
  return Status::Ok();
}

nlohmann::json GrantJson(const accesspb::Grant& grant) {
  nlohmann::json json = {{"permission", PermissionName(grant.permission())},
                         {"keyspace", grant.keyspace()},
                         {"mode", ModeName(grant.mode())}};
  SetBytes(json, "prefix", grant.prefix());
  if (grant.has_database()) json["database"] = grant.database();
  return json;
}

Status ListRoles(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const accesspb::Policy policy, AccessClientOf(session).Read(session.until()));
  nlohmann::json all = nlohmann::json::array();
  Table table({"role", "grant"});
  for (const accesspb::Role& role : policy.roles()) {
    nlohmann::json grants = nlohmann::json::array();
    for (const accesspb::Grant& grant : role.grants()) {
      grants.push_back(GrantJson(grant));
      table.Add({role.name(), GrantText(grant)});
    }
    if (role.grants().empty()) table.Add({role.name(), "none"});
    all.push_back({{"role", role.name()}, {"grants", grants}});
  }
  Print("{}", session.json() ? DumpJson(all) + "\n" : table.ToString());
  return Status::Ok();
}

/// What the commands of one noun share.
struct AccessNoun {
  CLI::App& noun;
  Action& action;
  std::shared_ptr<PdArguments> session;
  std::shared_ptr<AccessArguments> arguments = std::make_shared<AccessArguments>();

  CLI::App& AddChange(const char* name, const char* help, Change::Kind kind) const {
    CLI::App* verb = AddPdCommand(noun, action, session, name, help, [kind, own = arguments](const PdSession& pd) {
      return ChangeAccess(pd, kind, *own);
    });
    verb->add_option("name", arguments->name, "Name of the " + noun.get_name())->required();
    return *verb;
  }
};

void AddUserCommands(const AccessNoun& user) {
  AccessArguments& arguments = *user.arguments;
  const auto add_password = [&arguments](CLI::App& verb) {
    return verb.add_option("--password-file", arguments.password_file,
                           "File whose first line is the password for Redis and the status port; - is standard input");
  };
  AddPdCommand(user.noun, user.action, user.session, "list", "Users and their roles", ListUsers);
  CLI::App& create =
      user.AddChange("create", "Add a user; `orrery cert user` makes its certificate", Change::CREATE_USER);
  create.add_option("--role", arguments.roles, "Role to assign; may be repeated")->allow_extra_args(false);
  add_password(create);
  user.AddChange("delete", "Remove a user; its certificates and password stop working", Change::DELETE_USER);
  CLI::App& password = user.AddChange("password", "Set or remove a user's password", Change::SET_PASSWORD);
  password.add_flag("--remove", arguments.remove_password, "Remove the password")->excludes(add_password(password));
  user.AddChange("grant", "Give a user roles", Change::GRANT_ROLES).add_option("roles", arguments.roles)->required();
  user.AddChange("revoke", "Take roles from a user", Change::REVOKE_ROLES)
      .add_option("roles", arguments.roles)
      ->required();
  AddPdCommand(user.noun, user.action, user.session, "sync", "Wait until every store has the current users and roles",
               SyncAccess);
}

void AddGrantOptions(CLI::App& verb, AccessArguments& arguments) {
  verb.add_option("permissions", arguments.permissions, "read, write or admin; several with commas")->required();
  verb.add_option("--keyspace", arguments.keyspace, "A name, or * for all")->capture_default_str();
  verb.add_option("--mode", arguments.mode, "Kind of data")
      ->check(CLI::IsMember({"all", "raw", "txn", "redis", "channel"}))
      ->capture_default_str();
  CLI::Option* text = verb.add_option("--prefix", arguments.prefix, "Only keys with this prefix (default: all)")
                          ->check(NotEmptyCheck());
  verb.add_option("--prefix-base64", arguments.prefix_base64, "The same for binary keys")
      ->excludes(text)
      ->check(NotEmptyCheck());
  verb.add_option("--database", arguments.database, "With --mode redis: only this one, 0 to 15");
}

void AddRoleCommands(const AccessNoun& role) {
  AddPdCommand(role.noun, role.action, role.session, "list", "Roles and their grants", ListRoles);
  role.AddChange("create", "Add a role without grants", Change::CREATE_ROLE);
  role.AddChange("delete", "Remove a role, also from its users", Change::DELETE_ROLE);
  AddGrantOptions(role.AddChange("grant", "Give a role permissions; admin --keyspace '*' administers the cluster",
                                 Change::ADD_GRANTS),
                  *role.arguments);
  AddGrantOptions(
      role.AddChange("revoke", "Revoke permissions; the options must match the grant", Change::REMOVE_GRANTS),
      *role.arguments);
}

}  // namespace

void AddAccessCommands(CLI::App& control, Action& action, const std::shared_ptr<PdArguments>& arguments) {
  CLI::App* user =
      control.add_subcommand("user", "Manage users; enforced where auth.required is set")->require_subcommand(1);
  AddUserCommands({.noun = *user, .action = action, .session = arguments});
  CLI::App* role = control.add_subcommand("role", "Manage roles and their grants")->require_subcommand(1);
  AddRoleCommands({.noun = *role, .action = action, .session = arguments});
}

}  // namespace orrery::cli
