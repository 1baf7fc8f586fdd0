'use client';

import { useActionState } from 'react';
import { count } from './actions';

export default function Count() {
  const [description, action] = useActionState(count, '');
  return (
    <form action={action}>
      <input name="limit" type="number" aria-label="Limit" />
      <output>{description}</output>
    </form>
  );
}
