rearguard run tax.worker.js orders.csv --ordered
