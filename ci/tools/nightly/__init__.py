"""The stages of ci/nightly, and the scripts that only they run."""
