import type { ServerResponse } from 'node:http';
import {
  Controller,
  Get,
  type MessageEvent,
  Param,
  ParseIntPipe,
  Res,
  ServiceUnavailableException,
  Sse,
} from '@nestjs/common';
import { QueueFullError } from 'rearguard';
import { catchError, defaultIfEmpty, fromEvent, map, type Observable, takeUntil } from 'rxjs';
import { PrimePool } from './prime-pool.js';

@Controller('primes')
export class PrimesController {
  constructor(private readonly pool: PrimePool) {}

  @Get('below/:limit')
  below(
    @Param('limit', ParseIntPipe) limit: number,
    @Res({ passthrough: true }) response: ServerResponse,
  ): Observable<{ primes: number } | null> {
    return this.pool.countBelow(limit).pipe(
      map((primes) => ({ primes })),
      catchError((error) => {
        throw error instanceof QueueFullError ? new ServiceUnavailableException() : error;
      }),
      // Cancel the task if the client disconnects. Nest needs a value even then.
      takeUntil(fromEvent(response, 'close')),
      defaultIfEmpty(null),
    );
  }

  @Sse('stream')
  stream(): Observable<MessageEvent> {
    return this.pool
      .countBelowEach([10, 100, 1_000, 10_000])
      .pipe(map((primes) => ({ data: { primes } })));
  }
}
