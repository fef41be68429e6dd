"""The steps of ci/demo."""
