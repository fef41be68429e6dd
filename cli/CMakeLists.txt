# The production program.
orrery_library(orrery_cli
  SOURCES
    bench_command.cc cluster_file.cc compare_regions.cc control.cc dev_command.cc exit_code.cc gc_control.cc hot_control.cc
    input_file.cc json_bytes.cc keyspace_control.cc kv_commands.cc kv_load.cc latencies.cc load.cc load_transactions.cc
    member_control.cc operator_control.cc pd_session.cc placement_control.cc progress.cc record_pass.cc records.cc
    redis_command.cc region_control.cc scan.cc session.cc session_transactions.cc shell.cc shell_transaction.cc
    status_control.cc store_command.cc store_control.cc table.cc text_input.cc workload_commands.cc
    access_control.cc cert_command.cc certificate_files.cc dev_security.cc open_ports.cc
    config_control.cc duplicate_store.cc duplicate_watch.cc text_decoder.cc tikv_address.cc upgrade_control.cc
    backup/backup_command.cc backup/job_session.cc backup/reporting.cc backup/restore_command.cc
    backup/embedded_commands.cc
    backup/ingest.cc backup/record_sorter.cc backup/spill_file.cc backup/spill_store.cc
    host_command.cc maintenance_control.cc spawn_self.cc this_machine.cc
    migrate/baseline.cc migrate/command.cc migrate/convert.cc migrate/election.cc migrate/format0.cc
    migrate/format0_sessions.cc migrate/migration.cc migrate/store_directory.cc
  LIBRARIES
    orrery_server orrery_client orrery_workloads orrery_tikv_network orrery_database orrery_real nlohmann_json::nlohmann_json OpenSSL::Crypto
    orrery_certificate_authority orrery_password_key orrery_backup orrery_backup_location)
include(backup/location.cmake)
add_subdirectory(inspect)
add_subdirectory(recover)
add_subdirectory(redis_import)
add_executable(orrery main.cc)
target_link_libraries(orrery PRIVATE orrery_inspect orrery_recover_command orrery_redis_import orrery_cli orrery_version)
install(TARGETS orrery RUNTIME DESTINATION bin)

orrery_test(orrery_cli_test
  SOURCES cli_test.cc open_ports_test.cc records_test.cc this_machine_test.cc
    backup/record_sorter_test.cc migrate/migrate_test.cc
  LIBRARIES orrery_cli)
