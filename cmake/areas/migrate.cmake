target_sources(orrery_storage PRIVATE storage/data_format.cc)
target_sources(orrery_client PRIVATE client/write_op.cc)
target_sources(orrery_cluster_test PRIVATE server/raw/mixed_batch_test.cc)
