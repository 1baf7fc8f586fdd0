import { DatabaseSync } from 'node:sqlite';
import type { Order } from './csv.worker.ts';

export async function openOrders(path: string, run: string) {
  const db = new DatabaseSync(path, { timeout: 5_000 });
  db.exec(`CREATE TABLE IF NOT EXISTS orders
    (id TEXT PRIMARY KEY, customer TEXT, date TEXT, cents INTEGER, run TEXT)`);
  const upsert = db.prepare(`INSERT INTO orders VALUES (?, ?, ?, ?, ?)
    ON CONFLICT (id) DO UPDATE SET (customer, date, cents, run) =
      (excluded.customer, excluded.date, excluded.cents, excluded.run)
    WHERE orders.run IS NOT excluded.run`);

  /** Returns the duplicates: orders whose id this run has already saved. */
  async function save(orders: Order[]) {
    const duplicates: Order[] = [];
    db.exec('BEGIN');
    for (const order of orders) {
      const { changes } = upsert.run(order.id, order.customer, order.date, order.cents, run);
      if (changes === 0) duplicates.push(order);
    }
    db.exec('COMMIT');
    return duplicates;
  }
  return { save, close: () => db.close() };
}
