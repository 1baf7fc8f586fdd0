printf '%s\n' LICENSE README.md package.json | rearguard run -k -- sha256sum
