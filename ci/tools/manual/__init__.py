"""Compares the manual with the programs, and writes the lists that are generated from them."""
