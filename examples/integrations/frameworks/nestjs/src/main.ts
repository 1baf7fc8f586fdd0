import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { PrimeJobs } from './prime-jobs.js';
import { PrimePool } from './prime-pool.js';
import { PrimesController } from './primes.controller.js';

@Module({ controllers: [PrimesController], providers: [PrimePool, PrimeJobs] })
class AppModule {}

const app = await NestFactory.create(AppModule);
app.enableShutdownHooks();
await app.listen(process.env.PORT ?? 3000);
console.log(`listening on ${await app.getUrl()}`);
