CREATE TABLE texts (
  id serial PRIMARY KEY,
  json text NOT NULL,
  state text NOT NULL DEFAULT 'open',
  leased_until timestamptz NOT NULL DEFAULT '-infinity'
);
CREATE INDEX ON texts (id) WHERE state = 'open';
