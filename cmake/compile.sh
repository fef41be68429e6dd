#!/bin/sh
# Runs a compiler command, and keeps what it says in OUTPUT.warnings, where OUTPUT is the file that its -o names.
# With CI=true, the scripts of ci/ fail if an object has such a file. Unlike -Werror, that needs no second compilation.
before= output=
for word in "$@"; do
  [ "$before" != -o ] || output=$word
  before=$word
done
[ -n "$output" ] || exec "$@"
# The compiler cache would take an outdated precompiled header for an input of the new one. No other checkout would get the
# same header then, nor any object that uses it.
rm -f "$output"
"$@" 2>"$output.warnings"
code=$?
if [ -s "$output.warnings" ]; then cat "$output.warnings" >&2; else rm -f "$output.warnings"; fi
exit $code
