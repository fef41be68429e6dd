"""The static checks of ci/lint and ci/tidy."""
