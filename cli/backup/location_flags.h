#pragma once

#include <CLI/CLI.hpp>

#include "backup/stores/location.h"

namespace orrery::cli {

/// Adds the flags that an S3 location needs. The caller adds the argument that fills `options.location`.
inline void AddLocationFlags(CLI::App& command, backup::LocationOptions& options) {
  command
      .add_option("--s3-endpoint", options.s3_endpoint,
                  "S3 server (default: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, else AWS)")
      ->type_name("URL");
  command.add_option("--s3-region", options.s3_region, "Region of the bucket (default: AWS_REGION, else us-east-1)")
      ->type_name("REGION");
  command.add_option("--s3-ca-file", options.s3_ca_file, "PEM certificates to trust for S3 instead of the system's")
      ->type_name("FILE");
}

}  // namespace orrery::cli
