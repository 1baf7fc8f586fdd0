// A placeholder, which the build replaces. See "Installing from Git" in scripts/README.md.
require('rearguard, which was not built. Run npm ci, npm run build and npm pack in a clone, and install that tarball');
