"""Plants bugs, written or generated, and measures which of them are caught."""
