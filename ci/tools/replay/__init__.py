"""Replays capsules on other commits, and with a fixed bug put back."""
