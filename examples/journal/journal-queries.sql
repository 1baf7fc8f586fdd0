-- Progress
SELECT status, count(*) FROM outcomes GROUP BY status;

-- The most common errors
SELECT error, count(*) AS tasks FROM outcomes
WHERE status = 'failed' GROUP BY error ORDER BY tasks DESC;

-- The slowest tasks
SELECT id, run_time FROM outcomes ORDER BY run_time DESC LIMIT 10;

-- Duplicate files, if each result has a field "hash"
SELECT result ->> 'hash' AS hash, group_concat(id) FROM outcomes
WHERE hash IS NOT NULL GROUP BY hash HAVING count(*) > 1;
