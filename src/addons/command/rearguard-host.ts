#!/usr/bin/env node
import process from 'node:process';
import { hostCommand } from './host/host-command.js';

await hostCommand(process.argv.slice(2), 'rearguard-host');
