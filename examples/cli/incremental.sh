night() { rearguard run tax.worker.js today.csv --journal today.journal --incremental --output taxed.ndjson; }

cp orders.csv today.csv
night   # 2 ran, 0 unchanged, 0 removed, 0 failed
echo 009,Cy,25 >> today.csv
night   # 1 ran, 2 unchanged, 0 removed, 0 failed
