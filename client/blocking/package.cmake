# Orrery::client: a shared library that shows cluster_client.h and nothing else. embedded/package.cmake installs the rest.

orrery_shared_library(orrery_client_package orrery_cluster_client orrery_cluster client 0.2)
