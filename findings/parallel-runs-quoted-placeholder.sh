#!/usr/bin/env bash
# GNU parallel runs what is in a line if the command has {} in quotes, and loses output that a command sends to /dev/stdout.
#
# It quotes the line for a shell without looking at the quotes around {}. Inside double quotes its own have no effect, and inside single quotes they cancel them.
# It collects output in a file, which `> /dev/stdout` opens anew and empties. Needs the Debian package `parallel`; seen with 20221122.
set -euo pipefail
parallel --version | sed -n 1p
check() {
  local seen
  seen=$(echo "$1" | parallel --will-cite "$2" | tr '\n' ' ')
  echo "$2 with the line $1: $seen"
  [ "$seen" = "$3 " ]
}
line='$(echo ran)'
check "$line" 'echo {}' "$line"
check "$line" 'echo "{}"' "'ran'"
check "$line" "echo '{}'" 'ran'
check second 'echo first; echo {}' 'first second'
check second 'echo first; echo {} > /dev/stdout' 'second'
