# The survey of a cluster, its diagnosis, and the cluster page of the status address, whose HTML, CSS and JavaScript are in server/web/cluster.
orrery_library(orrery_cluster_page
  SOURCES cluster_page.cc cluster_survey.cc process_history.cc survey_json.cc
          ../health/address_problems.cc ../health/catch_up.cc ../health/catch_up_watch.cc
          ../health/diagnosis.cc ../health/health_monitor.cc ../health/rebuild_rules.cc ../health/replica_census.cc
          ../health/setting_differences.cc
  LIBRARIES orrery_cluster_heat orrery_client orrery_http orrery_region orrery_web_cluster orrery_web_style
            nlohmann_json::nlohmann_json)
