import { Readable } from 'node:stream';
import { inspect } from 'node:util';
import vm from 'node:vm';
import * as fc from 'fast-check';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { builtIn, decodeError, encodeError } from '../../../src/base/protocol/errors.js';
import { runs } from '../../support/property-runs.js';

describe('encoding an error', () => {
  const across = (thrown: unknown): unknown => decodeError(structuredClone(encodeError(thrown)));

  type AnyError = Error & Record<string, unknown>;
  const errorAcross = (thrown: unknown): AnyError => {
    const arrived = across(thrown);
    expect(arrived).toBeInstanceOf(Error);
    return arrived as AnyError;
  };

  /** Makes reading `key` throw. It has no effect if the property is not configurable. */
  function hostile(error: object, key: string, enumerable = true): object {
    const get = () => {
      throw new TypeError('hostile');
    };
    Reflect.defineProperty(error, key, { enumerable, configurable: true, get });
    return error;
  }

  function revoked(target: object): object {
    const { proxy, revoke } = Proxy.revocable(target, {});
    revoke();
    return proxy;
  }

  /** Vitest applies source maps to every stack trace, which takes seconds for thousands of errors. */
  function withoutStackTraces(): void {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = 0;
    onTestFinished(() => {
      Error.stackTraceLimit = stackTraceLimit;
    });
  }

  describe('an error arrives with', () => {
    test.each([Error, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError])(
      'its built-in class: %o',
      (BuiltIn) => {
        const error = errorAcross(new BuiltIn('broken'));
        expect(error).toBeInstanceOf(BuiltIn);
        expect(error.constructor).toBe(BuiltIn);
        expect(error.name).toBe(BuiltIn.name);
        expect(error.message).toBe('broken');
      },
    );

    test('its stack', () => {
      const thrown = new Error('broken');
      expect(errorAcross(thrown).stack).toBe(thrown.stack);
      expect(thrown.stack).toContain('errors.unit.test');
    });

    test('no properties it did not have', () => {
      expect(Object.keys(errorAcross(new Error('broken')))).toEqual([]);
      expect(errorAcross(new Error('broken'))).not.toHaveProperty('cause');
      expect(errorAcross(new Error('broken'))).not.toHaveProperty('code');
    });

    test('the name that its class sets', () => {
      class HttpError extends Error {
        override name = 'HttpProblem';
        status = 404;
      }
      expect(errorAcross(new HttpError('gone'))).toMatchObject({ name: 'HttpProblem', message: 'gone', status: 404 });
    });

    test('its class name and its built-in base class if the class sets no name', () => {
      class LimitError extends RangeError {}
      class TightLimitError extends LimitError {}
      const error = errorAcross(new TightLimitError('too much'));
      expect(error.name).toBe('TightLimitError');
      expect(error).toBeInstanceOf(RangeError);
      expect(errorAcross(new (class extends Error {})('nameless')).name).toBe('Error');
    });

    test('a name that was set on the instance', () => {
      expect(errorAcross(Object.assign(new Error('stop'), { name: 'AbortError' })).name).toBe('AbortError');
      expect(errorAcross(Object.assign(new TypeError('stop'), { name: 'Error' }))).toMatchObject({ name: 'Error' });
    });

    test('its code and the properties of a system error', () => {
      const thrown = Object.assign(new Error('ENOENT: no such file'), {
        code: 'ENOENT',
        errno: -2,
        syscall: 'open',
        path: '/x',
      });
      const error = errorAcross(thrown);
      expect({ ...error }).toStrictEqual({ ...thrown });
      expect(Object.keys(error).sort()).toEqual(['code', 'errno', 'path', 'syscall']);
    });

    test('its cloneable properties unchanged', () => {
      const own = {
        date: new Date(5),
        map: new Map([['a', new Set([1n])]]),
        bytes: new Uint8Array([1, 2, 3]),
        big: 2n ** 70n,
        pattern: /x/g,
        nothing: undefined,
        no: null,
        list: [undefined, Number.NaN, -0],
        nested: { deep: { deeper: { deepest: { at: 5 } } } },
      };
      expect({ ...errorAcross(Object.assign(new Error('broken'), own)) }).toStrictEqual(own);
    });

    test('its inherited and non-enumerable properties, which stay out of logs if they did before', () => {
      class HttpError extends Error {
        get isTemporary(): boolean {
          return true;
        }
        describe(): void {}
      }
      Object.assign(HttpError.prototype, { status: 503 });
      const issues = [{ path: ['amount'] }];
      const error = errorAcross(
        Object.defineProperties(new HttpError(), { issues: { value: issues }, _own: { value: 1 } }),
      );
      expect(error).toMatchObject({ status: 503, isTemporary: true, issues });
      expect(Object.keys(error)).toEqual(['status']);
      expect([error.describe, error._own]).toEqual([undefined, undefined]);
    });

    test('the status, headers and body of a response, which stay out of logs', () => {
      class Incoming extends Readable {
        readonly body = { errors: [{ at: { a: { b: { c: { d: { e: 'secret' } } } } } }] };
        readonly socket = new Readable();
        get headers(): object {
          return { 'retry-after': '7' };
        }
      }
      const response = new Incoming();
      const error = errorAcross(Object.assign(new Error(), { response, fetched: new Response('', { status: 429 }) }));
      expect(error.response).toEqual({
        body: response.body,
        headers: response.headers,
        socket: '[not copied: Readable]',
      });
      expect(error.fetched).toMatchObject({ status: 429, ok: false });
      expect(inspect(error, { depth: null })).not.toContain('secret');
    });

    test('a property called __proto__ as a property', () => {
      const error = errorAcross(
        Object.defineProperty(new Error('x'), '__proto__', { value: { evil: 1 }, enumerable: true }),
      );
      expect(Object.getPrototypeOf(error)).toBe(Error.prototype);
      expect(Object.keys(error)).toEqual(['__proto__']);
    });
  });

  describe('a cause arrives', () => {
    test('with its class and properties, and is not enumerable', () => {
      const cause = Object.assign(new TypeError('inner'), { code: 'E_INNER' });
      const error = errorAcross(new RangeError('outer', { cause }));
      expect(error.cause).toBeInstanceOf(TypeError);
      expect(error.cause).toMatchObject({ message: 'inner', code: 'E_INNER', stack: cause.stack });
      expect(Object.keys(error)).toEqual([]);
    });

    test.each([undefined, null, 0, '', false, 'text', 1n, { code: 3 }, [1]])('as it is, if it is %o', (cause) => {
      expect(errorAcross(new Error('outer', { cause })).cause).toStrictEqual(cause);
    });

    test('from a depth of 900', () => {
      let thrown = new Error('0');
      for (let depth = 1; depth < 900; depth++) thrown = new Error(String(depth), { cause: thrown });
      let error = across(thrown);
      for (let depth = 899; depth >= 0; depth--) {
        expect(error).toHaveProperty('message', String(depth));
        error = (error as Error).cause;
      }
      expect(error).toBeUndefined();
    });

    test('truncated if the chain is infinite', () => {
      withoutStackTraces();
      class Endless extends Error {
        override get cause(): unknown {
          return new Endless('more');
        }
      }
      let length = 0;
      let last = '';
      for (let error = across(new Endless('first')); error instanceof Error; error = error.cause) {
        length++;
        last = error.message;
      }
      expect(length).toBe(5_001);
      expect(last).toContain('the rest is omitted');
    });

    test('with its identity preserved, including in cycles', () => {
      const thrown = Object.assign(new Error('a'), { cause: {}, twin: {}, self: {} });
      const other = new TypeError('b', { cause: thrown });
      Object.assign(thrown, { cause: other, twin: other, self: thrown });
      const error = errorAcross(thrown);
      expect(error.self).toBe(error);
      expect(error.twin).toBe(error.cause);
      expect((error.cause as Error).cause).toBe(error);
    });
  });

  describe('an AggregateError arrives', () => {
    test('with its class and all its errors, of any kind', () => {
      const error = errorAcross(
        new AggregateError(
          [new TypeError('one'), 'two', undefined, new AggregateError([new RangeError('three')])],
          'many',
        ),
      );
      expect(error).toBeInstanceOf(AggregateError);
      expect(error.message).toBe('many');
      expect(error.errors).toHaveLength(4);
      expect(error.errors).toMatchObject([
        { name: 'TypeError', message: 'one' },
        'two',
        undefined,
        { errors: [{ name: 'RangeError' }] },
      ]);
      expect(Object.keys(error)).toEqual([]);
    });

    test('with no errors, or with only non-error values', () => {
      expect(errorAcross(new AggregateError([], 'none')).errors).toEqual([]);
      expect(errorAcross(new AggregateError([1, 'a'], 'values')).errors).toEqual([1, 'a']);
    });

    test('with all of 1,500 errors, and with a count of the omitted ones above 5,000', () => {
      withoutStackTraces();
      const many = (count: number) =>
        errorAcross(new AggregateError(Array.from({ length: count }, (_, at) => new Error(String(at)))))
          .errors as Error[];
      expect(many(1_500).map((error) => error.message)).toEqual(Array.from({ length: 1_500 }, (_, at) => String(at)));
      const cut = many(6_000);
      expect(cut).toHaveLength(5_000);
      expect(cut.at(-2)?.message).toBe('4998');
      expect(cut.at(-1)?.message).toBe('1001 more omitted: an error is serialized with at most 4999 others');
    });
  });

  describe('a non-error arrives unchanged:', () => {
    test.each([
      undefined,
      null,
      0,
      -0,
      Number.NaN,
      '',
      'text',
      false,
      12n,
      [],
      [1, [2]],
      { code: 5 },
      new Date(1),
      new Map([[1, 2]]),
    ])('%o', (thrown) => {
      expect(across(thrown)).toStrictEqual(thrown);
    });

    test('a class instance without its class, and a cycle', () => {
      class Problem {
        status = 500;
        readonly self = this;
      }
      const arrived = across(new Problem()) as Problem;
      expect(arrived.status).toBe(500);
      expect(arrived.self).toBe(arrived);
    });
  });

  describe('an uncloneable value arrives as a NonError that describes it:', () => {
    test.each<[string, unknown, string]>([
      ['a symbol', Symbol('stop'), 'Non-error value: Symbol(stop)'],
      ['a function', function stop() {}, 'Non-error value: [Function stop]'],
      ['an object with a function', { code: 5, retry() {} }, 'Non-error value: {"code":5}'],
      ['a proxy', new Proxy({ code: 5 }, {}), 'Non-error value: {"code":5}'],
      ['a promise', Promise.resolve(), 'Non-error value: [object Promise]'],
    ])('%s', (_, thrown, message) => {
      const error = errorAcross(thrown);
      expect(error.name).toBe('NonError');
      expect(error.message).toBe(message);
    });

    test('with its properties', () => {
      expect(errorAcross({ status: 503, retry() {} })).toMatchObject({ status: 503, retry: '[not copied: function]' });
      expect(errorAcross(new Response('', { status: 429 }))).toMatchObject({ name: 'NonError', status: 429 });
    });

    test('a revoked proxy, a throwing getter', () => {
      expect(errorAcross(revoked({})).message).toBe('Non-error value: unreadable');
      expect(errorAcross(revoked(new Error('x'))).message).toBe('Non-error value: unreadable');
      expect(errorAcross(hostile({}, 'code')).message).toBe('Non-error value: {}');
    });
  });

  test('a description of a property that cloning would empty', () => {
    const error = errorAcross(
      Object.assign(new Error('broken'), {
        url: new URL('http://a.test/'),
        headers: new Headers({ 'retry-after': '7' }),
        request: {
          url: new URL('http://a.test/b'),
          tries: new Map([[1, 'one']]),
          signal: new AbortController().signal,
        },
      }),
    );
    expect(error).toMatchObject({
      url: 'http://a.test/',
      headers: { 'retry-after': '7' },
      request: { url: 'http://a.test/b', tries: new Map([[1, 'one']]), signal: '[not copied: AbortSignal]' },
    });
  });

  test('the suppressed error of a SuppressedError', () => {
    const thrown = new Error('last');
    for (const [key, value] of Object.entries({
      name: 'SuppressedError',
      error: new Error('a'),
      suppressed: new Error('b'),
    }))
      Object.defineProperty(thrown, key, { value, configurable: true, writable: true });
    const arrived = errorAcross(thrown);
    expect(arrived).toMatchObject({ name: 'SuppressedError', error: { message: 'a' }, suppressed: { message: 'b' } });
    expect(Object.keys(arrived)).toEqual([]);
  });

  describe('an error arrives with markers for its uncloneable parts:', () => {
    test('functions, symbols, throwing getters', () => {
      const thrown = hostile(Object.assign(new Error('broken'), { kept: 1, retry() {}, tag: Symbol('t') }), 'secret');
      expect({ ...errorAcross(thrown) }).toStrictEqual({ kept: 1 });
      expect(errorAcross(thrown)).toMatchObject({
        retry: '[not copied: function]',
        tag: '[not copied: symbol]',
        secret: '[not copied: unreadable]',
      });
    });

    test.each(['name', 'message', 'stack', 'cause', 'code', 'errors'])('a throwing %s', (key) => {
      const error = errorAcross(hostile(Object.assign(new TypeError('broken'), { kept: 1 }), key));
      expect(error).toMatchObject({ kept: 1 });
      expect(error).toBeInstanceOf(TypeError);
      if (key !== 'message') expect(error.message).toBe('broken');
    });

    test('an uncloneable property keeps the parts that can be cloned', () => {
      const bad = () => {};
      const kept = {
        bytes: new Uint8Array(10),
        when: new Date(5),
        none: undefined,
        a: { b: { c: { d: { e: [1] } } } },
      };
      const inner = Object.assign(new RangeError('inner'), { code: 'E_INNER' });
      const job = { ...kept, list: [bad, 1n, inner], byName: new Map([['a', bad]]), done: Promise.resolve() };
      expect(errorAcross(Object.assign(new Error('broken'), { job })).job).toStrictEqual({
        ...kept,
        list: [
          '[not copied: function]',
          1n,
          { name: 'RangeError', message: 'inner', stack: inner.stack, code: 'E_INNER' },
        ],
        byName: new Map([['a', '[not copied: function]']]),
        done: '[not copied: Promise]',
      });
    });

    test('an uncloneable property is cut where it is circular or too deep', () => {
      const client = { self: {}, a: { b: { c: { d: { e: { close() {} } } } } } };
      client.self = client;
      expect(errorAcross(Object.assign(new Error('broken'), { client })).client).toStrictEqual({
        self: '[not copied: circular]',
        a: { b: { c: { d: { e: '[not copied: Object]' } } } },
      });
    });

    test('a property that cannot be represented at all', () => {
      const error = errorAcross(
        Object.assign(new Error('broken'), { gone: revoked({}), bad: hostile({}, 'x'), kept: 1 }),
      );
      expect({ ...error }).toStrictEqual({ kept: 1 });
    });

    test('a non-string message is converted to a string', () => {
      const withMessage = (message: unknown) => errorAcross(Object.assign(new Error('x'), { message })).message;
      expect(withMessage({ toString: () => 'shown' })).toBe('shown');
      expect(withMessage(5)).toBe('5');
      expect(withMessage(Symbol('s'))).toBe('Symbol(s)');
      expect(withMessage(Object.create(null))).toBe('');
      expect(withMessage(undefined)).toBe('');
    });

    test('a non-string stack is replaced by a header line, not by the stack of the codec', () => {
      expect(errorAcross(Object.assign(new TypeError('x'), { stack: [{ line: 5 }] })).stack).toBe('TypeError: x');
      expect(errorAcross(Object.assign(new TypeError('x'), { stack: undefined })).stack).toBe('TypeError: x');
    });

    test('a non-string name is replaced by the class name', () => {
      expect(errorAcross(Object.assign(new TypeError('x'), { name: 5 })).name).toBe('TypeError');
      expect(errorAcross(Object.assign(new TypeError('x'), { name: '' })).name).toBe('TypeError');
    });
  });

  describe('an unusual error arrives as an error:', () => {
    test('frozen', () => {
      const error = errorAcross(Object.freeze(Object.assign(new TypeError('frozen'), { code: 1 })));
      expect(error).toMatchObject({ name: 'TypeError', message: 'frozen', code: 1 });
      expect(Object.isFrozen(error)).toBe(false);
    });

    test('behind a proxy', () => {
      const error = errorAcross(new Proxy(Object.assign(new TypeError('hidden'), { code: 1 }), {}));
      expect(error).toBeInstanceOf(TypeError);
      expect(error).toMatchObject({ message: 'hidden', code: 1 });
    });

    test('behind a proxy that throws at everything but its prototype', () => {
      const deny = () => {
        throw new TypeError('denied');
      };
      const proxy = new Proxy(new TypeError('hidden'), {
        get: deny,
        ownKeys: deny,
        has: deny,
        getOwnPropertyDescriptor: deny,
      });
      expect(errorAcross(proxy)).toMatchObject({ name: 'TypeError', message: '' });
    });

    test('a DOMException, with its name and code', () => {
      const error = errorAcross(new DOMException('stopped', 'AbortError'));
      expect(error).toBeInstanceOf(DOMException);
      expect(error).toMatchObject({ name: 'AbortError', message: 'stopped', code: 20 });
      expect(errorAcross(AbortSignal.abort().reason)).toMatchObject({ name: 'AbortError' });
      expect(errorAcross(errorAcross(new DOMException('stopped', 'AbortError')))).toMatchObject({
        name: 'AbortError',
        code: 20,
      });
    });

    test('from another realm', () => {
      const error = errorAcross(
        vm.runInNewContext('Object.assign(new TypeError("far", { cause: new RangeError("farther") }), { code: 1 })'),
      );
      expect(error).toBeInstanceOf(TypeError);
      expect(error).toMatchObject({ name: 'TypeError', message: 'far', code: 1 });
      expect(error.cause).toBeInstanceOf(RangeError);
      expect(errorAcross(vm.runInNewContext('new (class Far extends Error {})("x")')).name).toBe('Far');
    });

    test('with an Error.prototype but never constructed', () => {
      expect(errorAcross(Object.assign(Object.create(TypeError.prototype), { message: 'old style' }))).toMatchObject({
        name: 'TypeError',
        message: 'old style',
        stack: 'TypeError: old style',
      });
    });
  });

  test('a decoded error can be encoded again', () => {
    const thrown = Object.assign(new RangeError('outer', { cause: new TypeError('inner') }), { at: new Date(3) });
    expect(across(across(thrown))).toStrictEqual(across(thrown));
  });

  describe('any thrown value', () => {
    const anything = fc.anything({
      withBigInt: true,
      withBoxedValues: true,
      withDate: true,
      withMap: true,
      withSet: true,
      withNullPrototype: true,
      withObjectString: true,
      withTypedArray: true,
      withSparseArray: true,
    });
    // The test generates recipes because fast-check inspects its values, and these values would throw.
    type Recipe =
      | { make: 'value'; value: unknown }
      | { make: 'revoked' }
      | {
          make: 'error';
          base: string;
          own: { key: string; value: Recipe; enumerable: boolean; throws: boolean }[];
          proxied: boolean;
        };

    class Custom extends Error {}
    const bases: Record<string, () => Error> = {
      Error: () => new Error('m'),
      TypeError: () => new TypeError('m'),
      Custom: () => new Custom('m'),
      DOMException: () => new DOMException('m', 'AbortError'),
      AggregateError: () => new AggregateError(['a', new Error('b')], 'm'),
    };

    const recipe = fc.letrec<{ any: Recipe; error: Recipe }>((tie) => ({
      any: fc.oneof(
        { depthSize: 'small', withCrossShrink: true },
        fc.record({
          make: fc.constant('value'),
          value: fc.oneof(
            anything,
            fc.constantFrom<unknown>(Symbol('s'), () => {}, Promise.resolve(), new WeakMap(), globalThis),
          ),
        }),
        fc.record({ make: fc.constant('revoked') }),
        tie('error'),
      ) as fc.Arbitrary<Recipe>,
      error: fc.record({
        make: fc.constant('error'),
        base: fc.constantFrom(...Object.keys(bases)),
        own: fc.array(
          fc.record({
            key: fc.oneof(
              fc.constantFrom(
                'name',
                'message',
                'stack',
                'cause',
                'errors',
                'code',
                'toJSON',
                'constructor',
                '__proto__',
              ),
              fc.string(),
            ),
            value: tie('any'),
            enumerable: fc.boolean(),
            throws: fc.boolean(),
          }),
        ),
        proxied: fc.boolean(),
      }) as fc.Arbitrary<Recipe>,
    })).any;

    const bake = (from: Recipe): unknown => {
      if (from.make === 'value') return from.value;
      if (from.make === 'revoked') return revoked(new Error('revoked'));
      const error = bases[from.base]?.() as Error;
      // The first read creates the stack, with the name and message of that moment.
      void error.stack;
      for (const { key, value, enumerable, throws } of from.own) {
        if (throws) hostile(error, key, enumerable);
        else Reflect.defineProperty(error, key, { value: bake(value), enumerable, configurable: true });
      }
      return from.proxied ? new Proxy(error, {}) : error;
    };

    test('can be encoded, cloned and decoded', () => {
      fc.assert(
        fc.property(recipe, (thrown) => {
          const arrived = across(bake(thrown));
          if (thrown.make === 'error') expect(arrived instanceof Error).toBe(true);
        }),
        runs(300),
      );
    });

    test('arrives unchanged if it is a cloneable non-error', () => {
      fc.assert(
        fc.property(anything, (value) => {
          expect(across(value)).toStrictEqual(structuredClone(value));
        }),
        runs(100),
      );
    });
  });
});

