printf '%s\n' LICENSE README.md package.json | rearguard run sha256sum.worker.js --lines --ordered
