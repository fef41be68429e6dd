# The production program.
pkg_check_modules(hiredis REQUIRED hiredis)  # Its compiler flags would invalidate the precompiled header.
# What runs for each record of a load, an import or a benchmark.
orrery_library(orrery_cli_records
  SOURCES
    common/json_bytes.cc common/progress.cc common/session_transactions.cc common/text_decoder.cc common/text_input.cc
    kv/csv_parser.cc kv/kv_load.cc kv/latencies.cc kv/load.cc kv/load_transactions.cc kv/record_pass.cc kv/records.cc
    common/moment.cc feed/watch_lines.cc
    backup/ingest.cc backup/record_sorter.cc backup/spill_file.cc backup/spill_store.cc
    redis_import/connection.cc redis_import/import.cc redis_import/key_reader.cc redis_import/transfer.cc
  LIBRARIES orrery_cli cctz csv)
# Apart, so that simulated clusters can test it.
orrery_library(orrery_current_regions SOURCES ctl/current_regions.cc LIBRARIES orrery_client COMMAND)
orrery_library(orrery_cli
  SOURCES
    common/certificate_files.cc common/cluster_file.cc common/exit_code.cc common/input_file.cc common/pd_session.cc
    common/completion.cc common/endpoints.cc common/output_file.cc common/real_dialer.cc common/session.cc common/table.cc
    kv/answers.cc kv/bench_command.cc kv/kv_commands.cc kv/scan.cc kv/shell.cc kv/shell_transaction.cc kv/workload_commands.cc
    ctl/access_control.cc ctl/cert_command.cc ctl/compare_regions.cc ctl/config_control.cc ctl/control.cc
    ctl/gc_control.cc ctl/health_control.cc ctl/hot_control.cc ctl/keyspace_control.cc ctl/maintenance_control.cc ctl/member_control.cc
    ctl/operator_control.cc ctl/placement_control.cc ctl/region_control.cc ctl/status_control.cc ctl/store_control.cc
    ctl/diagnostics_control.cc ctl/init_control.cc ctl/named_store.cc ctl/upgrade_control.cc
    ctl/local_stop.cc ctl/reconcile_control.cc ctl/reconcile_plan.cc ctl/reconciler.cc
    serve/dev_command.cc serve/dev_security.cc serve/host_command.cc serve/shard_folders.cc
    serve/open_ports.cc serve/redis_command.cc serve/spawn_self.cc serve/store_command.cc serve/this_machine.cc
    serve/derived_addresses.cc serve/store_flags.cc serve/store_settings.cc serve/store_shards.cc serve/supervisor.cc
    backup/backup_command.cc backup/embedded_commands.cc backup/job_session.cc backup/location_checks.cc
    backup/reporting.cc
    backup/encryption_command.cc backup/history_commands.cc backup/restore_command.cc feed/watch_command.cc
    inspect/command.cc inspect/print_checks.cc inspect/print_files.cc inspect/print_log.cc inspect/print_pairs.cc
    inspect/print_regions.cc inspect/print_rows.cc inspect/print_stats.cc inspect/print_table.cc
    inspect/print_versions.cc
    migrate/command.cc
    recover/command.cc recover/directory.cc recover/print_plan.cc
    redis_import/command.cc
  LIBRARIES
    orrery_backup orrery_backup_location orrery_certificate_authority orrery_client orrery_database orrery_inspection
    orrery_migration orrery_password_key orrery_real orrery_recovery orrery_server orrery_tikv_network orrery_version orrery_workloads
    orrery_cli_records orrery_current_regions nlohmann_json::nlohmann_json OpenSSL::SSL ${hiredis_LINK_LIBRARIES}
  COMMAND)
# The allocator comes first, so that its malloc and operator new are the ones that every library finds.
orrery_program(orrery
  SOURCES main.cc ${CMAKE_SOURCE_DIR}/storage/rocks/rocks_crc32c.cc
  LIBRARIES ${ORRERY_ALLOCATOR} orrery_cli orrery_version COMMAND)
# `cmake --install` needs the shared libraries too. They add little, since the program is made of the same code.
add_dependencies(orrery orrery_package orrery_client_package)
orrery_use_installed_runtime(orrery bin)
install(TARGETS orrery RUNTIME DESTINATION bin)

orrery_test(orrery_cli_test
  SOURCES
    backup/record_sorter_test.cc cli_test.cc common/moment_test.cc kv/load_test.cc kv/records_test.cc serve/open_ports_test.cc
    ctl/reconcile_plan_test.cc serve/store_shards_test.cc
  LIBRARIES orrery_cli)
