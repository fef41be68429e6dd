#!/bin/sh
# Runs a compiler command after removing the file that its -o names.
before=
for word in "$@"; do
  [ "$before" != -o ] || rm -f "$word"
  before=$word
done
exec "$@"
