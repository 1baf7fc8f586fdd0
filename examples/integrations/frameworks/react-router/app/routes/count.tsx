import { Form } from 'react-router';
import { describePrimes } from '../describe-primes';
import type { Route } from './+types/count';

export async function action({ request }: Route.ActionArgs) {
  const form = await request.formData();
  return describePrimes(Number(form.get('limit')));
}

export default function Count({ actionData }: Route.ComponentProps) {
  return (
    <Form method="post">
      <input name="limit" type="number" aria-label="Limit" />
      <output>{actionData}</output>
    </Form>
  );
}
