-- The results of generators, with or without segments
SELECT seq, result.value FROM outcomes
LEFT JOIN json_each(outcomes.results, '$."$segments"') AS named
LEFT JOIN segments ON segment = named.value
JOIN json_each(ifnull(segments.results, outcomes.results)) AS result
ORDER BY seq, segment, result.key;
