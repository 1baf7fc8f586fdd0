printf '%s\n' 'a b.txt' '$(date).txt' | rearguard run -j 8 -k -- echo {} becomes {.}.gz
