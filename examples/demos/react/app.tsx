import { useState } from 'react';
import { PrimeCount } from './prime-count.js';

export function App() {
  const [limit, setLimit] = useState('1000');
  return (
    <>
      <label>
        Limit <input type="number" value={limit} onChange={(event) => setLimit(event.target.value)} />
      </label>
      <p>{limit && <PrimeCount limit={Number(limit)} />}</p>
    </>
  );
}
