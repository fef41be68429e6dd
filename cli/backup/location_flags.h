#pragma once

#include <CLI/CLI.hpp>

#include "cli/common/key_flags.h"
#include "client/backup/stores/location.h"
#include "server/store_config.h"

namespace orrery::cli {

inline void AddS3Flags(CLI::App& command, backup::LocationOptions& options) {
  command
      .add_option("--s3-endpoint", options.s3_endpoint,
                  "S3 server (default: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, else AWS)")
      ->type_name("URL");
  command.add_option("--s3-region", options.s3_region, "Region of the bucket (default: AWS_REGION, else us-east-1)")
      ->type_name("REGION");
  command.add_option("--s3-ca-file", options.s3_ca_file, "PEM certificates to trust for S3 instead of the system's")
      ->type_name("FILE");
}

/// Adds the S3 and key flags of a backup location. The caller adds the argument that fills `options.location`.
inline void AddLocationFlags(CLI::App& command, backup::LocationOptions& options) {
  AddS3Flags(command, options);
  AddKeyFlags(command, options.keys);
}

/// For commands that use OpenSource.
inline void AddAllowPlainFlag(CLI::App& command, backup::LocationOptions& options) {
  command.add_flag("--allow-plain", options.insists_on_plain,
                   "Use a location without encryption, although the cluster file has allow_plain = false");
}

/// Without a key flag, a cluster's backups have the keys that its file names.
inline backup::LocationOptions WithKeysOf(const ClusterConfig& cluster, backup::LocationOptions options) {
  if (options.keys.empty()) options.keys = cluster.master_keys;
  options.allows_plain = !cluster.forbids_plain || options.insists_on_plain;
  return options;
}

}  // namespace orrery::cli
