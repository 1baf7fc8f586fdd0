import 'reflect-metadata';
import {
  Controller,
  Get,
  type MessageEvent,
  Module,
  Param,
  ParseIntPipe,
  Sse,
} from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { map, type Observable } from 'rxjs';
import { PrimeJobs } from './prime-jobs.js';
import { PrimePool } from './prime-pool.js';

@Controller('primes')
class PrimesController {
  constructor(private readonly pool: PrimePool) {}

  @Get('below/:limit')
  async below(@Param('limit', ParseIntPipe) limit: number): Promise<{ primes: number }> {
    return { primes: await this.pool.countBelow(limit) };
  }

  @Sse('stream')
  stream(): Observable<MessageEvent> {
    return this.pool
      .countBelowEach([10, 100, 1_000, 10_000])
      .pipe(map((primes) => ({ data: { primes } })));
  }
}

@Module({ controllers: [PrimesController], providers: [PrimePool, PrimeJobs] })
class AppModule {}

const app = await NestFactory.create(AppModule);
app.enableShutdownHooks();
await app.listen(process.env.PORT ?? 3000);
console.log(`listening on ${await app.getUrl()}`);
