rearguard run tax.worker.js orders.ndjson --ordered
