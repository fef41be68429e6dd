# Tests in which each invariant fails.
