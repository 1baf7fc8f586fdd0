parallel --keep-order sha256sum ::: LICENSE README.md package.json