describe('decoding an error', () => {
  afterEach(() => {
    vi.unstubAllGlobals();
  });

  describe('in a worker an error arrives', () => {
    test.each([Error, TypeError, RangeError, AggregateError, DOMException])('in its built-in class: %o', (BuiltIn) => {
      const thrown = Object.assign(Reflect.construct(BuiltIn, [[], 'broken']) as Error, { own: 1 });
      const arrived = decodeError(structuredClone(encodeError(thrown))) as Error;
      expect(arrived.constructor).toBe(BuiltIn);
      expect(arrived).toMatchObject({ name: thrown.name, message: thrown.message, stack: thrown.stack, own: 1 });
    });

    test('with its name and its built-in base class if its own class is unknown', () => {
      class LimitError extends RangeError {}
      const arrived = decodeError(structuredClone(encodeError(new LimitError('too much')))) as Error;
      expect(arrived).toBeInstanceOf(RangeError);
      expect(arrived.name).toBe('LimitError');
    });

    test('with its code if it is an abort error', () => {
      const arrived = decodeError(structuredClone(encodeError(AbortSignal.abort().reason)));
      expect(arrived).toBeInstanceOf(DOMException);
      expect(arrived).toMatchObject({ name: 'AbortError', code: 20 });
    });
  });

  describe('no class is restored for', () => {
    test.each(['Object', 'Map', 'Array', 'parseInt', 'globalThis', 'undefined', '', 'NoSuchError', '__proto__'])(
      'the name %s',
      (name) => {
        expect(builtIn(name)).toBeUndefined();
      },
    );

    test('the name of a class whose constructor requires arguments', () => {
      class ErrorWithArguments extends Error {
        constructor(options: { deep: { text: string } }) {
          super(options.deep.text);
        }
      }
      vi.stubGlobal('ErrorWithArguments', ErrorWithArguments);
      expect(builtIn('ErrorWithArguments')).toBeUndefined();
    });
  });
});

test('an error keeps a sparse array, whose holes are not visited', () => {
  const slots = Object.assign([], { [2 ** 32 - 2]: 'last' });
  const { slots: copy } = decodeError(encodeError(Object.assign(new Error('no'), { slots }))) as { slots: unknown[] };
  expect(Object.entries(copy)).toEqual([['4294967294', 'last']]);
});
