target_sources(orrery_storage PRIVATE storage/data_format.cc)
