"""Campaigns on the runners of GitHub: their budget, their history on a branch, and their issues."""
