printf '%s\n' LICENSE README.md package.json | xargs -P 4 -n 1 sha256sum
