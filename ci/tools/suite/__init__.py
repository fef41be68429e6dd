"""Chooses and runs the tests of ci/test and .ci/run."""
