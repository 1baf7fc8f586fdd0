import { Client } from 'pg';
import type { Order } from './csv.worker.ts';

export async function openOrders(url: string, run: string) {
  const db = new Client(url);
  // Without a listener, a lost connection crashes the program. The next query fails too, and stops it.
  db.on('error', ({ message }) => console.error(`the database connection is lost: ${message}`));
  await db.connect();
  await db.query(`CREATE TABLE IF NOT EXISTS orders
    (id text PRIMARY KEY, customer text, date date, cents bigint, run text)`);

  async function save(orders: Order[]) {
    const { rows } = await db.query(
      `INSERT INTO orders SELECT DISTINCT ON (id) id, customer, date, cents, $2
      FROM json_to_recordset($1) AS (line int, id text, customer text, date date, cents bigint)
      ORDER BY id, line
      ON CONFLICT (id) DO UPDATE SET (customer, date, cents, run) =
        (excluded.customer, excluded.date, excluded.cents, excluded.run)
      WHERE orders.run IS DISTINCT FROM excluded.run RETURNING id`,
      [JSON.stringify(orders), run],
    );
    const saved = new Set(rows.map(({ id }) => id));
    return orders.filter(({ id }) => !saved.delete(id));
  }
  return { save, close: () => db.end() };
}
