rearguard run tax.worker.js orders.ndjson --journal tax.journal --resume --output taxed.ndjson
