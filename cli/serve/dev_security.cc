#include "cli/serve/dev_security.h"

#include <algorithm>
#include <filesystem>

#include "cli/common/certificate_files.h"
#include "cli/common/output.h"
#include "runtime/base/quote.h"
#include "server/redis/cluster/door_name.h"

namespace orrery::cli {
namespace {

constexpr Validity kDevValidity{.end = hours(24) * 3650};

std::string TomlString(std::string_view text) {
  std::string quoted = "\"";
  for (const char c : text) {
    const bool is_special = c == '"' || c == '\\' || c == '\x7f' || static_cast<unsigned char>(c) < ' ';
    quoted += is_special ? fmt::format("\\u{:04x}", static_cast<int>(c)) : std::string(1, c);
  }
  return quoted + "\"";
}

bool IsMissing(const CredentialFiles& files) {
  std::error_code unknown;
  return !std::filesystem::exists(files.certificate, unknown);
}

}  // namespace

Result<std::string> SecureDevCluster(const std::string& directory, uint32_t stores) {
  const CredentialFiles ca_files = CaFiles(directory);
  if (IsMissing(ca_files))
    ORRERY_RETURN_IF_ERROR(WriteCredentials(ca_files, CertificateAuthority::Create(kDevValidity)));
  ORRERY_ASSIGN_OR_RETURN(const CertificateAuthority ca, OpenCa(directory));
  std::vector<PeerIdentity> holders = {{.user = ClusterTlsConfig().user}};
  for (uint32_t id = 1; id <= stores; ++id) holders.push_back({.store = StoreId(id)});
  const std::vector<std::string> local = {"127.0.0.1", "localhost"};
  for (const PeerIdentity& holder : holders) {
    if (!IsMissing(FilesOf(directory, holder))) continue;
    ORRERY_ASSIGN_OR_RETURN(const Credentials credentials,
                            ca.Issue(holder, holder.is_user() ? std::vector<std::string>() : local, kDevValidity));
    ORRERY_RETURN_IF_ERROR(WriteCredentials(FilesOf(directory, holder), credentials));
  }
  // TiKV and Redis clients check only the host, which all stores share.
  const CredentialFiles shown = FilesOf(directory, {.store = StoreId(1)});
  return fmt::format(
      "\n[cluster_tls]\nmode = \"require\"\ndirectory = {}\n\n[tls]\ncertificate = {}\nkey = {}\nca = {}\n",
      TomlString(directory), TomlString(shown.certificate), TomlString(shown.key), TomlString(ca_files.certificate));
}

bool GuardsAllData(const ClusterConfig& cluster) {
  const bool has_other_ports =
      std::ranges::any_of(cluster.stores, [](const ClusterStore& store) { return !store.doors.empty(); });
  return cluster.cluster_tls.mode == ClusterTlsMode::kRequire && (!has_other_ports || cluster.tls.has_ca());
}

void AnnounceCredentials(const ClusterConfig& cluster) {
  if (!GuardsAllData(cluster)) return;
  const ClusterTlsOptions user = TlsOptionsOf(cluster.cluster_tls, {.user = cluster.cluster_tls.user});
  Print("every data port requires TLS and a client certificate; `orrery` finds them through --config, others need:\n");
  Print("  CA           {}\n  certificate  {}\n  key          {}\n", user.ca, user.certificate, user.key);
  const Doors& doors = cluster.stores.front().doors;
  if (const auto redis = doors.find(kRedisDoor); redis != doors.end()) {
    const size_t colon = redis->second.rfind(':');
    Print("  redis-cli -h {} -p {} --tls --cacert {} --cert {} --key {}\n",
          QuoteForShell(redis->second.substr(0, colon)), redis->second.substr(colon + 1), QuoteForShell(user.ca),
          QuoteForShell(user.certificate), QuoteForShell(user.key));
  }
  if (!cluster.auth.required) return;
  Print(
      "access control is on: root has all rights; grant rights to others with `orrery ctl user` and `orrery ctl "
      "role`\n");
}

}  // namespace orrery::cli
