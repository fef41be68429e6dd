target_sources(orrery_client PRIVATE client/await_serving.cc)
target_sources(orrery_server PRIVATE server/readiness.cc)
target_link_libraries(orrery_redis PUBLIC orrery_http)
target_sources(orrery_cluster_test PRIVATE server/startup_test.cc)
