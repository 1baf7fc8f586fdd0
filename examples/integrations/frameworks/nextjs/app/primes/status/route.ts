import { firstValueFrom } from 'rxjs';
import { pool } from '../pool';

export async function GET() {
  return Response.json(await firstValueFrom(pool.status$));
}
