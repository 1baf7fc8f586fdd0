node --permission --allow-fs-read="$PWD/*" --allow-worker \
  --allow-child-process --allow-fs-read="/dev/shm/*" --allow-fs-write="/dev/shm/*" \
  main.js
