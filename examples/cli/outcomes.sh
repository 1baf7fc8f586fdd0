rearguard run tax.worker.js orders.ndjson --outcomes | sort
