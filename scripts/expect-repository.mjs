// Fails `npm publish` if package.json has no repository URL. A dry run only warns.
import { readFileSync } from 'node:fs';

if (JSON.parse(readFileSync('package.json', 'utf8')).repository === undefined) {
  console.error('package.json has no "repository": add its address. Provenance and the links of the README need it.');
  if (process.env.npm_config_dry_run !== 'true') process.exitCode = 1;
}
