import {
  Controller,
  Get,
  type MessageEvent,
  Param,
  ParseIntPipe,
  ServiceUnavailableException,
  Sse,
} from '@nestjs/common';
import { QueueFullError } from 'rearguard';
import { catchError, map, type Observable } from 'rxjs';
import { PrimePool } from './prime-pool';

@Controller('primes')
export class PrimesController {
  constructor(private readonly pool: PrimePool) {}

  @Get('below/:limit')
  below(@Param('limit', ParseIntPipe) limit: number): Observable<{ primes: number }> {
    return this.pool.countBelow(limit).pipe(
      map((primes) => ({ primes })),
      catchError((error) => {
        throw error instanceof QueueFullError ? new ServiceUnavailableException() : error;
      }),
    );
  }

  @Sse('stream')
  stream(): Observable<MessageEvent> {
    return this.pool
      .countBelowEach([10, 100, 1_000, 10_000])
      .pipe(map((primes) => ({ data: { primes } })));
  }
}
