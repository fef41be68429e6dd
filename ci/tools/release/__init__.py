"""Makes and publishes the files of a release."""
